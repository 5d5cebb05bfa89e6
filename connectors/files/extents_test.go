package files

import (
	"testing"

	connectapi "github.com/penstockio/penstock/connect-api"
	columntype "github.com/penstockio/penstock/connect-api/table"
)

func TestDecimalsOfAnEarlierReleaseKeepTheirSchema(t *testing.T) {
	decimal := connectapi.NewDecimal(2).Parameter("connect.decimal.precision", "38").Optional().MustBuild()
	before := connectapi.NewStruct("").Field("old", decimal).Field("widened", connectapi.OptionalInt64Schema).MustBuild()
	merged := connectapi.NewStruct("").Field("old", decimal).Field("widened", decimal).Field("added", decimal).MustBuild()

	for range 2 { // the second time, the table has the schema from the first
		var err error
		before, err = new(settings).withExtents(&table{schema: merged}, before)
		must(t, err)

		for _, field := range before.Fields() {
			isOld := field.Name == "old"
			if field.Schema.Equal(decimal) != isOld || columntype.TypeOf(field.Schema).FitsDouble() == isOld {
				t.Errorf("column %s has the parameters %v", field.Name, field.Schema.Parameters())
			}
		}
	}
}
