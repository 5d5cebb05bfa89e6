package schema

import (
	"cmp"
	"errors"
	"fmt"
	"reflect"
	"slices"
)

// alteration contains the clauses of an ALTER TABLE or the elements of a CREATE TABLE.
//
// The server applies all clauses at once. An old name means the column as it was before the statement, so two columns
// can swap their names. New indexes and AFTER use the names that columns have after the statement.
type alteration struct {
	dialect      Dialect
	isFromServer bool // the result of SHOW CREATE TABLE, whose indexes are final
	isCopy       bool // CREATE TABLE … LIKE

	columns        []columnSpec // added or changed
	droppedColumns []dropSpec
	renamedColumns []renameSpec
	attributes     []attributeSpec

	addedIndexes       []indexSpec
	droppedIndexes     []dropSpec
	renamedIndexes     []renameSpec
	addedConstraints   []string
	droppedConstraints []dropSpec

	addedPeriod     Period
	droppedPeriod   string
	addsVersioning  bool
	dropsVersioning bool

	// These are zero if the statement does not set them.
	newID      TableID
	charset    string
	convertTo  string
	engine     string
	comment    *string
	isSequence *bool
}

// columnSpec is a column as a statement defines it.
type columnSpec struct {
	Column
	labels []token // binary ones cannot be decoded until the character set is known

	oldName       string // empty for ADD
	isConditional bool   // IF EXISTS, or IF NOT EXISTS for ADD
	isFirst       bool
	after         string

	isPrimary    bool
	isUnique     bool
	hasReference bool
	constraint   string // the name of the reference
	isVersioned  bool

	saysNull          bool
	hasOnUpdate       bool
	isLegacyTimestamp bool
}

func (spec *columnSpec) makeSerial() {
	spec.IsNullable, spec.IsAutoIncrement, spec.isUnique = false, true, true
}

type dropSpec struct {
	name       string
	ifExists   bool
	mayBeIndex bool // DROP CONSTRAINT
}

type renameSpec struct {
	from, to string
	ifExists bool
}

// attributeSpec is an ALTER COLUMN clause. What it does not change is nil.
type attributeSpec struct {
	column      string
	newDefault  *Default
	isInvisible *bool
	ifExists    bool
}

// draftColumn is a column while an alteration is applied.
type draftColumn struct {
	Column
	oldName string      // empty if the column is new
	spec    *columnSpec // nil if the statement does not define the column
}

type draftColumns []draftColumn

func (d draftColumns) find(name string) int {
	return slices.IndexFunc(d, func(c draftColumn) bool { return isSameName(c.Name, name) })
}

func (d draftColumns) findOld(name string) int {
	return slices.IndexFunc(d, func(c draftColumn) bool { return isSameName(c.oldName, name) })
}

// successor returns the name of the column that takes the place of an old one in indexes, or the empty string. That is
// the first column that had the name before, or is new with it.
func (d draftColumns) successor(name string) string {
	for _, c := range d {
		if isSameName(cmp.Or(c.oldName, c.Name), name) {
			return c.Name
		}
	}

	return ""
}

func missingColumn(name string) error {
	return fmt.Errorf("column %s is not known", name)
}

func (a *alteration) isEmpty() bool {
	return reflect.DeepEqual(a, &alteration{dialect: a.dialect})
}

// onlyAddsPlainIndexes reports whether the alteration does no more than add indexes that can neither become the key nor
// need a hidden column.
func (a *alteration) onlyAddsPlainIndexes() bool {
	for _, index := range a.addedIndexes {
		if index.IsUnique || slices.ContainsFunc(index.Parts, IndexPart.isExpression) {
			return false
		}
	}

	return reflect.DeepEqual(a, &alteration{dialect: a.dialect, addedIndexes: a.addedIndexes})
}

func (a *alteration) isOnlyRename() bool {
	return a.newID != TableID{} && reflect.DeepEqual(a, &alteration{dialect: a.dialect, newID: a.newID})
}

func (a *alteration) timestampDefaults(old *Table) []*Default {
	var defaults []*Default
	for i := range a.columns {
		if a.columns[i].Type == "timestamp" {
			defaults = append(defaults, &a.columns[i].Default)
		}
	}

	for _, change := range a.attributes {
		if i := old.Column(change.column); i >= 0 && old.Columns[i].Type == "timestamp" && change.newDefault != nil {
			defaults = append(defaults, change.newDefault)
		}
	}

	return defaults
}

// apply returns the table that the alteration makes of an old one.
func (a *alteration) apply(old *Table, databaseCharset string) (*Table, error) {
	t := old.cloneAs(cmp.Or(a.newID, old.ID))
	if a.isOnlyRename() {
		return t, nil
	}
	a.applyOptions(t, databaseCharset)

	columns, err := a.changeColumns(old)
	if err != nil {
		return nil, err
	}
	if columns, err = a.placeColumns(old, columns); err != nil {
		return nil, err
	}
	if err := a.resolveColumns(t, columns, databaseCharset); err != nil {
		return nil, err
	}
	if err := a.applyAttributes(t, columns); err != nil {
		return nil, err
	}
	addLegacyDefaults(t, columns)

	a.applyVersioning(t, old)
	if err := a.applyPeriod(t, columns); err != nil {
		return nil, err
	}
	if err := a.applyIndexes(t, old, columns); err != nil {
		return nil, err
	}

	return t, nil
}

func (a *alteration) applyOptions(t *Table, databaseCharset string) {
	t.Engine = cmp.Or(a.engine, t.Engine)
	if a.comment != nil {
		t.Comment = *a.comment
	}
	if a.isSequence != nil {
		t.IsSequence = *a.isSequence
	}

	t.Charset = cmp.Or(a.charset, a.convertTo, t.Charset)
	if t.Charset == inheritedCharset {
		t.Charset = databaseCharset
	}
	if t.IsSequence {
		t.Charset = "" // the server does not show it
	}
}

// changeColumns drops, changes and renames the columns that exist, each at its place.
func (a *alteration) changeColumns(old *Table) (draftColumns, error) {
	var columns draftColumns
	for _, c := range old.visibleColumns() {
		columns = append(columns, draftColumn{Column: c, oldName: c.Name})
	}

	for _, drop := range a.droppedColumns {
		if i := columns.findOld(drop.name); i >= 0 {
			columns = slices.Delete(columns, i, i+1)
		} else if !drop.ifExists {
			return nil, missingColumn(drop.name)
		}
	}

	for n, spec := range a.columns {
		if i := columns.findOld(spec.oldName); i >= 0 && columns[i].spec == nil {
			columns[i].Name, columns[i].spec = spec.Name, &a.columns[n]
		}
	}

	for _, rename := range a.renamedColumns {
		if i := columns.findOld(rename.from); i >= 0 {
			columns[i].Name = rename.to
		} else if !rename.ifExists {
			return nil, missingColumn(rename.from)
		}
	}

	return columns, nil
}

// placeColumns adds and moves columns, in the order of the statement.
func (a *alteration) placeColumns(old *Table, columns draftColumns) (draftColumns, error) {
	var defined []string
	for n := range a.columns {
		spec := &a.columns[n]
		if spec.isSkipped(old, defined) {
			continue
		}
		defined = append(defined, spec.Name)

		column := draftColumn{Column: spec.Column, spec: spec}
		place := len(columns)
		if i := slices.IndexFunc(columns, func(c draftColumn) bool { return c.spec == spec }); i >= 0 {
			column, place = columns[i], i
			columns = slices.Delete(columns, i, i+1)
		} else if spec.oldName != "" {
			// MariaDB can change a column that the same statement has added.
			if i = columns.find(spec.Name); i < 0 || columns[i].oldName != "" {
				return nil, missingColumn(spec.oldName)
			}
			columns = slices.Delete(columns, i, i+1)
			place--
		}

		if spec.isFirst {
			place = 0
		} else if spec.after != "" {
			if place = columns.find(spec.after) + 1; place == 0 {
				return nil, missingColumn(spec.after)
			}
		}
		columns = slices.Insert(columns, place, column)
	}

	// A generated primary key stays in front, even of a column that is placed FIRST.
	if i := columns.findOld(generatedKeyName); i > 0 && a.dialect.isMySQLSince(80030) && old.hasGeneratedKey() {
		columns = slices.Concat(columns[i:i+1], columns[:i], columns[i+1:])
	}

	return columns, nil
}

const generatedKeyName = "my_row_id"

// hasGeneratedKey reports whether the table has the key that sql_generate_invisible_primary_key adds.
func (t *Table) hasGeneratedKey() bool {
	if t.Column(generatedKeyName) != 0 || len(t.Key) != 1 || t.findIndex(primaryName) < 0 {
		return false
	}

	c := t.Columns[0]

	return c.Name == t.Key[0] && c.Type == "bigint" && c.IsUnsigned && c.IsAutoIncrement && c.IsInvisible
}

// isSkipped evaluates IF EXISTS and IF NOT EXISTS. Both look at the old table, even if the statement drops the column.
// The latter also looks at the columns that the statement has defined so far.
func (spec *columnSpec) isSkipped(old *Table, defined []string) bool {
	switch {
	case !spec.isConditional:
		return false
	case spec.oldName != "":
		return old.Column(spec.oldName) < 0
	default:
		return old.Column(spec.Name) >= 0 || indexOfName(defined, spec.Name) >= 0
	}
}

// resolveColumns computes the final types and character sets of the columns, and stores them in the table.
func (a *alteration) resolveColumns(t *Table, columns draftColumns, databaseCharset string) error {
	if len(columns) == 0 {
		return errors.New("the table has no columns")
	}

	convertTo := a.convertTo
	if convertTo == inheritedCharset {
		if convertTo = databaseCharset; convertTo == "" {
			return errors.New("the character set of the database is not known")
		}
	}

	t.Columns = make([]Column, 0, len(columns))
	for _, c := range columns {
		if t.Column(c.Name) >= 0 {
			return fmt.Errorf("column %s exists already", c.Name)
		}

		var err error
		if c.spec != nil {
			spec := *c.spec
			if spec.Charset != binaryCharset {
				spec.Charset = cmp.Or(convertTo, spec.Charset)
			}

			c.Column, err = spec.resolve(a.dialect, t.Charset)
		} else if convertTo != "" {
			err = c.convert(convertTo)
		}
		if err != nil {
			return err
		}

		t.Columns = append(t.Columns, c.Column)
	}

	return nil
}

func (a *alteration) applyAttributes(t *Table, columns draftColumns) error {
	for _, change := range a.attributes {
		i := columns.findOld(change.column)
		if i < 0 {
			i = columns.find(change.column)
		}

		switch {
		case i < 0 && change.ifExists:
		case i < 0:
			return missingColumn(change.column)
		case change.newDefault != nil:
			t.Columns[i].Default = *change.newDefault
		case change.isInvisible != nil:
			t.Columns[i].IsInvisible = *change.isInvisible
		}
	}

	return nil
}

// addLegacyDefaults adds the defaults that timestamps get with explicit_defaults_for_timestamp=OFF.
func addLegacyDefaults(t *Table, columns draftColumns) {
	firstTimestamp := slices.IndexFunc(t.Columns, func(c Column) bool { return c.Type == "timestamp" })
	for i, c := range columns {
		if c.spec == nil || !c.spec.isLegacyTimestamp || t.Columns[i].Default.Kind != NoDefault {
			continue
		}

		t.Columns[i].Default = Default{StringDefault, "0000-00-00 00:00:00"}
		if i == firstTimestamp && !c.spec.hasOnUpdate {
			t.Columns[i].Default = Default{Kind: NowDefault}
		}
	}
}

// applyVersioning adds the implicit columns of a system-versioned table. They always follow all visible columns.
func (a *alteration) applyVersioning(t, old *Table) {
	isVersioned := (a.addsVersioning || old.hasRowEnd()) && !a.dropsVersioning
	if isVersioned && !t.hasRowEnd() {
		t.Columns = append(t.Columns, implicitVersionColumns()...)
	}
}

func (t *Table) hasRowEnd() bool {
	return slices.ContainsFunc(t.Columns, func(c Column) bool { return c.IsRowEnd })
}

func implicitVersionColumns() []Column {
	start := Column{
		Name:        "row_start",
		Type:        "timestamp",
		Length:      NoLength,
		Scale:       6,
		IsGenerated: true,
		IsHidden:    true,
	}

	end := start
	end.Name, end.IsRowEnd = "row_end", true

	return []Column{start, end}
}

// applyPeriod adds, drops or keeps the application-time period, whose columns are NOT NULL.
func (a *alteration) applyPeriod(t *Table, columns draftColumns) error {
	if t.Period.Name == "" || isSameName(t.Period.Name, a.droppedPeriod) {
		t.Period = a.addedPeriod
	} else {
		t.Period.Start, t.Period.End = columns.successor(t.Period.Start), columns.successor(t.Period.End)
	}

	if t.Period.Name == "" {
		return nil
	}

	for _, name := range []*string{&t.Period.Start, &t.Period.End} {
		i := t.Column(*name)
		if i < 0 {
			return missingColumn(*name)
		}

		*name = t.Columns[i].Name
		t.Columns[i].IsNullable = false
	}

	return nil
}
