package convert

import (
	"context"

	"github.com/linkedin/goavro/v2"

	"github.com/penstockio/penstock/runtime/schemas"
	"github.com/penstockio/penstock/runtime/schemas/avro"
)

type avroCodec struct {
	*goavro.Codec
	schema *avro.Schema
}

// anyAvro returns Avro's own JSON encoding of data. It uses a general library, which also reads what can't be a row,
// such as records that contain themselves.
func (r *Reader) anyAvro(ctx context.Context, id schemaUse, payload []byte) ([]byte, error) {
	codec, ok := r.avroCodecs.get(id)
	if !ok {
		var err error
		if codec, err = newAvroCodec(ctx, r.registry, id); err != nil {
			return nil, err
		}
		r.avroCodecs.put(id, codec, len(codec.Schema()))
	}

	if err := codec.schema.CheckData(payload, r.MaxSize); err != nil {
		return nil, err
	}
	native, _, err := codec.NativeFromBinary(payload)
	if err != nil {
		return nil, err
	}
	return codec.TextualFromNative(nil, native)
}

func newAvroCodec(ctx context.Context, registry schemas.Registry, id schemaUse) (*avroCodec, error) {
	schema, err := id.fetch(ctx, registry)
	if err != nil {
		return nil, err
	}
	dependencies, err := fetchDependencies(ctx, registry, schema)
	if err != nil {
		return nil, err
	}

	parsed, err := avro.Parse(schema.Text, dependencies)
	if err != nil {
		return nil, err
	}
	removeDefaults(parsed, map[*avro.Schema]bool{})
	resolved, err := parsed.Format("resolved")
	if err != nil {
		return nil, err
	}
	codec, err := goavro.NewCodec(resolved)
	return &avroCodec{codec, parsed}, err
}

// removeDefaults removes the defaults of all fields. Reading does not need them, and the library would encode each, with all
// the defaults within it: that can be gigabytes for a short schema.
func removeDefaults(s *avro.Schema, seen map[*avro.Schema]bool) {
	if s == nil || seen[s] {
		return
	}
	seen[s] = true

	for _, field := range s.Fields {
		field.Default = nil
		removeDefaults(field.Type, seen)
	}
	for _, branch := range s.Branches {
		removeDefaults(branch, seen)
	}
	removeDefaults(s.Elem, seen)
}
