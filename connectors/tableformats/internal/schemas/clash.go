package schemas

import (
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/apache/iceberg-go"

	"github.com/penstockio/penstock/connectors/tableformats/internal/rowops"
	"github.com/penstockio/penstock/connectors/tableformats/internal/rows"
	"github.com/penstockio/penstock/connectors/tableformats/internal/tables"
)

// WithRemedy adds to a clash of types what can be done about it. It names only what works for this record and this table.
func (p *Planner) WithRemedy(err error, t *tables.Table, e *rowops.Event) error {
	clash, isClash := errors.AsType[*rows.ClashError](err)
	if !isClash {
		return err
	}

	s := p.Settings
	if _, replaceErr := p.planEvolution(t, e, replaceColumns); replaceErr == nil {
		keys := "iceberg.tables.on-type-change=replace"
		if !s.Evolves {
			keys = "iceberg.tables.evolve-schema-enabled=true"
			if _, keepErr := p.planEvolution(t, e, keepColumns); keepErr != nil {
				keys += " and iceberg.tables.on-type-change=replace"
			}
		}
		return fmt.Errorf("%w. Set %s. Then resync the table (penstock connector snapshot), "+
			"unless it does so by itself", err, keys)
	}

	isFlattened := e.IsFlattened && e.Operation != rowops.AppendRow
	if e.Envelope.IsNull() && !isFlattened {
		return fmt.Errorf("%w. %s", err, p.remedyForRows(t, e, clash, rows.ColumnOf(err)))
	}

	why := "a column of the key or of the partitions, one within a struct, one that several topics fill, or for an old event"
	if e.Envelope.IsNull() {
		why = "a column for events without their envelope"
	}
	return fmt.Errorf("%w. iceberg.tables.on-type-change can't replace %s. %s", err, why, s.HowToStartAgain(p.Name, e.Origin.Topic))
}

// remedyForRows returns the remedy for a clash in records that no source can be asked to send again.
func (p *Planner) remedyForRows(t *tables.Table, e *rowops.Event, clash *rows.ClashError, path string) string {
	s := p.Settings
	var remedies []string

	column, _ := t.Schema().FindFieldByName(path)
	if s.Evolves && !slices.Contains(p.keptColumns(t, e), column.ID) {
		remedies = append(remedies, "Rename the table's column with a query engine, so that the sink adds a new one")
	}

	_, isPrimitive := clash.Column.(iceberg.PrimitiveType)
	if field, isAtTop := e.Row.Schema().Field(path); isAtTop && isPrimitive && field.Schema.Type().Primitive() {
		cast := "Add the transform Cast$Value with spec=" + path
		refill := fmt.Sprintf(", stop the connector, drop the table (penstock lake drop %s %s), reset the offsets and resume; "+
			"the topic must still have all records", s.Connector, p.Name)

		switch {
		case clash.Column == iceberg.PrimitiveTypes.String:
			remedies = append(remedies, cast+":string")
		case clash.Column == iceberg.PrimitiveTypes.Int64 && clash.Field == "double":
			remedies = append(remedies, cast+":float64"+refill)
		default:
			remedies = append(remedies, cast+":string"+refill)
		}
	}

	if len(remedies) == 0 {
		return "Replace the table's column by one of the field's type, with a query engine"
	}
	return strings.Join(remedies, ". Or: ")
}
