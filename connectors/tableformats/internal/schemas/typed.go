package schemas

import (
	"encoding/json"
	"slices"

	"github.com/apache/iceberg-go"

	connectapi "github.com/penstockio/penstock/connect-api"
	"github.com/penstockio/penstock/connectors/tableformats/internal/progress"
	"github.com/penstockio/penstock/connectors/tableformats/internal/rowops"
	"github.com/penstockio/penstock/connectors/tableformats/internal/tables"
)

// A string for a column of decimals, times or UUIDs is parsed, since the table's owner may have chosen that type. But
// if records have had the column's type before, the string shows that the type has changed in the source. A property of
// the table has the ids of those columns.

// followTypedColumns returns the properties to set before a record's fields go into the columns of a schema, or nil.
// It returns a clash if a field has become a string.
func (p *Planner) followTypedColumns(
	t *tables.Table, e *rowops.Event, schema *iceberg.Schema, fields []connectapi.Field,
) (map[string]string, error) {
	if !e.HasSchema {
		return nil, nil
	}

	name := progress.PropertyName("typed-columns", p.Settings.Connector, t.Branch)
	var known []int
	if json.Unmarshal([]byte(t.Properties()[name]), &known) != nil {
		known = nil // it is missing or damaged
	}

	ids, err := p.rules().TypedColumns(schema, fields, known)
	if err != nil || slices.Equal(ids, known) {
		return nil, err
	}
	encoded, _ := json.Marshal(ids)
	return map[string]string{name: string(encoded)}, nil
}
