package relational

import (
	"fmt"
	"regexp"
	"slices"
	"strings"

	"github.com/penstockio/penstock/connect-api/cdc"
	"github.com/penstockio/penstock/connect-api/sourcedb"
)

// A work table is one that a tool for online migrations or table maintenance creates: a shadow copy, a log of changes,
// or the original after the swap. It has the values of a table under a name that no mask knows.

// workTableNames has the patterns of namespace.name, by what the database calls a namespace. A pattern's group, if it
// has one, is the name of the table that the tool works on.
var workTableNames = map[string][]*regexp.Regexp{
	"database": compileWorkTableNames(
		// pt-online-schema-change adds underscores until a name is free, and cuts it to 64 characters.
		`.*\._(.+)_(?:new|old)`,
		`.*\.__+(.+)_(?:new|old)`,
		`.*\._[^.]{63}`,

		// gh-ost
		`.*\._(.+?)(?:_\d{14})?_(?:gho|ghc|ghk|del)`,

		// Spirit, which also uses the names of pt-online-schema-change
		`.*\._(.+)_(?:chkpnt|old_\d{8}_\d{6})`,
		`.*\._spirit_(?:sentinel|checkpoint)`,

		// Large Hadron Migrator
		`.*\.lhmn_(.+)`,
		`.*\.lhma_\d{4}(?:_\d+){5,6}_(.+)`,

		// Facebook's OnlineSchemaChange
		`.*\.__osc_(?:new|chg|old)_(.+)`,

		// Vitess
		`.*\._vt_[a-z]{3,5}_[0-9a-f]{32}_\d{14}_?`,
		`.*\._[0-9a-f_]{36}_\d{14}_vrepl`,
	),
	"schema": compileWorkTableNames(
		// pg_repack
		`repack\.(?:table|log)_\d+`,

		// pg_squeeze, and the server itself, while they rewrite a table
		`.*\.(?:tmp|pg_temp)_\d{5,10}`,

		// pg-osc
		`.*\.pgosc_(?:st|at)_(.+)_[0-9a-f]{6}`,
		`.*\.pgosc_op_table_(.+)`,

		// pgroll, until the drop of a table is completed
		`.*\._pgroll_del_(.+)`,
	),
}

func compileWorkTableNames(patterns ...string) []*regexp.Regexp {
	compiled := make([]*regexp.Regexp, len(patterns))
	for i, pattern := range patterns {
		compiled[i] = regexp.MustCompile(`(?is)^` + pattern + `$`)
	}
	return compiled
}

// originalsOf reports whether a table is named like a work table, and returns the tables that the name may refer to.
func (s *Settings) originalsOf(id sourcedb.TableID) (originals []sourcedb.TableID, isWorkTable bool) {
	name := id.String()
	for _, pattern := range workTableNames[s.namespace] {
		match := pattern.FindStringSubmatch(name)
		isWorkTable = isWorkTable || match != nil
		if len(match) > 1 {
			originals = append(originals, sourcedb.TableID{Namespace: id.Namespace, Name: match[1]})
		}
	}
	return originals, isWorkTable
}

// IsWorkTable reports whether a table is named like a work table, and is not in table.independent.list.
func (s *Settings) IsWorkTable(id sourcedb.TableID) bool {
	_, isWorkTable := s.originalsOf(id)
	return isWorkTable && !s.isIndependent(id.String())
}

// CapturesTable reports whether a table passes the lists of tables. A work table only does if the include list names it.
func (s *Settings) CapturesTable(id sourcedb.TableID) bool {
	return s.Captures(id) && !s.isUnnamedWorkTable(id)
}

// SkipsWorkTable reports whether a table is left out only because it is named like a work table.
func (s *Settings) SkipsWorkTable(id sourcedb.TableID) bool {
	return s.isUnnamedWorkTable(id) && s.Captures(id)
}

func (s *Settings) isUnnamedWorkTable(id sourcedb.TableID) bool {
	return s.IsWorkTable(id) && !spellsOut(s.includedTables, id.Namespace, id.Name) && !s.IsNamedByRule(id)
}

// spellsOut reports whether one of the patterns matches qualifier.name, and has no wildcard at either end of the name.
func spellsOut(patterns []cdc.Matcher, qualifier, name string) bool {
	return slices.ContainsFunc(patterns, func(matches cdc.Matcher) bool {
		return matches(qualifier+"."+name) && !matches(qualifier+".x"+name) && !matches(qualifier+"."+name+"x")
	})
}

// describeWorkTables returns the warning for tables of which SkipsWorkTable holds, or "" if there are none.
func describeWorkTables(skipped []sourcedb.TableID) string {
	if len(skipped) == 0 {
		return ""
	}

	names := make([]string, len(skipped))
	for i, id := range skipped {
		names[i] = id.String()
	}
	return fmt.Sprintf("these tables are not captured, since they are named like the work tables of a migration tool: %.500s. "+
		"If one is an ordinary table, list it in %s", strings.Join(names, ", "), independentKey)
}

// WarnOfWorkTable logs that a table is skipped.
func (s *Status) WarnOfWorkTable(id sourcedb.TableID) {
	const text = "a table is not captured, since it is named like the work table of a migration tool; see "
	s.Warn(cdc.Warning{Subject: id.String(), Message: text + independentKey})
}
