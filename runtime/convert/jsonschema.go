package convert

import (
	"errors"
	"fmt"
	"strings"

	connectapi "github.com/penstockio/penstock/connect-api"
	"github.com/penstockio/penstock/internal/format/jsonvalue"
	"github.com/penstockio/penstock/runtime/internal/jsonrow"
	"github.com/penstockio/penstock/runtime/schemas"
	"github.com/penstockio/penstock/runtime/schemas/jsonschema"
)

var jsonSchemaDefinition = mustDefine(append(registryKeys(),
	decimalFormatKey,
	undeclaredKey,
	connectapi.ConfigKey{
		Name:       "object.additional.properties",
		Type:       connectapi.BooleanConfig,
		Default:    new("true"),
		Importance: connectapi.Medium,
		Doc: "Whether schemas allow properties that they do not name. If they do, a field that is added later makes a schema " +
			"incompatible with the one before.",
	},
)...)

// jsonSchemaFormat is the format of io.confluent.connect.json.JsonSchemaConverter.
type jsonSchemaFormat struct {
	options           jsonrow.Options
	refusesUndeclared bool
}

func newJSONSchema(options Options, cfg map[string]any) (Converter, error) {
	format := jsonvalue.Format{
		NumericDecimals: strings.EqualFold(cfg["decimal.format"].(string), "NUMERIC"),
		NullsToDefaults: false,
		IsJSONSchema:    true,
	}
	return newRegistered(options, cfg, jsonSchemaFormat{
		options:           jsonrow.Options{Format: format, AllowsOtherProperties: cfg["object.additional.properties"].(bool)},
		refusesUndeclared: refusesUndeclared(options, cfg),
	})
}

func (jsonSchemaFormat) idSuffix() []byte { return nil }

func (jsonSchemaFormat) schemaType() schemas.Type { return schemas.JSON }

func (f jsonSchemaFormat) newEncoder(s *connectapi.Schema) (encoder, string, error) {
	text, err := jsonrow.SchemaText(s, f.options)
	return f.options.Format.LikeJackson(), text, err
}

// newTranslator leaves out the members that the latest schema does not have, and checks the types of the others.
func (f jsonSchemaFormat) newTranslator(
	from string, to schemas.Schema, dependencies []schemas.Dependency,
) (translator, error) {
	if from == to.Text {
		return nil, nil
	}
	parsed, err := jsonschema.Parse(to.Text, dependencies)
	if err != nil {
		return nil, err
	}
	latest, properties, err := jsonrow.ReadSchemaAndProperties(parsed)
	if err != nil {
		return nil, err
	}

	own, err := f.newDecoder(from, nil)
	if err != nil {
		return nil, err
	}
	if !f.options.Format.NumericDecimals {
		if err := checkBase64Decimals(own.Schema(), latest); err != nil {
			return nil, err
		}
	}

	parser := jsonvalue.Parser{Format: f.options.Format}
	return func(dst, data []byte) ([]byte, error) {
		dst, err := parser.Project(dst, latest, properties, data)
		if err != nil {
			return dst, fmt.Errorf("the value does not fit the latest schema: %w", err)
		}
		return dst, nil
	}, nil
}

// checkBase64Decimals returns an error if readers of the latest schema would not know that a string is a decimal.
func checkBase64Decimals(own, latest *connectapi.Schema) error {
	if own.Name() == connectapi.DecimalName && latest.Type() != connectapi.TypeBytes {
		return errors.New("a decimal is written as base64, which the latest schema does not say: " +
			"set decimal.format=NUMERIC and give the property the type number")
	}
	if own.Elem() != nil && latest.Elem() != nil {
		return checkBase64Decimals(own.Elem(), latest.Elem())
	}

	for _, field := range own.Fields() {
		if same, ok := latest.Field(field.Name); ok {
			if err := checkBase64Decimals(field.Schema, same.Schema); err != nil {
				return fmt.Errorf("field %s: %w", field.Name, err)
			}
		}
	}
	return nil
}

func (f jsonSchemaFormat) newDecoder(text string, dependencies []schemas.Dependency) (decoder, error) {
	parsed, err := jsonschema.Parse(text, dependencies)
	if err != nil {
		return nil, err
	}
	schema, err := jsonrow.ReadSchema(parsed)
	if err != nil {
		return nil, err
	}
	parser := jsonvalue.Parser{Format: f.options.Format.Remembering(), RefusesUndeclared: f.refusesUndeclared}
	return &jsonDecoder{schema: schema, parser: parser}, nil
}

// jsonDecoder reads JSON that has a schema.
type jsonDecoder struct {
	schema *connectapi.Schema
	parser jsonvalue.Parser
}

func (d *jsonDecoder) Schema() *connectapi.Schema { return d.schema }

func (d *jsonDecoder) Decode(buffer *[]byte, data []byte) ([]byte, error) {
	if *buffer == nil {
		*buffer = []byte{} // so that an empty value is not taken for null
	}
	decoded, err := d.parser.Parse((*buffer)[:0], d.schema, data)
	if decoded != nil {
		*buffer = decoded
	}
	return decoded, explainLoss(err)
}
