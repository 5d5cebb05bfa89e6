package convert

import (
	"bytes"
	"context"
	"fmt"

	"github.com/twmb/franz-go/pkg/kgo"

	connectapi "github.com/penstockio/penstock/connect-api"
	"github.com/penstockio/penstock/runtime/schemas"
)

// Detector decodes keys or values whose format is not known beforehand: JSON with or without its schema, and all
// formats of a schema registry. It is used by one goroutine.
type Detector struct {
	json       *jsonConverter
	registered map[schemas.Type]*registeredConverter
	lookup     *registeredConverter // any of them
	bySchema   *lastUsed[schemaUse, *registeredConverter]
}

// NewDetector returns a detector. cfg has the settings of the schema registry, as for AvroConverter.
func NewDetector(options Options, cfg map[string]string) (*Detector, error) {
	options.isLenient = true
	json, err := New("JsonConverter", options, map[string]string{"envelopes.pass": "true"})
	if err != nil {
		return nil, err
	}

	d := &Detector{
		json:       json.(*jsonConverter),
		registered: map[schemas.Type]*registeredConverter{},
		bySchema:   newLastUsed[schemaUse, *registeredConverter](maxCachedSchemas, nil),
	}
	for _, class := range []string{"AvroConverter", "ProtobufConverter", "JsonSchemaConverter"} {
		c, err := New(class, options, cfg)
		if err != nil {
			return nil, err
		}
		d.lookup = c.(*registeredConverter)
		d.registered[d.lookup.format.schemaType()] = d.lookup
	}
	return d, nil
}

// IsRegistered reports whether data refers to a schema in a registry. No schema has the id 0, with which a small Long
// begins.
func (d *Detector) IsRegistered(record *kgo.Record, data []byte) bool {
	id, _, err := d.lookup.headers.find(record, data)
	return err == nil && id != schemaID{}
}

// Decode is like that of a [Converter]. JSON without a schema becomes a value without one.
func (d *Detector) Decode(ctx context.Context, record *kgo.Record, data []byte) (connectapi.Value, error) {
	id, _, err := d.lookup.headers.find(record, data)
	if err != nil || data == nil {
		return d.decodeJSON(ctx, record, bytes.TrimPrefix(data, []byte("\uFEFF")))
	}

	use := schemaUse{id, record.Topic, d.lookup.kind}
	c, isKnown := d.bySchema.get(use)
	if !isKnown {
		schema, err := use.fetch(ctx, d.lookup.registry)
		if err != nil {
			return connectapi.Value{}, registryError(fmt.Errorf("finding schema %s in the schema registry: %w", id, err))
		}
		if c = d.registered[schema.Type]; c == nil {
			return connectapi.Value{}, connectapi.DataError(fmt.Errorf("schema %s has the unknown type %.20s", id, schema.Type))
		}
		d.bySchema.put(use, c, 0)
	}
	return c.Decode(ctx, record, data)
}

func (d *Detector) decodeJSON(ctx context.Context, record *kgo.Record, data []byte) (connectapi.Value, error) {
	if known, _ := d.json.envelopes.find(data); known != nil || d.hasSchema(data) {
		return d.json.Decode(ctx, record, data)
	}
	return d.json.decodePlain(record.Topic, data)
}

// hasSchema reports whether JSON is an object of a payload and its schema, in any order.
func (d *Detector) hasSchema(data []byte) bool {
	if !bytes.Contains(data, []byte(`"payload"`)) {
		return false
	}
	members, err := d.json.parser.Members(data)
	if err != nil || len(members) != 2 {
		return false
	}

	schema, payload := members[0], members[1]
	if schema.Name != "schema" {
		schema, payload = payload, schema
	}
	if schema.Name != "schema" || payload.Name != "payload" {
		return false
	}
	_, err = d.json.schema(schema.Value)
	return err == nil
}
