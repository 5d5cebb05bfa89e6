package fit

import (
	"cmp"
	"fmt"
	"math"
	"math/big"
	"strings"

	connectapi "github.com/penstockio/penstock/connect-api"
)

// temporalMeanings has the kind and the unit of dates and times. Several names can have the same meaning.
var temporalMeanings = map[string]string{
	connectapi.DateName:               "a date",
	"io.debezium.time.Date":           "a date",
	connectapi.TimeName:               "a time in milliseconds",
	"io.debezium.time.Time":           "a time in milliseconds",
	"io.debezium.time.MicroTime":      "a time in microseconds",
	"io.debezium.time.NanoTime":       "a time in nanoseconds",
	connectapi.TimestampName:          "a timestamp in milliseconds",
	"io.debezium.time.Timestamp":      "a timestamp in milliseconds",
	"io.debezium.time.MicroTimestamp": "a timestamp in microseconds",
	"io.debezium.time.NanoTimestamp":  "a timestamp in nanoseconds",
}

// CheckMeaning returns an error if a simple value would mean something else when it is read with another schema, like
// a decimal with another scale or a time in another unit. A schema without a name gives no meaning to its values.
func CheckMeaning(written, read *connectapi.Schema, path string) error {
	isText := written.Type() == connectapi.TypeString && read.Name() != connectapi.DecimalName
	if isText || written.Type() == connectapi.TypeBoolean || read.Name() == "" || meaning(written) == meaning(read) {
		return nil
	}
	return Mismatch(path, meaning(written), meaning(read))
}

func meaning(s *connectapi.Schema) string {
	text := cmp.Or(temporalMeanings[s.Name()], s.Name(), s.Type().String())
	if scale, ok := s.Parameter("scale"); ok {
		text += " with scale " + scale
	}
	return text
}

// Mismatch returns the error for a field that has another type in the latest schema.
func Mismatch(path, written, read string) error {
	return fmt.Errorf("%s is %s, but the latest schema says %s: register a schema with the type of the column",
		cmp.Or(strings.TrimPrefix(path, "."), "the value"), written, read)
}

// OutOfRange returns the error for a value that the type in the latest schema can't hold.
func OutOfRange(value any, typeName string) error {
	return fmt.Errorf("%v does not fit the type %s of the latest schema: register a schema with a wider type",
		value, typeName)
}

// Float32 rounds a number to 32 bits. It returns an error if that would make it infinite or zero.
func Float32(n float64) (float32, error) {
	rounded := float32(n)
	overflows := math.IsInf(float64(rounded), 0) && !math.IsInf(n, 0)
	underflows := rounded == 0 && n != 0
	if overflows || underflows {
		return 0, OutOfRange(n, "float")
	}
	return rounded, nil
}

// ExactFloat32 returns an integer as a float32, or an error if it would be rounded.
func ExactFloat32(n int64) (float32, error) {
	f, accuracy := new(big.Float).SetInt64(n).Float32()
	if accuracy != big.Exact {
		return 0, OutOfRange(n, "float")
	}
	return f, nil
}

// ExactFloat64 returns an integer as a float64, or an error if it would be rounded.
func ExactFloat64(n int64) (float64, error) {
	f, accuracy := big.NewInt(n).Float64()
	if accuracy != big.Exact {
		return 0, OutOfRange(n, "double")
	}
	return f, nil
}

// CheckInt32 returns an error if a number does not fit an integer of 32 bits, or the smaller type that connectType
// names: int8 or int16.
func CheckInt32(n int64, connectType string) error {
	narrowed := int64(int32(n))
	switch connectType {
	case "int8":
		narrowed = int64(int8(n))
	case "int16":
		narrowed = int64(int16(n))
	}

	if narrowed != n {
		return OutOfRange(n, cmp.Or(connectType, "int32"))
	}
	return nil
}
