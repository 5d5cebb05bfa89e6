package convert

import (
	"context"
	"fmt"

	"github.com/linkedin/goavro/v2"

	"github.com/penstockio/penstock/runtime/schemas"
	"github.com/penstockio/penstock/runtime/schemas/avro"
)

func init() {
	goavro.MaxBlockCount = 1 << 20 // it allocates as many elements as the data announces
}

// anyAvro returns Avro's own JSON encoding of data. It uses a general library, which also reads what can't be a row,
// such as records that contain themselves.
func (r *Reader) anyAvro(ctx context.Context, id schemaID, payload []byte) ([]byte, error) {
	codec, ok := r.avroCodecs.get(id)
	if !ok {
		var err error
		if codec, err = newAvroCodec(ctx, r.registry, id); err != nil {
			return nil, err
		}
		r.avroCodecs.put(id, codec)
	}

	native, rest, err := codec.NativeFromBinary(payload)
	if err != nil {
		return nil, err
	}
	if len(rest) > 0 {
		return nil, fmt.Errorf("%d bytes too many", len(rest))
	}
	return codec.TextualFromNative(nil, native)
}

func newAvroCodec(ctx context.Context, registry schemas.Registry, id schemaID) (*goavro.Codec, error) {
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
	resolved, err := parsed.Format("resolved")
	if err != nil {
		return nil, err
	}
	return goavro.NewCodec(resolved)
}
