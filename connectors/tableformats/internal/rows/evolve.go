package rows

import (
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/apache/iceberg-go"

	connectapi "github.com/penstockio/penstock/connect-api"
	"github.com/penstockio/penstock/internal/format/infer"
)

// Rules say how a table's schema follows the fields of records.
type Rules struct {
	ForceOptional bool // no column is required, except for those of the key
	IgnoreCase    bool // a field belongs to a column whose name differs only in case
	TimesAsMicros bool // times of day are a long, which also holds more than a day

	// Previous has the names of the columns that the source's table had before, in their order. It is nil if records say
	// nothing of the columns that they lack.
	Previous []string

	// DropsColumns lets a column of Previous be renamed or dropped if the records no longer have it.
	DropsColumns bool

	// ChecksNames is set if Previous is from the event just before these records, so that their order shows whether a
	// column may have taken over the name of another. It needs DropsColumns.
	ChecksNames bool

	// KeepsOrder is set if the source's database can't move columns, and adds them only at the end.
	KeepsOrder bool

	// ReplacesColumns lets a column of Previous be dropped and added again if it can't take the type of its field.
	// With AreTypesInferred, that holds for all columns.
	ReplacesColumns bool

	// AreTypesInferred is set if the types of the fields were inferred from JSON values, instead of taken from a schema.
	AreTypesInferred bool

	// Kept has the ids of columns that can't be dropped or replaced, such as the sources of partitions.
	Kept []int
}

// Evolution is the result of [Evolve].
type Evolution struct {
	Columns []iceberg.NestedField

	// Doubts describe the changes after which the rows in the table may differ from those in the source.
	Doubts []string

	// EmptiesColumn is set if a column was replaced by one of another type, or was missing and is added again.
	EmptiesColumn bool

	// HasDoubtfulNames is set if a column may have the values of another one.
	HasDoubtfulNames bool
}

// NewColumns returns the columns of a new table for records with these fields.
func NewColumns(fields []connectapi.Field, rules Rules) ([]iceberg.NestedField, error) {
	e := evolver{Rules: rules}
	return e.newColumns(fields)
}

// Evolve returns the columns that a table needs for records with these fields. New columns get ids above lastID.
// A column that can't take the values of its field stays as it is, and [NewConverter] reports it.
func Evolve(schema *iceberg.Schema, lastID int, fields []connectapi.Field, rules Rules) (Evolution, error) {
	e := evolver{Rules: rules, lastID: lastID, key: schema.IdentifierFieldIDs}
	columns := schema.Fields()
	if e.ChecksNames {
		columns = e.checkNames(columns, fields)
	}
	columns = e.followRemovals(columns, fields)
	if e.ReplacesColumns {
		columns = e.dropReplaced(columns, fields)
	}

	before := len(columns)
	columns, err := e.merge(columns, fields)
	if err != nil {
		return Evolution{}, err
	}

	if e.Previous != nil {
		e.noteFilledColumns(columns[before:], fields)
	}
	if e.DropsColumns && e.Previous != nil {
		e.sortLike(columns, fields)
	}
	return Evolution{
		Columns:          columns,
		Doubts:           e.doubts,
		EmptiesColumn:    e.hasReplaced || e.hasAddedAgain,
		HasDoubtfulNames: e.hasDoubtfulNames,
	}, nil
}

type evolver struct {
	Rules
	lastID int
	key    []int

	doubts           []string
	hasReplaced      bool
	hasAddedAgain    bool
	hasDoubtfulNames bool
}

func (e *evolver) nextID() int {
	e.lastID++
	return e.lastID
}

func (e *evolver) doubt(format string, args ...any) {
	e.doubts = append(e.doubts, fmt.Sprintf(format, args...))
}

// followRemovals renames or drops the columns that records no longer have.
func (e *evolver) followRemovals(columns []iceberg.NestedField, fields []connectapi.Field) []iceberg.NestedField {
	for place, name := range e.Previous {
		i := indexOfName(columns, name, e.IgnoreCase)
		if i < 0 {
			continue
		}
		column := columns[i]
		canDrop := !slices.Contains(e.Kept, column.ID)
		field := e.indexOfField(fields, name)
		inOtherCase := indexInOtherCase(columns, column, fields)

		switch {
		case field < 0 && !e.DropsColumns:
		case field < 0 && inOtherCase >= 0 && e.Fits(column.Type, fields[inOtherCase].Schema):
			columns[i].Name = fields[inOtherCase].Name
		case field < 0 && e.isRenamed(columns, column, fields, place):
			columns[i].Name = fields[place].Name
			e.doubt("column %s was taken to be renamed to %s", name, fields[place].Name)
		case field < 0 && canDrop:
			columns = slices.Delete(columns, i, i+1)
		}
	}
	return columns
}

// dropReplaced drops the columns that are to be added again with the type of their field.
func (e *evolver) dropReplaced(columns []iceberg.NestedField, fields []connectapi.Field) []iceberg.NestedField {
	return slices.DeleteFunc(columns, func(column iceberg.NestedField) bool {
		field := e.indexOfField(fields, column.Name)
		isOfSource := e.AreTypesInferred || slices.ContainsFunc(e.Previous, func(name string) bool {
			return name == column.Name || e.IgnoreCase && strings.EqualFold(name, column.Name)
		})
		if field < 0 || !isOfSource || slices.Contains(e.Kept, column.ID) || !e.HasOtherType(column.Type, fields[field].Schema) {
			return false
		}

		e.hasReplaced = true
		e.doubt("column %s was replaced by an empty one, because its type has changed from %s to %s",
			column.Name, column.Type, describe(fields[field].Schema))
		return true
	})
}

// HasOtherType reports whether a schema shows that the source's column no longer has the type of the table's column.
//
// A JSON value shows that only if the column can't take it, and has a type that JSON values get. A date is a number in JSON,
// and a double may be written as a whole number.
func (r Rules) HasOtherType(column iceberg.Type, s *connectapi.Schema) bool {
	if !r.AreTypesInferred {
		return !r.Fits(column, s)
	}

	switch column.Type() {
	case "long", "double", "boolean", "string":
		return !infer.IsUntyped(s) && planPrimitive(column, s) == nil
	case "list", "struct":
		return !infer.IsUntyped(s) && !r.Fits(column, s)
	}
	return false
}

// indexInOtherCase returns the index of a new field whose name is that of a column except for its case, or -1.
func indexInOtherCase(columns []iceberg.NestedField, column iceberg.NestedField, fields []connectapi.Field) int {
	return slices.IndexFunc(fields, func(f connectapi.Field) bool {
		return strings.EqualFold(f.Name, column.Name) && indexOfName(columns, f.Name, false) < 0
	})
}

// isRenamed reports whether the field at a column's place is that column under a new name. Schemas do not say so. But it
// is likely if the field is new and has the column's type, unless both are the last: there ALTER TABLE adds columns.
func (e *evolver) isRenamed(
	columns []iceberg.NestedField, column iceberg.NestedField, fields []connectapi.Field, place int,
) bool {
	if place >= len(fields) || indexOfName(columns, fields[place].Name, e.IgnoreCase) >= 0 {
		return false
	}

	isFollowedAsBefore := place+1 < min(len(e.Previous), len(fields)) && strings.EqualFold(e.Previous[place+1], fields[place+1].Name)
	return (isFollowedAsBefore || slices.Contains(e.key, column.ID)) && e.Fits(column.Type, fields[place].Schema)
}

// Fits reports whether a column holds all values of a schema, perhaps after it is widened.
func (r Rules) Fits(column iceberg.Type, s *connectapi.Schema) bool {
	if !isPrimitive(s) || isVariableDecimal(s) && column.Type() == "struct" { // older tables have its fields
		kinds := map[connectapi.Type]string{connectapi.TypeStruct: "struct", connectapi.TypeArray: "list", connectapi.TypeMap: "map"}
		return column.Type() == kinds[s.Type()]
	}

	wanted, err := primitiveTypeOf(s, r.TimesAsMicros)
	return err == nil && (wanted.Equals(column) || CanWiden(column, wanted) || CanWiden(wanted, column))
}

// noteFilledColumns notes added columns that probably have values in the source's old rows.
func (e *evolver) noteFilledColumns(added []iceberg.NestedField, fields []connectapi.Field) {
	hasLostColumn := slices.ContainsFunc(e.Previous, func(name string) bool { return e.indexOfField(fields, name) < 0 })
	for _, column := range added {
		s := fields[e.indexOfField(fields, column.Name)].Schema
		if !slices.Contains(e.Previous, column.Name) && (s.HasDefault() || !s.Optional() || hasLostColumn) {
			e.doubt("column %s was added, and is null in older rows", column.Name)
		}
		if slices.Contains(e.Previous, column.Name) && !e.hasReplaced {
			e.hasAddedAgain = true
			e.doubt("column %s was missing, as after another program has renamed or dropped it, and was added again", column.Name)
		}
	}
}

// sortLike puts columns into the order of the fields. Columns without a field come last.
func (e *evolver) sortLike(columns []iceberg.NestedField, fields []connectapi.Field) {
	places := map[int]int{}
	for _, c := range columns {
		if places[c.ID] = e.indexOfField(fields, c.Name); places[c.ID] < 0 {
			places[c.ID] = len(fields)
		}
	}
	slices.SortStableFunc(columns, func(a, b iceberg.NestedField) int { return places[a.ID] - places[b.ID] })
}

func (e *evolver) indexOfField(fields []connectapi.Field, name string) int {
	column := []iceberg.NestedField{{Name: name}}
	return slices.IndexFunc(fields, func(f connectapi.Field) bool { return indexOfName(column, f.Name, e.IgnoreCase) == 0 })
}

// merge adds, widens and relaxes the columns of a struct, so that they take the fields.
func (e *evolver) merge(columns []iceberg.NestedField, fields []connectapi.Field) ([]iceberg.NestedField, error) {
	columns = slices.Clone(columns)
	mayBeNull := slices.Repeat([]bool{true}, len(columns))

	for _, f := range fields {
		i := indexOfName(columns, f.Name, e.IgnoreCase)
		if i < 0 && infer.IsUntyped(f.Schema) {
			continue
		}
		if i < 0 {
			column, err := e.newColumn(columns, f)
			if err != nil {
				return nil, err
			}
			columns, mayBeNull = append(columns, column), append(mayBeNull, true)
			continue
		}

		widened, err := e.widen(columns[i].Type, f.Schema)
		if err != nil {
			return nil, inColumn(f.Name, err)
		}
		columns[i].Type, mayBeNull[i] = widened, f.Schema.Optional()
	}

	for i := range columns {
		if mayBeNull[i] && !slices.Contains(e.key, columns[i].ID) {
			columns[i].Required = false
		}
	}
	return columns, nil
}

func (e *evolver) widen(column iceberg.Type, s *connectapi.Schema) (_ iceberg.Type, err error) {
	if infer.IsUntyped(s) && s.Type().Primitive() {
		return column, nil
	}
	if isPrimitive(s) {
		wanted, err := primitiveTypeOf(s, e.TimesAsMicros)
		if err == nil && CanWiden(column, wanted) {
			return wanted, nil
		}
		return column, err
	}
	if !e.Fits(column, s) {
		return column, nil
	}

	switch t := column.(type) {
	case *iceberg.ListType:
		list := *t
		list.Element, err = e.widen(t.Element, s.Elem())
		list.ElementRequired = t.ElementRequired && !s.Elem().Optional()
		return &list, err
	case *iceberg.MapType:
		m := *t
		m.ValueType, err = e.widen(t.ValueType, s.Elem())
		m.ValueRequired = t.ValueRequired && !s.Elem().Optional()
		return &m, err
	}
	fields, err := e.merge(childrenOf(column), s.Fields())
	return &iceberg.StructType{FieldList: fields}, err
}

func (e *evolver) newColumns(fields []connectapi.Field) (columns []iceberg.NestedField, err error) {
	for _, f := range fields {
		if infer.IsUntyped(f.Schema) {
			continue
		}

		column, err := e.newColumn(columns, f)
		if err != nil {
			return nil, err
		}
		columns = append(columns, column)
	}
	return columns, nil
}

// newColumn returns a column for a field, which is to stand beside others.
func (e *evolver) newColumn(others []iceberg.NestedField, f connectapi.Field) (iceberg.NestedField, error) {
	if f.Name == "" {
		return iceberg.NestedField{}, errors.New("a field has an empty name, which no column can have")
	}
	if i := indexOfName(others, f.Name, true); i >= 0 {
		return iceberg.NestedField{}, inColumn(f.Name, fmt.Errorf("most query engines can't tell it from the column %s. "+
			"Set iceberg.tables.schema-case-insensitive=true if they are the same, or rename it with a transform", others[i].Name))
	}

	id := e.nextID()
	t, err := e.newType(f.Schema)
	column := iceberg.NestedField{ID: id, Name: f.Name, Type: t, Required: e.isRequired(f.Schema), Doc: f.Schema.Doc()}
	return column, inColumn(f.Name, err)
}

func (e *evolver) isRequired(s *connectapi.Schema) bool {
	return !s.Optional() && !e.ForceOptional
}

func (e *evolver) newType(s *connectapi.Schema) (iceberg.Type, error) {
	if isPrimitive(s) {
		return primitiveTypeOf(s, e.TimesAsMicros)
	}
	if s.Type() == connectapi.TypeStruct {
		fields, err := e.newColumns(s.Fields())
		return &iceberg.StructType{FieldList: fields}, err
	}

	element, err := e.newType(s.Elem())
	if err != nil {
		return nil, err
	}
	if s.Type() == connectapi.TypeArray {
		return &iceberg.ListType{ElementID: e.nextID(), Element: element, ElementRequired: e.isRequired(s.Elem())}, nil
	}

	key, err := e.newType(s.Keys())
	return &iceberg.MapType{
		KeyID:         e.nextID(),
		KeyType:       key,
		ValueID:       e.nextID(),
		ValueType:     element,
		ValueRequired: e.isRequired(s.Elem()),
	}, err
}
