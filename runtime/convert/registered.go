package convert

import (
	"cmp"
	"context"
	"encoding/binary"
	"errors"
	"fmt"
	"math"
	"slices"
	"strings"

	"github.com/twmb/franz-go/pkg/kgo"

	connectapi "github.com/penstockio/penstock/connect-api"
	"github.com/penstockio/penstock/connect-api/httpclient"
	"github.com/penstockio/penstock/runtime/internal/avrorow"
	"github.com/penstockio/penstock/runtime/internal/protorow"
	"github.com/penstockio/penstock/runtime/schemas"
	"github.com/penstockio/penstock/runtime/schemas/trial"
	"github.com/penstockio/penstock/runtime/waiting"
)

// schemaFormat is the part of a registeredConverter that depends on the type of its schemas.
type schemaFormat interface {
	schemaType() schemas.Type

	// newEncoder returns an encoder for values of a schema, and the text under which the schema is registered.
	newEncoder(s *connectapi.Schema) (encoder, string, error)

	// newDecoder returns a decoder for data that was written with a registered schema.
	newDecoder(text string, dependencies []schemas.Dependency) (decoder, error)

	// newTranslator returns a function that rewrites data from a schema into the latest one of its subject.
	newTranslator(from string, to schemas.Schema, dependencies []schemas.Dependency) (translator, error)

	// idSuffix returns what follows the id of a schema: for Protobuf, it says which message of the schema the data is.
	idSuffix() []byte
}

// replacingFormat is a schemaFormat whose schemas depend on the ones that they replace.
type replacingFormat interface {
	schemaFormat

	// replacing returns the format for schemas that come after the latest version of a subject. A version that can't be
	// parsed is ignored.
	replacing(latest schemas.Schema, dependencies []schemas.Dependency) schemaFormat
}

// translator appends data that was written with another schema.
type translator func(dst, data []byte) ([]byte, error)

// encoder writes values of one schema.
type encoder interface {
	// Append appends a value that is not null.
	Append(dst []byte, v connectapi.Value) ([]byte, error)
}

// decoder reads values of one schema.
type decoder interface {
	// Decode returns the encoded value, or nil for null. It may use the memory of data and of buffer. The data begins with
	// what idSuffix stands for.
	Decode(buffer *[]byte, data []byte) ([]byte, error)

	// Schema returns the schema of the value that was decoded last.
	Schema() *connectapi.Schema
}

// registeredConverter writes values whose schemas are in a schema registry. Each value refers to its schema by an id:
// the data begins with a zero byte and the id, or a header has them.
type registeredConverter struct {
	registry schemas.Registry
	format   schemaFormat
	kind     Kind
	subject  subjectNameStrategy
	headers  idHeaders

	registersSchemas  bool
	usesLatestVersion bool
	options           schemas.RegisterOptions
	maxDecodedSize    int
	maxKept           int    // see keptBufferSize
	trialUser         string // for whom fetched schemas must pass a trial; "": nobody

	encoders *lastUsed[encoderKey, *registeredEncoder]
	decoders *lastUsed[schemaUse, decoder]
	encoded  []byte
	decoded  []byte
}

type encoderKey struct {
	topic  string
	schema *connectapi.Schema
}

// registeredEncoder is an encoder for a schema whose id is known.
type registeredEncoder struct {
	encoder
	version schemas.Version
	header  kgo.RecordHeader // with the id of the schema

	translate      translator // nil: the data has the registered schema
	translatorSize int        // about how many bytes of memory it keeps
}

func (e *registeredEncoder) Append(dst []byte, v connectapi.Value) ([]byte, error) {
	if e.translate == nil {
		return e.encoder.Append(dst, v)
	}
	data, err := e.encoder.Append(nil, v)
	if err != nil {
		return dst, err
	}
	return e.translate(dst, data)
}

// maxCachedSchemas bounds the schemas that a converter keeps. Confluent's default is the same.
const maxCachedSchemas = 1000

func newRegistered(options Options, cfg map[string]any, format schemaFormat) (Converter, error) {
	c := &registeredConverter{
		registry:         options.Registry,
		format:           format,
		kind:             options.Kind,
		maxDecodedSize:   cmp.Or(options.maxDecodedSize, math.MaxInt),
		maxKept:          keptBufferSize(options),
		registersSchemas: cfg["auto.register.schemas"].(bool),
		options: schemas.RegisterOptions{
			Normalize:          cfg["normalize.schemas"].(bool),
			AcceptIncompatible: cfg["auto.register.incompatible.schemas"].(bool),
		},
		encoders: newLastUsed[encoderKey, *registeredEncoder](maxCachedSchemas, options.Account),
		decoders: newLastUsed[schemaUse, decoder](maxCachedSchemas, options.Account),
	}
	c.usesLatestVersion = cfg["use.latest.version"].(bool) && !c.registersSchemas

	var err error
	if c.subject, err = newSubjectNameStrategy(cfg[string(options.Kind)+".subject.name.strategy"]); err != nil {
		return nil, err
	}
	if c.headers, err = newIDHeaders(options.Kind, cfg); err != nil {
		return nil, err
	}
	if url := cfg["schema.registry.url"].(string); url != "" {
		c.registry, err = newRegistryClient(url, cfg, options.Allowlist)
		c.trialUser = options.LimitedUser // the worker's own registry has tried its schemas
	}
	return c, err
}

func (c *registeredConverter) Encode(ctx context.Context, record *kgo.Record, v connectapi.Value) ([]byte, error) {
	if v.IsNull() {
		return nil, nil
	}
	if v.Schema() == nil {
		return nil, connectapi.DataError(fmt.Errorf("a value without a schema can't be written as %s: "+
			"use JsonConverter with schemas.enable=false", c.format.schemaType()))
	}

	e, err := c.encoderFor(ctx, encoderKey{record.Topic, v.Schema()})
	if err != nil {
		return nil, err
	}

	encoded := c.encoded[:0]
	if c.headers.isWritten {
		record.Headers = append(record.Headers, e.header)
	} else {
		encoded = append(encoded, 0)
		encoded = binary.BigEndian.AppendUint32(encoded, uint32(e.version.ID))
		encoded = append(encoded, c.format.idSuffix()...)
	}
	encoded, err = e.Append(encoded, v)
	if err != nil {
		return nil, connectapi.DataError(err)
	}
	if encoded == nil {
		encoded = []byte{} // a value without any bytes is not null
	}
	c.encoded = reusable(encoded, c.maxKept)
	return encoded, nil
}

// DependsOnSchema reports whether a converter writes the schema, or its id, with each value. The same value then has other bytes
// under another schema.
func DependsOnSchema(c Converter) bool {
	switch c := c.(type) {
	case *registeredConverter:
		return true
	case *jsonConverter:
		return c.hasSchemas
	}
	return false
}

// Prepare registers or looks up a schema for a topic, as the converter would for the first value with that schema. It does nothing
// for a converter without a schema registry.
func Prepare(ctx context.Context, c Converter, topic string, s *connectapi.Schema) (err error) {
	if registered, hasRegistry := c.(*registeredConverter); hasRegistry {
		_, err = registered.encoderFor(ctx, encoderKey{topic, s})
	}
	return err
}

func (c *registeredConverter) encoderFor(ctx context.Context, key encoderKey) (*registeredEncoder, error) {
	if e, isCached := c.encoders.get(key); isCached {
		return e, nil
	}

	e, err := c.register(ctx, key)
	if err == nil {
		c.encoders.put(key, e, key.schema.MemorySize()+e.version.Size()+e.translatorSize)
	}
	return e, err
}

// register returns an encoder for a schema, which it registers if it is new.
func (c *registeredConverter) register(ctx context.Context, key encoderKey) (*registeredEncoder, error) {
	defer waiting.Begin(ctx, "the schema registry to respond")()

	subject, err := c.subject(key.topic, c.kind, key.schema)
	if err != nil {
		return nil, connectapi.DataError(fmt.Errorf("topic %s: %w", key.topic, err))
	}
	format, err := c.formatAfterLatest(ctx, subject, key.schema)
	if err != nil {
		return nil, registryError(fmt.Errorf("finding the latest schema of subject %s for topic %s: %w", subject, key.topic, err))
	}

	newEncoder, text, err := format.newEncoder(key.schema)
	if err != nil {
		return nil, connectapi.DataError(fmt.Errorf("topic %s: %w", key.topic, err))
	}
	schema := schemas.Schema{Type: c.format.schemaType(), Text: text}
	e := &registeredEncoder{encoder: newEncoder}
	switch {
	case c.registersSchemas:
		e.version, err = c.registry.Register(ctx, subject, schema, c.options)
	case c.usesLatestVersion:
		err = c.useLatestVersion(ctx, e, subject, key.schema, schema)
	default:
		e.version, err = c.registry.Lookup(ctx, subject, schema, c.options.Normalize)
	}
	if err == nil && (e.version.ID < 1 || e.version.ID > math.MaxInt32) {
		err = fmt.Errorf("the response has the impossible id %d: is schema.registry.url that of a schema registry?", e.version.ID)
	}
	if err == nil && e.version.HasDomainRules() {
		err = errDomainRules
	}
	if schemas.CodeOf(err) == schemas.Incompatible {
		err = fmt.Errorf("it is not compatible. To accept it, set %s.converter.auto.register.incompatible.schemas=true, "+
			"or change the compatibility level of the subject (PUT /config/%s). The registry says: %w", c.kind, subject, err)
	}
	if err != nil {
		return nil, registryError(fmt.Errorf("finding the id of a schema of subject %s for topic %s: %w", subject, key.topic, err))
	}
	e.header = c.headers.header(e.version, c.format.idSuffix())
	return e, nil
}

// maxEarlierVersions bounds the search for an earlier version with the same fields.
const maxEarlierVersions = 10

// formatAfterLatest returns the format for a schema that replaces the latest version of a subject. An earlier version with the
// same fields comes back as it was: after a restart, a source can begin with rows from before a change of its table.
func (c *registeredConverter) formatAfterLatest(ctx context.Context, subject string, s *connectapi.Schema) (schemaFormat, error) {
	format, ok := c.format.(replacingFormat)
	if !ok {
		return c.format, nil
	}

	latest, err := c.registry.ByVersion(ctx, subject, schemas.Latest)
	if isNotFound(err) || err == nil && latest.Type != format.schemaType() {
		return format, nil
	}
	if err != nil {
		return nil, err
	}
	if latest.Version < 1 {
		return nil, fmt.Errorf("the response has the impossible version %d: "+
			"is schema.registry.url that of a schema registry?", latest.Version)
	}

	var afterLatest schemaFormat
	for number := latest.Version; number > max(0, latest.Version-maxEarlierVersions); number-- {
		version := latest
		if number < latest.Version {
			version, err = c.registry.ByVersion(ctx, subject, number)
		}
		var dependencies []schemas.Dependency
		if err == nil {
			dependencies, err = c.prepareToParse(ctx, version.Schema)
		}
		if err != nil && !isNotFound(err) {
			return nil, err
		}

		after := schemaFormat(format)
		if err == nil {
			after = format.replacing(version.Schema, dependencies)
		}
		if afterLatest == nil {
			afterLatest = after
		}
		if _, text, err := after.newEncoder(s); err == nil && text == version.Text {
			return after, nil
		}
	}
	return afterLatest, nil
}

// isNotFound reports whether a registry has no such subject or version.
func isNotFound(err error) bool {
	code := schemas.CodeOf(err)
	return code == schemas.SubjectNotFound || code == schemas.VersionNotFound
}

// prepareToParse returns the schemas that a fetched schema uses, or an error if it must not be parsed.
func (c *registeredConverter) prepareToParse(ctx context.Context, s schemas.Schema) ([]schemas.Dependency, error) {
	dependencies, err := fetchDependencies(ctx, c.registry, s)
	if err != nil {
		return nil, err
	}
	return dependencies, trial.RunInPlace(trial.ForUser(ctx, c.trialUser), s, dependencies)
}

// fetchDependencies returns the schemas that a schema uses.
func fetchDependencies(ctx context.Context, registry schemas.Registry, s schemas.Schema) ([]schemas.Dependency, error) {
	return schemas.Dependencies(s, func(r schemas.Reference) (schemas.Schema, error) {
		version, err := registry.ByVersion(ctx, r.Subject, r.Version)
		return version.Schema, err
	})
}

// textSize returns the size of the texts of a schema and of those that it uses.
func textSize(s schemas.Schema, dependencies []schemas.Dependency) int {
	size := len(s.Text)
	for _, dependency := range dependencies {
		size += len(dependency.Text)
	}
	return size
}

// recordFaults are the answers of a registry that are about the schema of a record. Only after these may
// errors.tolerance skip the record.
var recordFaults = []schemas.Code{
	schemas.SubjectNotFound, schemas.VersionNotFound, schemas.SchemaNotFound, schemas.Incompatible,
	schemas.InvalidSchema, schemas.InvalidSubject, schemas.SchemaTooLarge, schemas.InvalidRuleSet,
}

// registryError returns an error with the kind that says what to do: treat the record as one that can't be converted,
// fail the task, or try again. The last is for everything that somebody can mend at the registry, such as a read-only
// mode or a proxy that answers 404.
func registryError(err error) error {
	switch code := schemas.CodeOf(err); {
	case slices.Contains(recordFaults, code):
		return connectapi.DataError(err)
	case code == schemas.AccessDenied, errors.Is(err, httpclient.ErrNotAllowed):
		return connectapi.ConfigError("schema.registry.url", err)
	default:
		return connectapi.NotConnectedError(err)
	}
}

func (c *registeredConverter) Decode(ctx context.Context, record *kgo.Record, data []byte) (connectapi.Value, error) {
	if data == nil {
		return connectapi.Value{}, nil
	}

	id, payload, err := c.headers.find(record, data)
	if err != nil {
		err = fmt.Errorf("reading a %s of topic %s as %s: %w", c.kind, record.Topic, c.format.schemaType(), err)
		return connectapi.Value{}, connectapi.DataError(err)
	}
	use := schemaUse{id, record.Topic, c.kind}
	d, ok := c.decoders.get(use)
	if !ok {
		var size int
		if d, size, err = c.newDecoder(ctx, record.Topic, id); err != nil {
			return connectapi.Value{}, err
		}
		use.topic = strings.Clone(use.topic) // I4
		c.decoders.put(use, d, size)
	}

	encoded, err := d.Decode(&c.decoded, payload)
	if err != nil {
		err = fmt.Errorf("reading a %s of topic %s with schema %s: %w", c.kind, record.Topic, id, err)
		return connectapi.Value{}, connectapi.DataError(err)
	}
	c.decoded = reusable(c.decoded, c.maxKept)
	return connectapi.NewValue(d.Schema(), encoded), nil
}

// errDomainRules keeps data from being written in plain text that should be encrypted.
var errDomainRules = schemas.Errorf(schemas.InvalidRuleSet, "the schema has rules for its data, such as encryption, which this converter can't apply")

var errUnusableSchema = errors.New("can't be the schema of a row")

// descriptorFactor is a guess of how much larger a parsed Protobuf schema is than its text.
const descriptorFactor = 20

// newDecoder returns a decoder for the schema with an id, and about how many bytes of memory it keeps.
func (c *registeredConverter) newDecoder(ctx context.Context, topic string, id schemaID) (decoder, int, error) {
	defer waiting.Begin(ctx, "the schema registry to respond")()

	fail := func(err error) (decoder, int, error) {
		return nil, 0, registryError(fmt.Errorf("finding schema %s for a %s of topic %s: %w", id, c.kind, topic, err))
	}

	schema, err := schemaUse{id, topic, c.kind}.fetch(ctx, c.registry)
	if err != nil {
		return fail(err)
	}
	if schema.HasDomainRules() {
		return fail(errDomainRules)
	}
	if schema.Type != c.format.schemaType() {
		return nil, 0, connectapi.DataError(fmt.Errorf("a %s of topic %s was written as %s (schema %s), and not as %s: "+
			"use the converter for that", c.kind, topic, schema.Type, id, c.format.schemaType()))
	}

	dependencies, err := c.prepareToParse(ctx, schema)
	if err != nil {
		return fail(err)
	}
	d, err := c.format.newDecoder(schema.Text, dependencies)
	if err != nil {
		return nil, 0, connectapi.DataError(fmt.Errorf("schema %s of a %s of topic %s %w: %w", id, c.kind, topic, errUnusableSchema, err))
	}

	size := textSize(schema, dependencies)
	switch d := d.(type) {
	case *avrorow.Decoder:
		d.MaxSize = min(d.MaxSize, c.maxDecodedSize)
	case *protorow.Decoder:
		d.MaxSize = min(d.MaxSize, c.maxDecodedSize)
		d.OnNewSchema = func(s *connectapi.Schema) { c.decoders.grow(s.MemorySize()) }
		return d, size * descriptorFactor, nil
	}
	return d, size + d.Schema().MemorySize(), nil
}
