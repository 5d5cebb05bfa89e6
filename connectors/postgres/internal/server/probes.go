package server

import (
	"fmt"
	"slices"
	"strconv"
)

// Horizon returns the oldest transaction that had not ended when the present one took its snapshot. Its number has 64 bits.
func (c *Conn) Horizon() (uint64, error) {
	text, err := c.Value("SELECT pg_snapshot_xmin(pg_current_snapshot())")
	if err != nil {
		return 0, err
	}
	return strconv.ParseUint(text, 10, 64)
}

// HasNoPages reports whether the file of a table is known to be empty. It must be called in a transaction.
func (c *Conn) HasNoPages(t *Table) (bool, error) {
	rows, err := c.probe(fmt.Sprintf("SELECT 1 WHERE pg_relation_size(%d) = 0", t.OID))
	return len(rows) > 0, err
}

// HasRowOlderThan reports whether one of the first rows of a table is known to be written before a [Conn.Horizon]. It must be
// called in a transaction.
func (c *Conn) HasRowOlderThan(t *Table, horizon uint64) (bool, error) {
	rows, err := c.probe("SELECT tableoid, xmin, pg_snapshot_xmax(pg_current_snapshot()) FROM ONLY " + QuoteTable(t.ID) + " LIMIT 1000")

	return slices.ContainsFunc(rows, func(row []string) bool {
		f := fields(row)
		table, writer, next := f.oid(), f.xid(), uint64(f.number())

		// A row has only the lower half of its writer's number. So an old row may seem new, but not the reverse.
		mayBeNew := next < horizon || uint64(writer-uint32(horizon)) < next-horizon
		return table == t.OID && !mayBeNew
	}), err
}

// probe runs a query whose result only saves work, and keeps none of its locks. It returns no rows if the server refuses
// the query, as for a table that is locked, is gone, or may not be read.
func (c *Conn) probe(sql string) ([][]string, error) {
	if err := c.Exec("SAVEPOINT probe; SET LOCAL lock_timeout = 100"); err != nil {
		return nil, err
	}

	rows, err := c.Query(sql)
	if c.IsBroken() {
		return nil, err
	}
	if err != nil {
		rows = nil
	}
	return rows, c.Exec("ROLLBACK TO SAVEPOINT probe; RELEASE SAVEPOINT probe")
}
