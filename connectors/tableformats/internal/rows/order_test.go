package rows

import (
	"bytes"
	"math"
	"testing"

	"github.com/apache/arrow-go/v18/arrow/decimal128"
	"github.com/apache/iceberg-go"
	"github.com/apache/iceberg-go/table"
)

func TestKeysSortLikeTheirValues(t *testing.T) {
	integer := func(n int64) []byte { return appendInt(nil, n) }
	float := func(f float64) []byte { return appendFloat(nil, f) }
	decimal := func(n int64) []byte { return appendDecimal(nil, decimal128.FromI64(n)) }
	identity := iceberg.IdentityTransform{}

	for _, c := range []struct {
		typ       iceberg.Type
		transform iceberg.Transform
		ascending [][]byte
	}{
		{types.Int64, identity, [][]byte{integer(math.MinInt64), integer(-1), integer(0), integer(256), integer(math.MaxInt64)}},
		{types.Float64, identity, [][]byte{float(math.Inf(-1)), float(-1), float(0), float(0.5), float(math.Inf(1)), float(math.NaN())}},
		{iceberg.MustDecimalTypeOf(20, 2), identity, [][]byte{decimal(-300), decimal(-1), decimal(0), decimal(1)}},
		{types.String, identity, [][]byte{{}, {0}, {0, 0}, {0, 1}, []byte("a"), []byte("a\x00"), []byte("ab"), []byte("é")}},
		{types.Date, iceberg.MonthTransform{}, [][]byte{integer(-1), integer(0), integer(31), integer(20_000)}},
		{types.Timestamp, iceberg.DayTransform{}, [][]byte{integer(-1), integer(0), integer(300 * 86_400e6)}},
	} {
		for _, direction := range []table.SortDirection{table.SortASC, table.SortDESC} {
			layout := NewLayout(iceberg.NewSchema(0, iceberg.NestedField{ID: 1, Name: "v", Type: c.typ}))
			order := NewOrder(layout, []table.SortField{
				{SourceIDs: []int{1}, Transform: c.transform, Direction: direction, NullOrder: table.NullsFirst},
			})
			keyOf := func(value []byte) []byte { return order.AppendKey(nil, Row{}.Append(value)) }

			for i, value := range c.ascending[1:] {
				before, after := keyOf(c.ascending[i]), keyOf(value)
				if isAscending := bytes.Compare(before, after) < 0; isAscending != (direction == table.SortASC) || bytes.HasPrefix(after, before) {
					t.Errorf("%s %s: the values %x and %x have the keys %x and %x", c.typ, direction, c.ascending[i], value, before, after)
				}
				if bytes.Compare(keyOf(nil), before) >= 0 {
					t.Errorf("%s %s: null is not first", c.typ, direction)
				}
			}
		}
	}
}
