package cdc

import (
	"bytes"
	"encoding/json"
	"fmt"
	"slices"
	"strings"

	connectapi "github.com/penstockio/penstock/connect-api"
	"github.com/penstockio/penstock/connect-api/sourcedb"
	"github.com/penstockio/penstock/internal/format/avroname"
	"github.com/penstockio/penstock/internal/pipeline/source/outbox"
)

// Selection lists the columns of a table that are read for its keys and values.
type Selection struct {
	ID       sourcedb.TableID
	KeyNames []string // the columns in the keys of events

	// Columns are the indexes of the table's columns that a Row must have, in ascending order.
	Columns []int

	masks map[int]*Mask // by index into a Row

	// These are indexes into a Row.
	value      []int
	key        []int // of events
	primaryKey []int
}

// ColumnRules decide what is sent of the columns of one table. The settings go by the present names. A source has rules
// of its own if it makes them follow renames, too.
type ColumnRules interface {
	Sends(column string) bool
	Mask(column string) *Mask // nil: none

	// Key returns the columns in the keys of events.
	Key(primaryKey []string) []string
}

// presentNames are the rules of the settings.
type presentNames struct {
	settings *Settings
	id       sourcedb.TableID
	columns  []string
}

func (r presentNames) Sends(column string) bool { return r.settings.Sends(r.id, column) }

func (r presentNames) Mask(column string) *Mask { return r.settings.MaskOf(r.id, column) }

func (r presentNames) Key(primaryKey []string) []string {
	if key := r.settings.ConfiguredKey(r.id, r.columns); len(key) > 0 {
		return key
	}
	return primaryKey
}

// Select applies the column filters, the masks and message.key.columns to a table. Columns without a name are never
// selected. If r is nil, the settings apply as they are.
func (s *Settings) Select(id sourcedb.TableID, columns, primaryKey []string, r ColumnRules) Selection {
	if r == nil {
		r = presentNames{s, id, columns}
	}
	key := r.Key(primaryKey)

	selection := Selection{
		ID:         id,
		masks:      map[int]*Mask{},
		KeyNames:   key,
		key:        make([]int, len(key)),
		primaryKey: make([]int, len(primaryKey)),
	}
	for i, name := range columns {
		isSame := func(other string) bool { // the exact spelling is preferred
			return name == other || strings.EqualFold(name, other) && !slices.Contains(columns, other)
		}
		inKey, inPrimaryKey := slices.IndexFunc(key, isSame), slices.IndexFunc(primaryKey, isSame)
		isInValue := name != "" && r.Sends(name)
		if !isInValue && inKey < 0 && inPrimaryKey < 0 {
			continue
		}

		inRow := len(selection.Columns)
		selection.Columns = append(selection.Columns, i)
		if isInValue {
			selection.value = append(selection.value, inRow)
			if mask := r.Mask(name); mask != nil {
				selection.masks[inRow] = mask
			}
		}
		if inKey >= 0 {
			selection.key[inKey] = inRow
		}
		if inPrimaryKey >= 0 {
			selection.primaryKey[inPrimaryKey] = inRow
		}
	}
	return selection
}

// ConfiguredKey returns those columns of a table that message.key.columns names, in the order of the key.
func (s *Settings) ConfiguredKey(table sourcedb.TableID, columns []string) []string {
	var key []string
	for _, rule := range s.keyRules {
		if !rule.table(table.String()) {
			continue
		}
		for _, matches := range rule.columns {
			for _, column := range columns {
				if column != "" && matches(column) && !slices.Contains(key, column) {
					key = append(key, column)
				}
			}
		}
	}
	return key
}

// eventTable makes the keys and values of the events of a [sourcedb.Table], whose Encoder it is. It does not change, so it is safe
// for concurrent use.
type eventTable struct {
	Selection

	name         string // of ID
	columns      []sourcedb.Column
	fields       []field
	isWholeRow   bool // a row is a value as it is: no column is left out or masked
	isCollection bool // see NewCollectionTable

	events     *connectapi.Route
	tombstones *connectapi.Route
	truncates  *connectapi.Route
}

// eventsOf returns the encoder of a table that [Settings.NewTable] or [Settings.NewCollectionTable] has made.
func eventsOf(t *sourcedb.Table) *eventTable { return t.Encoder.(*eventTable) }

// SelectionOf returns the selection from which [Settings.NewTable] has made a table.
func SelectionOf(t *sourcedb.Table) Selection { return eventsOf(t).Selection }

// describe returns the table for the source. source is the schema of the events' source block.
func (t *eventTable) describe(source *connectapi.Schema) *sourcedb.Table {
	return &sourcedb.Table{
		ID:           t.ID,
		KeyNames:     t.KeyNames,
		Columns:      t.Columns,
		Described:    t.columns,
		SourceSchema: source,
		Encoder:      t,
	}
}

// field is a column in the values of events.
type field struct {
	column     int
	name       string
	mask       maskFunc // nil: none
	isOptional bool
}

// NewTable returns a table with the selected columns. source is the schema of the events' source block. It returns an error if
// a setting hides a column of the key, or masks a column that is not text.
func (s *Settings) NewTable(selection Selection, columns []sourcedb.Column, source *connectapi.Schema) (*sourcedb.Table, error) {
	if len(columns) != len(selection.Columns) {
		return nil, fmt.Errorf("%d columns are selected, but %d are described", len(selection.Columns), len(columns))
	}
	t := &eventTable{
		Selection:  selection,
		name:       selection.ID.String(),
		columns:    slices.Clone(columns),
		isWholeRow: len(selection.value) == len(columns),
	}
	topic := s.TopicOf(t.ID)
	name := avroname.AdjustFull(s.SchemaNames, topic)

	if err := s.checkHiding(t); err != nil {
		return nil, err
	}
	value, err := s.addFields(t, name, columns)
	if err != nil {
		return nil, err
	}
	key, err := s.keySchema(t, name, columns)
	if err != nil {
		return nil, err
	}
	envelope, err := connectapi.NewStruct(name+".Envelope").Version(2).
		Field("before", value).
		Field("after", value).
		Field("source", source).
		Field("transaction", transactionBlockSchema).
		Field("op", connectapi.StringSchema).
		Field("ts_ms", connectapi.OptionalInt64Schema).
		Field("ts_us", connectapi.OptionalInt64Schema).
		Field("ts_ns", connectapi.OptionalInt64Schema).
		Build()
	if err != nil {
		return nil, err
	}

	t.events = connectapi.NewRoute(topic, key, envelope)
	t.tombstones = connectapi.NewRoute(topic, key, nil)
	t.truncates = connectapi.NewRoute(topic, nil, envelope)
	return t.describe(source), s.Err()
}

// addFields fills t.fields, and returns their schema.
func (s *Settings) addFields(t *eventTable, schemaName string, columns []sourcedb.Column) (*connectapi.Schema, error) {
	value := connectapi.NewStruct(schemaName + ".Value").Optional()
	names := fieldNames{s.FieldNames, map[string]string{}}

	for _, i := range t.value {
		column := &columns[i]
		f := field{column: i, isOptional: column.Schema.Optional()}
		builder := s.schemaOf(t, column)
		if rule := t.masks[i]; rule != nil {
			f.mask = rule.forColumn(column, builder)
			t.isWholeRow = false
		}

		schema, err := builder.Build()
		if err != nil {
			return nil, fmt.Errorf("column %s: %w", column.Name, err)
		}
		if f.name, err = names.add(column.Name); err != nil {
			return nil, err
		}

		value.Field(f.name, schema)
		t.fields = append(t.fields, f)
	}
	return value.Build()
}

// checkHiding returns an error if events would show a value that a setting hides. Keys are never masked, since rows would then
// share keys, or move to other partitions. And a mask has no value to send for a type other than text.
func (s *Settings) checkHiding(t *eventTable) error {
	const keyAdvice = "is in the key of events, where it would be sent in clear. Choose another key with message.key.columns"
	refuse := func(key string, i int, problem string) error {
		return connectapi.ConfigErrorf(key, "%s hides the column %s.%s, which %s", key, t.name, t.columns[i].Name, problem)
	}

	for _, i := range t.key {
		switch {
		case slices.Contains(t.value, i), s.IsSignalTable(t.ID):
		case strings.TrimSpace(s.Raw["column.include.list"]) != "":
			return refuse("column.include.list", i, keyAdvice+", add the column to the list, or leave the table out")
		default:
			return refuse("column.exclude.list", i, keyAdvice+", or stop excluding the column")
		}
	}

	for _, i := range t.value {
		switch rule := t.masks[i]; {
		case rule == nil || rule.keepsWhole(&t.columns[i]):
		case slices.Contains(t.key, i):
			return refuse(rule.key, i, keyAdvice+", or make the pattern pass the column")
		case !rule.fits(&t.columns[i]):
			return refuse(rule.key, i, "has the type "+t.columns[i].TypeName+". The setting does not work for that type, so "+
				"put the column into column.exclude.list, or make the pattern pass it")
		}
	}
	return nil
}

// keySchema returns nil if the table has no key.
func (s *Settings) keySchema(t *eventTable, schemaName string, columns []sourcedb.Column) (*connectapi.Schema, error) {
	if len(t.key) == 0 {
		return nil, nil
	}

	key := connectapi.NewStruct(schemaName + ".Key")
	for _, i := range t.key {
		key.Field(avroname.Adjust(s.FieldNames, columns[i].Name), columns[i].Schema)
	}
	return key.Build()
}

// schemaOf returns the schema of a column, with its type in the database if the user has asked for that.
func (s *Settings) schemaOf(t *eventTable, column *sourcedb.Column) *connectapi.Builder {
	schema := column.Schema.Builder()
	if !s.propagatesColumn(t.name+"."+column.Name) && !s.propagatesType(t.name+"."+column.TypeName) {
		return schema
	}

	column.AddSourceType(schema)
	if column.Comment != "" {
		schema.Parameter(sourcedb.SourceColumnPrefix+"comment", column.Comment)
	}
	return schema.Parameter(sourcedb.SourceColumnPrefix+"name", column.Name)
}

// appendValue appends a row as the field before or after. Nil is null.
func (t *eventTable) appendValue(dst []byte, row *sourcedb.Row) []byte {
	if row == nil {
		return connectapi.AppendNull(dst)
	}

	dst = connectapi.AppendNotNull(dst)
	if t.isWholeRow {
		return append(dst, row.Data...)
	}
	for _, f := range t.fields {
		if slices.Contains(row.Unavailable, f.column) {
			f.mask = nil // sinks must recognize the placeholder, which shows nothing of the value
		}
		dst = f.append(dst, row.Value(f.column))
	}
	return dst
}

// appendUnavailableHeader adds the header that lists the fields whose values the log has left out, if there are any.
func (t *eventTable) appendUnavailableHeader(headers []outbox.Header, row *sourcedb.Row) []outbox.Header {
	var names []string
	for _, f := range t.fields {
		if slices.Contains(row.Unavailable, f.column) {
			names = append(names, f.name)
		}
	}
	if len(names) == 0 {
		return headers
	}

	return append(headers, unavailableHeader(names))
}

func unavailableHeader(fields []string) outbox.Header {
	text, _ := json.Marshal(fields) // strings always can be
	return outbox.Header{Name: "__penstock.unavailable", Value: connectapi.NewValue(connectapi.StringSchema, text)}
}

func (f field) append(dst, encoded []byte) []byte {
	if f.mask == nil {
		return append(dst, encoded...)
	}

	var value []byte
	if r := connectapi.NewReader(encoded); !f.isOptional || r.Union() {
		value = r.Bytes()
	}
	if value = f.mask(value); value == nil {
		return connectapi.AppendNull(dst)
	}

	if f.isOptional {
		dst = connectapi.AppendNotNull(dst)
	}
	return connectapi.AppendBytes(dst, value)
}

func appendColumns(dst []byte, row *sourcedb.Row, columns []int) []byte {
	for _, column := range columns {
		dst = append(dst, row.Value(column)...)
	}
	return dst
}

func haveEqualColumns(a, b *sourcedb.Row, columns []int) bool {
	for _, column := range columns {
		if !bytes.Equal(a.Value(column), b.Value(column)) {
			return false
		}
	}
	return true
}
