package pollspec

import (
	"encoding/json"
	"fmt"
	"net/url"
	"strings"
	"time"
)

// Key is the setting of a source that has a [Spec] as JSON. Without it, the source reads its log.
const Key = "replica.polling"

// Poll is the value of source.changes in the file of a pipeline that polls.
const Poll = "poll"

// FolderVariable is the environment variable that names the folder in which plugins keep the hashes of rows.
const FolderVariable = "PENSTOCK_HASHES_DIR"

// These are the defaults of a pipeline file.
const (
	DefaultEvery        = time.Minute
	DefaultCompareEvery = 6 * time.Hour
	DefaultOverlap      = 300
)

// CodeDeletesUnchecked is the code of the condition that says when the tables with a cursor were last compared.
const CodeDeletesUnchecked = "deletes-unchecked"

// Spec says how a source is read.
type Spec struct {
	Every         time.Duration    `json:"every_ns"`
	CompareEvery  time.Duration    `json:"compare_every_ns"`
	RowsPerSecond int              `json:"rows_per_second,omitempty"`
	Cursors       []Cursor         `json:"cursors,omitempty"` // one for each rule, since the first that matches counts
	Queries       map[string]Query `json:"queries,omitempty"`
	Copy          string           `json:"copy,omitempty"`
	Readers       int              `json:"readers,omitempty"` // of a copy; 0: the default
}

// Cursor names the column that grows when a row of some tables changes.
type Cursor struct {
	Match   string `json:"match"`
	Column  string `json:"column,omitempty"`  // empty: the tables have none
	Overlap int64  `json:"overlap,omitempty"` // in seconds if the column has times
}

// Query is a SELECT whose result is copied like a table.
type Query struct {
	SQL string   `json:"sql"`
	Key []string `json:"key,omitempty"`
}

// IsSet reports whether the configuration of a source makes it do without its log.
func IsSet(config map[string]string) bool { return strings.TrimSpace(config[Key]) != "" }

// Parse reads the value of Key. It refuses the members of later releases, which it would otherwise ignore.
func Parse(text string) (s Spec, err error) {
	decoder := json.NewDecoder(strings.NewReader(text))
	decoder.DisallowUnknownFields()
	if err := decoder.Decode(&s); err != nil {
		return s, fmt.Errorf("reading %s: %w. If the plugin is older than the server, upgrade it", Key, err)
	}
	if s.Every <= 0 || s.CompareEvery <= 0 {
		return s, fmt.Errorf("%s needs every_ns and compare_every_ns", Key)
	}
	return s, nil
}

// Offer ends the message about a source whose log can't be used.
const Offer = "Without a change log, and with only SELECT, you can copy the tables once with penstock copy, " +
	"or keep them up to date with penstock sync --changes poll"

// FolderOf returns the name of the folder for the hashes of the source with a topic prefix.
func FolderOf(prefix string) string { return url.PathEscape(prefix) + ".hashes" }
