package source

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"regexp"
	"slices"
	"strings"

	connectapi "github.com/penstockio/penstock/connect-api"
	"github.com/penstockio/penstock/connect-api/topicrules"
	"github.com/penstockio/penstock/connectors/sql/internal/sqldb"
	"github.com/penstockio/penstock/internal/format/javaregexp"
	"github.com/penstockio/penstock/internal/pipeline/spec/streamspec"
)

// listedTable is a table with its kind, as table.types names it.
type listedTable struct {
	sqldb.TableName
	kind string
}

// listTables returns the tables and views of the database, sorted by name. Their names have the parts that those of
// Confluent's connector have.
func listTables(ctx context.Context, s *session) (tables []listedTable, err error) {
	err = s.query(ctx, listStatement(s.db.Dialect), nil, func(row [][]byte) error {
		name := sqldb.TableName{Catalog: string(row[0]), Schema: string(row[1]), Table: string(row[2])}
		if name.Table != streamspec.CutoverTable {
			tables = append(tables, listedTable{name, string(row[3])})
		}
		return nil
	})
	if err != nil {
		return nil, fmt.Errorf("listing the tables of %s: %w", s.db, err)
	}

	slices.SortFunc(tables, func(a, b listedTable) int { return strings.Compare(a.String(), b.String()) })
	return tables, nil
}

// namesOf returns the whole names by which a table may be known. Some versions of PostgreSQL's Java driver put the
// database in front.
func namesOf(db *sqldb.DB, table sqldb.TableName) []string {
	if db.Dialect == sqldb.PostgreSQL {
		return []string{table.String(), db.Database() + "." + table.String()}
	}
	return []string{table.String()}
}

// isNamed reports whether a list has the name of a table, with or without its schema.
func isNamed(list []string, db *sqldb.DB, table sqldb.TableName) bool {
	names := append(namesOf(db, table), table.Table, db.Dialect.QuoteTable(table))
	return slices.ContainsFunc(list, func(name string) bool { return slices.Contains(names, name) })
}

// isMatched reports whether one of the patterns matches the whole name of a table.
func isMatched(patterns []*javaregexp.Regexp, db *sqldb.DB, table sqldb.TableName) (bool, error) {
	for _, pattern := range patterns {
		for _, name := range namesOf(db, table) {
			if matches, err := pattern.Matches(name); matches || err != nil {
				return matches, err
			}
		}
	}
	return false, nil
}

func compilePatterns(key string, texts ...string) (patterns []*javaregexp.Regexp, err error) {
	for _, text := range texts {
		pattern, err := javaregexp.Compile(text)
		if err != nil {
			return nil, connectapi.ConfigError(key, err)
		}
		patterns = append(patterns, pattern)
	}
	return patterns, nil
}

// likePattern returns a pattern of SQL's LIKE as a regular expression. An empty one matches everything.
func likePattern(pattern string) *regexp.Regexp {
	pattern = cmp.Or(pattern, "%")
	wildcards := strings.NewReplacer(`\\_`, "_", `\\%`, "%", "_", ".", "%", ".*")
	return regexp.MustCompile("(?s)^" + wildcards.Replace(regexp.QuoteMeta(strings.ToValidUTF8(pattern, "_"))) + "$")
}

// selectTables returns the tables that a configuration reads.
func selectTables(cfg Config, db *sqldb.DB, all []listedTable) (selected []sqldb.TableName, err error) {
	include, includeErr := compilePatterns("table.include.list", cfg.IncludeList...)
	exclude, excludeErr := compilePatterns("table.exclude.list", cfg.ExcludeList...)
	if err := errors.Join(includeErr, excludeErr); err != nil {
		return nil, err
	}
	catalogs, schemas := likePattern(cfg.CatalogPattern), likePattern(cfg.SchemaPattern)

	for _, table := range all {
		isIncluded, includeErr := isMatched(include, db, table.TableName)
		isExcluded, excludeErr := isMatched(exclude, db, table.TableName)
		if err := errors.Join(includeErr, excludeErr); err != nil {
			return nil, err
		}

		isInScope := table.Schema == "" || schemas.MatchString(table.Schema)
		if db.Dialect.IsMySQL() && (cfg.CatalogPattern != "" || db.Database() == "") {
			isInScope = catalogs.MatchString(table.Catalog)
		} else if db.Dialect.IsMySQL() {
			isInScope = table.Catalog == db.Database() || isIncluded || slices.Contains(cfg.Whitelist, table.String())
		}
		isItsKind := func(kind string) bool { return strings.EqualFold(kind, table.kind) }
		hasKind := slices.ContainsFunc(cfg.TableTypes, isItsKind)
		isWanted := isIncluded || isNamed(cfg.Whitelist, db, table.TableName) || len(include)+len(cfg.Whitelist) == 0

		if isInScope && hasKind && isWanted && !isExcluded && !isNamed(cfg.Blacklist, db, table.TableName) {
			selected = append(selected, table.TableName)
		}
	}
	return selected, checkTopicsDiffer(cfg, selected)
}

var forbiddenInTopics = regexp.MustCompile(`[^a-zA-Z0-9._-]`)

// topicOf returns the topic of a table, or that of the query if the name is empty.
func (c Config) topicOf(table string) string {
	return c.TopicPrefix + forbiddenInTopics.ReplaceAllString(table, "_")
}

// topicBefore returns the topic that a table's records have before the transforms. If those make a valid topic of the
// table's own name, they get that name, since their patterns were written for it.
func (c Config) topicBefore(transforms connectapi.RecordShape, table string) string {
	plain := c.TopicPrefix + table
	if routed, isKnown := topicrules.Route(transforms, plain); isKnown && !forbiddenInTopics.MatchString(routed) {
		return plain
	}
	return c.topicOf(table)
}

func checkTopicsDiffer(cfg Config, tables []sqldb.TableName) error {
	byTopic := map[string]sqldb.TableName{}
	for _, table := range tables {
		topic := cfg.topicOf(table.Table)
		if other, exists := byTopic[topic]; exists {
			return connectapi.ConfigErrorf("table.whitelist", "the tables %s and %s would both go to the topic "+
				"%s; list only one of them, with its whole name, and give the other a connector of its own",
				other, table, topic)
		}
		byTopic[topic] = table
	}
	return nil
}

// mappedColumns returns the columns that a list of regex:column or regex:[column|column] has for a table, or nil.
func mappedColumns(key string, mapping []string, db *sqldb.DB, table sqldb.TableName) (columns []string, err error) {
	for _, entry := range mapping {
		colon := strings.LastIndexByte(entry, ':')
		if colon < 1 || colon == len(entry)-1 {
			return nil, connectapi.ConfigError(key, fmt.Errorf("%q must have the form regex:column", entry))
		}
		patterns, err := compilePatterns(key, strings.TrimSpace(entry[:colon]))
		if err != nil {
			return nil, err
		}

		switch matches, err := isMatched(patterns, db, table); {
		case err != nil:
			return nil, err
		case matches && columns != nil:
			return nil, connectapi.ConfigError(key, fmt.Errorf("several entries match table %s; only one may", table))
		case matches:
			columns = strings.Split(strings.Trim(entry[colon+1:], "[] "), "|")
		}
	}
	return columns, nil
}
