package server

import (
	"cmp"
	"fmt"
	"strings"

	"github.com/penstockio/penstock/connectors/mysql/internal/schema"
)

// StructureOf returns the present full schema of a table.
func (c *Conn) StructureOf(id schema.TableID) (*schema.Structure, error) {
	definition, err := c.DefinitionOf(id)
	if err != nil {
		return nil, err
	}

	rows, err := c.Rows(2, CollationsQuery(id))
	if err != nil {
		return nil, fmt.Errorf("reading the collations of table %s: %w", id, err)
	}
	collations := map[string]string{}
	for _, row := range rows {
		collations[row[0]] = row[1]
	}

	sql, isExact, err := c.withExactExpressions(definition)
	if err != nil {
		return nil, fmt.Errorf("reading the expressions of table %s: %w", id, err)
	}
	s, err := c.Dialect.ParseStructure(definition.Table, sql, collations)
	if err != nil {
		return nil, err
	}

	if !isExact {
		omitLostCharacters(s)
	}
	if err := c.restoreDefaults(definition.Table, s); err != nil {
		return nil, fmt.Errorf("reading the defaults of table %s: %w", id, err)
	}
	s.Collation = cmp.Or(s.Collation, collations[""])
	return s, nil
}

// OtherObject is something in a database that is no table.
type OtherObject struct {
	ID   schema.TableID
	Kind string // in the plural
}

// OtherObjectsIn returns the views, triggers, routines and events in some databases, as far as the user may see them.
func (c *Conn) OtherObjectsIn(databases []string) (objects []OtherObject, err error) {
	if len(databases) == 0 {
		return nil, nil
	}
	quoted := make([]string, len(databases))
	for i, database := range databases {
		quoted[i] = QuoteText(database)
	}

	for _, list := range []struct{ kind, view, database, name string }{
		{"views", "views", "table_schema", "table_name"},
		{"triggers", "triggers", "trigger_schema", "trigger_name"},
		{"functions and procedures", "routines", "routine_schema", "CONCAT(routine_name, '()')"},
		{"events", "events", "event_schema", "event_name"},
	} {
		rows, err := c.Rows(2, fmt.Sprintf("SELECT %s, %s FROM information_schema.%s WHERE %[1]s IN (%[4]s) ORDER BY 1, 2",
			list.database, list.name, list.view, strings.Join(quoted, ", ")))
		if err != nil {
			return nil, fmt.Errorf("listing %s: %w", list.kind, err)
		}
		for _, row := range rows {
			objects = append(objects, OtherObject{schema.TableID{Database: row[0], Name: row[1]}, list.kind})
		}
	}
	return objects, nil
}
