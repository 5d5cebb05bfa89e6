package convert

import (
	"bytes"
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"slices"
	"strings"
	"unicode/utf8"

	"github.com/twmb/franz-go/pkg/kgo"

	connectapi "github.com/penstockio/penstock/connect-api"
	"github.com/penstockio/penstock/internal/format/jsonvalue"
)

var decimalFormatKey = connectapi.ConfigKey{
	Name:       "decimal.format",
	Type:       connectapi.StringConfig,
	Default:    new("BASE64"),
	OneOf:      []string{"BASE64", "NUMERIC"},
	Importance: connectapi.Low,
	Group:      "Serialization",
	Display:    "Decimal Format",
	Doc:        "How decimals are written: BASE64 (bytes) or NUMERIC (a JSON number with all its digits).",
}

var jsonDefinition = mustDefine(
	connectapi.ConfigKey{
		Name:       "schemas.enable",
		Type:       connectapi.BooleanConfig,
		Default:    new("true"),
		Importance: connectapi.High,
		Group:      "Schemas",
		Display:    "Enable Schemas",
		Doc:        "Include schemas within each of the serialized values and keys.",
	},
	connectapi.ConfigKey{
		Name:       "schemas.cache.size",
		Type:       connectapi.IntConfig,
		Default:    new("1000"),
		Importance: connectapi.High,
		Group:      "Schemas",
		Display:    "Schema Cache Size",
		Doc:        "The maximum number of schemas that can be cached in this converter instance.",
	},
	connectapi.ConfigKey{
		Name:       "schema.content",
		Type:       connectapi.StringConfig,
		Importance: connectapi.High,
		Group:      "Schemas",
		Display:    "Schema Content",
		Validators: []func(any) error{checkSchemaContent},
		Doc:        "The schema of all values that a sink reads, which are then plain JSON. It needs schemas.enable=true.",
	},
	connectapi.ConfigKey{
		Name:       "envelopes.pass",
		Type:       connectapi.BooleanConfig,
		Default:    new("false"),
		Importance: connectapi.Low,
		Group:      "Schemas",
		Display:    "Pass Envelopes",
		Doc:        "With schemas.enable=false: whether a value with schema and payload is read as plain JSON, instead of failing.",
	},
	decimalFormatKey,
	undeclaredKey,
	connectapi.ConfigKey{
		Name:       replacesNullsKey,
		Type:       connectapi.BooleanConfig,
		Importance: connectapi.Low,
		Group:      "Schemas",
		Display:    "Replace null with default",
		Doc: "Whether a null field that has a default is written and read as the default. Without this setting it stays " +
			"null, except for source.snapshot of a change event.",
	},
)

const replacesNullsKey = "replace.null.with.default"

// A converter keeps its buffers for the next value up to these sizes. They are not charged, so the second one is for
// converters with an account.
const (
	maxKeptBuffer      = 8 << 20
	maxUnchargedBuffer = 128 << 10
)

func keptBufferSize(options Options) int {
	if options.Account != nil {
		return maxUnchargedBuffer
	}
	return maxKeptBuffer
}

// jsonConverter is org.apache.kafka.connect.json.JsonConverter. With schemas.enable, each value is an envelope: an
// object with the members "schema" and "payload".
//
// The schema is often much longer than the payload, and mostly the same as in the value before. So Encode copies what
// comes before the payload from a cache, and Decode compares it with what came before earlier payloads.
type jsonConverter struct {
	kind       Kind
	hasSchemas bool
	content    *connectapi.Schema // of schema.content, or nil
	format     jsonvalue.Format

	passesEnvelopes bool // as plain JSON, if hasSchemas is false
	maxKept         int  // see keptBufferSize

	encoded  []byte
	prefixes *lastUsed[*connectapi.Schema, []byte] // what comes before the payload, for each schema

	decoded   []byte
	parser    jsonvalue.Parser
	envelopes recentEnvelopes
	schemas   *lastUsed[string, *connectapi.Schema] // by their JSON
}

// RepeatsSchemas reports whether a converter writes the whole schema into each record.
func RepeatsSchemas(c Converter) bool {
	j, ok := c.(*jsonConverter)
	return ok && j.hasSchemas
}

// IsPlainJSON reports whether the converter that [New] makes of a class and its keys handles JSON without schemas.
func IsPlainJSON(class string, cfg map[string]string) bool {
	fullName, _ := Resolve(class)
	return factories[fullName].definition == jsonDefinition &&
		strings.EqualFold(strings.TrimSpace(cfg["schemas.enable"]), "false")
}

// maxPlannedSchemas bounds the schemas for which a converter keeps plans if it does not write schemas.
const maxPlannedSchemas = 10_000

func newJSON(options Options, cfg map[string]any) (Converter, error) {
	replacesNulls, isToldOfNulls := cfg[replacesNullsKey].(bool)
	format := jsonvalue.Format{
		NumericDecimals: strings.EqualFold(cfg["decimal.format"].(string), "NUMERIC"),
		NullsToDefaults: replacesNulls,
	}
	meansDefault := func(s *connectapi.Schema) bool { return !isToldOfNulls && isSnapshotMark(s) }

	content, err := schemaContent(cfg)
	if err != nil {
		return nil, err
	}

	cacheSize := int(cfg["schemas.cache.size"].(int32))
	c := &jsonConverter{
		kind:       options.Kind,
		hasSchemas: cfg["schemas.enable"].(bool),
		content:    content,
		prefixes:   newLastUsed[*connectapi.Schema, []byte](cacheSize, options.Account),
		schemas:    newLastUsed[string, *connectapi.Schema](cacheSize, options.Account),

		passesEnvelopes: cfg["envelopes.pass"].(bool) || options.Kind == Key, // many sinks do not use their keys
		maxKept:         keptBufferSize(options),
	}
	if !c.hasSchemas {
		c.prefixes.limit = maxPlannedSchemas
	}

	resetWriter := func() { c.format = format.LikeJackson().WritingDefaults(meansDefault) }
	resetParser := func() {
		c.envelopes = nil
		c.parser = jsonvalue.Parser{Format: format.Remembering(), RefusesUndeclared: refusesUndeclared(options, cfg)}
	}
	resetWriter()
	resetParser()
	c.prefixes.onEmpty, c.schemas.onEmpty = resetWriter, resetParser
	return c, nil
}

// isSnapshotMark reports whether a schema is that of source.snapshot in a change event. Debezium leaves it null to say "false".
func isSnapshotMark(s *connectapi.Schema) bool {
	if s.Name() != "io.debezium.data.Enum" || string(s.EncodedDefault()) != "false" {
		return false
	}
	allowed, _ := s.Parameter("allowed")
	return strings.HasPrefix(allowed, "true,") && strings.Contains(allowed, ",last,false")
}

func checkSchemaContent(value any) (err error) {
	if text, _ := value.(string); text != "" {
		_, err = parseSchema([]byte(text))
	}
	return err
}

// schemaContent returns the schema of the key schema.content, or nil.
func schemaContent(cfg map[string]any) (*connectapi.Schema, error) {
	text, _ := cfg["schema.content"].(string)
	if text == "" {
		return nil, nil
	}
	if !cfg["schemas.enable"].(bool) {
		return nil, &connectapi.ConfigProblem{Key: "schema.content", Value: text, Reason: "it needs schemas.enable=true"}
	}
	return parseSchema([]byte(text))
}

func (c *jsonConverter) Encode(_ context.Context, _ *kgo.Record, v connectapi.Value) ([]byte, error) {
	if v.IsNull() && v.Schema() == nil {
		return nil, nil // a tombstone
	}

	encoded := c.encoded[:0]
	if c.hasSchemas {
		prefix, err := c.prefix(v.Schema())
		if err != nil {
			return nil, err
		}
		encoded = append(encoded, prefix...)
	} else if s := v.Schema(); s != nil && s != c.prefixes.lastKey {
		c.chargePlans(s)
	}
	encoded, err := c.appendPayload(encoded, v)
	if err != nil {
		return nil, fmt.Errorf("writing a value as JSON: %w", err)
	}
	if c.hasSchemas {
		encoded = append(encoded, '}')
	}

	c.encoded = reusable(encoded, c.maxKept)
	return encoded, nil
}

// appendPayload appends the JSON of a value. What has no schema is JSON already, and is only rewritten for a key, whose
// bytes choose the partition.
func (c *jsonConverter) appendPayload(dst []byte, v connectapi.Value) ([]byte, error) {
	if c.kind == Key && v.Schema() == nil {
		return jsonvalue.AppendLikeJackson(dst, v), nil
	}
	return c.format.Append(dst, v)
}

// chargePlans puts a schema that is not written into the cache, which charges it. The plans of the format keep it.
func (c *jsonConverter) chargePlans(s *connectapi.Schema) {
	if _, ok := c.prefixes.get(s); !ok {
		c.prefixes.put(s, nil, s.MemorySize())
	}
}

// prefix returns what comes before the payload of values with a schema.
func (c *jsonConverter) prefix(s *connectapi.Schema) ([]byte, error) {
	if prefix, ok := c.prefixes.get(s); ok {
		return prefix, nil
	}

	prefix, err := appendSchema([]byte(`{"schema":`), s, c.format)
	if err != nil {
		return nil, err
	}
	prefix = append(prefix, `,"payload":`...)
	c.prefixes.put(s, prefix, s.MemorySize()+len(prefix))
	return prefix, nil
}

func (c *jsonConverter) Decode(_ context.Context, record *kgo.Record, data []byte) (connectapi.Value, error) {
	if data == nil {
		return connectapi.Value{}, nil
	}
	data = bytes.TrimPrefix(data, []byte("\uFEFF")) // a byte order mark
	if !c.hasSchemas {
		return c.decodePlain(record.Topic, data)
	}
	if c.content != nil {
		v, err := c.decodePayload(c.content, data)
		if err != nil {
			err = fmt.Errorf("reading a %s of topic %s with schema.content: %w", cmp.Or(c.kind, Value), record.Topic, err)
			return v, connectapi.DataError(err)
		}
		return v, nil
	}

	if envelope, payload := c.envelopes.find(data); envelope != nil {
		if v, err := c.decodePayload(envelope.schema, payload); err == nil {
			return v, nil
		}
		// decodeEnvelope finds out what is wrong: there may be members after the payload.
	}
	v, err := c.decodeEnvelope(data)
	if errors.Is(err, errNoEnvelope) && hasSchemaID(record, c.kind, data) {
		err = fmt.Errorf("its schema is in a schema registry: use JsonSchemaConverter, or schemas.enable=false for rows without types")
	}
	if err != nil {
		err = fmt.Errorf("reading a %s of topic %s as JSON with schemas.enable=true: %w", cmp.Or(c.kind, Value), record.Topic, err)
		return connectapi.Value{}, connectapi.DataError(err)
	}
	return v, nil
}

func (c *jsonConverter) decodePlain(topic string, data []byte) (connectapi.Value, error) {
	if len(bytes.TrimSpace(data)) == 0 {
		return connectapi.Value{}, nil // as in Kafka Connect; some producers write no key as an empty one
	}
	if !json.Valid(data) || !utf8.Valid(data) {
		err := fmt.Errorf("a %s of topic %s is not JSON (JsonConverter): %s", cmp.Or(c.kind, Value), topic, whyNotJSON(data))
		return connectapi.Value{}, connectapi.DataError(err)
	}
	if !c.passesEnvelopes && c.isEnvelope(data) {
		return connectapi.Value{}, connectapi.DataError(fmt.Errorf("a value of topic %s was written together with its schema: "+
			"name the converter in the connector's value.converter, and set its schemas.enable=true, "+
			"or its envelopes.pass=true to take schema and payload as plain JSON", topic))
	}
	return valueWithoutSchema(data), nil
}

// whyNotJSON returns what is wrong with a text. It does not quote the text: errors are shown to people who may not read the topic.
func whyNotJSON(data []byte) string {
	if len(data) > 5 && data[0] == 0 {
		return "it begins with a zero byte, as what AvroConverter, ProtobufConverter and JsonSchemaConverter write"
	}

	var text json.RawMessage
	if syntax, ok := errors.AsType[*json.SyntaxError](json.Unmarshal(data, &text)); ok {
		return fmt.Sprintf("%v, at byte %d of %d", syntax, syntax.Offset, len(data))
	}
	return "it is not in UTF-8"
}

func valueWithoutSchema(data []byte) connectapi.Value {
	if isNull(data) {
		return connectapi.Value{}
	}
	return connectapi.NewValue(nil, data)
}

func isNull(data []byte) bool { return string(bytes.TrimSpace(data)) == "null" }

var errNoEnvelope = errors.New(`it must be an object with exactly "schema" and "payload"; ` +
	`for plain JSON set schemas.enable=false on the converter`)

// decodeEnvelope reads a value whose schema may be new.
func (c *jsonConverter) decodeEnvelope(data []byte) (connectapi.Value, error) {
	members, err := c.parser.Members(data)
	if err != nil {
		return connectapi.Value{}, err
	}
	if isNull(data) {
		return connectapi.Value{}, nil
	}
	if len(members) != 2 {
		return connectapi.Value{}, errNoEnvelope
	}

	schemaMember, payload := members[0], members[1]
	isUsualOrder := schemaMember.Name == "schema"
	if !isUsualOrder {
		schemaMember, payload = payload, schemaMember
	}
	if schemaMember.Name != "schema" || payload.Name != "payload" {
		return connectapi.Value{}, errNoEnvelope
	}

	schema, err := c.schema(schemaMember.Value)
	if err != nil {
		return connectapi.Value{}, fmt.Errorf("its schema: %w", err)
	}
	if isUsualOrder && payload.Start <= len(schemaMember.Value)+maxPrefixOverhead {
		c.envelopes.add(data[:payload.Start], schema)
	}
	return c.decodePayload(schema, payload.Value)
}

// decodePayload returns a value that is valid until the next call.
func (c *jsonConverter) decodePayload(s *connectapi.Schema, payload []byte) (connectapi.Value, error) {
	if s == nil {
		if !json.Valid(payload) {
			return connectapi.Value{}, errNoEnvelope
		}
		return valueWithoutSchema(payload), nil
	}

	if c.decoded == nil {
		c.decoded = []byte{} // so that an empty value is not taken for null
	}
	decoded, err := c.parser.Parse(c.decoded[:0], s, payload)
	if err != nil {
		return connectapi.Value{}, explainLoss(err)
	}
	if decoded != nil {
		c.decoded = reusable(decoded, c.maxKept)
	}
	return connectapi.NewValue(s, decoded), nil
}

// schema returns the schema for its JSON, which is null for values without one.
func (c *jsonConverter) schema(text []byte) (*connectapi.Schema, error) {
	if isNull(text) {
		return nil, nil
	}
	if s, ok := c.schemas.get(string(text)); ok {
		return s, nil
	}
	s, err := parseSchema(text)
	if err != nil {
		return nil, err
	}
	c.schemas.put(string(text), s, len(text)+s.MemorySize())
	return s, nil
}

// reusable returns a buffer that may be used for the next value, or nil if it is too large to be kept.
func reusable(buffer []byte, maxKept int) []byte {
	if cap(buffer) > maxKept {
		return nil
	}
	return buffer
}

// recentEnvelopes remembers what came before the payloads of the last values, together with the schema in it. The
// most recent one is the first.
type recentEnvelopes []*envelope

type envelope struct {
	prefix []byte // such as {"schema":{…},"payload":
	schema *connectapi.Schema
}

const maxRecentEnvelopes = 8

// maxPrefixOverhead limits what a remembered prefix has beside its schema. That can be any amount of white space, and
// only the schema is charged.
const maxPrefixOverhead = 1 << 10

// find returns the envelope with which data begins, and the payload, which is not checked. It returns nil if the
// envelope is not known.
func (r recentEnvelopes) find(data []byte) (_ *envelope, payload []byte) {
	for i, e := range r {
		if !bytes.HasPrefix(data, e.prefix) {
			continue
		}
		payload = bytes.TrimSpace(data[len(e.prefix):])
		if !bytes.HasSuffix(payload, []byte("}")) {
			return nil, nil
		}

		copy(r[1:i+1], r[:i])
		r[0] = e
		return e, payload[:len(payload)-1]
	}
	return nil, nil
}

// add remembers an envelope, in place of another one with the same schema.
func (r *recentEnvelopes) add(prefix []byte, s *connectapi.Schema) {
	*r = slices.DeleteFunc(*r, func(e *envelope) bool { return e.schema == s })
	if len(*r) == maxRecentEnvelopes {
		*r = (*r)[:maxRecentEnvelopes-1]
	}
	*r = append(recentEnvelopes{{prefix: bytes.Clone(prefix), schema: s}}, *r...)
}
