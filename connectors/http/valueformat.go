package http

import (
	connectapi "github.com/penstockio/penstock/connect-api"
	"github.com/penstockio/penstock/connect-api/table"
	"github.com/penstockio/penstock/internal/format/jsonvalue"
)

// valueFormat writes values as decimal.format and time.format say. It is not safe for concurrent use.
type valueFormat struct {
	plain       jsonvalue.Format // as JsonConverter
	hasISOTimes bool

	encoders    map[*connectapi.Schema]*table.JSONEncoder
	encodedSize int // of the schemas in encoders
}

func newValueFormat(cfg SinkConfig) *valueFormat {
	keepsJavaDefault := func(key string) bool { return cfg.hasJavaClass() && cfg.Raw[key] == "" }
	return &valueFormat{
		plain:       jsonvalue.Format{NumericDecimals: cfg.Decimals == "NUMERIC" && !keepsJavaDefault("decimal.format")}.Remembering(),
		hasISOTimes: cfg.Times == "ISO" && !keepsJavaDefault("time.format"),
		encoders:    map[*connectapi.Schema]*table.JSONEncoder{},
	}
}

func (f *valueFormat) appendJSON(dst []byte, v connectapi.Value) ([]byte, error) {
	s := v.Schema()
	if s == nil || !f.hasISOTimes {
		return f.plain.Append(dst, v)
	}

	encoder := f.encoders[s]
	if encoder == nil {
		if f.encodedSize > connectapi.MaxCacheMemory {
			clear(f.encoders)
			f.encodedSize = 0
		}
		encoder = table.NewJSONEncoder(table.TypeOf(s), table.JSONOptions{Override: f.override})
		f.encoders[s], f.encodedSize = encoder, f.encodedSize+s.MemorySize()
	}
	return encoder.Append(dst, v)
}

// override keeps the plain form of floats, in which NaN is a string and no error, and that of decimals for BASE64.
func (f *valueFormat) override(_ string, t *table.Type) table.AppendFunc {
	if t.Kind == table.Float32 || t.Kind == table.Float64 || t.Kind == table.Decimal && !f.plain.NumericDecimals {
		return f.plain.Append
	}
	return nil
}

// text returns the text of a value for a placeholder.
func (f *valueFormat) text(v connectapi.Value) ([]byte, error) {
	if s := v.Schema(); f.hasISOTimes && s != nil && s.Name() != "" && s.Type() != connectapi.TypeStruct {
		if t := table.TypeOf(s); t.Unit > 0 {
			return t.AppendText(nil, v)
		}
	}
	return v.AppendText(nil)
}
