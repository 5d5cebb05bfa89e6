package server

import (
	"fmt"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"unicode"

	"github.com/penstockio/penstock/connect-api/sourcedb"
)

// Heap is the present size of a table with its partitions. It needs no statistics.
type Heap struct {
	Bytes        int64 // with TOAST values; 0 unless all its rows lie on ordinary pages
	Pages        int64
	LargestPages int64 // of one partition

	HasTempFileLimit bool // the session has a temp_file_limit
}

const heapQuery = `
SELECT greatest(sum(pg_table_size(c.oid)), 1), sum(pages), max(pages), current_setting('temp_file_limit') <> '-1'
FROM pg_class c LEFT JOIN pg_am a ON a.oid = c.relam,
	LATERAL (SELECT pg_relation_size(c.oid) / current_setting('block_size')::int) AS size (pages)
WHERE c.oid IN (SELECT %[1]d::oid UNION SELECT relid FROM pg_partition_tree(%[1]d)) AND c.relkind <> 'p'
HAVING bool_and(a.amname IS NOT DISTINCT FROM 'heap')`

// MeasureHeap returns the size of a table.
func (c *Conn) MeasureHeap(t *Table) (Heap, error) {
	if t.Query != "" || t.IsHypertable {
		return Heap{}, nil
	}

	rows, err := c.Query(fmt.Sprintf(heapQuery, t.OID))
	if len(rows) == 0 {
		return Heap{}, err
	}
	f := fields(rows[0])
	return Heap{Bytes: f.number(), Pages: f.number(), LargestPages: f.number(), HasTempFileLimit: f.flag()}, err
}

var plannedRows = regexp.MustCompile(`\(cost=\S+ rows=(\d+) width=\d+\)$`)

// Estimate returns how many rows the planner expects for the chunker's conditions, and whether it would find them by an index.
func (k *Chunker) Estimate(c *Conn) (rows int64, usesIndex bool, _ error) {
	plan, err := c.query("EXPLAIN SELECT ctid" + from(k.table) + where(k.conditions))
	for i, line := range plan {
		if match := plannedRows.FindStringSubmatch(line[0]); i == 0 && match != nil {
			rows, _ = strconv.ParseInt(match[1], 10, 64)
		}
		usesIndex = usesIndex || strings.Contains(line[0], "Index Cond: ")
	}
	return rows, usesIndex, err
}

// SampleKeys returns the keys after a bound that lie on some random pages, in ascending order, and the share of the pages that it has read.
func (k *Chunker) SampleKeys(c *Conn, h Heap, after sourcedb.Bound) (keys [][]string, share float64, err error) {
	const minPages, maxPages, usualShare = 30, 300, 0.02
	share = min(min(max(usualShare*float64(h.Pages), minPages), maxPages)/float64(max(h.Pages, 1)), 1)

	conditions := where(slices.Concat(k.conditions, k.keyConditions(Range{After: after})))
	query := fmt.Sprintf("SELECT %[1]s%[2]s TABLESAMPLE pg_catalog.system (%[3]g) REPEATABLE (0)%[4]s ORDER BY %[1]s",
		k.keyList(), from(k.table), 100*share, conditions)
	err = c.Select(query, nil, nil, func(key [][]byte) error {
		keys = append(keys, boundOf(key))
		return nil
	})
	return keys, share, err
}

// JumpsPerRow follows the key's index from some keys of a sample. It returns the share of the rows that lie neither on the page of
// the row before them nor on the next page. Each of those would cost a read in the order of the key another page.
func (k *Chunker) JumpsPerRow(c *Conn, h Heap, sample [][]string) (float64, error) {
	const walks, minSteps, maxSteps, pagesPerStep = 8, 8, 256, 64
	steps := min(max(h.Pages/pagesPerStep, minSteps), maxSteps)

	queries := make([]string, walks)
	for i := range queries {
		start := k.keyConditions(Range{After: sample[len(sample)*(2*i+1)/(2*walks)]})
		queries[i] = fmt.Sprintf("(SELECT %d, tableoid, ctid%s%s ORDER BY %s LIMIT %d)", i, from(k.table), where(start), k.keyList(), steps)
	}
	rows, err := c.query(strings.Join(queries, " UNION ALL "))

	var jumps, walk, file, page int64 = 0, -1, 0, 0
	for _, row := range rows {
		f := fields(strings.FieldsFunc(strings.Join(row, ","), func(r rune) bool { return !unicode.IsDigit(r) }))
		nextWalk, nextFile, nextPage := f.number(), f.number(), f.number()
		if nextWalk == walk && (nextFile != file || nextPage != page && nextPage != page+1) {
			jumps++
		}
		walk, file, page = nextWalk, nextFile, nextPage
	}
	return float64(jumps) / float64(max(len(rows), 1)), err
}

// PreferPageOrder leaves the rest of a transaction only the plans that read pages in sequence, in the session's own process.
func (c *Conn) PreferPageOrder() error {
	return c.Exec("SET LOCAL enable_indexscan = off; SET LOCAL max_parallel_workers_per_gather = 0")
}

// PreferKeyOrder has the rest of a transaction follow an index wherever it can.
func (c *Conn) PreferKeyOrder() error {
	return c.Exec("SET LOCAL enable_seqscan = off; SET LOCAL enable_sort = off")
}

// AvoidSorts has the rest of a transaction follow an index wherever that spares it a sort.
func (c *Conn) AvoidSorts() error { return c.Exec("SET LOCAL enable_sort = off") }

// TrySort runs a query that sorts. It reports false, and the transaction goes on, if the server has no room for the temporary
// files. The query has returned no row then, since a sort writes all its files before that.
func (c *Conn) TrySort(query func() error) (hadRoom bool, _ error) {
	if err := c.Exec("SAVEPOINT before_sort"); err != nil {
		return false, err
	}
	if err := query(); Code(err) != CodeLimitExceeded && Code(err) != codeDiskFull {
		return true, err
	}
	return false, c.Exec("ROLLBACK TO before_sort")
}

// ShareSnapshot returns the name under which other sessions can import the snapshot of the open transaction.
func (c *Conn) ShareSnapshot() (string, error) { return c.Value("SELECT pg_export_snapshot()") }

// CountUpTo counts the rows that meet the conditions, and stops at a limit.
func (k *Chunker) CountUpTo(c *Conn, limit int64) (count int64, _ error) {
	query := fmt.Sprintf("SELECT pg_catalog.count(*) FROM (SELECT%s%s LIMIT %d) AS matches", from(k.table), where(k.conditions), limit)
	err := c.Select(query, nil, nil, func(values [][]byte) (err error) {
		count, err = strconv.ParseInt(string(values[0]), 10, 64)
		return err
	})
	return count, err
}
