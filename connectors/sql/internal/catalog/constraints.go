package catalog

import (
	"context"
	"fmt"
	"maps"
	"slices"

	"github.com/penstockio/penstock/connectors/sql/internal/sqldb"
)

const uniqueKeysOfPostgreSQL = `
SELECT indexrelid::text, attname FROM pg_index
JOIN pg_attribute ON attrelid = indrelid AND attnum = ANY ((indkey::int2[])[0:indnkeyatts - 1])
WHERE indrelid = to_regclass($1) AND indisunique AND indimmediate AND indisvalid AND indpred IS NULL AND indexprs IS NULL`

// A primary key of the type INTEGER has no index.
const uniqueKeysOfSQLite = `
SELECT l.name, COALESCE(i.name, '') FROM pragma_index_list(?1) l, pragma_index_info(l.name) i WHERE l."unique" AND NOT l.partial
UNION ALL SELECT '', name FROM pragma_table_info(?1) WHERE pk > 0`

// UniqueKeys returns the columns of the unique indexes that an upsert can use, by a name for each index.
func UniqueKeys(ctx context.Context, q sqldb.Querier, d sqldb.Dialect, name sqldb.TableName) (map[string][]string, error) {
	indexes, err := UniqueIndexes(ctx, q, d, name)
	if d.IsMySQL() {
		for index, parts := range indexes {
			indexes[index] = slices.DeleteFunc(parts, func(column string) bool { return column == "" })
		}
		maps.DeleteFunc(indexes, func(_ string, columns []string) bool { return len(columns) == 0 })
	}
	return indexes, err
}

// UniqueIndexes is like [UniqueKeys], but also has the expressions in MySQL's indexes, each as an empty name.
func UniqueIndexes(ctx context.Context, q sqldb.Querier, d sqldb.Dialect, name sqldb.TableName) (map[string][]string, error) {
	query, args := uniqueKeysOfSQLite, []any{name.Table}
	if d.IsMySQL() {
		query, args = uniqueKeysOfMySQL, []any{name.Catalog, name.Table}
	} else if d == sqldb.PostgreSQL {
		query, args = uniqueKeysOfPostgreSQL, []any{d.QuoteTable(name)}
	}

	parts, err := sqldb.Texts(ctx, q, query, args...)
	if err != nil {
		return nil, fmt.Errorf("reading the unique indexes of table %s: %w", name, err)
	}
	indexes := map[string][]string{}
	for _, part := range parts {
		index, column := part[0], part[1]
		indexes[index] = append(indexes[index], column)
	}
	return indexes, nil
}
