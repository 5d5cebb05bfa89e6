package table

import connectapi "github.com/penstockio/penstock/connect-api"

// Op is what a record asks of a table.
type Op uint8

// The operations.
const (
	None     Op = iota // nothing, as for a message in PostgreSQL's WAL
	Append             // a row of which nothing says that it is a change
	Insert             // a new row
	Read               // a row of a snapshot
	Update             // a changed row
	Upsert             // a new or a changed row; a flattened event does not say which
	Delete             // of the row with the key
	Truncate           // of all rows
)

var opNames = [...]string{"none", "append", "insert", "read", "update", "upsert", "delete", "truncate"}

// String returns the name of the operation, such as "upsert".
func (o Op) String() string {
	if int(o) < len(opNames) {
		return opNames[o]
	}
	return "unknown"
}

// WritesRow reports whether the operation adds or replaces a row.
func (o Op) WritesRow() bool { return Append <= o && o <= Upsert }

// Form is how a record carries its change.
type Form uint8

// The forms of records.
const (
	Plain        Form = iota // the value is the row
	Envelope                 // Debezium's, with before, after, source and op
	Flattened                // the row of a change event, as ExtractNewRecordState leaves it, with a key that identifies it
	Tombstone                // the value is null
	SchemaChange             // a record of Debezium's topic of schema changes
)

// Change is a record as a table sees it. It refers to the memory of the record, and is valid until the next one is read.
type Change struct {
	Op     Op
	Form   Form
	Record *connectapi.Record

	Key connectapi.Value // null if the record has none, or with [ReaderOptions.SkipsKeys]

	// Row is the row after the change. For a delete it is what the record has of the deleted row, and may be null. It is
	// usually a struct, but in the form Plain it is whatever the record has.
	Row connectapi.Value

	// These are only set in the form Envelope.
	Envelope connectapi.Value // the whole value
	Before   connectapi.Value // null if the source has not sent it
	Source   connectapi.Value

	// Unavailable names the fields of Row whose values the source has left out, such as unchanged TOAST values, as far as a
	// header tells. [Reader.IsUnavailable] also finds placeholders.
	Unavailable []string

	IsInferred    bool // the types of Row were found from JSON without a schema
	IsKeyInferred bool

	// DeleteMark is the field of Row that tells a delete, such as __deleted, or "". IsMarkedDeleted is what it says. In the form
	// Flattened that makes the Op a Delete, and in the form Plain it is for the sink to decide.
	DeleteMark      string
	IsMarkedDeleted bool

	// Sign says why the record seems to be a flattened change event, such as "they have the field __op", or is empty. In the
	// form Plain it shows that appending the record may be wrong.
	Sign string
}

// Partition returns the topic partition that the record was consumed from.
func (c *Change) Partition() connectapi.TopicPartition {
	return c.Record.Original.TopicPartition()
}

// HasSourceColumns reports whether the fields of Row are all the columns of a table in a database.
func (c *Change) HasSourceColumns() bool {
	return !c.Row.IsNull() && !c.IsInferred && (c.Form == Envelope || c.Form == Flattened)
}
