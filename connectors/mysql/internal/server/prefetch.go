package server

import (
	"iter"
	"slices"

	"github.com/go-mysql-org/go-mysql/mysql"

	"github.com/penstockio/penstock/connectors/mysql/internal/protocol"
	"github.com/penstockio/penstock/connectors/mysql/internal/schema"
)

// MySQL describes one table in a statement, so a loop over many tables consists of round trips. Such a loop names its queries in
// advance. They are sent together, and each result waits in the connection until the loop's usual code runs that query. A query
// without such a result goes to the server, so nothing depends on the list being complete or on its success.

const (
	minPrefetched = 8 // fewer would not make up for the round trips of a batch
	maxPrefetched = 128
)

// prefetchedResult is what a query has returned ahead of its use.
type prefetchedResult struct {
	result *mysql.Result
	err    error
}

// Prefetching yields the items. Before it yields one, it may have run the item's queries, which must not contain SQL of a
// user. Their results are newer than the start of the loop, and serve only within the loop.
func Prefetching[T any](c *Conn, items []T, queriesOf func(T) []string) iter.Seq2[int, T] {
	return func(yield func(int, T) bool) {
		defer func() { c.prefetched = nil }()

		for i, item := range items {
			if i%maxPrefetched == 0 && len(items)-i >= minPrefetched {
				var queries []string
				for _, next := range items[i:min(i+maxPrefetched, len(items))] {
					queries = append(queries, queriesOf(next)...)
				}
				c.prefetch(queries)
			}
			if !yield(i, item) {
				return
			}
		}
	}
}

// EachTable is Prefetching with the same kinds of queries for each table.
func (c *Conn) EachTable(ids []schema.TableID, kinds ...func(schema.TableID) string) iter.Seq2[int, schema.TableID] {
	return Prefetching(c, ids, func(id schema.TableID) (queries []string) {
		for _, queryOf := range kinds {
			queries = append(queries, queryOf(id))
		}
		return queries
	})
}

// prefetch aborts the connection if that breaks, so that the next query reports it.
func (c *Conn) prefetch(queries []string) {
	const maxRequestBytes = 512 << 10 // half of the smallest default of max_allowed_packet
	requestBytes := 0
	queries = slices.DeleteFunc(queries, func(query string) bool {
		requestBytes += len(query) + 1
		return requestBytes > maxRequestBytes
	})

	c.prefetched = map[string]prefetchedResult{}
	if len(queries) == 0 {
		return
	}

	c.limitResult()
	defer c.liftResultLimits()

	room := maxResultBytes
	err := protocol.ExecuteAll(c.Client, queries, func(result *mysql.Result, err error) {
		if len(queries) == 0 || err != nil && Code(err) == 0 {
			c.Abort()
			return
		}
		if err == nil && result.HasResultset() {
			room -= len(result.RawPkg)
		}

		// Another error may be that of the batch. But a query should not wait for its lock twice.
		if err == nil && room >= 0 || Code(err) == mysql.ER_LOCK_WAIT_TIMEOUT {
			c.prefetched[queries[0]] = prefetchedResult{result, err}
		}
		queries = queries[1:]
		c.limitResult()
	})
	if err != nil {
		c.Abort()
	}
}

// DefinitionQuery returns the query of [Conn.DefinitionOf] and [Conn.ForeignKeysOf].
func DefinitionQuery(id schema.TableID) string { return "SHOW CREATE TABLE " + QuoteTable(id) }

// ColumnsQuery returns the query of [NewChunker].
func ColumnsQuery(id schema.TableID) string { return "SHOW FULL COLUMNS FROM " + QuoteTable(id) }

// SizeQuery returns the query of [Conn.SizeOf].
func SizeQuery(id schema.TableID) string {
	return "SELECT table_rows, avg_row_length FROM information_schema.tables" + whereTable(id)
}

// CollationsQuery returns the query that [Conn.StructureOf] runs after that of the definition.
func CollationsQuery(id schema.TableID) string {
	return "SELECT column_name, collation_name FROM information_schema.columns" + whereTable(id) +
		" UNION ALL SELECT '', table_collation FROM information_schema.tables" + whereTable(id)
}

func whereTable(id schema.TableID) string {
	return " WHERE table_schema = " + QuoteText(id.Database) + " AND table_name = " + QuoteText(id.Name)
}
