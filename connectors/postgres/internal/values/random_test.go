package values

import (
	"bytes"
	"fmt"
	"math/big"
	"slices"
	"strconv"
	"testing"

	connectapi "github.com/penstockio/penstock/connect-api"
	"github.com/penstockio/penstock/internal/test/testenv"
	"github.com/penstockio/penstock/internal/test/tier"
)

// randomCase compares the values of a type with what the server computes from them.
type randomCase struct {
	settings, sql string
	value         string // an expression for a random value
	want          string // an expression of the column c; its result is compared as JSON
}

const (
	randomSign   = "(CASE WHEN random() < 0.5 THEN -1 ELSE 1 END)"
	randomHash   = "md5(random()::text)"
	randomDigits = "left(translate(" + randomHash + " || " + randomHash + ", 'abcdef', '009900'), (random() * 60)::int + 1)"
	randomText   = "translate(left(" + randomHash + `, (random() * 9)::int), '0123456789abc', E'"\\,{} \n''é😀=>\x01')`

	randomNumeric   = "(" + randomDigits + " || '.' || " + randomDigits + ")::numeric * " + randomSign
	randomTime      = "(time '00:00' + random() * 86399 * interval '1 second')"
	randomOffset    = "((random() * 1800 - 900)::int * interval '1 minute')"
	randomDate      = "(date '4713-01-01 BC' + (random() ^ 8 * 2147000000)::int)"
	randomTimestamp = "(date '4713-01-01 BC' + (random() ^ 4 * 80000000)::int + " + randomTime + ")"
	randomInterval  = `make_interval(months => (random() * 99 - 49)::int, days => (random() * 9 - 4)::int,
		secs => (random() - 0.5) * 10 ^ (random() * 9))`

	// isoYear is the year of c as Java prints it.
	isoYear = `CASE WHEN c < '0001-01-01' THEN to_char(extract(year FROM c) + 1, 'FM0000')
		WHEN c >= '10000-01-01' THEN '+' || extract(year FROM c) ELSE to_char(c, 'YYYY') END`
)

var randomCases = []randomCase{
	{"", "int8", "((random() - 0.5) * 2 ^ (random() * 63))::int8", "c"},
	{"decimal.handling.mode=string", "money", "((random() - 0.5) * 10 ^ (random() * 17))::numeric", "c::numeric::text"},
	{
		"decimal.handling.mode=string money.fraction.digits=1", "money", "(random() - 0.5)::numeric",
		"round(c::numeric, 1)::text",
	},

	{"", "date", randomDate, "c - '1970-01-01'"},
	{"", "time", randomTime, "extract(epoch FROM c) * 1000000"},
	{"", "time(2)", randomTime, "extract(epoch FROM c) * 1000"},
	{"", "timetz(0)", randomTime + "::timetz AT TIME ZONE " + randomOffset, "(c AT TIME ZONE 'UTC')::time || 'Z'"},
	{"", "timestamp", randomTimestamp, "extract(epoch FROM c) * 1000000"},
	{"time.precision.mode=connect", "timestamp", randomTimestamp, "floor(extract(epoch FROM c) * 1000)"},
	{
		"", "timestamptz", randomTimestamp,
		`(SELECT ` + isoYear + ` || to_char(c, '-MM-DD"T"HH24:MI:SS.US"Z"') FROM (SELECT c AT TIME ZONE 'UTC' AS c) utc)`,
	},
	{
		"", "interval", randomInterval,
		"(extract(epoch FROM c) + extract(month FROM c) * 0.4375 * 86400) * 1000000", // the server's month has 30 days
	},
	{
		"interval.handling.mode=string", "interval", randomInterval,
		`format('P%sY%sM%sDT%sH%sM%sS', extract(year FROM c), extract(month FROM c), extract(day FROM c),
			extract(hour FROM c), extract(minute FROM c), trim_scale(extract(second FROM c)))`,
	},

	{"binary.handling.mode=hex", "bytea", "convert_to(repeat(" + randomText + ", 20), 'UTF8')", "encode(c, 'hex')"},
	{"", "text[]", "ARRAY[" + randomText + ", NULL, " + randomText + "]", "c"},
	{"", "int4[]", "array_fill((random() * 1e9)::int, ARRAY[(random() * 200)::int], ARRAY[(random() * 2)::int])", "c"},
	{
		"hstore.handling.mode=map", "hstore",
		"hstore(" + randomText + ", " + randomText + ") || hstore(" + randomText + ", NULL)", "hstore_to_json(c)",
	},
}

// randomRows returns a column, and rows with the text of a random value and the result of an expression.
func (s *session) randomRows(c randomCase) (Column, [][]string) {
	column := s.column(c.sql)
	return column, s.rows(fmt.Sprintf("INSERT INTO t SELECT %s FROM generate_series(1, %d); SELECT c, %s FROM t",
		c.value, testenv.Rounds(300, 20000), c.want))
}

// newRandomSession returns a session in a time zone whose offsets have had seconds.
func newRandomSession(t *testing.T) *session {
	s := newSession(t)
	s.rows(fmt.Sprintf("SET TimeZone = 'America/St_Johns'; SELECT setseed(%d / 2 ^ 64)", testenv.Seed(t)))
	return s
}

func TestRandomValuesAgreeWithTheServersArithmetic(t *testing.T) {
	tier.In(t, tier.Quick, tier.Chaos)
	if testenv.DefaultPostgresVersion(t) < 14 {
		testenv.SkipForVersion(t, "extract is exact only from PostgreSQL 14 on")
	}
	s := newRandomSession(t)
	for _, c := range randomCases {
		c.want = "to_json(" + c.want + ")"
		column, rows := s.randomRows(c)
		codec := optionsOf(t, c.settings).NewCodec(column)

		for _, row := range rows {
			if got, err := show(t, codec, row[0]); err != nil || !isSameJSON(t, got, row[1]) {
				t.Errorf("%s %q with %q: got %s and %v, want %s", c.sql, row[0], c.settings, got, err, row[1])
				break
			}
		}
	}
}

func TestRandomFloatsKeepAllBits(t *testing.T) {
	tier.In(t, tier.Quick, tier.Chaos)
	s := newRandomSession(t)
	for _, c := range []randomCase{
		{sql: "float4", value: "(random() - 0.5) * 10 ^ (random() * 60 - 30)", want: "float4send(c)"},
		{sql: "float8", value: "(random() - 0.5) * 10 ^ (random() * 600 - 300)", want: "float8send(c)"},
	} {
		column, rows := s.randomRows(c)
		column.IsNullable = false
		codec := optionsOf(t, "").NewCodec(column)

		for _, row := range rows {
			got, err := codec.Append(nil, []byte(row[0]))

			if slices.Reverse(got); err != nil || fmt.Sprintf(`\x%x`, got) != row[1] { // the server's are big-endian
				t.Errorf("%s %s: got %x and %v, want %s", c.sql, row[0], got, err, row[1])
				break
			}
		}
	}
}

func TestRandomDecimalsKeepAllDigits(t *testing.T) {
	tier.In(t, tier.Quick, tier.Chaos)
	s := newRandomSession(t)
	for _, c := range []randomCase{
		{sql: "numeric", value: randomNumeric, want: "min_scale(c), round(c * ('1e' || min_scale(c))::numeric)"},
		{sql: "numeric(90,7)", value: randomNumeric, want: "7, round(c * 1e7)"},
		{sql: "numeric(70,-3)", value: randomNumeric, want: "0, c"},
		{ // at the limits of bytes and words
			sql:   "numeric(90,0)",
			value: "(2::numeric ^ (8 * (random() * 20 + 1)::int - 1) + (random() * 2 - 1)::int) * " + randomSign,
			want:  "0, c",
		},
	} {
		column, rows := s.randomRows(c)
		column.IsNullable = false
		codec := optionsOf(t, "").NewCodec(column)

		for _, row := range rows {
			got, err := codec.Append(nil, []byte(row[0]))

			if err != nil || !bytes.Equal(got, encodeDecimal(t, codec, row[1], row[2])) {
				t.Errorf("%s %s: got %x and %v", c.sql, row[0], got, err)
				break
			}
		}
	}
}

// encodeDecimal encodes a precise decimal with package big.
func encodeDecimal(t *testing.T, codec *Codec, scale, unscaled string) (field []byte) {
	if codec.Describe().Schema.Type() == connectapi.TypeStruct {
		n, err := strconv.ParseInt(scale, 10, 32)
		must(t, err)
		field = connectapi.AppendInt(field, n)
	}

	number, _ := new(big.Int).SetString(unscaled, 10)
	return connectapi.AppendBytes(field, connectapi.AppendUnscaled(nil, number))
}
