package convert

import (
	"context"

	"github.com/twmb/franz-go/pkg/kgo"

	connectapi "github.com/penstockio/penstock/connect-api"
	"github.com/penstockio/penstock/internal/format/truncation"
)

// ForHeader returns the converter of the header with a name. That is the configured one, except for the headers of W3C
// Trace Context and Baggage. Other programs read those as they are, and a converter might quote them. The header of a
// truncation must also pass a converter that takes no strings.
func ForHeader(name string, configured HeaderConverter) HeaderConverter {
	switch name {
	case "traceparent", "tracestate", "baggage", truncation.Header:
		return traceHeaderConverter{}
	}
	return configured
}

// traceHeaderConverter leaves strings and bytes unchanged.
type traceHeaderConverter struct{ simpleHeaderConverter }

func (c traceHeaderConverter) Encode(ctx context.Context, record *kgo.Record, v connectapi.Value) ([]byte, error) {
	if s := v.Schema(); s != nil && s.Type() == connectapi.TypeBytes {
		return v.Encoded(), nil
	}
	return c.simpleHeaderConverter.Encode(ctx, record, v)
}
