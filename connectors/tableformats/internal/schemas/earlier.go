package schemas

import (
	"slices"

	"github.com/apache/iceberg-go"

	connectapi "github.com/penstockio/penstock/connect-api"
	"github.com/penstockio/penstock/connectors/tableformats/internal/rows"
	"github.com/penstockio/penstock/connectors/tableformats/internal/tables"
)

// underPresentNames returns the fields of an earlier event with the names that their columns have now. It leaves out those
// whose columns were dropped or replaced.
func (p *Planner) underPresentNames(
	t *tables.Table, fields []connectapi.Field, rules rows.Rules, policy onClash,
) (renamed []connectapi.Field) {
	// The record belongs to the schema that is most like it, and of several to the newest.
	then, best := t.Schema(), -1<<31
	for _, schema := range t.Metadata().Schemas() {
		if score := likeness(schema, fields); score > best || score == best && schema.ID > then.ID {
			then, best = schema, score
		}
	}

	for _, f := range fields {
		if column, wasThere := then.FindFieldByName(f.Name); wasThere {
			present, isThere := t.Schema().FindFieldByID(column.ID)
			isReplaced := isThere && policy == replaceColumns && !rules.Fits(present.Type, f.Schema)
			if !isThere || isReplaced {
				continue
			}
			f.Name = present.Name
		}
		renamed = append(renamed, f)
	}
	return renamed
}

// likeness is higher the more names a schema has in common with the fields. Their order decides between equals, since a
// column that has taken over a name has another place than the one that had it.
func likeness(schema *iceberg.Schema, fields []connectapi.Field) int {
	columns := schema.Fields()
	var places []int
	for _, f := range fields {
		if i := slices.IndexFunc(columns, func(c iceberg.NestedField) bool { return c.Name == f.Name }); i >= 0 {
			places = append(places, i)
		}
	}

	score := 2 * (3*len(places) - len(columns))
	if slices.IsSorted(places) {
		score++
	}
	return score
}

// withoutReplaced returns the fields of an earlier event without a schema, except for those whose columns have another type now.
func withoutReplaced(t *tables.Table, fields []connectapi.Field, rules rows.Rules) []connectapi.Field {
	return slices.DeleteFunc(slices.Clone(fields), func(f connectapi.Field) bool {
		column, isThere := t.Schema().FindFieldByName(f.Name)
		wasReplaced := slices.ContainsFunc(t.Metadata().Schemas(), func(earlier *iceberg.Schema) bool {
			then, wasThere := earlier.FindFieldByName(f.Name)
			return wasThere && then.ID != column.ID
		})
		return isThere && wasReplaced && rules.HasOtherType(column.Type, f.Schema)
	})
}
