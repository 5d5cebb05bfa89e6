package cdc

import (
	"fmt"
	"hash/crc32"
	"maps"
	"slices"
	"strings"

	connectapi "github.com/penstockio/penstock/connect-api"
	"github.com/penstockio/penstock/connect-api/sourcedb"
)

// IdlePatterns returns a warning for each pattern that has no effect on the captured tables, which are given with the
// names of their columns. If a pattern that hides columns only lacks the name of the database or the table, it returns an error
// for it, since the column would be sent in clear.
func (s *Settings) IdlePatterns(captured map[sourcedb.TableID][]string) (warnings []error) {
	var tables, columns, shortNames []string
	for id, names := range captured {
		tables = append(tables, id.String())
		for _, name := range names {
			columns = append(columns, id.String()+"."+name)
			shortNames = append(shortNames, id.Name+"."+name, name)
		}
	}

	warn := func(key, value, what string) {
		text := fmt.Sprintf("%s: %s matches no captured %s", key, value, what)
		warnings = append(warnings, &connectapi.ConfigWarning{Key: key, Text: text})
	}
	check := func(key, list string, names []string, what string) {
		for _, pattern := range SplitPatterns(list) {
			if !slices.ContainsFunc(names, s.NewMatcher(key, pattern)) {
				warn(key, pattern, what)
			}
		}
	}

	aTable, aColumn := "table; names are "+s.namespace+".table", "column; names are "+s.namespace+".table.column"
	check("snapshot.include.collection.list", s.SnapshotTables, tables, aTable)
	for _, table := range s.SnapshotSelects {
		isNamed := func(name string) bool { return strings.EqualFold(name, withoutQuotes.Replace(table)) }
		if !slices.ContainsFunc(tables, isNamed) {
			warn(selectsKey, table, aTable)
		}
	}

	for _, key := range slices.Sorted(maps.Keys(s.Raw)) {
		isSelector := strings.HasSuffix(key, ".selector") || strings.Contains(key, ".selector.")
		if isSelector || key == "column.include.list" || key == "column.propagate.source.type" {
			check(key, s.Raw[key], columns, aColumn)
		}
	}

	for _, p := range s.hidingPatterns() {
		switch {
		case slices.ContainsFunc(columns, p.matches):
		case slices.ContainsFunc(shortNames, p.matches):
			warnings = append(warnings, connectapi.ConfigErrorf(p.key, "%s: %s matches no captured %s", p.key, p.text, aColumn))
		default:
			warn(p.key, p.text, aColumn)
		}
	}

	for _, rule := range s.keyRules {
		if !rule.fitsAny(captured) {
			const key = "message.key.columns"
			text := fmt.Sprintf("%s: no captured table has the columns of %s; the form is %s.table:column",
				key, rule.text, s.namespace)
			warnings = append(warnings, &connectapi.ConfigWarning{Key: key, Text: text})
		}
	}
	return warnings
}

// hidingPattern is one pattern of a setting that excludes, masks, hashes or truncates columns.
type hidingPattern struct {
	key     string // without the salt
	text    string
	matches Matcher
}

func (s *Settings) hidingPatterns() (patterns []hidingPattern) {
	for _, key := range slices.Sorted(maps.Keys(s.Raw)) {
		isMask := maskKey.MatchString(key) || hashKey.MatchString(key) || truncateKey.MatchString(key)
		if !isMask && key != "column.exclude.list" {
			continue
		}

		keyWithoutSalt, _, _ := strings.Cut(key, ".with.salt.")
		for _, text := range SplitPatterns(s.Raw[key]) {
			patterns = append(patterns, hidingPattern{keyWithoutSalt, text, s.NewMatcher(keyWithoutSalt, text)})
		}
	}
	return patterns
}

// CheckedPatterns has a checksum of each pattern that hides columns, and that has passed [Settings.CheckHidingPatterns]. A source
// keeps it in its offset, so that a pattern whose column is dropped later does not stop the task.
type CheckedPatterns []uint32

func (p hidingPattern) checksum() uint32 { return crc32.ChecksumIEEE([]byte(p.text)) }

// HidingPatterns returns what a source stores after it has checked its patterns.
func (s *Settings) HidingPatterns() (all CheckedPatterns) {
	for _, p := range s.hidingPatterns() {
		all = append(all, p.checksum())
	}
	return all
}

// CheckHidingPatterns returns an error if a pattern that hides columns matches none of these, which are named with their tables. The
// pattern may be misspelled, or its column may have been renamed, and either would send values in clear. Without any column there is
// nothing to send, so the patterns may be for the tables that will be created.
//
// It skips the patterns that were checked before. A source passes none of those when it does not know what has become of the
// columns, as after its offset was reset.
func (s *Settings) CheckHidingPatterns(columns []string, checked CheckedPatterns) error {
	for _, p := range s.hidingPatterns() {
		if len(columns) > 0 && !slices.Contains(checked, p.checksum()) && !slices.ContainsFunc(columns, p.matches) {
			return connectapi.ConfigErrorf(p.key, "%s: %s matches no captured column, so it may be misspelled, or its column may "+
				"have another name now. Give the pattern the present name, as %s.table.column, or remove it. To hide a column that "+
				"does not exist yet, stop the connector, create the column, and then add the pattern", p.key, p.text, s.namespace)
		}
	}
	return nil
}

// fitsAny reports whether the rule names a table that has all its columns.
func (r keyRule) fitsAny(tables map[sourcedb.TableID][]string) bool {
	for id, names := range tables {
		if r.table(id.String()) && r.findsColumnsIn(names) {
			return true
		}
	}
	return false
}

func (r keyRule) findsColumnsIn(names []string) bool {
	isMissing := func(column Matcher) bool { return !slices.ContainsFunc(names, column) }
	return !slices.ContainsFunc(r.columns, isMissing)
}

// lacksKeyColumn reports whether message.key.columns names a column for a table that is not in its key.
func (s *Settings) lacksKeyColumn(t *sourcedb.Table) bool {
	return slices.ContainsFunc(s.keyRules, func(r keyRule) bool {
		return r.table(eventsOf(t).name) && !r.findsColumnsIn(t.KeyNames)
	})
}
