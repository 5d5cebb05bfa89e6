package plugins

import (
	connectapi "github.com/penstockio/penstock/connect-api"
	"github.com/penstockio/penstock/internal/kafkaconnect"
)

// CapabilitiesOf returns what the connectors of a class can do. class is nil if its plugin is not installed. The result is
// never nil, and must not be changed.
func CapabilitiesOf(class *ConnectorClass) *connectapi.Capabilities {
	switch {
	case class == nil:
		return kafkaconnect.Capabilities(kafkaconnect.Class{})
	case class.Capabilities != nil:
		return class.Capabilities
	}

	return kafkaconnect.Capabilities(kafkaconnect.Class{
		IsJava:   class.IsJava,
		IsSink:   class.Sink,
		IsSource: !class.Sink,
		Config:   class.Config,
	})
}

// Capabilities returns what the connector of a configuration can do; see [CapabilitiesOf]. It starts no plugin.
func (r *Registry) Capabilities(cfg map[string]string) *connectapi.Capabilities {
	return CapabilitiesOf(r.Select(SelectorOf(cfg)))
}
