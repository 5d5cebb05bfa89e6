package apache

import (
	"fmt"

	connectapi "github.com/penstockio/penstock/connect-api"
	"github.com/penstockio/penstock/runtime/transform/internal/smt"
)

type dropHeadersConfig struct {
	Headers []string `connect:"headers,required" doc:"Names of the headers."`
}

func newDropHeaders(cfg dropHeadersConfig) (smt.Transform, error) {
	return smt.Func(func(r *smt.Record) (bool, error) {
		r.DropHeaders(cfg.Headers)
		return true, nil
	}), nil
}

type insertHeaderConfig struct {
	Header  string `connect:"header,required" doc:"Name of the header."`
	Literal string `connect:"value.literal,required" doc:"Its value: a number, a boolean, null, or any other text."`
}

func newInsertHeader(cfg insertHeaderConfig) (smt.Transform, error) {
	value := parseLiteral(cfg.Literal)
	return smt.Func(func(r *smt.Record) (bool, error) {
		r.AddHeader(cfg.Header, value)
		return true, nil
	}), nil
}

// literalSchemas are tried in this order.
var literalSchemas = []*connectapi.Schema{
	connectapi.BooleanSchema, connectapi.Int8Schema, connectapi.Int16Schema,
	connectapi.Int32Schema, connectapi.Int64Schema, connectapi.Float32Schema,
}

// parseLiteral returns a value of the smallest type that is written as exactly this text. So "007" is a string.
func parseLiteral(literal string) connectapi.Value {
	if literal == "null" {
		return connectapi.Value{}
	}

	text := connectapi.NewValue(connectapi.StringSchema, []byte(literal))
	for _, s := range literalSchemas {
		v, err := smt.Convert(text, s, castTo(s.Type()))
		if err != nil {
			continue
		}
		if written, err := v.AppendText(nil); err == nil && string(written) == literal {
			return v
		}
	}
	return text
}

type headerFromConfig struct {
	Fields    []string `connect:"fields,required" doc:"Names of the fields."`
	Headers   []string `connect:"headers,required" doc:"Names of the headers, one for each field."`
	Operation string   `connect:"operation,required,suggest=move|copy" doc:"Whether the fields are removed or stay."`
	smt.NullConfig
	smt.Charged
}

// maxHeaderFields limits how often a record is searched for a field.
const maxHeaderFields = 200

type headerFrom struct {
	part    smt.Part
	cfg     headerFromConfig
	remover *smt.Editor
}

func newHeaderFrom(part smt.Part, cfg headerFromConfig) (smt.Transform, error) {
	if len(cfg.Headers) != len(cfg.Fields) {
		return nil, smt.Invalid("headers", cfg.Headers, "it must have as many names as the key fields")
	}
	if len(cfg.Fields) > maxHeaderFields {
		return nil, smt.Invalid("fields", cfg.Fields[0]+",…", fmt.Sprintf("it may have %d names at most", maxHeaderFields))
	}
	remover := smt.NewEditor(cfg.Account, part, cfg.NullConfig, &replaceField{exclude: cfg.Fields})
	return &headerFrom{part: part, cfg: cfg, remover: remover}, nil
}

func (t *headerFrom) Apply(r *smt.Record) (bool, error) {
	v := *t.part.Of(r)
	if v.IsNull() {
		return false, smt.ErrNull
	}

	for i, name := range t.cfg.Fields {
		field, err := t.cfg.Field(v, name)
		if err != nil {
			return false, err
		}
		r.AddHeader(t.cfg.Headers[i], field)
	}

	if t.cfg.Operation == "move" {
		return t.remover.Apply(r)
	}
	return true, nil
}
