package pollspec

// These settings are for a copy into tables that exist. Only penstock copy sets them.
const (
	// ExistingKey is the setting of a SQL sink that says what happens to such a table: Append, Upsert or KeepTypes.
	ExistingKey = "replica.copy.existing"

	// UpsertKey is the setting with the columns by which Upsert finds rows.
	UpsertKey = "replica.copy.key"

	// DeclaredKey is the setting of the source for files that has a [Declared] as JSON.
	DeclaredKey = "replica.copy.columns"
)

// These are the values of ExistingKey.
const (
	Append    = "append"
	Upsert    = "upsert"
	KeepTypes = "keep_types" // the table is replaced, but each column keeps its type if the new values fit
)

// CommitStep is the step of a copy's cutover from which on the tables may have the added rows.
const CommitStep = "commit the rows"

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
	RequiredJSONColumn = "required json" // it is NOT NULL, so a null in a file of JSON is the value null
	OtherColumn        = "other"
)

// MatchedColumns describes the columns of an existing table that those of a copy go into.
type MatchedColumns struct {
	Kinds       map[string]ColumnKind // by the names in the definition
	RefusesNull bool                  // one of them is NOT NULL or in the key, in a table that is replaced
}

// Declared tells a source which columns its cells will go into: those of existing tables, and those whose type a user has chosen.
type Declared struct {
	// Tables has the kinds by the qualified names of the source's tables, and by the names of their columns in lower case.
	Tables map[string]map[string]ColumnKind `json:"tables,omitempty"`

	// NotNull names the source's tables of one column that replace a table in which that column must not be null.
	NotNull []string `json:"not_null,omitempty"`

	// AddsRows is set for Append and Upsert.
	AddsRows bool `json:"adds_rows,omitempty"`

	// IsPending is set for the plan that finds those kinds.
	IsPending bool `json:"pending,omitempty"`
}
