package replica

import (
	"context"
	"slices"
	"strconv"
	"strings"

	"github.com/penstockio/penstock/connect-api/tablescan"
)

// Remover is a [Scanner] that can remove past rows by their keys. It is called in a session while a task writes the
// table, and leaves the table's State as it is.
type Remover interface {
	Scanner

	// RemoveRows removes rows, if they exist.
	RemoveRows(ctx context.Context, r *Removal) error
}

// Removal names some rows of a table.
type Removal struct {
	Table *Table
	Keys  *Batch // a Delete

	// Mark is the column with RoleDeleted if the task may write one of the keys again at any time, and otherwise nil. Such
	// a row must stay. So the target either removes a row only if its mark is true, or keeps the task's writes out and
	// calls Recheck.
	Mark *Column

	// Recheck returns the keys that are still to be removed. It may scan the table.
	Recheck func(context.Context) (*Batch, error)
}

// Purger is a [Scanner] in which readers can still find the values of deleted and replaced rows, for example in
// earlier versions.
type Purger interface {
	Scanner

	// Purge destroys at least what is left of the selected rows. The table no longer has any of them.
	Purge(ctx context.Context, s *Selection) error
}

// Rewriter is like a [Remover] for a target whose tables are versions of a set of files.
type Rewriter interface {
	Purger

	// RewriteWithout replaces each file of the table that has a selected row, even a deleted one, by a file without those
	// rows.
	RewriteWithout(ctx context.Context, s *Selection) error

	// FindTraces reads the files of all versions, and those of no version.
	FindTraces(ctx context.Context, s *Selection) (Traces, error)

	// ExpireVersions removes the versions that are older than the table's settings allow.
	ExpireVersions(ctx context.Context, t *Table) error
}

// Selection selects rows in the files of a table.
type Selection struct {
	Table   *Table
	Columns []Column

	// Selects gets the canonical texts of the columns. A row is dead if the newest version of the table does not have it. The
	// function is not safe for concurrent use.
	Selects func(row *tablescan.Row, isDead bool) bool

	// Values has, by the positions of some columns, all canonical texts that a selected row can have there, besides null.
	Values map[int][]string
}

// IsOutside reports whether no selected row can be in a file that has some bounds and no null in a column. It is for
// files of which only the statistics are left. Bounds other than two int64 or two strings rule nothing out.
func (s *Selection) IsOutside(column int, low, high any) bool {
	values, isKnown := s.Values[column]
	return isKnown && !slices.ContainsFunc(values, func(text string) bool { return mayLieBetween(text, low, high) })
}

func mayLieBetween(text string, low, high any) bool {
	switch low := low.(type) {
	case int64:
		high, isInteger := high.(int64)
		n, err := strconv.ParseInt(text, 10, 64)
		return !isInteger || err != nil || low <= n && n <= high
	case string:
		high, isString := high.(string)

		// A file's upper bound may be a shortened text. A text that begins with that bound may then be in the file, although it
		// sorts higher.
		return !isString || low <= text && text <= high || strings.HasPrefix(text, high)
	}
	return true
}

// Traces is what a [Rewriter] still has of some rows.
type Traces struct {
	Files      int64
	Unfinished int64             // files that can neither be read nor removed yet
	Tags       map[string]string // that keep some of the rows, with their moments
	Versions   string            // that a purge would delete, as in "versions 0 to 3"; empty: none
}
