package searchtarget

import (
	"maps"
	"slices"

	connectapi "github.com/penstockio/penstock/connect-api"
	"github.com/penstockio/penstock/connect-api/replica"
	"github.com/penstockio/penstock/connect-api/table"
)

// meta is the _meta of an index's mapping (I6), see docs/internals/formats/replica-state.md.
type meta struct {
	Columns  []metaColumn `json:"penstock_columns"`
	Settings []string     `json:"penstock_settings,omitempty"` // the names of those that index_settings has set

	Templated []string `json:"penstock_templated,omitempty"` // the names of the columns whose fields an index template has mapped
}

type metaColumn struct {
	ID     string `json:"id"`
	Name   string `json:"name"`
	Native string `json:"native"`
}

func metaOf(columns []replica.Column) meta {
	m := meta{Settings: slices.Sorted(maps.Keys(userSettings(columns)))}
	for _, c := range columns {
		m.Columns = append(m.Columns, metaColumn{ID: c.ID, Name: c.Name, Native: c.Native})
	}
	return m
}

// remainderOf returns the part of an Alter that an index still lacks. That is less than the step if an earlier attempt was
// interrupted before it stored the state. It is the whole step if somebody has replaced the _meta.
func remainderOf(s *replica.Step, ofIndex meta) *replica.Step {
	columns := ofIndex.Columns
	if len(columns) == 0 {
		return s
	}

	from := &replica.Table{Name: s.From.Name}
	for _, c := range columns {
		from.Columns = append(from.Columns, replica.Column{ID: c.ID, Name: c.Name, Native: c.Native, Type: c.typeIn(s)})
	}
	return &replica.Step{Table: s.Table, From: from, State: s.State}
}

// typeIn returns the type that a column has in the index: that before a step, unless an earlier attempt has changed the column.
func (c metaColumn) typeIn(s *replica.Step) *table.Type {
	switch from, to := columnWithID(s.From, c.ID), columnWithID(s.Table, c.ID); {
	case from != nil && (from.Native == c.Native || to == nil || to.Native != c.Native):
		return from.Type
	case to != nil:
		return to.Type
	}
	return table.TypeOf(connectapi.StringSchema) // it is dropped, so any type will do
}
