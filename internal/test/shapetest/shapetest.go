package shapetest

import (
	"context"

	connectapi "github.com/penstockio/penstock/connect-api"
	"github.com/penstockio/penstock/runtime/transform"
)

// Of returns the shape for a configuration. It takes the value converter to be JsonConverter.
func Of(values map[string]string) connectapi.RecordShape {
	shape := transform.ShapeOf(context.Background(), values)
	shape.Schemaless = values["value.converter.schemas.enable"] == "false"
	return shape
}

// Context returns a context with the shape for a configuration.
func Context(ctx context.Context, values map[string]string) context.Context {
	return connectapi.WithShape(ctx, Of(values))
}
