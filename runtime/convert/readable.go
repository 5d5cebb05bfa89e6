package convert

import (
	"bytes"
	"context"
	"encoding/base64"
	"encoding/json"
	"errors"
	"fmt"
	"log/slog"
	"unicode/utf8"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/penstockio/penstock/internal/format/jsonvalue"
	"github.com/penstockio/penstock/internal/pipeline/streamformat"
	"github.com/penstockio/penstock/runtime/internal/avro"
	"github.com/penstockio/penstock/runtime/schemas"
)

// Reader shows keys and values of any topic as JSON, whichever converter has written them. It is used by one goroutine.
type Reader struct {
	// MaxSize is about the most bytes that JSON returns. It may be lowered before the first call.
	MaxSize int

	registry    schemas.Registry // nil: there is none, or it does not answer
	log         *slog.Logger
	converters  map[readerKey]Converter
	types       *lastUsed[schemaUse, schemas.Type] // "" if the schema was not found
	warned      *lastUsed[schemaUse, struct{}]
	avroSchemas *lastUsed[schemaUse, *avro.Schema]
	parser      jsonvalue.Parser
}

type readerKey struct {
	kind  Kind
	class string
}

// NewReader returns a reader that finds schemas in a registry. It logs why data can't be read, once for each schema.
// If the registry does not answer, it goes on without.
func NewReader(registry schemas.Registry, log *slog.Logger) *Reader {
	return &Reader{
		MaxSize:     256 << 20,
		registry:    registry,
		log:         log,
		converters:  map[readerKey]Converter{},
		types:       newLastUsed[schemaUse, schemas.Type](maxCachedSchemas, nil),
		avroSchemas: newLastUsed[schemaUse, *avro.Schema](maxCachedSchemas, nil),
		warned:      newLastUsed[schemaUse, struct{}](maxCachedSchemas, nil),
	}
}

// JSON returns a key or a value as JSON. Text is a string, and what is neither text nor has a known schema is an object
// with the bytes in base64. So is data whose JSON would be longer than MaxSize. If even the base64 would be, the object has
// its beginning, and the member omitted_bytes.
func (r *Reader) JSON(ctx context.Context, record *kgo.Record, kind Kind, data []byte) json.RawMessage {
	if data == nil {
		return json.RawMessage("null")
	}
	if streamformat.IsRecord(data) {
		if text := tableStreamJSON(data, r.MaxSize); text != nil && len(text) <= 2*r.MaxSize {
			return text
		}
	}
	if len(data) <= r.MaxSize {
		if text := r.text(ctx, record, kind, data); text != nil && len(text) <= r.MaxSize && utf8.Valid(text) {
			return text
		}
	}

	shown := data[:min(len(data), base64.StdEncoding.DecodedLen(r.MaxSize))]
	object := base64.StdEncoding.AppendEncode([]byte(`{"base64":"`), shown)
	if len(shown) < len(data) {
		return fmt.Appendf(object, `","omitted_bytes":%d}`, len(data)-len(shown))
	}
	return append(object, `"}`...)
}

// text returns the JSON of data, or nil if it is neither text nor has a known schema.
func (r *Reader) text(ctx context.Context, record *kgo.Record, kind Kind, data []byte) json.RawMessage {
	if r.registry != nil && kind != Header && hasSchemaID(record, kind, data) {
		if text := r.registered(ctx, record, kind, data); text != nil {
			return text
		}
	}

	members, err := r.parser.Members(data)
	switch {
	case err == nil && isEnvelope(members):
		return members[1].Value
	case err == nil:
		return data
	case utf8.Valid(data) && !bytes.ContainsRune(data, 0): // text has no zero bytes
		return jsonvalue.AppendString(nil, data)
	}
	return nil
}

// isEnvelope reports whether a JSON object is a value together with its schema, as JsonConverter writes it.
func isEnvelope(members []jsonvalue.Member) bool {
	if len(members) != 2 || members[0].Name != "schema" || members[1].Name != "payload" {
		return false
	}
	return isNull(members[0].Value) || bytes.HasPrefix(members[0].Value, []byte(`{"type":`))
}

// registered returns the JSON of data that was written with a schema in the registry, or nil if that can't be read.
func (r *Reader) registered(ctx context.Context, record *kgo.Record, kind Kind, data []byte) json.RawMessage {
	found, payload, err := idHeaders{name: idHeaderName(kind)}.find(record, data)
	id := schemaUse{found, record.Topic, kind}
	if err != nil {
		r.warn(record, id, err)
		return nil
	}

	schemaType, isKnown := r.types.get(id)
	if !isKnown {
		schema, err := id.fetch(ctx, r.registry)
		if err != nil {
			r.warn(record, id, registryError(err))
		} else {
			schemaType = schema.Type
		}
		r.types.put(id, schemaType, 0)
	}

	text := payload
	switch schemaType {
	case schemas.JSON: // shown as it is, also the members that its schema does not have
		if !json.Valid(payload) {
			err = errors.New("its schema is a JSON Schema, but it is not JSON")
		}
	case schemas.Protobuf:
		text, err = r.decode(ctx, readerKey{kind, "ProtobufConverter"}, record, data)
	case schemas.Avro:
		_, isNoRow := r.avroSchemas.get(id)
		if !isNoRow {
			text, err = r.decode(ctx, readerKey{kind, "AvroConverter"}, record, data)
		}
		if isNoRow || errors.Is(err, errUnusableSchema) {
			text, err = r.anyAvro(ctx, id, payload)
		}
	default:
		return nil
	}

	if err != nil {
		r.warn(record, id, err)
		return nil
	}
	return text
}

// decode returns the JSON of Avro or Protobuf.
func (r *Reader) decode(ctx context.Context, key readerKey, record *kgo.Record, data []byte) (_ []byte, err error) {
	if r.converters[key] == nil {
		options := Options{Kind: key.kind, Registry: r.registry, maxDecodedSize: r.MaxSize, isLenient: true}
		r.converters[key], err = New(key.class, options, nil)
		if err != nil {
			return nil, err
		}
	}

	v, err := r.converters[key].Decode(ctx, record, data)
	if err != nil {
		return nil, err
	}
	return jsonvalue.Format{NumericDecimals: true, IsJSONSchema: true}.Limited(r.MaxSize).Append(nil, v)
}

// warn logs the first error of each schema.
func (r *Reader) warn(record *kgo.Record, id schemaUse, err error) {
	if IsRegistryUnavailable(err) {
		r.log.Warn("records with the id of a schema are shown as they are: the registry does not respond", "error", err)
		r.registry = nil
		return
	}

	if _, hasWarned := r.warned.get(id); !hasWarned {
		r.warned.put(id, struct{}{}, 0)
		r.log.Warn("a record can't be read with its schema and is shown as it is; is this the registry that its writer used?",
			"partition", record.Partition, "offset", record.Offset, "schema", id.String(), "error", err)
	}
}
