package sink

import (
	"testing"

	"github.com/penstockio/penstock/connect-api/table"
)

func TestOnlyAnotherKindOfTypeIsAConversion(t *testing.T) {
	of := func(kind table.Kind) *table.Type { return &table.Type{Kind: kind} }
	texts := &table.Type{Kind: table.Array, Elem: of(table.String)}

	for _, c := range []struct {
		source *table.Type
		native string
		want   bool
	}{
		{of(table.UUID), "TEXT", true},
		{of(table.UUID), "uuid", false},
		{of(table.String), "Nullable(String)", false},
		{of(table.Int8), "SMALLINT", false},
		{of(table.Int64), "NUMERIC(20)", true},
		{of(table.Bool), "INTEGER", true},
		{of(table.Interval), "INTERVAL", false},
		{of(table.Geometry), "POINT", false},
		{of(table.Bytes), "LONGBLOB", false},
		{texts, "list<string>", false},
		{texts, "JSON", true},
	} {
		if got := isConverted(c.source, c.native); got != c.want {
			t.Errorf("%s as %s: got %t, want %t", c.source, c.native, got, c.want)
		}
	}
}
