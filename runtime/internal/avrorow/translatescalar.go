package avrorow

import (
	"cmp"
	"errors"
	"fmt"
	"math/big"
	"slices"
	"unicode/utf8"

	connectapi "github.com/penstockio/penstock/connect-api"
	"github.com/penstockio/penstock/runtime/internal/avro"
	"github.com/penstockio/penstock/runtime/internal/fit"
)

// scalarTargets has the kinds as which the values of a kind can be written.
var scalarTargets = map[avro.Kind][]avro.Kind{
	avro.Boolean: {avro.Boolean},
	avro.Int:     {avro.Int, avro.Long, avro.Float, avro.Double},
	avro.Long:    {avro.Int, avro.Long, avro.Float, avro.Double},
	avro.Float:   {avro.Float, avro.Double},
	avro.Double:  {avro.Float, avro.Double},
	avro.String:  {avro.String, avro.Bytes, avro.Fixed, avro.Enum},
	avro.Bytes:   {avro.String, avro.Bytes, avro.Fixed},
}

func scalarTranslation(from, to *avro.Schema, path string) (translation, error) {
	isDecimal := from.LogicalType() == "decimal"
	isDecimalAsText := isDecimal && to.Kind == avro.String
	if isDecimalAsText || !slices.Contains(scalarTargets[from.Kind], to.Kind) {
		return nil, fit.Mismatch(path, cmp.Or(from.LogicalType(), string(from.Kind)), string(to.Kind))
	}
	if err := checkMeaning(from, to, path); err != nil {
		return nil, err
	}
	if isDecimal {
		return decimalTranslation(from, to), nil
	}

	return func(dst []byte, r *connectapi.Reader) ([]byte, error) {
		switch from.Kind {
		case avro.Boolean:
			return connectapi.AppendBool(dst, r.Bool()), nil
		case avro.Int, avro.Long:
			return appendInteger(dst, to, r.Int())
		case avro.Float:
			return appendFloat(dst, to, float64(r.Float32()))
		case avro.Double:
			return appendFloat(dst, to, r.Float64())
		}
		return appendContent(dst, to, r.Bytes())
	}, nil
}

// checkMeaning returns an error if a simple value would mean something else in another schema. Kafka Connect goes by
// its own properties and other readers go by the logical type, so both must agree with the value.
func checkMeaning(from, to *avro.Schema, path string) error {
	var r schemaReader
	written, err := r.plainSchema(from)
	if err != nil {
		return err
	}
	_, builder, err := r.step(to)
	if err != nil {
		return err
	}

	read, err := builder.Build()
	if err != nil {
		return err
	}
	if err := fit.CheckMeaning(written.schema, read, path); err != nil || to.Property(nameProperty) == nil {
		return err
	}

	if read, err = r.describe(builder, to); err != nil {
		return err
	}
	return fit.CheckMeaning(written.schema, read, path)
}

// decimalTranslation translates between decimals that have the same scale.
func decimalTranslation(from, to *avro.Schema) translation {
	precision, scale := intProperty(to, "precision"), intProperty(from, "scale")
	return func(dst []byte, r *connectapi.Reader) ([]byte, error) {
		encoded := r.Bytes()
		if err := connectapi.CheckUnscaled(encoded); err != nil {
			return dst, err
		}

		unscaled := connectapi.ParseUnscaled(encoded)
		if precision > 0 && len(new(big.Int).Abs(unscaled).String()) > precision {
			decimal := connectapi.Decimal{Unscaled: unscaled, Scale: scale}
			return dst, fit.OutOfRange(decimal, fmt.Sprintf("decimal(%d,%d)", precision, scale))
		}

		content := connectapi.AppendUnscaled(nil, unscaled)
		if padding := to.Size - len(content); padding > 0 && padding < maxSize {
			sign := []byte{0}
			if unscaled.Sign() < 0 {
				sign[0] = 0xff
			}
			content = append(slices.Repeat(sign, padding), content...)
		}
		return appendContent(dst, to, content)
	}
}

func appendInteger(dst []byte, to *avro.Schema, n int64) ([]byte, error) {
	switch to.Kind {
	case avro.Float:
		f, err := fit.ExactFloat32(n)
		return connectapi.AppendFloat32(dst, f), err
	case avro.Double:
		f, err := fit.ExactFloat64(n)
		return connectapi.AppendFloat64(dst, f), err
	case avro.Int:
		if err := fit.CheckInt32(n, textProperty(to, typeProperty)); err != nil {
			return dst, err
		}
	}
	return connectapi.AppendInt(dst, n), nil
}

func appendFloat(dst []byte, to *avro.Schema, n float64) ([]byte, error) {
	if to.Kind == avro.Double {
		return connectapi.AppendFloat64(dst, n), nil
	}
	f, err := fit.Float32(n)
	return connectapi.AppendFloat32(dst, f), err
}

// appendContent appends a string or bytes.
func appendContent(dst []byte, to *avro.Schema, content []byte) ([]byte, error) {
	switch to.Kind {
	case avro.Enum:
		i := slices.Index(to.Symbols, string(content))
		if i < 0 {
			return dst, fmt.Errorf("the enum %s has no symbol %.100q: register a schema that has it", to.Name, content)
		}
		return connectapi.AppendInt(dst, int64(i)), nil
	case avro.Fixed:
		if len(content) != to.Size {
			return dst, fmt.Errorf("the value has %d bytes, but %s has %d", len(content), to.Name, to.Size)
		}
		return append(dst, content...), nil
	case avro.String:
		if !utf8.Valid(content) {
			return dst, errors.New("the value is not UTF-8: register a schema with the type bytes")
		}
	}
	return connectapi.AppendBytes(dst, content), nil
}
