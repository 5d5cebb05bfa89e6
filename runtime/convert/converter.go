package convert

import (
	"context"
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/twmb/franz-go/pkg/kgo"

	connectapi "github.com/penstockio/penstock/connect-api"
	"github.com/penstockio/penstock/connect-api/httpclient"
	"github.com/penstockio/penstock/runtime/budget"
	"github.com/penstockio/penstock/runtime/schemas"
)

// Converter converts the keys or the values of one task. It is used by one goroutine.
//
// Errors of the kinds NotConnected and Transient mean that a schema registry can't be reached: the same call can succeed
// later. All others are about the value.
type Converter interface {
	// Encode returns the bytes of a key or a value, or nil for null. They are valid until the next call. The topic of the
	// record is set. Encode may add headers to it.
	Encode(ctx context.Context, record *kgo.Record, v connectapi.Value) ([]byte, error)

	// Decode returns the value for the bytes of a key or a value. It is valid until the next call, and may refer to the
	// memory of data.
	Decode(ctx context.Context, record *kgo.Record, data []byte) (connectapi.Value, error)
}

// Kind says what a converter is used for.
type Kind string

// The kinds, as the key converter.type names them.
const (
	Key    Kind = "key"
	Value  Kind = "value"
	Header Kind = "header"
)

// factory makes converters of one class.
type factory struct {
	definition *connectapi.ConfigDef
	make       func(options Options, cfg map[string]any) (Converter, error)
}

// Options are what converters get beside their configuration.
type Options struct {
	Kind Kind

	// Registry is the worker's own schema registry. Converters use it unless their configuration names another one.
	Registry schemas.Registry

	// LimitedUser is the owner of the connector, or the caller, unless that is a super user.
	LimitedUser string

	// Allowlist has the hosts at which an external schema registry may be. nil: any.
	Allowlist *httpclient.Allowlist

	// Account is charged with the caches. It may be nil.
	Account *budget.Account

	maxDecodedSize int // lowers the limit for a value that is decoded from Avro or Protobuf; 0 does not

	isLenient bool // it leaves out what a schema does not hold, whatever its settings are
}

// Of returns the same options for a kind.
func (o Options) Of(kind Kind) Options {
	o.Kind = kind
	return o
}

var factories = map[string]factory{
	"org.apache.kafka.connect.json.JsonConverter":            {jsonDefinition, newJSON},
	"org.apache.kafka.connect.storage.StringConverter":       {stringDefinition, newString},
	"org.apache.kafka.connect.converters.ByteArrayConverter": {emptyDefinition, newByteArray},
	"org.apache.kafka.connect.converters.ShortConverter":     numberFactory(connectapi.OptionalInt16Schema),
	"org.apache.kafka.connect.converters.IntegerConverter":   numberFactory(connectapi.OptionalInt32Schema),
	"org.apache.kafka.connect.converters.LongConverter":      numberFactory(connectapi.OptionalInt64Schema),
	"org.apache.kafka.connect.converters.FloatConverter":     numberFactory(connectapi.OptionalFloat32Schema),
	"org.apache.kafka.connect.converters.DoubleConverter":    numberFactory(connectapi.OptionalFloat64Schema),
	"org.apache.kafka.connect.converters.BooleanConverter":   numberFactory(connectapi.OptionalBooleanSchema),
	"io.confluent.connect.avro.AvroConverter":                {avroDefinition, newAvro},
	"io.confluent.connect.json.JsonSchemaConverter":          {jsonSchemaDefinition, newJSONSchema},
	"io.confluent.connect.protobuf.ProtobufConverter":        {protobufDefinition, newProtobuf},

	binaryDataClass: {definition: binaryDataDefinition}, // New makes it, since it needs keys that are not defined
}

var emptyDefinition = mustDefine()

// mustDefine returns the definition of a converter's keys. It panics if they are wrong, which is a mistake in this
// package.
func mustDefine(keys ...connectapi.ConfigKey) *connectapi.ConfigDef {
	definition, err := connectapi.NewConfigDef(keys...)
	if err != nil {
		panic(err)
	}
	return definition
}

// Classes returns the names of all converter classes, sorted.
func Classes() []string { return slices.Sorted(maps.Keys(factories)) }

// Resolve returns the full name of a class. The name may be without the package, and without "Converter".
func Resolve(class string) (fullName string, ok bool) {
	class = strings.TrimSpace(class)
	if _, ok := factories[class]; ok {
		return class, true
	}
	if slices.Contains(binaryDataAliases, class) {
		return binaryDataClass, true
	}
	for fullName := range factories {
		simpleName := fullName[strings.LastIndexByte(fullName, '.')+1:]
		if class == simpleName || class == strings.TrimSuffix(simpleName, "Converter") {
			return fullName, true
		}
	}
	return "", false
}

// Definition returns the configuration keys of a class, which may be [SimpleHeader].
func Definition(class string) (*connectapi.ConfigDef, error) {
	if isSimpleHeader(class) {
		return emptyDefinition, nil
	}

	fullName, ok := Resolve(class)
	if !ok {
		return nil, unknownClassError(class)
	}
	return factories[fullName].definition, nil
}

// New returns a converter. cfg has the keys after "key.converter." or "value.converter.".
func New(class string, options Options, cfg map[string]string) (Converter, error) {
	fullName, ok := Resolve(class)
	if !ok {
		return nil, unknownClassError(class)
	}
	if fullName == binaryDataClass {
		return newBinaryData(options, cfg)
	}

	f := factories[fullName]
	parsed, err := f.definition.Parse(cfg)
	if err != nil {
		return nil, err
	}
	return f.make(options, parsed)
}

func unknownClassError(class string, otherClasses ...string) error {
	known := append(otherClasses, Classes()...)
	return fmt.Errorf("converter class %q is not known; known are %s", class, strings.Join(known, ", "))
}
