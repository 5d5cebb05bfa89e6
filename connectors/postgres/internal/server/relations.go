package server

import (
	"fmt"
	"slices"

	"github.com/penstockio/penstock/connect-api/sourcedb"
)

// foreignKeysQuery has a row for each column. It leaves out the copies for the partitions of a parent.
const foreignKeysQuery = `
SELECT k.oid, n.nspname, p.relname, a.attname, b.attname
FROM pg_constraint k JOIN pg_class p ON p.oid = k.confrelid JOIN pg_namespace n ON n.oid = p.relnamespace
CROSS JOIN unnest(k.conkey, k.confkey) WITH ORDINALITY c(own, other, place)
JOIN pg_attribute a ON a.attrelid = k.conrelid AND a.attnum = c.own
JOIN pg_attribute b ON b.attrelid = k.confrelid AND b.attnum = c.other
WHERE k.contype = 'f' AND k.conrelid = %d AND NOT EXISTS (
	SELECT FROM pg_constraint original WHERE original.oid = k.conparentid AND original.conrelid = k.conrelid
) ORDER BY k.conname, k.oid, c.place`

const indexesQuery = `
SELECT array_to_string((indkey::int2[])[0:indnkeyatts - 1], ' '), indisunique
FROM pg_index WHERE indrelid = %d AND indisvalid AND indpred IS NULL ORDER BY indexrelid`

const looseCollationsQuery = `
SELECT attname FROM pg_attribute JOIN pg_collation c ON c.oid = attcollation WHERE attrelid = %d AND NOT collisdeterministic`

// ReadRelations fills in the foreign keys and indexes of a table, and the columns that ignore case or padding.
func (c *Conn) ReadRelations(table *Table, d *Definition, t *sourcedb.JoinedTable) error {
	rows, err := c.Query(fmt.Sprintf(foreignKeysQuery, table.OID))
	if err != nil {
		return fmt.Errorf("reading the foreign keys of table %s: %w", table.ID, err)
	}
	var last uint32
	for _, row := range rows {
		f := fields(row)
		oid, parent := f.oid(), sourcedb.TableID{Namespace: f.text(), Name: f.text()}
		if oid != last {
			last, t.ForeignKeys = oid, append(t.ForeignKeys, sourcedb.ForeignKey{Table: table.ID, Parent: parent})
		}
		key := &t.ForeignKeys[len(t.ForeignKeys)-1]
		key.Columns, key.ParentColumns = append(key.Columns, f.text()), append(key.ParentColumns, f.text())
	}

	if rows, err = c.Query(fmt.Sprintf(indexesQuery, table.OID)); err != nil {
		return fmt.Errorf("reading the indexes of table %s: %w", table.ID, err)
	}
	for _, row := range rows {
		f := fields(row)
		if index := d.indexOver(f.numbers(), f.flag()); len(index.Columns) > 0 {
			t.Indexes = append(t.Indexes, index)
		}
	}

	if rows, err = c.Query(fmt.Sprintf(looseCollationsQuery, table.OID)); err != nil {
		return fmt.Errorf("reading the collations of table %s: %w", table.ID, err)
	}
	for _, row := range rows {
		t.IgnoresCase = append(t.IgnoresCase, (*fields)(&row).text())
	}
	for _, column := range d.Columns {
		switch column.baseName {
		case "citext":
			t.IgnoresCase = append(t.IgnoresCase, column.Name)
		case "bpchar":
			t.IgnoresPadding = append(t.IgnoresPadding, column.Name)
		}
	}
	return nil
}

// indexOver returns an index that ends before its first expression.
func (d *Definition) indexOver(numbers []int64, isUnique bool) (index sourcedb.Index) {
	for _, number := range numbers {
		i := slices.IndexFunc(d.Columns, func(c Column) bool { return c.Number == number })
		if i < 0 {
			return index
		}
		index.Columns = append(index.Columns, d.Columns[i].Name)
	}
	index.IsUnique = isUnique
	return index
}
