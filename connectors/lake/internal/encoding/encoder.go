// Package encoding writes the rows of one file of the lake: as Parquet, Avro, CSV or lines of another kind.
//
// Parquet, Avro and CSV have columns, which a [Layout] derives from a schema. A value that its column can't hold is an error, and is
// never changed into something else. [LimitsOf] tells the errors for which the toolkit has a replacement.
package encoding

import connectapi "github.com/penstockio/penstock/connect-api"

// Encoder writes the rows of one file. It writes nothing before drain, spill or close is called.
type Encoder interface {
	// Stage adds a value of a record as a row. An error is the record's fault, and leaves nothing behind.
	Stage(v connectapi.Value, r *connectapi.Record) error

	// Unstage takes back the row that was staged last.
	Unstage()

	// Drain copies or writes the staged rows, so that nothing refers to the memory of their batch.
	Drain() error

	// Spill writes the rows that are in memory.
	Spill() error

	// Memory returns about how many bytes the encoder takes in any case, and how many more spill would free.
	Memory() (fixed, buffered int64)

	// Close writes the rest of the file. A format with a footer puts the metadata there.
	Close(metadata []Metadata) error
}

// Metadata is an entry of what a file says about itself.
type Metadata struct{ Key, Value string }
