package copies

// ColumnKind is what a column of an existing table holds.
type ColumnKind = string

// These are the kinds of columns.
const (
	TextColumn         = "text"
	NumberColumn       = "number"
	BooleanColumn      = "boolean"
	TimeColumn         = "time"      // dates and timestamps
	TimeTextColumn     = "time text" // timestamps that are stored as they are spelled
	ClockColumn        = "clock"     // times without a date
	BitsColumn         = "bits"      // also arrays of them
	BytesColumn        = "bytes"
	JSONColumn         = "json"
	RequiredJSONColumn = "required json" // the column is NOT NULL, so a null in a JSON file becomes JSON's value null
	OtherColumn        = "other"
)

// MatchedColumns describes the columns of an existing table that those of a copy go into.
type MatchedColumns struct {
	Kinds       map[string]ColumnKind // by the names in the definition
	RefusesNull bool                  // the table is replaced, and one of the columns is NOT NULL or in the key
}

// DeclaredKey is the setting of the source for files that has a [Declared] as JSON.
const DeclaredKey = "replica.copy.columns"

// Declared tells a source which columns its cells will go into: those of existing tables, and those whose type a user has chosen.
type Declared struct {
	// Tables has the kinds by the qualified names of the source's tables, and by the names of their columns in lower case.
	Tables map[string]map[string]ColumnKind `json:"tables,omitempty"`

	// NotNull names the source's tables of one column that replace a table in which that column must not be null.
	NotNull []string `json:"not_null,omitempty"`

	// AddsRows is set for Append and Upsert.
	AddsRows bool `json:"adds_rows,omitempty"`

	// IsPending is set while the kinds are not known yet. The command first asks for a plan, which reads them from the targets.
	IsPending bool `json:"pending,omitempty"`
}
