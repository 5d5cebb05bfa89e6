package convert

import (
	"context"
	"fmt"
	"slices"
	"strings"

	"github.com/twmb/franz-go/pkg/kgo"

	connectapi "github.com/penstockio/penstock/connect-api"
)

const (
	binaryDataClass = "io.debezium.converters.BinaryDataConverter"

	// delegateKey names the converter that BinaryDataConverter uses for other values than bytes. The keys of that
	// converter follow it after a dot.
	delegateKey = "delegate.converter.type"
)

// binaryDataAliases are Debezium's other classes that do the same.
var binaryDataAliases = []string{
	"io.debezium.converters.ByteArrayConverter",
	"io.debezium.converters.ByteBufferConverter",
}

var binaryDataDefinition = mustDefine(connectapi.ConfigKey{
	Name:       delegateKey,
	Type:       connectapi.StringConfig,
	Importance: connectapi.Low,
	Doc:        "Converter for values that are not bytes, such as heartbeats. Its settings follow this one after a dot.",
})

// DefinitionIn returns the keys of the converter that a key of a configuration names, such as value.converter. Unlike
// [Definition] it includes those of a delegate.
func DefinitionIn(cfg map[string]string, converterKey string) (*connectapi.ConfigDef, error) {
	definition, err := Definition(cfg[converterKey])
	class := strings.TrimSpace(cfg[converterKey+"."+delegateKey])
	if definition != binaryDataDefinition || class == "" {
		return definition, err
	}

	keys := slices.Clone(definition.Keys())
	fullName, ok := Resolve(class)
	if !ok {
		keys[0].Validators = []func(any) error{func(any) error { return unknownClassError(class) }}
		return connectapi.NewConfigDef(keys...)
	}

	for _, key := range factories[fullName].definition.Keys() {
		key.Name = delegateKey + "." + key.Name
		keys = append(keys, key)
	}
	return connectapi.NewConfigDef(keys...)
}

// binaryDataConverter passes bytes through, such as the payloads of an outbox table.
type binaryDataConverter struct {
	byteArrayConverter
	delegate Converter // may be nil
}

func newBinaryData(options Options, cfg map[string]string) (Converter, error) {
	class := strings.TrimSpace(cfg[delegateKey])
	if class == "" {
		return binaryDataConverter{}, nil
	}

	delegateConfig := map[string]string{}
	for key, value := range cfg {
		if name, ok := strings.CutPrefix(key, delegateKey+"."); ok {
			delegateConfig[name] = value
		}
	}
	delegate, err := New(class, options, delegateConfig)
	if err != nil {
		return nil, &connectapi.ConfigProblem{Key: delegateKey, Value: class, Reason: err.Error()}
	}
	return binaryDataConverter{delegate: delegate}, nil
}

func (c binaryDataConverter) Encode(ctx context.Context, record *kgo.Record, v connectapi.Value) ([]byte, error) {
	switch s := v.Schema(); {
	case s == nil && v.IsNull():
		return nil, nil
	case s != nil && s.Type() == connectapi.TypeBytes && s.Name() != connectapi.DecimalName:
		return v.Encoded(), nil
	case c.delegate == nil:
		return nil, connectapi.DataError(fmt.Errorf("BinaryDataConverter converts only bytes; set its setting %s "+
			"to a converter for %s", delegateKey, describeSchema(s)))
	}
	return c.delegate.Encode(ctx, record, v)
}
