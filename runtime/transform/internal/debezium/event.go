package debezium

import (
	"strings"
	"time"

	connectapi "github.com/penstockio/penstock/connect-api"
	"github.com/penstockio/penstock/runtime/transform/internal/smt"
)

// The values of the field op that transforms look for.
const (
	opUpdate   = "u"
	opDelete   = "d"
	opTruncate = "t"
	opMessage  = "m"
)

func isEventSchema(s *connectapi.Schema) bool {
	return s != nil && s.Type() == connectapi.TypeStruct && strings.HasSuffix(s.Name(), ".Envelope")
}

func isEvent(v connectapi.Value) bool { return !v.IsNull() && isEventSchema(v.Schema()) }

// textField returns a field that is a string, or "" if it is null. Like Java's getString it takes no default.
func textField(v connectapi.Value, name string) (string, error) {
	field, err := smt.NullConfig{}.Field(v, name)
	if err != nil || field.IsNull() {
		return "", err
	}

	text, err := field.Text()
	if err != nil {
		return "", smt.FieldError(name, err)
	}
	return text, nil
}

// integerField returns a field that is an integer, or ifNull.
func integerField(v connectapi.Value, name string, ifNull int64) (int64, error) {
	field, err := smt.NullConfig{}.Field(v, name)
	if err != nil || field.IsNull() {
		return ifNull, err
	}

	n, err := field.Int64()
	if err != nil {
		return 0, smt.FieldError(name, err)
	}
	return n, nil
}

// timestampUnits has the units of the schemas for timestamps that are numbers.
var timestampUnits = map[string]time.Duration{
	connectapi.TimestampName:          time.Millisecond,
	"io.debezium.time.Timestamp":      time.Millisecond,
	"io.debezium.time.MicroTimestamp": time.Microsecond,
	"io.debezium.time.NanoTimestamp":  time.Nanosecond,
}
