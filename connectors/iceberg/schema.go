package iceberg

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"maps"
	"slices"

	"github.com/apache/iceberg-go"
	"github.com/apache/iceberg-go/table"

	connectapi "github.com/penstockio/penstock/connect-api"
	"github.com/penstockio/penstock/connect-api/changeevent"
	toolkit "github.com/penstockio/penstock/connect-api/table"
	"github.com/penstockio/penstock/connectors/iceberg/internal/rows"
	"github.com/penstockio/penstock/connectors/iceberg/internal/tables"
)

// defaultProperties are those of new tables, unless iceberg.tables.auto-create-props.* has others.
var defaultProperties = map[string]string{
	"format-version":                          "2",
	table.MaxSnapshotAgeMsKey:                 "86400000",
	table.MetadataDeleteAfterCommitEnabledKey: "true",
	table.MetadataPreviousVersionsMaxKey:      "20",
}

func (w *writer) rules() rows.Rules {
	s := w.task.settings
	return rows.Rules{ForceOptional: s.ForceOptional, IgnoreCase: s.IgnoreCase, TimesAsMicros: s.TimeType == "micros"}
}

func (w *writer) create(ctx context.Context, e *event) error {
	s := w.task.settings
	if !s.createsTables {
		return toolkit.Reject(errors.New("it does not exist. Create it, or set iceberg.tables.auto-create-enabled=true"))
	}

	schema, err := w.newSchema(e)
	if err != nil {
		return toolkit.Reject(err)
	}
	fields, _ := rows.ParsePartitionFields(w.partitions) // checked with the configuration
	spec, err := rows.NewPartitionSpec(schema, fields)
	if err != nil {
		return toolkit.Reject(err)
	}

	properties := maps.Clone(defaultProperties)
	maps.Copy(properties, withPrefix(s.Raw, "iceberg.tables.auto-create-props."))
	if e.sourceTable != "" {
		properties[sourceTableProperty(s, w.branch)] = e.sourceTable
	}
	if err := w.task.catalog.Create(ctx, w.name, schema, spec, properties); err != nil {
		return err
	}

	w.hasCreated = true
	w.task.status.created(w.name, e, w.task.partitions[e.partition()].start)
	return nil
}

func (w *writer) newSchema(e *event) (*iceberg.Schema, error) {
	columns, err := rows.NewColumns(e.row.Schema().Fields(), w.rules())
	if err != nil {
		return nil, err
	}
	if len(columns) == 0 {
		return nil, errors.New("the record has no field whose type is known, and a table needs a column")
	}
	if err := checkPaths(columns); err != nil {
		return nil, err
	}
	key, err := w.keyIDs(iceberg.NewSchema(0, columns...), e, nil)
	if err != nil {
		return nil, err
	}

	for i := range columns {
		if column := &columns[i]; slices.Contains(key, column.ID) {
			// A key from a source is null only if its schema says so. Configured columns are meant as identifiers.
			field, _ := e.row.Schema().Field(column.Name)
			column.Required = !field.Schema.Optional() || len(w.idColumns) > 0

			// Some readers miss equality deletes for older files once a column was widened.
			if w.task.settings.DeleteMode == "equality" && column.Type == iceberg.PrimitiveTypes.Int32 {
				column.Type = iceberg.PrimitiveTypes.Int64
			}
		}
	}
	return iceberg.NewSchemaWithIdentifiers(0, identifiersOf(columns, key), columns...), nil
}

// checkPaths returns an error if two columns have the same path, as a.b and the field b of a have. No catalog takes those.
func checkPaths(columns []iceberg.NestedField) error {
	if _, err := iceberg.IndexByName(iceberg.NewSchema(0, columns...)); err != nil {
		return fmt.Errorf("a name with a dot is also the path of a nested field (%w). Rename one with the transform ReplaceField", err)
	}
	return nil
}

func namesOf(fields []connectapi.Field) []string {
	names := make([]string, len(fields))
	for i, f := range fields {
		names[i] = f.Name
	}
	return names
}

// alteration is what a record needs changed in a table.
type alteration struct {
	fields     []connectapi.Field // of the record, with the names of their columns
	schema     *iceberg.Schema    // nil: it stays
	properties map[string]string

	doubts           []string // see rows.Evolution
	emptiesColumn    bool
	hasDoubtfulNames bool
}

// onClash is what becomes of a column that can't take the type of its field.
type onClash int

const (
	keepColumns onClash = iota
	replaceColumns
)

func (w *writer) planAlteration(t *tables.Table, e *event) (alteration, error) {
	s, policy := w.task.settings, keepColumns
	if !s.evolves {
		fields := e.row.Schema().Fields()
		properties, err := w.followTypedColumns(t, e, t.Schema(), fields)
		return alteration{fields: fields, properties: properties}, w.withRemedy(err, t, e)
	}
	if s.OnTypeChange == "replace" {
		policy = replaceColumns
	}

	a, err := w.planEvolution(t, e, policy)
	return a, w.withRemedy(err, t, e)
}

// planEvolution returns the alteration with which a table takes a record. It changes nothing.
func (w *writer) planEvolution(t *tables.Table, e *event, policy onClash) (alteration, error) {
	s, order := w.task.settings, w.source.orderOf(e)
	a := alteration{fields: e.row.Schema().Fields()}

	rules := w.rules()
	rules.AreTypesInferred = !e.isWholeSchema
	isFollowed := order == later && w.isOnlyTopic(e.origin.Topic)
	columns := namesOf(a.fields)
	switch {
	case order == earlier && !e.isWholeSchema:
		if policy == replaceColumns {
			a.fields = withoutReplaced(t, a.fields, rules)
		}
	case order == earlier:
		a.fields, rules.Previous = w.underPresentNames(t, a.fields, rules, policy), w.layout.Names()
	case isFollowed && !e.isWholeSchema: // a null is missing like a column that was dropped, so only types are followed
		rules.Kept, rules.ReplacesColumns, columns = w.keptColumns(t, e), policy == replaceColumns, w.source.Columns
	case isFollowed:
		rules.Previous, rules.Kept = w.source.Columns, w.keptColumns(t, e)
		rules.DropsColumns, rules.ReplacesColumns = s.DropsColumns, policy == replaceColumns
		rules.ChecksNames, rules.KeepsOrder = s.DropsColumns, changeevent.KeepsOrder(e.envelope)
	case e.isWholeSchema:
		rules.Previous = w.layout.Names()
	}

	evolution, err := rows.Evolve(t.Schema(), t.Metadata().LastColumnID(), a.fields, rules)
	if err != nil {
		return a, err
	}
	if err := checkPaths(evolution.Columns); err != nil {
		return a, err
	}
	if a.schema, err = w.evolvedSchema(t, e, evolution.Columns, a.fields); err != nil {
		return a, err
	}
	if _, err := rows.NewConverter(rows.NewLayout(a.schema), e.row.Schema(), a.fields, s.IgnoreCase); err != nil {
		return a, err // the table is not altered for a record that fails anyway
	}
	if a.properties, err = w.followTypedColumns(t, e, a.schema, a.fields); err != nil {
		return a, err
	}

	a.doubts, a.emptiesColumn, a.hasDoubtfulNames = evolution.Doubts, evolution.EmptiesColumn, evolution.HasDoubtfulNames
	if a.schema.Equals(t.Schema()) {
		a.schema = nil
	}
	if isFollowed && (a.schema != nil || w.source.Topic == "" || !slices.Equal(w.source.Columns, columns)) {
		encoded, _ := json.Marshal(sourceSchema{Columns: columns, Topic: e.origin.Topic, Since: logPlaceOf(e.envelope)})
		if a.properties == nil {
			a.properties = map[string]string{}
		}
		a.properties[propertyName("source-schema", s.connector, t.Branch)] = string(encoded)
	}
	return a, nil
}

// watchColumns warns if a column may have taken over the name of another, in a table that does not follow the source's
// columns. For the others, planEvolution finds that out.
func (w *writer) watchColumns(e *event) {
	if !e.isWholeSchema || e.row.IsNull() {
		return
	}

	doubts := w.task.columns.Watch(e.origin, changeevent.Row{
		Target:   w.name,
		Schema:   e.row.Schema(),
		Key:      e.key.Schema(),
		Envelope: e.envelope,
	}, []byte(e.sourceTable))
	if len(doubts) == 0 {
		return
	}

	s := w.task.settings
	hasStoredColumns := !e.envelope.IsNull() && w.source.Topic == e.origin.Topic && w.source.table != severalTables
	isFollowed := s.evolves && s.DropsColumns && hasStoredColumns && w.isOnlyTopic(e.origin.Topic)
	if !isFollowed {
		w.task.status.altered(w.name, alteration{doubts: doubts, hasDoubtfulNames: true}, e)
	}
}

// isOnlyTopic reports whether a table has no rows from other topics. Those may still have a column that this one has lost.
func (w *writer) isOnlyTopic(topic string) bool {
	if w.progress.hasOtherTopicThan(topic) {
		return false
	}
	if w.buffer != nil {
		for tp := range w.buffer.spans {
			if tp.Topic != topic {
				return false
			}
		}
	}
	return true
}

// keptColumns returns the ids of the columns that partitions, sort orders, equality deletes or the record's key need.
func (w *writer) keptColumns(t *tables.Table, e *event) (ids []int) {
	for _, spec := range t.Metadata().PartitionSpecs() {
		for _, field := range spec.Fields() {
			ids = append(ids, field.SourceID())
		}
	}
	for _, order := range t.Metadata().SortOrders() {
		for _, field := range order.Fields() {
			ids = append(ids, field.SourceID())
		}
	}

	if t.Total("total-equality-deletes") != 0 {
		ids = append(ids, t.Schema().IdentifierFieldIDs...)
	}
	key, _ := w.keyIDs(t.Schema(), e, nil) // fails if the key was renamed
	return append(ids, key...)
}

// evolvedSchema returns the schema with new columns, and with the record's key as its identifier fields.
func (w *writer) evolvedSchema(
	t *tables.Table, e *event, columns []iceberg.NestedField, fields []connectapi.Field,
) (*iceberg.Schema, error) {
	identifiers := slices.DeleteFunc(slices.Clone(t.Schema().IdentifierFieldIDs), func(id int) bool {
		return !slices.ContainsFunc(columns, func(c iceberg.NestedField) bool { return c.ID == id })
	})
	if len(identifiers) < len(t.Schema().IdentifierFieldIDs) {
		identifiers = nil // a part of a key identifies nothing
	}

	schema := iceberg.NewSchemaWithIdentifiers(0, identifiers, columns...)
	if e.operation == appendRow {
		return schema, nil
	}
	key, err := w.keyIDs(schema, e, fields)
	if err != nil {
		return nil, err
	}

	hasRows := t.Total("total-records") != 0 || w.buffer != nil
	if i := slices.IndexFunc(key, func(id int) bool { return id > t.Metadata().LastColumnID() }); i >= 0 && hasRows {
		name, _ := schema.FindColumnName(key[i])
		return nil, fmt.Errorf("the key has the new column %s, by which the rows in the table can't be found. "+
			"Drop the table (penstock lake drop), and load it again", name)
	}

	isSameKey := slices.Equal(key, slices.Sorted(slices.Values(identifiers)))
	if isSameKey || w.source.orderOf(e) != later {
		return schema, nil
	}
	return iceberg.NewSchemaWithIdentifiers(0, identifiersOf(columns, key), columns...), nil
}

// underPresentNames returns the fields of an earlier event with the names that their columns have now. It leaves out those
// whose columns were dropped or replaced.
func (w *writer) underPresentNames(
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
