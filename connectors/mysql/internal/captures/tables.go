package captures

import (
	"fmt"

	connectapi "github.com/penstockio/penstock/connect-api"
	"github.com/penstockio/penstock/connect-api/cdc"
	"github.com/penstockio/penstock/connect-api/sourcedb"
	"github.com/penstockio/penstock/connect-api/tablestream"
	"github.com/penstockio/penstock/connectors/internal/relational"
	"github.com/penstockio/penstock/connectors/mysql/internal/config"
	"github.com/penstockio/penstock/connectors/mysql/internal/schema"
	"github.com/penstockio/penstock/connectors/mysql/internal/values"
)

// maxForgottenTables limits the tables that a task remembers as forgotten.
const maxForgottenTables = 10_000

// Tables knows the tables at the position that the task has reached.
type Tables struct {
	Catalog *schema.Catalog // nil until it is loaded

	settings *config.Settings
	options  *values.Options
	source   *connectapi.Schema
	driver   *cdc.Driver
	status   *relational.Status
	captures map[schema.TableID]*Capture

	Forgotten map[schema.TableID]bool // see NoteForgotten
}

// Capture turns the rows of one definition of a table into events.
type Capture struct {
	Definition *schema.Table
	Values     *values.Table
	Events     *sourcedb.Table
}

// NewTables returns the tables of a task that has no catalog yet. source is the schema of the source block.
func NewTables(
	s *config.Settings, dialect schema.Dialect, source *connectapi.Schema, d *cdc.Driver, status *relational.Status,
) *Tables {
	return &Tables{
		settings: s,
		options:  s.ValueOptions(dialect),
		driver:   d,
		source:   source,
		status:   status,
		captures: map[schema.TableID]*Capture{},

		Forgotten: map[schema.TableID]bool{},
	}
}

// WithCatalog returns tables on which statements can be tried, with another catalog.
func (t *Tables) WithCatalog(catalog *schema.Catalog) *Tables {
	return &Tables{Catalog: catalog, settings: t.settings, driver: t.driver, status: t.status}
}

// CaptureOf returns the capture for a definition. It keeps the last one of each table.
func (t *Tables) CaptureOf(definition *schema.Table) (*Capture, error) {
	if c := t.captures[definition.ID]; c != nil && c.Definition == definition {
		return c, nil
	}

	if err := t.checkSuccessor(definition, t.Catalog.Ancestry(definition.ID)); err != nil {
		return nil, err
	}
	rules := t.RulesOf(definition)
	c, err := NewCapture(t.settings, definition, rules, t.OptionsFor(definition), t.source)
	if err != nil {
		return nil, err
	}

	t.status.ShowInheritedMasks(rules)
	t.driver.UseTable(c.Events)

	t.captures[definition.ID] = c
	return c, nil
}

// Release frees the memory of a table's capture, which is made again when it is needed.
func (t *Tables) Release(id schema.TableID) { delete(t.captures, id) }

func (t *Tables) dropCapture(id schema.TableID) {
	delete(t.captures, id)
	t.driver.ForgetTable(schema.ToCDC(id))
}

// DefinitionsOf returns the present definitions of the tables that a statement names. An unknown one is nil.
func (t *Tables) DefinitionsOf(statement *schema.Statement) map[schema.TableID]*schema.Table {
	definitions := map[schema.TableID]*schema.Table{}
	for _, id := range statement.Tables {
		definitions[id] = t.Catalog.Table(id)
	}
	return definitions
}

// Apply applies a statement of the log, see [schema.Catalog.Apply]. It returns the record for the history.
func (t *Tables) Apply(statement *schema.Statement) (*schema.Record, error) {
	record := &schema.Record{Database: statement.Database, DDL: statement.Text}

	before := t.DefinitionsOf(statement)

	var err error
	record.Changes, err = t.Catalog.Apply(statement)
	for _, change := range record.Changes {
		if !t.settings.IsReplica {
			t.warnOfUnloggedRows(statement, before[change.ID], change)
		}

		t.dropCapture(change.ID)
		t.dropCapture(change.PreviousID)
	}

	if isAboutDatabase := len(statement.Tables) == 0; isAboutDatabase {
		record.Databases = map[string]string{statement.Database: t.Catalog.Databases()[statement.Database]}
	}
	return record, err
}

// Forget makes the tables of a statement unknown. It returns the record for the history.
func (t *Tables) Forget(statement *schema.Statement) *schema.Record {
	record := &schema.Record{Database: statement.Database}
	for _, id := range statement.Tables {
		if t.Catalog.Table(id) == nil {
			continue
		}
		t.Catalog.Remove(id)
		record.Changes = append(record.Changes, schema.Change{Type: schema.Drop, ID: id, IsForgotten: true})
	}
	return record
}

// NewCapture returns the capture for a definition. source is the schema of the source block.
func NewCapture(
	s *config.Settings, definition *schema.Table, rules *relational.ColumnRules, options *values.Options, source *connectapi.Schema,
) (*Capture, error) {
	selection := rules.Select(definition.Key)

	reader, err := values.NewTable(definition, selection.Columns, options)
	if err != nil {
		return nil, fmt.Errorf("table %s: %w", definition.ID, err)
	}

	columns := make([]sourcedb.Column, len(selection.Columns))
	for i, columnSchema := range reader.Schemas() {
		columns[i] = describeColumn(&definition.Columns[selection.Columns[i]], columnSchema)
	}
	events, err := s.NewTable(selection, columns, source)
	if err != nil {
		return nil, fmt.Errorf("table %s: %w", definition.ID, err)
	}
	return &Capture{Definition: definition, Values: reader, Events: events}, nil
}

func describeColumn(column *schema.Column, columnSchema *connectapi.Schema) sourcedb.Column {
	described := sourcedb.Column{
		Name:     column.Name,
		Schema:   columnSchema,
		TypeName: column.TypeName(),
		Length:   column.Length,
		Scale:    column.Scale,
		IsText:   columnSchema.Type() == connectapi.TypeString,
		Inputs:   column.Inputs,
	}
	if column.LacksInputs() {
		described.Inputs = []string{tablestream.UnknownInputs}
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

// NoteForgotten notes that a table is missing from the catalog because of a statement, and not because it was hidden.
func (t *Tables) NoteForgotten(id schema.TableID) {
	if len(t.Forgotten) < maxForgottenTables {
		t.Forgotten[id] = true
	}
}
