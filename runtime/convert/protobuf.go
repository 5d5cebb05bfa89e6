package convert

import (
	connectapi "github.com/penstockio/penstock/connect-api"
	"github.com/penstockio/penstock/runtime/internal/protobuf"
	"github.com/penstockio/penstock/runtime/internal/protorow"
	"github.com/penstockio/penstock/runtime/schemas"
)

var protobufDefinition = mustDefine(append(registryKeys(),
	connectapi.ConfigKey{
		Name:       "scrub.invalid.names",
		Type:       connectapi.BooleanConfig,
		Default:    new("false"),
		Importance: connectapi.Medium,
		Doc:        "Whether characters that Protobuf does not allow in names are replaced by _. Otherwise such a name is an error.",
	},
	timePrecisionKey,
)...)

// protobufFormat is the format of io.confluent.connect.protobuf.ProtobufConverter.
type protobufFormat struct {
	options protorow.Options
	times   protorow.Times
}

func newProtobuf(options Options, cfg map[string]any) (Converter, error) {
	format := protobufFormat{protorow.Options{ScrubNames: cfg["scrub.invalid.names"].(bool)}, timesOf(options, cfg)}
	return newRegistered(options, cfg, format)
}

func (protobufFormat) schemaType() schemas.Type { return schemas.Protobuf }

// idSuffix says that the data is the first message of its schema: that is where the encoder's schemas have it.
func (protobufFormat) idSuffix() []byte { return []byte{0} }

func (f protobufFormat) newEncoder(s *connectapi.Schema) (encoder, string, error) {
	e, err := protorow.NewEncoder(s, f.options)
	if err != nil {
		return nil, "", err
	}
	return e, e.SchemaText(), nil
}

// replacing implements [replacingFormat]: fields keep the numbers that they have in the latest version.
func (f protobufFormat) replacing(latest schemas.Schema, dependencies []schemas.Dependency) schemaFormat {
	if earlier, err := protobuf.Parse(latest.Text, dependencies); err == nil {
		f.options.Earlier = earlier
	}
	return f
}

func (protobufFormat) newTranslator(from string, to schemas.Schema, dependencies []schemas.Dependency) (translator, error) {
	own, err := protobuf.Parse(from, nil)
	if err != nil {
		return nil, err
	}
	latest, err := protobuf.Parse(to.Text, dependencies)
	if err != nil || own.Canonical() == latest.Canonical() {
		return nil, err
	}

	reader, err := own.Message([]int{0})
	if err != nil {
		return nil, err
	}
	writer, err := latest.Message([]int{0})
	if err != nil {
		return nil, err
	}
	return protorow.NewTranslator(reader, writer)
}

func (f protobufFormat) newDecoder(text string, dependencies []schemas.Dependency) (decoder, error) {
	parsed, err := protobuf.Parse(text, dependencies)
	if err != nil {
		return nil, err
	}
	decoder := protorow.NewDecoder(parsed)
	decoder.Times = f.times
	return decoder, nil
}
