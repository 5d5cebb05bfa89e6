package serve

import (
	"maps"
	"slices"

	connectapi "github.com/penstockio/penstock/connect-api"
	"github.com/penstockio/penstock/internal/plugin/connectpb"
)

// maxNamedTargets is how many targets of a task are reported by name.
const maxNamedTargets = 1000

// metricValues holds the last value of each metric of a task, and keeps its reports within the limits of the protocol.
type metricValues struct {
	declared []connectapi.Metric

	named        map[string]float64 // sent as they are
	overflow     map[string]float64 // of further targets; sent as connectapi.OtherTargets
	namedTargets map[string]bool
	targetValues int // how many values in named belong to a target
}

// set sets the value of a key of a report.
func (v *metricValues) set(key string, value float64) {
	if v.named == nil {
		v.named, v.overflow, v.namedTargets = map[string]float64{}, map[string]float64{}, map[string]bool{}
	}

	key = validText(key)
	_, target := connectapi.SplitTargetMetric(key)
	if _, isNamed := v.named[key]; isNamed || target == "" {
		v.named[key] = value
		return
	}
	if !v.hasRoomFor(target) {
		v.overflow[key] = value
		return
	}

	v.named[key] = value
	v.namedTargets[target] = true
	v.targetValues++
}

// hasRoomFor reports whether one more value of a target can be sent by name.
func (v *metricValues) hasRoomFor(target string) bool {
	if len(target) > connectpb.MaxTargetBytes || target == connectapi.OtherTargets {
		return false
	}
	if v.targetValues >= connectpb.MaxTargetValues {
		return false
	}
	return v.namedTargets[target] || len(v.namedTargets) < maxNamedTargets
}

// forReport returns the values to send.
func (v *metricValues) forReport() map[string]float64 {
	values := maps.Clone(v.named)
	for key, value := range v.overflow {
		metric, _ := connectapi.SplitTargetMetric(key)
		index := slices.IndexFunc(v.declared, func(m connectapi.Metric) bool { return m.Name == metric })
		if index < 0 {
			continue // the worker would leave it out
		}

		otherKey := connectapi.TargetMetric(metric, connectapi.OtherTargets)
		earlier, hasEarlier := values[otherKey]
		switch {
		case !hasEarlier:
			values[otherKey] = value
		case v.declared[index].Counter:
			values[otherKey] = earlier + value
		default:
			values[otherKey] = max(earlier, value)
		}
	}
	return values
}
