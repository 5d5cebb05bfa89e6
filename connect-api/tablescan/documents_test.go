package tablescan

import (
	"testing"

	connectapi "github.com/penstockio/penstock/connect-api"
	"github.com/penstockio/penstock/connect-api/table"
)

func TestNumbersThatAComparisonRoundsAreNoticed(t *testing.T) {
	for text, want := range map[string]bool{
		`{"i": 12345678901234567890123}`:                   true,
		`[1, -19.123456789012345678]`:                      true,
		`{"a": "\\", "b": 1.00000000000000000001e5}`:       true,
		`{"id": 9223372036854775807}`:                      false,
		`[0.30000000000000004, 1.2345678901234567e-100]`:   false,
		`[1.500000000000000000, 100000000000000000000000]`: false,
		`{"card": "\"12345678901234567890123"}`:            false,
	} {
		if got := hasRoundedNumber([]byte(text)); got != want {
			t.Errorf("%s: got %t", text, got)
		}
	}
}

func TestJSONHasTheDetailsThatItsTargetKeeps(t *testing.T) {
	const text = `{"b": 1.50e1, "a": [1.0, -0.00, 25e-4], "b": 12345678901234567890.10}`
	for kept, want := range map[table.Details]string{
		0:                        `{"a":[1,0,0.0025],"b":12345678901234567000}`,
		table.KeepsJSONText:      text,
		table.KeepsJSONTokens:    `{"b":1.50e1,"a":[1.0,-0.00,25e-4],"b":12345678901234567890.10}`,
		table.KeepsJSONOrder:     `{"b":12345678901234567000,"a":[1,0,0.0025]}`,
		table.KeepsJSONDigits:    `{"a":[1,0,0.0025],"b":12345678901234567890.1}`,
		table.KeepsJSONScale:     `{"a":[1.0,0.00,0.0025],"b":12345678901234567890.10}`,
		table.KeepsJSONFractions: `{"a":[1.0,0.0,0.0025],"b":12345678901234567000}`,
	} {
		if got := string(appendDocument(nil, []byte(text), kept)); got != want {
			t.Errorf("with the details %b, the text is %s, want %s", kept, got, want)
		}
	}
}

func TestKeysHaveNoDetails(t *testing.T) {
	decimal := &table.Type{Kind: table.Decimal, Schema: connectapi.NewSchema(connectapi.TypeBytes).MustBuild()}
	list := &table.Type{Kind: table.Array, Elem: decimal}

	got := plainTypes{list}.withoutDetails(0, []byte(`["1.50",null,"10"]`))

	if want := `["1.5",null,"10"]`; string(got) != want {
		t.Errorf("got %s, want %s", got, want)
	}
}
