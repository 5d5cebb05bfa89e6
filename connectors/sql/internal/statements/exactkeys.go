package statements

import (
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/penstockio/penstock/connectors/sql/internal/cells"
	"github.com/penstockio/penstock/connectors/sql/internal/sqldb"
)

// The key of a replica has to tell texts apart by their bytes. A type that a user has chosen may take "bug" and "Bug" for one key,
// and OceanBase may ignore the spaces at the end of a text. A change of one such key would then overwrite or delete the row of
// the other. So with [Statement.HasExactKeys], a delete and an update only find the row with exactly their key, and an upsert
// fails if it meets a row with a similar one.

// similarKey is the message for an upsert that has met a row with a similar key.
const similarKey = "the table takes two keys of the source for one, as when it ignores case. Give its key an exact type or collation"

// isLoose reports whether a column of the key may take different texts for equal, although the statement must not.
func (s Statement) isLoose(c *cells.Column) bool {
	return s.HasExactKeys && (c.IsPrepared || s.IsForOceanBase) && c.HoldsText()
}

func (s Statement) hasLooseKey() bool { return slices.ContainsFunc(s.Columns[:s.KeyCount], s.isLoose) }

// RepeatsKeys reports whether a statement for MySQL or SQLite takes the keys of all its rows again, after its other parameters.
func (s Statement) RepeatsKeys() bool {
	return (s.Verb == Remove || s.Verb == Update || s.Verb == Lock) && s.hasLooseKey()
}

// exactText returns an expression for a text of a column that is only equal to another if its bytes are.
func (w *sqlWriter) exactText(c *cells.Column, text string) string {
	switch {
	case w.dialect == sqldb.PostgreSQL:
		return text + `::text COLLATE "C"`
	case w.dialect == sqldb.SQLite:
		return text + " COLLATE BINARY"
	case c.Type == "char": // it is read without the spaces at its end
		text = "RTRIM(" + text + ")"
	}
	return "CAST(CONVERT(" + text + " USING utf8mb4) AS BINARY)"
}

// andExactKeys returns the further condition of a statement that repeats its keys, or "".
func (w *sqlWriter) andExactKeys(rows int) string {
	if !w.RepeatsKeys() {
		return ""
	}

	tuple := func(valueOf func(*cells.Column) string) string {
		var parts []string
		for _, c := range w.keyColumns() {
			value := valueOf(c)
			if w.isLoose(c) {
				value = w.exactText(c, value)
			}
			parts = append(parts, value)
		}
		return "(" + strings.Join(parts, ", ") + ")"
	}

	stored, sought := tuple(func(c *cells.Column) string { return w.dialect.Quote(c.Name) }), tuple(w.value)
	if rows == 1 {
		return " AND " + stored + " = " + sought
	}
	return " AND " + stored + " IN (" + sought + strings.Repeat(", "+sought, rows-1) + ")"
}

// hasSameTexts returns the condition that a row t has exactly the texts of a key, or "" if the key is exact anyway.
func (w *sqlWriter) hasSameTexts(newValue func(*cells.Column) string) string {
	var conditions []string
	for _, c := range w.keyColumns() {
		if w.isLoose(c) {
			conditions = append(conditions, w.exactText(c, "t."+w.dialect.Quote(c.Name))+" = "+w.exactText(c, newValue(c)))
		}
	}
	return strings.Join(conditions, " AND ")
}

// upsertGuard returns the condition under which an upsert of PostgreSQL or SQLite updates a row t, or "". It raises an error if
// the row has a similar key, or another value in an identity column.
func (w *sqlWriter) upsertGuard(newValue func(*cells.Column) string) string {
	isSame, then := w.hasSameTexts(newValue), w.sameIdentities(newValue)
	switch {
	case isSame == "":
		return then
	case len(w.otherColumns()) == 0:
		then = "false"
	case then == "":
		then = "true"
	}

	first := "t." + w.dialect.Quote(w.Columns[0].Name)
	failure := fmt.Sprintf("('%s' || left(%s::text, 0))::boolean", similarKey, first) // see SameIdentity
	if w.dialect == sqldb.SQLite {
		failure = fmt.Sprintf("json_extract('{}', '%s' || substr(%s, 1, 0))", similarKey, first) // the error quotes the path
	}
	return "CASE WHEN " + isSame + " THEN " + then + " ELSE " + failure + " END"
}

// IsAboutSimilarKey reports whether an error comes from an upsert that has met a row with a similar key.
func IsAboutSimilarKey(err error) bool { return strings.Contains(err.Error(), similarKey) }

// ErrSimilarKey is the error for users in the place of one for which IsAboutSimilarKey is true.
var ErrSimilarKey = errors.New(similarKey)
