package runtime

import (
	"context"

	connectapi "github.com/penstockio/penstock/connect-api"
	"github.com/penstockio/penstock/runtime/internal/removal"
	"github.com/penstockio/penstock/runtime/kafka"
	"github.com/penstockio/penstock/runtime/plugins"
	"github.com/penstockio/penstock/runtime/transform"
)

// StampKey is the key of a stored configuration that lets a sink apply truncations without being told to; see [Stamp].
const StampKey = removal.StampKey

// Stamp gives a configuration that is to be stored the StampKey if it is that of a new sink, or if the stored one has it. stored is
// nil for a new connector.
func Stamp(config, stored map[string]string, class *plugins.ConnectorClass) {
	delete(config, StampKey)
	isNew := stored == nil && hasRemovals(class, config) && plugins.CapabilitiesOf(class).Removals != nil
	if isNew || stored[StampKey] != "" {
		config[StampKey] = "true"
	}
}

// hasRemovals reports whether the worker decides on the deletes and truncations of a connector. A pipeline does that itself, and
// a Java class runs as in Kafka Connect.
func hasRemovals(class *plugins.ConnectorClass, cfg map[string]string) bool {
	return class.Sink && !class.IsJava && !IsReplica(cfg) && !followsEvents(cfg)
}

// removalPolicy returns what a connector does about deletes and truncations, or nil.
func removalPolicy(class *plugins.ConnectorClass, cfg map[string]string, shape connectapi.RecordShape) *removal.Policy {
	if !hasRemovals(class, cfg) {
		return nil
	}
	return removal.PolicyOf(plugins.CapabilitiesOf(class), cfg, shape)
}

// warnOfRemovals says what a sink will do at a delete or a truncation.
func (v *Validation) warnOfRemovals(ctx context.Context, cfg map[string]string) {
	if plugins.CapabilitiesOf(v.Class).Removals == nil || len(v.Errors()) > 0 {
		return
	}
	policy := removalPolicy(v.Class, cfg, transform.ShapeOf(ctx, cfg))
	if policy == nil {
		return
	}

	for _, notice := range policy.Notices(kafka.SplitList(cfg["topics"])) {
		item := v.item(notice.Key)
		item.Value.Warnings = append(item.Value.Warnings, notice.Text)
	}
}
