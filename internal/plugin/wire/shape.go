package wire

import (
	"context"

	connectapi "github.com/penstockio/penstock/connect-api"
	"github.com/penstockio/penstock/internal/plugin/connectpb"
)

// EncodeConfig returns the message for a configuration, with the shape that ctx has.
func EncodeConfig(ctx context.Context, connector string, values map[string]string) *connectpb.Config {
	s := connectapi.ShapeOf(ctx)
	m := &connectpb.RecordShape{
		Unwrapped:           connectpb.RecordShape_Extent(s.Unwrapped),
		TombstonesDroppedBy: encodeDropper(s.TombstonesDroppedBy),
		DeletesDroppedBy:    encodeDropper(s.DeletesDroppedBy),
		MayDrop:             s.MayDrop,
		MayFilter:           s.MayFilter,
		Schemaless:          s.Schemaless,
	}

	if s.Markers != nil {
		m.Markers = &connectpb.RecordShape_Markers{Deleted: s.Markers.Deleted, Operation: s.Markers.Operation}
	}

	for _, r := range s.Topics {
		m.Topics = append(m.Topics, &connectpb.RecordShape_TopicRule{
			Action:      connectpb.RecordShape_Action(r.Action),
			IfTopic:     r.If,
			Negate:      r.Negate,
			Pattern:     r.Pattern,
			Replacement: r.Replacement,
		})
	}
	return &connectpb.Config{Connector: connector, Values: values, Shape: m}
}

// WithShapeOf returns a context with the shape that a configuration has.
func WithShapeOf(ctx context.Context, config *connectpb.Config) context.Context {
	m := config.GetShape()
	s := connectapi.RecordShape{
		Unwrapped:           connectapi.Extent(m.GetUnwrapped()),
		TombstonesDroppedBy: decodeDropper(m.GetTombstonesDroppedBy()),
		DeletesDroppedBy:    decodeDropper(m.GetDeletesDroppedBy()),
		MayDrop:             m.GetMayDrop(),
		MayFilter:           m.GetMayFilter(),
		Schemaless:          m.GetSchemaless(),
	}

	if markers := m.GetMarkers(); markers != nil {
		s.Markers = &connectapi.DeleteMarkers{Deleted: markers.Deleted, Operation: markers.Operation}
	}

	for _, r := range m.GetTopics() {
		s.Topics = append(s.Topics, connectapi.TopicRule{
			Action:      connectapi.TopicAction(r.Action),
			If:          r.IfTopic,
			Negate:      r.Negate,
			Pattern:     r.Pattern,
			Replacement: r.Replacement,
		})
	}
	return connectapi.WithShape(ctx, s)
}

func encodeDropper(d connectapi.Dropper) *connectpb.RecordShape_Dropper {
	if d.Transform == "" {
		return nil
	}
	return &connectpb.RecordShape_Dropper{Transform: d.Transform, Setting: d.Setting}
}

func decodeDropper(m *connectpb.RecordShape_Dropper) connectapi.Dropper {
	return connectapi.Dropper{Transform: m.GetTransform(), Setting: m.GetSetting()}
}
