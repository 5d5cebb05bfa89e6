package iceberg

import (
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/apache/iceberg-go"

	"github.com/penstockio/penstock/connectors/iceberg/internal/rows"
	"github.com/penstockio/penstock/connectors/iceberg/internal/tables"
)

// withRemedy adds to a clash of types what can be done about it. It names only what works for this record and this table.
func (w *writer) withRemedy(err error, t *tables.Table, e *event) error {
	clash, isClash := errors.AsType[*rows.ClashError](err)
	if !isClash {
		return err
	}

	s := w.task.settings
	if _, replaceErr := w.planEvolution(t, e, replaceColumns); replaceErr == nil {
		keys := "iceberg.tables.on-type-change=replace"
		if !s.evolves {
			keys = "iceberg.tables.evolve-schema-enabled=true"
			if _, keepErr := w.planEvolution(t, e, keepColumns); keepErr != nil {
				keys += " and iceberg.tables.on-type-change=replace"
			}
		}
		return fmt.Errorf("%w. Set %s. Then have the source load the table again (penstock connector snapshot), "+
			"unless it does so by itself", err, keys)
	}

	isFlattened := e.isFlattened && e.operation != appendRow
	if e.envelope.IsNull() && !isFlattened {
		return fmt.Errorf("%w. %s", err, w.remedyForRows(t, e, clash, rows.ColumnOf(err)))
	}

	why := "a column of the key or of the partitions, one within a struct, one that several topics fill, or for an old event"
	if e.envelope.IsNull() {
		why = "a column for events without their envelope"
	}
	return fmt.Errorf("%w. iceberg.tables.on-type-change can't replace %s. %s", err, why, s.howToStartAgain(w.name, e.origin.Topic))
}

// howToStartAgain returns the steps that fill a table from its source, and leave out what its topic has now.
func (s *settings) howToStartAgain(table, topic string) string {
	offsets := fmt.Sprintf("set the offsets of its topic to the end (penstock connector offsets set %s --to latest --topic %s)",
		s.connector, topic)
	return fmt.Sprintf("Stop the connector, drop the table (penstock lake drop %s %s), %s, resume, and have the source load "+
		"the table again (penstock connector snapshot)", s.connector, table, offsets)
}

// remedyForRows returns the remedy for a clash in records that no source can be asked to send again.
func (w *writer) remedyForRows(t *tables.Table, e *event, clash *rows.ClashError, path string) string {
	s := w.task.settings
	var remedies []string

	column, _ := t.Schema().FindFieldByName(path)
	if s.evolves && !slices.Contains(w.keptColumns(t, e), column.ID) {
		remedies = append(remedies, "Rename the table's column with a query engine, so that the sink adds a new one")
	}

	_, isPrimitive := clash.Column.(iceberg.PrimitiveType)
	if field, isAtTop := e.row.Schema().Field(path); isAtTop && isPrimitive && field.Schema.Type().Primitive() {
		cast := "Add the transform Cast$Value with spec=" + path
		refill := fmt.Sprintf(", stop the connector, drop the table (penstock lake drop %s %s), reset the offsets and resume; "+
			"the topic must still have all records", s.connector, w.name)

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
