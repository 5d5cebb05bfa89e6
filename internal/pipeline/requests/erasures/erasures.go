// Package erasures declares the requests that remove past rows from targets. Their errors name keys only by number.
package erasures

import (
	"github.com/penstockio/penstock/connect-api/tablescan"
	"github.com/penstockio/penstock/connect-api/tablestream"
	"github.com/penstockio/penstock/internal/pipeline/requests"
)

// Locate goes to the task of a source. It returns [ErrRefused] for keys that can't be forgotten, such as one that the
// source has.
var Locate = requests.Method[Keys, Places]{Name: "locate-keys"}

// These go to a session of a sink, and include the archives of their table. Each can be repeated.
var (
	// Survey returns what the tables still have of some rows.
	Survey = requests.Method[Place, Findings]{Name: "survey-keys"}

	// Forget removes the past of some rows.
	Forget = requests.Method[Place, requests.None]{Name: "forget-keys"}

	// Expire removes the rows that were deleted or replaced before a time.
	Expire = requests.Method[Expiry, Findings]{Name: "expire-rows"}
)

// ErrRefused is the problem of a request that the user has to correct.
var ErrRefused = &tablescan.Problem{Code: "refused", Message: "nothing was removed"}

// Keys names rows as a user does.
type Keys struct {
	Table string              `json:"table"`
	Keys  []map[string]string `json:"keys"` // the values that the source has, by column
}

// Places has the table streams that may have had some rows.
type Places struct {
	Places []Place `json:"places"`
}

// Stream names a table stream.
type Stream struct {
	Topic string           `json:"topic"`
	Name  tablestream.Name `json:"name"`
}

// Place describes how to find some rows of the source in one table stream.
type Place struct {
	Stream
	Former   Stream  `json:"former,omitzero"`       // before the last rename
	SecretID string  `json:"hash_key_id,omitempty"` // if the keys have hashes
	Matches  []Match `json:"matches,omitempty"`

	// KeyCount is how many keys the user has given. Without it, a survey does not report [Finding.Unseen].
	KeyCount int `json:"key_count,omitempty"`

	// IsAbandoned is true if the target no longer takes the table, so that all its rows are past ones.
	IsAbandoned bool `json:"abandoned,omitempty"`

	// Keyless names the fields of documents that embed the table without its key.
	Keyless []string `json:"keyless,omitempty"`
}

// Match selects rows by their keys, or documents by the keys of the rows that they embed.
type Match struct {
	Path   []string          `json:"path,omitempty"` // the fields that lead to an embedded row
	Fields []Field           `json:"fields"`
	Keys   []tablescan.Tuple `json:"keys"` // as the targets have them
}

// Field is where a column of the key is.
type Field struct {
	Name       string `json:"name"`
	IsOfParent bool   `json:"of_parent,omitempty"` // it is the join column of the enclosing row

	RenamedFrom string `json:"renamed_from,omitempty"` // see tablestream.Column
}

// Expiry is the request for one table.
type Expiry struct {
	Stream
	BeforeMillis int64 `json:"before_ms"`
}

// Findings has an element for a table, and for each of its archives.
type Findings struct {
	Tables []Finding `json:"tables,omitempty"`
}

// Finding is what a table has of the rows in a request.
type Finding struct {
	Table   string            `json:"table"`
	Rows    int64             `json:"rows,omitempty"`    // past rows
	Files   int64             `json:"files,omitempty"`   // of a lake, in any version
	Tags    map[string]string `json:"tags,omitempty"`    // that keep such files, with their moments
	Problem string            `json:"problem,omitempty"` // why the table can't lose all of the rows

	Versions string `json:"versions,omitempty"` // of a lake, that go with the rows
	Unseen   []int  `json:"unseen,omitempty"`   // the ascending numbers, from 1, of the keys that no row or file has

	// SimilarRows counts the rows whose keys differ from the given ones only in letter case or trailing spaces. They stay.
	SimilarRows int64 `json:"similar_rows,omitempty"`

	IsLoading bool `json:"loading,omitempty"` // that is the problem, so a later expiry will succeed
}
