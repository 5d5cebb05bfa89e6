package mysql

import (
	"fmt"

	connectapi "github.com/penstockio/penstock/connect-api"
	"github.com/penstockio/penstock/connect-api/cdc"
	"github.com/penstockio/penstock/connectors/internal/relational"
	"github.com/penstockio/penstock/connectors/mysql/internal/schema"
	"github.com/penstockio/penstock/connectors/mysql/internal/values"
)

// tables knows the tables at the position that the task has reached.
type tables struct {
	catalog *schema.Catalog // nil until it is loaded

	settings *settings
	options  *values.Options
	source   *connectapi.Schema
	driver   *cdc.Driver
	status   *relational.Status
	captures map[schema.TableID]*capture

	forgotten map[schema.TableID]bool // see unseentables.go
}

// capture turns the rows of one definition of a table into events.
type capture struct {
	definition *schema.Table
	values     *values.Table
	events     *cdc.Table
}

func newTables(s *settings, dialect schema.Dialect, source *sourceFormat, d *cdc.Driver, status *relational.Status) *tables {
	return &tables{
		settings: s,
		options:  s.valueOptions(dialect),
		driver:   d,
		source:   source.schema,
		status:   status,
		captures: map[schema.TableID]*capture{},

		forgotten: map[schema.TableID]bool{},
	}
}

// captureOf returns the capture for a definition. It keeps the last one of each table.
func (t *tables) captureOf(definition *schema.Table) (*capture, error) {
	if c := t.captures[definition.ID]; c != nil && c.definition == definition {
		return c, nil
	}

	if err := t.checkSuccessor(definition, t.catalog.Ancestry(definition.ID)); err != nil {
		return nil, err
	}
	rules := t.rulesOf(definition)
	c, err := newCapture(t.settings, definition, rules, t.optionsFor(definition), t.source)
	if err != nil {
		return nil, err
	}

	t.status.ShowInheritedMasks(rules)
	t.driver.UseTable(c.events)

	t.captures[definition.ID] = c
	return c, nil
}

func (t *tables) dropCapture(id schema.TableID) {
	delete(t.captures, id)
	t.driver.ForgetTable(toCDC(id))
}

// definitionsOf returns the present definitions of the tables that a statement names. An unknown one is nil.
func (t *tables) definitionsOf(statement *schema.Statement) map[schema.TableID]*schema.Table {
	definitions := map[schema.TableID]*schema.Table{}
	for _, id := range statement.Tables {
		definitions[id] = t.catalog.Table(id)
	}
	return definitions
}

// apply applies a statement of the log, see [schema.Catalog.Apply]. It returns the record for the history.
func (t *tables) apply(statement *schema.Statement) (*schema.Record, error) {
	record := &schema.Record{Database: statement.Database, DDL: statement.Text}

	before := t.definitionsOf(statement)

	var err error
	record.Changes, err = t.catalog.Apply(statement)
	for _, change := range record.Changes {
		t.warnOfUnloggedRows(statement, before[change.ID], change)

		t.dropCapture(change.ID)
		t.dropCapture(change.PreviousID)
	}

	if isAboutDatabase := len(statement.Tables) == 0; isAboutDatabase {
		record.Databases = map[string]string{statement.Database: t.catalog.Databases()[statement.Database]}
	}
	return record, err
}

// forget makes the tables of a statement unknown. It returns the record for the history.
func (t *tables) forget(statement *schema.Statement) *schema.Record {
	record := &schema.Record{Database: statement.Database}
	for _, id := range statement.Tables {
		if t.catalog.Table(id) == nil {
			continue
		}
		t.catalog.Remove(id)
		record.Changes = append(record.Changes, schema.Change{Type: schema.Drop, ID: id, IsForgotten: true})
	}
	return record
}

func newCapture(
	s *settings, definition *schema.Table, rules *relational.ColumnRules, options *values.Options, source *connectapi.Schema,
) (*capture, error) {
	selection := rules.Select(definition.Key)

	reader, err := values.NewTable(definition, selection.Columns, options)
	if err != nil {
		return nil, fmt.Errorf("table %s: %w", definition.ID, err)
	}

	columns := make([]cdc.Column, len(selection.Columns))
	for i, columnSchema := range reader.Schemas() {
		columns[i] = describeColumn(&definition.Columns[selection.Columns[i]], columnSchema)
	}
	events, err := s.NewTable(selection, columns, source)
	if err != nil {
		return nil, fmt.Errorf("table %s: %w", definition.ID, err)
	}
	return &capture{definition: definition, values: reader, events: events}, nil
}

func describeColumn(column *schema.Column, columnSchema *connectapi.Schema) cdc.Column {
	described := cdc.Column{
		Name:     column.Name,
		Schema:   columnSchema,
		TypeName: column.TypeName(),
		Length:   column.Length,
		Scale:    column.Scale,
		IsText:   columnSchema.Type() == connectapi.TypeString,
	}

	if columnSchema.Doc() == column.Comment { // with include.schema.comments
		described.Comment = column.Comment
	}

	switch column.Type {
	case "enum": // Debezium counts one character for each label, and the commas of a set
		described.Length = 1
	case "set":
		described.Length = 2*len(column.Labels) - 1
	case "time", "datetime", "timestamp": // Debezium calls the digits of the fraction their length
		described.IsText, described.Scale = false, schema.NoLength
		if column.Scale > 0 {
			described.Length = column.Scale
		}
	}
	return described
}
