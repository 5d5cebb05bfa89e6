package convert

import (
	"context"

	"github.com/penstockio/penstock/runtime/internal/avro"
)

// anyAvro returns Avro's own JSON encoding of data. It also reads what can't be a row, such as records that contain
// themselves.
func (r *Reader) anyAvro(ctx context.Context, id schemaUse, payload []byte) ([]byte, error) {
	parsed, ok := r.avroSchemas.get(id)
	if !ok {
		schema, err := id.fetch(ctx, r.registry)
		if err != nil {
			return nil, err
		}
		dependencies, err := fetchDependencies(ctx, r.registry, schema)
		if err != nil {
			return nil, err
		}
		if parsed, err = avro.Parse(schema.Text, dependencies); err != nil {
			return nil, err
		}
		r.avroSchemas.put(id, parsed, textSize(schema, dependencies)*descriptorFactor)
	}
	return parsed.DataAsJSON(payload, r.MaxSize)
}
