// Package tags declares the requests with which a worker tags one moment of a source in the tables of a target.
package tags

import (
	"github.com/penstockio/penstock/connect-api/tablestream"
	"github.com/penstockio/penstock/internal/pipeline/requests"
)

// SendMoment goes to the task of a source. Once that has sent all that is committed by now, it sends the moment to all
// tables.
var SendMoment = requests.Method[Moment, Sent]{Name: "send-moment"}

// Method is a request to a session of a sink.
type Method = requests.Method[Request, Tables]

// Each of these can be repeated.
var (
	// Find returns the tables that have the tag.
	Find = Method{Name: "find-tag"}

	// Set tags the versions that the tables have committed at the moment. It returns the tables that have no such version.
	Set = Method{Name: "set-tag"}

	// Remove removes the tag, also from archived tables, and returns the tables that had it.
	Remove = Method{Name: "remove-tag"}
)

// Moment identifies a point between two transactions of a source.
type Moment struct {
	ID string `json:"id"`
}

// Sent describes which tables a source has sent a moment to.
type Sent struct {
	Tables []Table `json:"tables,omitempty"`
	Halted []Table `json:"halted,omitempty"` // are loading or paused, and have not got it
}

// Table is a table stream.
type Table struct {
	Topic string           `json:"topic"`
	Name  tablestream.Name `json:"name"`

	// Inconsistency is the reason why the table's rows at the moment may not be those of the source.
	Inconsistency string `json:"inconsistency,omitempty"`
}

// Request is about one tag of some tables.
type Request struct {
	Tables     []Table `json:"tables"`
	Tag        string  `json:"tag"`
	Moment     string  `json:"moment,omitempty"` // if it is set, Remove leaves the tags of other versions
	KeepMillis int64   `json:"keep_ms,omitempty"`
}

// Tables has the names of some tables in a target.
type Tables struct {
	Names   []string `json:"names,omitempty"`
	Warning string   `json:"warning,omitempty"` // of Set, about a side effect of the tag
}
