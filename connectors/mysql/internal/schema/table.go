package schema

// TableID names a table.
type TableID struct {
	Database string
	Name     string
}

// String returns database.table, without quotes.
func (id TableID) String() string {
	return id.Database + "." + id.Name
}

// Table is the definition of a table at some position of the binary log. It is never changed: a statement that alters
// the table makes a new one.
type Table struct {
	ID TableID

	// Columns are in the order of row images. An image may have more columns after these, which the server hides from
	// users: the hashes of MariaDB's long unique keys, and the values of MySQL's functional indexes.
	Columns []Column

	// Key contains the columns of the primary key, or else of the first unique index whose columns are all NOT NULL. It
	// is empty if there is neither.
	Key []string

	Charset    string // for new columns that name none
	Comment    string
	Engine     string // in lower case; empty if it is not known
	IsSequence bool   // a sequence of MariaDB, whose changes are logged like those of a table
}

// NoLength is the Length or Scale of a column that has none.
const NoLength = -1

// Column is the definition of a column. Synonyms are resolved as the server does it, so it makes no difference whether
// a column was read from a user's statement or from SHOW CREATE TABLE.
type Column struct {
	Name string

	// Type is in lower case and without a length, such as int, varchar, varbinary, mediumtext or point.
	Type string

	// Length counts characters, bytes, bits, or the dimensions of a vector. Of a decimal, and of FLOAT(M,D), it is the
	// precision. Of an integer it is the display width.
	Length int

	// Scale counts the digits after the point, of a number or of seconds.
	Scale int

	Charset string   // of text, ENUM and SET, in lower case; utf8 is called utf8mb3
	Labels  []string // of ENUM and SET, in UTF-8
	Default Default
	Comment string

	IsUnsigned      bool
	IsZerofill      bool
	IsNullable      bool
	IsAutoIncrement bool
	IsGenerated     bool
	IsJSON          bool // MariaDB's JSON, which is LONGTEXT with a json_valid check

	// IsRowEnd marks the column of a system-versioned table that says until when a row was valid.
	IsRowEnd bool

	// IsHidden marks a column that is in row images but not in SHOW CREATE TABLE, such as an implicit row_start.
	IsHidden bool
}

// Default is the default value of a column.
type Default struct {
	Kind DefaultKind
	Text string
}

// DefaultKind says how the Text of a [Default] is to be read.
type DefaultKind int

// These are the kinds of default values.
const (
	NoDefault         DefaultKind = iota // none, or NULL
	StringDefault                        // Text is the string in UTF-8, without quotes and escapes
	NumberDefault                        // Text is a number such as -1.5e3; TRUE is 1
	BinaryDefault                        // Text is hexadecimal, for literals such as x'1f' and b'101'
	NowDefault                           // CURRENT_TIMESTAMP or a synonym
	ExpressionDefault                    // any other expression
)
