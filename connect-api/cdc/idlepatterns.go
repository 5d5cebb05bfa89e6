package cdc

import (
	"fmt"
	"maps"
	"slices"
	"strings"

	connectapi "github.com/penstockio/penstock/connect-api"
)

// IdlePatterns returns a warning for each pattern that has no effect on the captured tables, which are given with the
// names of their columns. Most often the name of the database was forgotten, and data is sent that should not be.
func (s *Settings) IdlePatterns(captured map[TableID][]string) (warnings []error) {
	var tables, columns []string
	for id, names := range captured {
		tables = append(tables, id.String())
		for _, name := range names {
			columns = append(columns, id.String()+"."+name)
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
		isMask := maskKey.MatchString(key) || hashKey.MatchString(key) || truncateKey.MatchString(key)
		isSelector := strings.HasSuffix(key, ".selector") || strings.Contains(key, ".selector.")
		if isMask || isSelector || key == "column.include.list" || key == "column.exclude.list" || key == "column.propagate.source.type" {
			keyWithoutSalt, _, _ := strings.Cut(key, ".with.salt.")
			check(keyWithoutSalt, s.Raw[key], columns, aColumn)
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

// fitsAny reports whether the rule names a table that has all its columns.
func (r keyRule) fitsAny(tables map[TableID][]string) bool {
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
func (s *Settings) lacksKeyColumn(t *Table) bool {
	return slices.ContainsFunc(s.keyRules, func(r keyRule) bool {
		return r.table(t.name) && !r.findsColumnsIn(t.KeyNames)
	})
}
