package convert

import (
	"context"
	"fmt"

	"github.com/linkedin/goavro/v2"

	"github.com/penstockio/penstock/runtime/schemas"
	"github.com/penstockio/penstock/runtime/schemas/avro"
)

// maxCodecSize limits a schema that the library gets, with each name counted as often as it is used. The library writes
// them all out, several times, and can't be interrupted.
const maxCodecSize = 256 << 10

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
	if size := keepOnlyTypes(parsed, map[*avro.Schema]bool{}); size > maxCodecSize {
		return nil, fmt.Errorf("with all names in full it has %d bytes, and only one of %d is decoded", size, maxCodecSize)
	}
	resolved, err := parsed.Format("resolved")
	if err != nil {
		return nil, err
	}
	codec, err := goavro.NewCodec(resolved)
	return &avroCodec{codec, parsed}, err
}

// keepOnlyTypes removes what is not needed to read data, since the library is not made for the schemas of strangers. It would
// encode each default with all defaults within it, compute the power of ten of any scale, and compile patterns into a global
// map that has no lock. It returns about the size of what is left.
func keepOnlyTypes(s *avro.Schema, seen map[*avro.Schema]bool) (size int) {
	if s == nil {
		return 0
	}
	if size = len(s.Kind) + len(s.Name); seen[s] {
		return size
	}
	seen[s] = true

	s.Properties = nil
	for _, symbol := range s.Symbols {
		size += len(symbol)
	}
	for _, field := range s.Fields {
		field.Default, field.Properties = nil, nil
		size += len(field.Name) + keepOnlyTypes(field.Type, seen)
	}
	for _, branch := range s.Branches {
		size += keepOnlyTypes(branch, seen)
	}
	return size + keepOnlyTypes(s.Elem, seen)
}
