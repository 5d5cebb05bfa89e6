package convert

import (
	connectapi "github.com/penstockio/penstock/connect-api"
	"github.com/penstockio/penstock/runtime/internal/avro"
	"github.com/penstockio/penstock/runtime/internal/avrorow"
	"github.com/penstockio/penstock/runtime/schemas"
)

var avroDefinition = mustDefine(append(registryKeys(),
	connectapi.ConfigKey{
		Name:       "scrub.invalid.names",
		Type:       connectapi.BooleanConfig,
		Default:    new("false"),
		Importance: connectapi.Medium,
		Doc:        "Whether characters that Avro does not allow in names are replaced by _. Otherwise such a name is an error.",
	},
	connectapi.ConfigKey{
		Name:    "connect.meta.data",
		Type:    connectapi.BooleanConfig,
		Default: new("true"),
		Doc: "Whether schemas have properties like connect.name, which keep what Avro does not know. Without them, " +
			"sinks take Debezium's dates and times for plain numbers.",
	},
)...)

// avroFormat is the format of io.confluent.connect.avro.AvroConverter.
type avroFormat struct{ options avrorow.Options }

func newAvro(options Options, cfg map[string]any) (Converter, error) {
	// With the latest version, the row's own schema is never registered. Its metadata says what the numbers mean.
	usesLatestVersion := cfg["use.latest.version"].(bool) && !cfg["auto.register.schemas"].(bool)
	format := avroFormat{avrorow.Options{
		ScrubNames:   cfg["scrub.invalid.names"].(bool),
		OmitMetadata: !cfg["connect.meta.data"].(bool) && !usesLatestVersion,
	}}
	return newRegistered(options, cfg, format)
}

func (avroFormat) idSuffix() []byte { return nil }

func (avroFormat) schemaType() schemas.Type { return schemas.Avro }

func (f avroFormat) newEncoder(s *connectapi.Schema) (encoder, string, error) {
	e, err := avrorow.NewEncoder(s, f.options)
	if err != nil {
		return nil, "", err
	}
	return e, e.SchemaText(), nil
}

func (avroFormat) newDecoder(text string, dependencies []schemas.Dependency) (decoder, error) {
	parsed, err := avro.Parse(text, dependencies)
	if err != nil {
		return nil, err
	}
	return avrorow.NewDecoder(parsed)
}
