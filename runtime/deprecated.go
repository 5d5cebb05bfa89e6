package runtime

import (
	"context"
	"slices"

	connectapi "github.com/penstockio/penstock/connect-api"
	"github.com/penstockio/penstock/runtime/plugins"
)

// IsIcebergSink reports whether a connector is a sink whose target stores how far it has got in each partition, whatever
// its configuration is.
//
// Deprecated: Use [plugins.Registry.Capabilities] and its StoresOffsets.
func (r *Runtime) IsIcebergSink(ctx context.Context, cfg map[string]string) bool {
	class, err := r.plugins.Find(ctx, plugins.SelectorOf(cfg))
	return err == nil && plugins.CapabilitiesOf(class, cfg).StoresOffsets == connectapi.Always
}

// ShareSlot reports whether two sources with Debezium's settings name the same replication slot.
//
// Deprecated: Use [SharesResource].
func ShareSlot(cfg, other map[string]string) bool {
	return slices.ContainsFunc(plugins.CapabilitiesOf(nil, cfg).Resources, func(resource connectapi.Resource) bool {
		return resource.IsDeleted && SharesResource(resource, cfg, plugins.CapabilitiesOf(nil, other), other)
	})
}

// TopicPrefixOf returns the topic prefix of a source with Debezium's settings.
//
// Deprecated: Use [plugins.Registry.Capabilities] and its TopicPrefix.
func TopicPrefixOf(cfg map[string]string) string {
	return plugins.CapabilitiesOf(nil, cfg).TopicPrefix(cfg)
}
