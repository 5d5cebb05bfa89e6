package columntypes

import (
	"fmt"
	"math/big"
	"math/rand/v2"
	"strings"
	"testing"
	"time"

	connectapi "github.com/penstockio/penstock/connect-api"
	"github.com/penstockio/penstock/connect-api/table"
	"github.com/penstockio/penstock/connect-api/tablescan"
	"github.com/penstockio/penstock/internal/pipeline/requests/plans"
)

func parse(t *testing.T, name string) *Type {
	t.Helper()
	if name == "iso interval" {
		return &Type{table.TypeOf(logical(connectapi.TypeString, "time.Interval")), parseDeclaration(name)}
	}
	parsed, err := Parse(name)
	if err != nil {
		t.Fatal(err)
	}
	return parsed
}

// convert returns the text of a converted value. It fails the test unless verify would find that equal to the source's.
func convert(t *testing.T, from, text, to string, isKey bool) (string, error) {
	t.Helper()
	source := parse(t, from)
	encoded, err := source.AppendValue([]byte{}, text)
	berlin, zoneErr := time.LoadLocation("Europe/Berlin")
	if err != nil || zoneErr != nil {
		t.Fatal(text, err, zoneErr)
	}

	cast, v := NewCast(source.Type, parse(t, to), berlin, isKey), connectapi.NewValue(source.Schema, encoded)
	converted, err := cast.Convert(v)
	if err != nil {
		return "", err
	}

	stored := tablescan.AppendValue(nil, cast.To.Type, converted)
	got, want := cast.Restore(nil, stored), tablescan.AppendValue(nil, source.Type, v)
	if normalize := cast.NormalForm().Normalizer(); normalize != nil {
		got, want = normalize(nil, got), normalize(nil, want)
	}
	if string(got) != string(want) || converted.IsNull() {
		t.Errorf("the %s %s comes back from %s as %s", from, want, to, got)
	}
	return string(stored), nil
}

const plainID, usualID = "0123456789abcdef0123456789abcdef", "01234567-89ab-cdef-0123-456789abcdef"

func TestCastsKeepAValueOrRefuseIt(t *testing.T) {
	for _, c := range []struct{ from, text, to, want string }{
		{"numeric", "-12.50", "decimal(38,9)", "-12.5"},
		{"numeric", "0.0000000001", "decimal(38,9)", "it would be rounded"},
		{"numeric", "1e29", "Decimal(38, 9)", "it is too large"},
		{"numeric", "1e30", "double", "1e+30"},
		{"numeric(5,2)", "3", "text", "3.00"},
		{"numeric(5,2)", "3", "int", "3"},
		{"bigint", "-128", "Int8", "-128"},
		{"bigint", "128", "Int8", "it is too large"},
		{"bigint", "9007199254740993", "double", "it would be rounded"},
		{"real", "1073741800", "bigint", "1073741824"},
		{"real", "0.1", "double", "0.10000000149011612"},
		{"real", "0.1", "decimal(9,2)", "0.1"},
		{"double", "1152921504606847000", "bigint", "1152921504606846976"},
		{"double", "1073741800", "real", "it would be rounded"},
		{"bigint", "1152921504606847000", "double", "it would be rounded"},
		{"double", "0.1", "float", "0.1"},
		{"double", "NaN", "float", "NaN"},
		{"double", "NaN", "decimal(9,2)", "it is no number"},
		{"int", "1", "boolean", "true"},
		{"int", "2", "boolean", "it is neither 0 nor 1"},
		{"boolean", "false", "smallint", "0"},
		{"bigint", "-90000000001", "interval", "-25:00:00.000001"},
		{"iso interval", "P1DT1S", "bigint", "86401000000"},
		{"iso interval", "PT90M", "time", "01:30:00"},
		{"iso interval", "P1M", "bigint", "it is no exact length of time"},
		{"timestamp", "2024-07-01 10:00:00.5", "timestamptz", "2024-07-01T08:00:00.5Z"},
		{"timestamp", "2024-03-31 02:30:00", "timestamptz", "the clocks of its zone have skipped that time"},
		{"timestamptz", "2024-10-27T00:30:00Z", "timestamp", "2024-10-27T02:30:00"},
		{"timestamp", "2024-07-01 10:00:00.5", "timestamp(0)", "it would be rounded"},
		{"timestamp", "1969-12-31 00:00:00", "date", "1969-12-31"},
		{"timestamp", "2024-07-01 10:00:00", "date", "it would be rounded"},
		{"date", "2024-07-01", "timestamptz", "2024-06-30T22:00:00Z"},
		{"text", "", "string", ""},
		{"text", "Größe", "varchar(4)", "it is too long"},
		{"text", "007", "int", "7"},
		{"text", "2027-01-31 10:00:00+01", "timestamptz", "2027-01-31T09:00:00Z"},
		{"text", `{"b": 1, "a": 2}`, "json", `{"a":2,"b":1}`},
		{"text", `{`, "json", "it is no JSON"},
		{"text", strings.ToUpper(plainID), "uuid", usualID},
		{"binary", plainID, "uuid", usualID},
		{"uuid", usualID, "char(32)", plainID},
		{"uuid", usualID, "binary(16)", plainID},
		{"date", "2024-07-01", "int", "it has the type date in the source, which can't be converted to int"},
	} {
		got, err := convert(t, c.from, c.text, c.to, false)
		if err != nil {
			got = err.Error()
		}
		if got != c.want {
			t.Errorf("the %s %s as %s gives %q, want %q", c.from, c.text, c.to, got, c.want)
		}
	}
}

func TestTwoKeysNeverBecomeOne(t *testing.T) {
	for _, c := range []struct{ from, a, b, to string }{
		{"text", "7", "007", "int"},
		{"text", usualID, plainID, "uuid"},
		{"text", "2024-07-01", "2024-07-01 00:00:00", "date"},
		{"timestamptz", "2024-10-27T00:30:00Z", "2024-10-27T01:30:00Z", "timestamp"},
	} {
		_, errA := convert(t, c.from, c.a, c.to, true)
		_, errB := convert(t, c.from, c.b, c.to, true)
		if (errA == nil) == (errB == nil) {
			t.Errorf("the keys %s and %s give %v and %v", c.a, c.b, errA, errB)
		}
	}
}

func TestRandomDecimalsAgreeWithExactFractions(t *testing.T) {
	random := rand.New(rand.NewPCG(1, 1))
	power := func(n int) *big.Rat {
		r, _ := new(big.Rat).SetString(fmt.Sprint("1e", n))
		return r
	}

	for range 3000 {
		text := fmt.Sprintf("%d.%de%d", int64(random.Uint64())>>random.IntN(64), random.IntN(20), random.IntN(30)-15)
		precision := 1 + random.IntN(LakeDigits)
		scale := random.IntN(precision + 1)
		want, _ := new(big.Rat).SetString(text)
		unscaled := new(big.Rat).Mul(want, power(scale))
		fits := unscaled.IsInt() && unscaled.Abs(unscaled).Cmp(power(precision)) < 0

		stored, err := convert(t, "numeric", text, fmt.Sprintf("decimal(%d,%d)", precision, scale), false)

		if got, _ := new(big.Rat).SetString(stored); fits != (err == nil) || fits && got.Cmp(want) != 0 {
			t.Fatalf("%s as decimal(%d,%d) gives %s, %v", text, precision, scale, stored, err)
		}
		proposed, _ := DecimalFor(Widen(plans.Digits{}, text))
		if _, err := convert(t, "numeric", text, proposed, false); err != nil {
			t.Fatalf("the proposed %s does not hold %s: %v", proposed, text, err)
		}
	}
}
