package schemas

import (
	"encoding/json"
	"fmt"
	"slices"

	"github.com/apache/iceberg-go"

	connectapi "github.com/penstockio/penstock/connect-api"
	"github.com/penstockio/penstock/connectors/tableformats/internal/progress"
	"github.com/penstockio/penstock/connectors/tableformats/internal/rowops"
	"github.com/penstockio/penstock/connectors/tableformats/internal/rows"
	"github.com/penstockio/penstock/connectors/tableformats/internal/tables"
	"github.com/penstockio/penstock/internal/format/changeevent"
)

// Alteration is what a record needs changed in a table.
type Alteration struct {
	Fields     []connectapi.Field // of the record, with the names of their columns
	Schema     *iceberg.Schema    // nil: it stays
	Properties map[string]string

	Doubts           []string // see rows.Evolution
	EmptiesColumn    bool
	HasDoubtfulNames bool
}

// onClash is what becomes of a column that can't take the type of its field.
type onClash int

const (
	keepColumns onClash = iota
	replaceColumns
)

// PlanAlteration returns what a record needs changed in the table, as far as the settings allow. An error is that of the record.
func (p *Planner) PlanAlteration(t *tables.Table, e *rowops.Event) (Alteration, error) {
	s, policy := p.Settings, keepColumns
	if !s.Evolves {
		fields := e.Row.Schema().Fields()
		properties, err := p.followTypedColumns(t, e, t.Schema(), fields)
		return Alteration{Fields: fields, Properties: properties}, p.WithRemedy(err, t, e)
	}
	if s.OnTypeChange == "replace" {
		policy = replaceColumns
	}

	a, err := p.planEvolution(t, e, policy)
	return a, p.WithRemedy(err, t, e)
}

// planEvolution returns the alteration with which a table takes a record. It changes nothing.
func (p *Planner) planEvolution(t *tables.Table, e *rowops.Event, policy onClash) (Alteration, error) {
	s, order := p.Settings, p.Source.OrderOf(e)
	a := Alteration{Fields: e.Row.Schema().Fields()}

	rules := p.rules()
	rules.AreTypesInferred = !e.IsWholeSchema
	isFollowed := order == later && p.Writer.IsOnlyTopic(e.Origin.Topic)
	columns := rowops.NamesOf(a.Fields)
	switch {
	case order == earlier && !e.IsWholeSchema:
		if policy == replaceColumns {
			a.Fields = withoutReplaced(t, a.Fields, rules)
		}
	case order == earlier:
		a.Fields, rules.Previous = p.underPresentNames(t, a.Fields, rules, policy), p.Layout.Names()
	case isFollowed && !e.IsWholeSchema: // a null is missing like a column that was dropped, so only types are followed
		rules.Kept, rules.ReplacesColumns, columns = p.keptColumns(t, e), policy == replaceColumns, p.Source.Columns
	case isFollowed:
		rules.Previous, rules.Kept = p.Source.Columns, p.keptColumns(t, e)
		rules.DropsColumns, rules.ReplacesColumns = s.DropsColumns, policy == replaceColumns
		rules.ChecksNames, rules.KeepsOrder = s.DropsColumns, changeevent.KeepsOrder(e.Envelope)
	case e.IsWholeSchema:
		rules.Previous = p.Layout.Names()
	}

	evolution, err := rows.Evolve(t.Schema(), t.Metadata().LastColumnID(), a.Fields, rules)
	if err != nil {
		return a, err
	}
	if err := checkPaths(evolution.Columns); err != nil {
		return a, err
	}
	if a.Schema, err = p.evolvedSchema(t, e, evolution.Columns, a.Fields); err != nil {
		return a, err
	}
	if _, err := rows.NewConverter(rows.NewLayout(a.Schema), e.Row.Schema(), a.Fields, s.IgnoreCase); err != nil {
		return a, err // the table is not altered for a record that fails anyway
	}
	if a.Properties, err = p.followTypedColumns(t, e, a.Schema, a.Fields); err != nil {
		return a, err
	}

	a.Doubts, a.EmptiesColumn, a.HasDoubtfulNames = evolution.Doubts, evolution.EmptiesColumn, evolution.HasDoubtfulNames
	if a.Schema.Equals(t.Schema()) {
		a.Schema = nil
	}
	if isFollowed && (a.Schema != nil || p.Source.Topic == "" || !slices.Equal(p.Source.Columns, columns)) {
		encoded, _ := json.Marshal(SourceSchema{Columns: columns, Topic: e.Origin.Topic, Since: rowops.LogPlaceOf(e.Envelope)})
		if a.Properties == nil {
			a.Properties = map[string]string{}
		}
		a.Properties[progress.PropertyName("source-schema", s.Connector, t.Branch)] = string(encoded)
	}
	return a, nil
}

// keptColumns returns the ids of the columns that partitions, sort orders, equality deletes or the record's key need.
func (p *Planner) keptColumns(t *tables.Table, e *rowops.Event) (ids []int) {
	for _, spec := range t.Metadata().PartitionSpecs() {
		for _, field := range spec.Fields() {
			ids = append(ids, field.FirstSourceID())
		}
	}
	for _, order := range t.Metadata().SortOrders() {
		for _, field := range order.Fields() {
			ids = append(ids, field.FirstSourceID())
		}
	}

	if t.Total("total-equality-deletes") != 0 {
		ids = append(ids, t.Schema().IdentifierFieldIDs...)
	}
	key, _ := p.KeyIDs(t.Schema(), e, nil) // fails if the key was renamed
	return append(ids, key...)
}

// evolvedSchema returns the schema with new columns, and with the record's key as its identifier fields.
func (p *Planner) evolvedSchema(
	t *tables.Table, e *rowops.Event, columns []iceberg.NestedField, fields []connectapi.Field,
) (*iceberg.Schema, error) {
	identifiers := slices.DeleteFunc(slices.Clone(t.Schema().IdentifierFieldIDs), func(id int) bool {
		return !slices.ContainsFunc(columns, func(c iceberg.NestedField) bool { return c.ID == id })
	})
	if len(identifiers) < len(t.Schema().IdentifierFieldIDs) {
		identifiers = nil // a part of a key identifies nothing
	}

	schema := iceberg.NewSchemaWithIdentifiers(0, identifiers, columns...)
	if e.Operation == rowops.AppendRow {
		return schema, nil
	}
	key, err := p.KeyIDs(schema, e, fields)
	if err != nil {
		return nil, err
	}

	hasRows := t.Total("total-records") != 0 || p.Writer.HasWaitingRows()
	if i := slices.IndexFunc(key, func(id int) bool { return id > t.Metadata().LastColumnID() }); i >= 0 && hasRows {
		name, _ := schema.FindColumnName(key[i])
		return nil, fmt.Errorf("the key has the new column %s, by which the rows in the table can't be found. "+
			"Drop the table (penstock lake drop), and resync it", name)
	}

	isSameKey := slices.Equal(key, slices.Sorted(slices.Values(identifiers)))
	if isSameKey || p.Source.OrderOf(e) != later {
		return schema, nil
	}
	return iceberg.NewSchemaWithIdentifiers(0, identifiersOf(columns, key), columns...), nil
}
