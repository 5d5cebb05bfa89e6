package plugins

import (
	connectapi "github.com/penstockio/penstock/connect-api"
	"github.com/penstockio/penstock/internal/legacy"
)

// CapabilitiesOf returns what the connector of a configuration can do. class is the one that runs it, or nil if that is not
// installed. The result is never nil, and must not be changed.
func CapabilitiesOf(class *ConnectorClass, cfg map[string]string) *connectapi.Capabilities {
	switch {
	case class == nil:
		return legacy.Capabilities(legacy.Class{Name: ownName(SelectorOf(cfg).Class)})
	case class.Capabilities != nil:
		return class.Capabilities
	}

	return legacy.Capabilities(legacy.Class{
		Name:     class.Name,
		IsJava:   class.IsJava,
		IsSink:   class.Sink,
		IsSource: !class.Sink,
		Config:   class.Config,
	})
}

// Capabilities returns what the connector of a configuration can do; see [CapabilitiesOf]. It starts no plugin.
func (r *Registry) Capabilities(cfg map[string]string) *connectapi.Capabilities {
	return CapabilitiesOf(r.Select(SelectorOf(cfg)), cfg)
}
