package sink

import (
	"fmt"
	"math"
	"math/big"
	"math/rand/v2"
	"strings"
	"testing"
	"time"

	connectapi "github.com/penstockio/penstock/connect-api"
	"github.com/penstockio/penstock/connectors/sql/internal/sqldb"
	"github.com/penstockio/penstock/internal/test/testenv"
	"github.com/penstockio/penstock/internal/test/tier"
)

//tier:long These tests run hand-written connectors with real servers.

// binaryCase has values, as they are encoded, for columns that take at least some of them in the binary format.
type binaryCase struct {
	schema  *connectapi.Schema
	columns string // their types, with | between them
	values  [][]byte
}

func binaryCases(random *rand.Rand) []binaryCase {
	firstUsualTime := time.Date(1583, time.January, 1, 0, 0, 0, 0, time.UTC).UnixMicro()
	endOfUsualTimes := time.Date(10_000, time.January, 1, 0, 0, 0, 0, time.UTC).UnixMicro()

	var integers, days, decimals, floats32, floats64 [][]byte
	numbers := []int64{
		0, 1, -1, 9999, 10_000, 32767, 32768, -32769, 1 << 31, math.MaxInt64, math.MinInt64, positiveInfinity,
		negativeInfinity, firstUsualTime, firstUsualTime - 1, firstUsualTime / 1000, endOfUsualTimes - 1,
	}
	for range 40 {
		numbers = append(numbers, int64(random.Uint64())>>random.IntN(64))
	}
	for _, n := range numbers {
		integers, days = append(integers, connectapi.AppendInt(nil, n)), append(days, connectapi.AppendInt(nil, n%4e6))
		decimal := connectapi.Decimal{Unscaled: big.NewInt(n)}
		decimals = append(decimals, encoded(connectapi.NewDecimal(0).MustBuild(), decimal).Encoded())
	}
	for _, f := range []float64{0, math.Copysign(0, -1), 0.1, -1e30, 1e-40, math.NaN(), math.Inf(1), random.Float64()} {
		floats32 = append(floats32, encoded(connectapi.Float32Schema, float32(f)).Encoded())
		floats64 = append(floats64, encoded(connectapi.Float64Schema, f).Encoded())
	}

	texts := func(all ...string) (values [][]byte) {
		for _, text := range all {
			values = append(values, []byte(text))
		}
		return values
	}
	const timestamps = "timestamp|timestamp(1)|timestamptz"
	cases := []binaryCase{
		{connectapi.Int64Schema, "smallint|integer|bigint", integers},
		{connectapi.BooleanSchema, "boolean", [][]byte{{0}, {1}}},
		{connectapi.Float32Schema, "real", floats32},
		{connectapi.Float64Schema, "double precision", floats64},
		{connectapi.BytesSchema, "bytea", texts("", "\x00\xff\\")},
		{connectapi.StringSchema, "text|varchar(3)|char(3)", texts("", "a ", "ab   ", "ä\\\t", "long", "\x00", "\xff")},
		{connectapi.StringSchema, "json|jsonb", texts(`{"b": 1, "a": [1.0]}`, "{", `"\u0000"`, "")},
		{connectapi.StringSchema, "uuid", texts("123e4567-e89b-12d3-a456-426614174000",
			"123E4567-E89B-12D3-A456-426614174000", "123e4567-e89b-12d3-a456-42661417400x", "1")},
		{connectapi.NewDate().MustBuild(), "date", days},
		{connectapi.NewTimestamp().MustBuild(), timestamps, integers},
		{logical(connectapi.TypeInt64, "time.MicroTimestamp"), timestamps, integers},
		{logical(connectapi.TypeString, "time.ZonedTimestamp"), "timestamptz|timestamptz(2)", texts("2026-12-27T10:30:00Z",
			"2026-12-27T10:30:00.123456Z", "2026-12-27T10:30:00.1234567Z", "2026-12-27T10:30:00+02:00", "infinity",
			"0001-01-01T00:00:00Z", "2026-02-29T00:00:00Z", "2026-12-27T23:59:60Z")},
	}
	for _, scale := range []int{0, 1, 2, 3, 4, 7, 25} {
		cases = append(cases, binaryCase{connectapi.NewDecimal(scale).MustBuild(), "numeric|numeric(35,25)", decimals})
	}
	return cases
}

// A column of the type xml makes all rows of its table go as text.
func TestBinaryRowsEqualTextRows(t *testing.T) {
	tier.In(t, tier.Full)
	t.Parallel()
	db := newDatabase(t, sqldb.PostgreSQL)
	random := rand.New(rand.NewPCG(1, testenv.Seed(t)))

	for _, c := range binaryCases(random) {
		schema := structOf("id", integer, "v", c.schema, "other", optionalText)
		var records []record
		for i, value := range c.values {
			data := connectapi.AppendInt(nil, int64(i))
			if c.schema.Type() == connectapi.TypeString || c.schema.Type() == connectapi.TypeBytes {
				data = connectapi.AppendInt(data, int64(len(value)))
			}
			r := tombstone(i)
			r.value = connectapi.NewValue(schema, append(append(data, value...), 0))
			records = append(records, r)
		}

		for columnType := range strings.SplitSeq(c.columns, "|") {
			mode := []string{"insert", "upsert"}[random.IntN(2)]
			zone := []string{"UTC", "UTC", "Asia/Tokyo"}[random.IntN(3)]
			write := func(otherType string) (result string, isBinary bool) {
				db.MustExec("DROP TABLE IF EXISTS t",
					fmt.Sprintf("CREATE TABLE t (id BIGINT PRIMARY KEY, v %s, other %s)", columnType, otherType))
				r := db.start(keepsCopy + " insert.mode=" + mode + " db.timezone=" + zone)
				defer r.task.Close(t.Context())

				must(t, r.try(records...))
				for _, l := range r.task.layouts {
					isBinary = l.Shape.Binary != nil
				}
				return db.Text("SELECT id, v::text FROM t ORDER BY id") + "\n" + r.activity, isBinary
			}

			fromBinary, isBinary := write("text")
			fromText, isTextBinary := write("xml")

			if fromBinary != fromText || isTextBinary || !isBinary && zone == "UTC" {
				t.Errorf("%s of %s into %s in %s (binary: %t):\n got: %s\nwant: %s",
					mode, c.schema, columnType, zone, isBinary, fromBinary, fromText)
			}
		}
	}
}

// A key has one row, whichever format its changes have.
func TestBinaryAndTextRowsKeepTheirOrder(t *testing.T) {
	t.Parallel()
	db := newDatabase(t, sqldb.PostgreSQL)
	schema := structOf("id", integer, "v", connectapi.NewTimestamp().MustBuild())
	old, recent := time.Date(1000, 1, 1, 0, 0, 0, 0, time.UTC), time.Date(2000, 1, 1, 0, 0, 0, 0, time.UTC)

	db.start(keepsCopy+" date.calendar.system=PROLEPTIC_GREGORIAN").write(
		rowOf(schema, 1, old), rowOf(schema, 2, recent), rowOf(schema, 3, recent),
		rowOf(schema, 1, recent), rowOf(schema, 2, old), tombstone(3))

	db.Expect("SELECT string_agg(id || ':' || extract(year FROM v), ' ' ORDER BY id) FROM t", "1:2000 2:1000")
}
