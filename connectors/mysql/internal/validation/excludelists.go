package validation

import (
	"fmt"
	"regexp"
	"slices"

	"github.com/penstockio/penstock/connect-api/cdc"
	"github.com/penstockio/penstock/connectors/mysql/internal/config"
	"github.com/penstockio/penstock/connectors/mysql/internal/schema"
)

// checkTableExcludeList warns of each pattern that matches no table. What it was meant to exclude is probably sent.
func (c *checker) checkTableExcludeList(captured []schema.TableID) {
	const key = "table.exclude.list"
	if c.TableExclude == "" {
		return
	}

	all, err := c.conn.TablesAndSequences(func(schema.TableID) bool { return true })
	if !c.Succeeded(err) {
		return
	}

	for _, pattern := range cdc.SplitPatterns(c.TableExclude) {
		matches := c.NewMatcher(key, pattern)
		if !slices.ContainsFunc(all, func(id schema.TableID) bool { return matches(id.String()) }) {
			c.Warn(key, "%s matches no table that the user can see; names are database.table%s",
				pattern, suggestExclusion(matches, captured))
		}
	}
}

// checkDatabaseExcludeList warns of each pattern that matches no database.
func (c *checker) checkDatabaseExcludeList(captured []schema.TableID) {
	const key = "database.exclude.list"
	if c.DatabaseExclude == "" {
		return
	}

	rows, err := c.conn.Rows(1, "SELECT schema_name FROM information_schema.schemata")
	if !c.Succeeded(err) {
		return
	}
	databases := slices.Concat(append(rows, config.BuiltinDatabases)...)

	for _, pattern := range cdc.SplitPatterns(c.DatabaseExclude) {
		if matches := c.NewMatcher(key, pattern); !slices.ContainsFunc(databases, matches) {
			c.Warn(key, "%s matches no database that the user can see%s", pattern, suggestExclusion(matches, captured))
		}
	}
}

// suggestExclusion returns a sentence with the pattern that was probably meant, to be appended to a warning. It returns
// "" if the user's pattern resembles no captured table.
func suggestExclusion(matches cdc.Matcher, captured []schema.TableID) string {
	for _, id := range captured {
		database := regexp.QuoteMeta(id.Database)

		switch {
		case matches(id.Name) || matches(id.String()):
			return fmt.Sprintf(". Table %s is sent; to leave it out, put %s.%s into table.exclude.list",
				id, database, regexp.QuoteMeta(id.Name))
		case matches(id.Database):
			return fmt.Sprintf(". The tables of %s are sent; to leave them out, put %s[.].* into table.exclude.list",
				id.Database, database)
		}
	}
	return ""
}
