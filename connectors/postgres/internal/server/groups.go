package server

import (
	"bytes"
	"fmt"

	"github.com/jackc/pgx/v5/pgconn"
)

// BeginHolding is like Begin, but first locks some tables against DDL, so that the snapshot has their present definitions. It
// never waits for one lock while it holds others, and each later statement has two seconds.
func (c *Conn) BeginHolding(tables []*Table) (Visibility, error) {
	row, err := firstRow(c.query(beginSQL + "; " + holdAllSQL(tables) + "; SELECT pg_catalog.pg_current_snapshot()"))
	if err != nil {
		return Visibility{}, err
	}
	return parseVisibility(row.text()), nil
}

func holdAllSQL(tables []*Table) string {
	names := join(tables, func(t *Table) string { return "ONLY " + QuoteTable(t.ID) })
	return "SET LOCAL statement_timeout = '2s'; LOCK TABLE " + names + " IN ACCESS SHARE MODE NOWAIT"
}

// HoldUnchanged locks some tables in a transaction whose snapshot is older than the locks. It is then like SizesOf, but also
// leaves out a table that has got another file since the snapshot, or in which somebody has tried to change a column.
func (c *Conn) HoldUnchanged(tables []*Table) (map[uint32]int64, error) {
	if err := c.Exec(holdAllSQL(tables)); err != nil {
		return nil, err
	}
	return c.sizesWhere(tables, `relfilenode = pg_relation_filenode(oid)
		AND NOT EXISTS (SELECT FROM pg_attribute a WHERE attrelid = wanted.oid AND a.xmax::text <> '0')`)
}

// SizesOf returns the bytes of some tables with their TOAST values, by OID. It leaves out a table whose name means another one now.
func (c *Conn) SizesOf(tables []*Table) (map[uint32]int64, error) {
	return c.sizesWhere(tables, "true")
}

func (c *Conn) sizesWhere(tables []*Table, condition string) (map[uint32]int64, error) {
	list := join(tables, func(t *Table) string { return fmt.Sprintf("(%d::oid, %s)", t.OID, QuoteText(QuoteTable(t.ID))) })
	rows, err := c.Query(`SELECT oid, pg_relation_size(oid) + coalesce(pg_relation_size(reltoastrelid), 0)
		FROM (VALUES ` + list + `) AS wanted (oid, name) JOIN pg_class USING (oid) WHERE to_regclass(name) = oid AND ` + condition)

	sizes := map[uint32]int64{}
	for _, row := range rows {
		f := fields(row)
		oid := f.oid()
		sizes[oid] = f.number()
	}
	return sizes, err
}

// WholeTable is the read of some columns of all rows.
type WholeTable struct {
	Table   *Table
	Columns []string
	Formats []int16

	IsRead bool
	Rows   [][][]byte
}

// ReadTables reads tables in one round trip. It skips those whose rows would take more memory than is left of a limit, which
// compressed values can do.
func (c *Conn) ReadTables(tables []*WholeTable, limit int) error {
	var batch pgconn.Batch
	for _, t := range tables {
		batch.ExecParams("SELECT "+join(t.Columns, QuoteName)+from(t.Table), nil, nil, nil, t.Formats)
	}

	results := c.pg.ExecBatch(c.ctx, &batch)
	for i := 0; i < len(tables) && results.NextResult(); i++ {
		if rows, size := copyRows(results.ResultReader(), limit); size <= limit {
			tables[i].Rows, tables[i].IsRead, limit = rows, true, limit-size
		}
	}
	return results.Close()
}

// copyRows reads a result until its size exceeds a limit, and closes it.
func copyRows(result *pgconn.ResultReader, limit int) (rows [][][]byte, size int) {
	const cellOverhead = 24
	for size <= limit && result.NextRow() {
		row := make([][]byte, len(result.Values()))
		for i, value := range result.Values() {
			row[i], size = bytes.Clone(value), size+len(value)+cellOverhead
		}
		rows = append(rows, row)
	}

	_, _ = result.Close() // the batch has the error
	return rows, size
}
