package columntypes

import (
	"fmt"
	"slices"
	"strconv"
	"strings"

	connectapi "github.com/penstockio/penstock/connect-api"
	"github.com/penstockio/penstock/connect-api/table"
)

// LakeDigits is the precision of the widest decimal in Parquet, Iceberg, Delta Lake and Hudi.
const LakeDigits = 38

const (
	maxPrecision     = 1000 // as in PostgreSQL
	maxSecondsDigits = 6
)

// Type is a type that a user has named. Its schema allows null.
type Type struct {
	*table.Type
	declaration
}

func logical(physical connectapi.Type, name string) *connectapi.Schema {
	return connectapi.NewSchema(physical).Name("io.debezium." + name).Version(1).Optional().MustBuild()
}

// schemas has the types by their names in SQL, Iceberg and ClickHouse. Tables store the names, so none may get another schema.
var schemas = []struct {
	names  string
	schema *connectapi.Schema
}{
	{"boolean", connectapi.OptionalBooleanSchema},
	{"tinyint", connectapi.OptionalInt8Schema},
	{"smallint int16", connectapi.OptionalInt16Schema},
	{"int int32", connectapi.OptionalInt32Schema},
	{"bigint int64 long", connectapi.OptionalInt64Schema},
	{"real float float32", connectapi.OptionalFloat32Schema},
	{"double float64", connectapi.OptionalFloat64Schema},
	{"decimal", connectapi.NewStruct("io.debezium.data.VariableScaleDecimal").Version(1).Parameter(typeParameter, "NUMERIC").
		Field("scale", connectapi.Int32Schema).Field("value", connectapi.BytesSchema).Optional().MustBuild()},

	// Its parameter tells a text from a hash, see streamspec.Hiding.
	{"text string varchar char inet", connectapi.OptionalStringSchema.Builder().Parameter(typeParameter, "STRING").MustBuild()},
	{"binary varbinary bytea blob bytes", connectapi.OptionalBytesSchema},
	{"uuid", logical(connectapi.TypeString, "data.Uuid")},
	{"json jsonb", logical(connectapi.TypeString, "data.Json")},

	{"date date32", logical(connectapi.TypeInt32, "time.Date")},
	{"time", logical(connectapi.TypeInt64, "time.MicroTime")},
	{"timestamp timestamp_ntz datetime", logical(connectapi.TypeInt64, "time.MicroTimestamp")},
	{"timestamptz datetime64", logical(connectapi.TypeString, "time.ZonedTimestamp")},
	{"interval", logical(connectapi.TypeInt64, "time.MicroDuration")},
}

// Parse returns the type with a name such as text or decimal(12,2).
func Parse(name string) (*Type, error) {
	t := &Type{declaration: parseDeclaration(name)}
	if name == "Int8" { // ClickHouse counts bits, and PostgreSQL bytes
		t.name = "tinyint"
	}
	for _, known := range schemas {
		if slices.Contains(strings.Fields(known.names), t.name) && !t.isArray {
			t.Type = table.TypeOf(known.schema)
		}
	}

	switch {
	case t.Type == nil:
		return nil, fmt.Errorf("the type %.60q is none of text, boolean, smallint, int, bigint, float, double, decimal(P,S), "+
			"date, time, timestamp, timestamptz, interval, uuid, json and binary", name)
	case t.size < 0:
	case t.Kind == table.Decimal:
		if t.size == 0 || t.size > maxPrecision || t.scale > t.size || strings.Contains(name, "-") {
			return nil, fmt.Errorf("the type %s needs a precision from 1 to %d, and a scale from 0 to that", name, maxPrecision)
		}
		schema := connectapi.NewDecimal(max(t.scale, 0)).Parameter("connect.decimal.precision", strconv.Itoa(t.size))
		t.Type = table.TypeOf(schema.Optional().MustBuild())
	case t.size > maxSecondsDigits && (t.Kind.HasDate() || isClock(t.Kind)):
		return nil, fmt.Errorf("the type %s can have at most %d fractional digits", name, maxSecondsDigits)
	}
	return t, nil
}

func isClock(k table.Kind) bool { return k == table.Time || k == table.Duration }

// IsWideDecimal reports whether a type has numbers that no decimal of a lake holds, like PostgreSQL's plain numeric.
func IsWideDecimal(t *table.Type) bool {
	fits := t.HasScale && 0 < t.Precision && t.Precision <= LakeDigits && 0 <= t.Scale && t.Scale <= t.Precision
	return t.Kind == table.Decimal && !fits
}
