package schema

import (
	"fmt"
	"reflect"
	"slices"
	"strings"
	"unicode"
)

// TableID names a table.
type TableID struct {
	Database string `json:"database,omitzero"`
	Name     string `json:"name,omitzero"`
}

// String returns database.table, without quotes.
func (id TableID) String() string {
	return id.Database + "." + id.Name
}

// Table is the definition of a table at some position of the binary log. It is never changed: a statement that alters
// the table makes a new one.
type Table struct {
	ID TableID `json:"id,omitzero"`

	// Columns are in the order of row images. An image may have more columns after these, which the server hides from
	// users: the hashes of MariaDB's long unique keys, and the values of MySQL's functional indexes.
	Columns []Column `json:"columns,omitempty"`

	// Key contains the columns of the primary key, or else of the first unique index whose columns are all NOT NULL. It
	// is empty if there is neither.
	Key []string `json:"key,omitempty"`

	Charset    string `json:"charset,omitzero"` // for new columns that name none
	Comment    string `json:"comment,omitzero"`
	Engine     string `json:"engine,omitzero"`     // in lower case; empty if it is not known
	IsSequence bool   `json:"isSequence,omitzero"` // a sequence of MariaDB, which is logged like a table

	Indexes []Index `json:"indexes,omitempty"` // the unique ones come first, in the server's order
	Period  Period  `json:"period,omitzero"`

	Partitioning *Partitioning `json:"partitioning,omitempty"` // nil if it has none, or if its bounds are not known

	// Constraints contains the names that statements gave to foreign keys and checks. DROP CONSTRAINT prefers these to
	// a unique index of the same name.
	Constraints []string `json:"constraints,omitempty"`

	// IsApproximate marks a definition that does not come from DDL, but from a table map or from the columns in a
	// record of Debezium. Its indexes are incomplete, and its lengths may differ from the server's.
	IsApproximate bool `json:"isApproximate,omitzero"`

	Migration *Migration `json:"migration,omitempty"` // only a source of table streams sets it
}

// Period is an application-time period of MariaDB. Start and End are names of columns.
type Period struct {
	Name  string `json:"name,omitzero"`
	Start string `json:"start,omitzero"`
	End   string `json:"end,omitzero"`
}

// NoLength is the Length or Scale of a column that has none.
const NoLength = -1

// Column is the definition of a column. Synonyms are resolved as the server does it, so it makes no difference whether
// a column was read from a user's statement or from SHOW CREATE TABLE.
type Column struct {
	Name string `json:"name,omitzero"`

	// Type is in lower case and without a length, such as int, varchar, varbinary, mediumtext or point.
	Type string `json:"type,omitzero"`

	// Length counts characters, bytes, bits, or the dimensions of a vector. Of a decimal, and of FLOAT(M,D), it is the
	// precision. Of an integer it is the display width.
	Length int `json:"length,omitzero"`

	// Scale counts the digits after the point, of a number or of seconds.
	Scale int `json:"scale,omitzero"`

	Charset string   `json:"charset,omitzero"` // of text, ENUM and SET, in lower case; utf8 is called utf8mb3
	Labels  []string `json:"labels,omitempty"` // of ENUM and SET, in UTF-8
	Default Default  `json:"default,omitzero"`
	Comment string   `json:"comment,omitzero"`

	IsUnsigned      bool `json:"isUnsigned,omitzero"`
	IsZerofill      bool `json:"isZerofill,omitzero"`
	IsNullable      bool `json:"isNullable,omitzero"`
	IsAutoIncrement bool `json:"isAutoIncrement,omitzero"`
	IsGenerated     bool `json:"isGenerated,omitzero"`
	IsJSON          bool `json:"isJSON,omitzero"` // MariaDB's JSON, which is LONGTEXT with a json_valid check

	// Inputs has the names in the expression of a generated column, some of which are those of columns. It is empty in the history
	// of a release that did not store them.
	Inputs []string `json:"inputs,omitempty"`

	// ReadsDefaults marks a generated column whose expression calls DEFAULT().
	ReadsDefaults bool `json:"readsDefaults,omitzero"`

	// IsInvisible marks a column that SELECT * leaves out.
	IsInvisible bool `json:"isInvisible,omitzero"`

	// IsRowEnd marks the column of a system-versioned table that says until when a row was valid.
	IsRowEnd bool `json:"isRowEnd,omitzero"`

	// IsHidden marks a column that is in row images but not in SHOW CREATE TABLE, such as an implicit row_start.
	IsHidden bool `json:"isHidden,omitzero"`
}

// Default is the default value of a column.
type Default struct {
	Kind DefaultKind `json:"kind,omitzero"`
	Text string      `json:"text,omitzero"`
}

// DefaultKind says how the Text of a [Default] is to be read.
type DefaultKind int

// These are the kinds of default values. Their numbers are stored in the schema history.
const (
	NoDefault         DefaultKind = iota // none, or NULL
	StringDefault                        // Text is the string in UTF-8, without quotes and escapes
	NumberDefault                        // Text is a number such as -1.5e3; TRUE is 1
	BinaryDefault                        // Text is hexadecimal, for literals such as x'1f' and b'101'
	NowDefault                           // CURRENT_TIMESTAMP or a synonym
	ExpressionDefault                    // any other expression
)

// Column returns the index of the column with a name, whatever its case, or -1 if there is none.
func (t *Table) Column(name string) int {
	for i := range t.Columns {
		if isSameName(t.Columns[i].Name, name) {
			return i
		}
	}

	return -1
}

// ColumnNames returns the name of each column, with an empty one for a hidden column. The table may be nil.
func (t *Table) ColumnNames() []string {
	if t == nil {
		return nil
	}

	names := make([]string, len(t.Columns))
	for i, column := range t.Columns {
		if !column.IsHidden {
			names[i] = column.Name
		}
	}
	return names
}

// Equal reports whether two tables have the same name, columns, key, character set and comment, so that their events
// are the same. It does not compare indexes and engines. Either table may be nil.
//
// Defaults are compared as they are written, so 1 differs from the '1.00' that the server makes of it.
func (t *Table) Equal(other *Table) bool {
	if t == nil || other == nil {
		return t == other
	}

	return t.ID == other.ID &&
		t.Charset == other.Charset &&
		t.Comment == other.Comment &&
		t.IsSequence == other.IsSequence &&
		slices.Equal(t.Key, other.Key) &&
		reflect.DeepEqual(t.Columns, other.Columns)
}

// String lists the columns, for error messages.
func (t *Table) String() string {
	if t == nil {
		return "unknown"
	}

	columns := make([]string, len(t.Columns))
	for i := range t.Columns {
		columns[i] = t.Columns[i].describe()
	}

	return "(" + strings.Join(columns, ", ") + ")"
}

// IsTransactional reports whether a rollback undoes changes of the table. An unknown engine counts as InnoDB.
func (t *Table) IsTransactional() bool {
	switch t.Engine {
	case "myisam", "mrg_myisam", "aria", "memory", "csv", "archive", "blackhole", "federated", "connect":
		return false
	default:
		return !t.IsSequence
	}
}

// cloneAs returns a copy with the given name, which may be changed until it is put into a catalog.
func (t *Table) cloneAs(id TableID) *Table {
	clone := *t
	clone.ID, clone.Migration = id, nil
	clone.Columns = slices.Clone(t.Columns)
	clone.Constraints = slices.Clone(t.Constraints)

	clone.Indexes = slices.Clone(t.Indexes)
	for i := range clone.Indexes {
		clone.Indexes[i].Parts = slices.Clone(t.Indexes[i].Parts)
	}

	return &clone
}

// visibleColumns returns a copy of the columns that are not hidden.
func (t *Table) visibleColumns() []Column {
	return slices.DeleteFunc(slices.Clone(t.Columns), func(c Column) bool { return c.IsHidden })
}

// TypeName returns what Debezium calls the type of the column, such as INT UNSIGNED.
func (c *Column) TypeName() string {
	name := strings.ToUpper(c.Type)
	if c.IsUnsigned {
		name += " UNSIGNED"
	}
	if c.IsZerofill {
		name += " ZEROFILL"
	}

	return name
}

// describe returns the name and the type, for error messages.
func (c *Column) describe() string {
	text := c.Name + " " + c.Type
	switch {
	case c.Length != NoLength && c.Scale != NoLength:
		text += fmt.Sprintf("(%d,%d)", c.Length, c.Scale)
	case c.Length != NoLength:
		text += fmt.Sprintf("(%d)", c.Length)
	case c.Scale > 0:
		text += fmt.Sprintf("(%d)", c.Scale)
	}

	if c.IsUnsigned {
		text += " unsigned"
	}
	if c.Charset != "" {
		text += " " + c.Charset
	}
	if !c.IsNullable {
		text += " not null"
	}

	return text
}

// isSameName compares names of columns, indexes or constraints in lower case, as the server does. Unicode's folding
// would make more names equal, such as the micro sign and the Greek letter mu.
func isSameName(a, b string) bool {
	return strings.EqualFold(a, b) && strings.Map(unicode.ToLower, a) == strings.Map(unicode.ToLower, b)
}

// indexOfName returns the position of a name in a list, or -1.
func indexOfName(names []string, name string) int {
	return slices.IndexFunc(names, func(other string) bool { return isSameName(name, other) })
}

// LacksInputs reports whether a column is generated by an expression whose names are not known. The implicit times of a
// system-versioned table have no expression.
func (c *Column) LacksInputs() bool {
	return c.IsGenerated && len(c.Inputs) == 0 && !c.IsHidden
}

// WithInputsOf returns a copy of the definition whose generated columns have the Inputs that they have in another one.
func (t *Table) WithInputsOf(other *Table) *Table {
	completed := *t
	completed.Columns = slices.Clone(t.Columns)
	for i := range completed.Columns {
		if c, at := &completed.Columns[i], other.Column(t.Columns[i].Name); c.LacksInputs() && at >= 0 {
			c.Inputs = other.Columns[at].Inputs
		}
	}
	return &completed
}
