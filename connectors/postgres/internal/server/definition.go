package server

import (
	"fmt"
	"slices"

	"github.com/penstockio/penstock/connectors/postgres/internal/pgoutput"
)

// Definition has the columns and the keys of a table.
type Definition struct {
	Columns []Column

	// Key is the primary key, or else the first unique index whose columns are all NOT NULL. These are indexes into Columns.
	Key             []int
	IdentityKey     []int // the primary key or the index that is the replica identity
	ImmediateKey    []int // like Key, but never a deferrable one
	HasPrimaryKey   bool
	IsKeyDeferrable bool

	// KeyGuards has the OIDs of the indexes that keep ImmediateKey unique, and of their constraints. REINDEX CONCURRENTLY
	// replaces an index, but keeps its constraint.
	KeyGuards []uint32

	// ComputesGenerated is set by the caller if it adds generated columns that the stream lacks. See [Generator].
	ComputesGenerated bool
}

// Column is a column of a table.
type Column struct {
	Number     int64 // stays when the column is renamed
	Name       string
	Type       uint32
	Modifier   int32
	Collation  uint32
	IsNullable bool
	IsDomain   bool
	Generated  byte // s for stored, v for virtual, and else a space
	Default    string
	Comment    string

	Inputs                []int64 // the numbers of the columns that a generated one is made of; negative for system columns
	hasHarmlessExpression bool

	// These name the type below all domains. They are empty for one that users have put together, such as a composite
	// type or an array of a domain. Not every such value can be written as a literal, and reading one may run their code.
	baseSchema, baseName string
	isEnum               bool
}

// Defaults refer to no column, so pg_get_expr needs no table, which it would lock.
const columnsQuery = `
SELECT a.attrelid, a.attnum, a.attname, a.atttypid, a.atttypmod, a.attcollation, NOT (a.attnotnull OR t.typnotnull) OR EXISTS (
		SELECT FROM pg_constraint WHERE conrelid = a.attrelid AND contype = 'n' AND NOT convalidated AND conkey[1] = a.attnum
	), t.typtype = 'd',
	a.attgenerated, CASE WHEN a.attgenerated = '' THEN pg_get_expr(d.adbin, 0) END, c.description,
	n.nspname, base.typname, base.typtype = 'e',
	CASE WHEN a.attgenerated <> '' THEN (
		SELECT string_agg(DISTINCT m[1], ' ') FROM regexp_matches(d.adbin::text, ':varattno (-?\d+)', 'g') m) END,
	CASE WHEN a.attgenerated <> '' THEN ` + isHarmlessExpression + ` END
FROM pg_attribute a
JOIN pg_type t ON t.oid = a.atttypid
LEFT JOIN pg_type base ON base.oid = CASE WHEN t.typtype <> 'd' THEN t.oid ELSE (
		WITH RECURSIVE chain(oid) AS (SELECT t.oid UNION SELECT typbasetype FROM chain JOIN pg_type USING (oid))
		SELECT oid FROM chain JOIN pg_type b USING (oid) WHERE b.typtype <> 'd') END
	AND (base.oid < 16384 OR base.typtype = 'e' OR base.typtype = 'b' AND base.typcategory <> 'A')
LEFT JOIN pg_namespace n ON n.oid = base.typnamespace
LEFT JOIN pg_attrdef d ON d.adrelid = a.attrelid AND d.adnum = a.attnum
LEFT JOIN pg_description c ON c.classoid = 'pg_class'::regclass AND c.objoid = a.attrelid AND c.objsubid = a.attnum
WHERE a.attrelid IN (%s) AND a.attnum > 0 AND NOT a.attisdropped
ORDER BY a.attrelid, a.attnum`

const keysQuery = `
SELECT i.indrelid, array_to_string((i.indkey::int2[])[0:i.indnkeyatts - 1], ' '), i.indisprimary,
	CASE t.relreplident WHEN 'd' THEN i.indisprimary AND i.indimmediate WHEN 'i' THEN i.indisreplident END, NOT i.indimmediate,
	concat_ws(' ', i.indexrelid, (
		SELECT min(oid::int8) FROM pg_constraint WHERE conrelid = i.indrelid AND conindid = i.indexrelid AND contype IN ('p', 'u')))
FROM pg_index i JOIN pg_class r ON r.oid = i.indexrelid JOIN pg_class t ON t.oid = i.indrelid
WHERE i.indrelid IN (%s) AND ` + isUsableKey + `
ORDER BY i.indrelid, i.indisprimary DESC, r.relname`

// Definitions returns the definitions of tables by their OIDs. Those of tables that do not exist are missing.
func (c *Conn) Definitions(oids ...uint32) (map[uint32]*Definition, error) {
	definitions := map[uint32]*Definition{}
	for some := range slices.Chunk(oids, 1000) {
		list := join(some, formatOID)
		if err := c.readColumns(definitions, list); err != nil {
			return nil, fmt.Errorf("reading the columns of tables: %w", err)
		}
		if err := c.readKeys(definitions, list); err != nil {
			return nil, fmt.Errorf("reading the keys of tables: %w", err)
		}
	}
	return definitions, nil
}

func (c *Conn) readColumns(definitions map[uint32]*Definition, oids string) error {
	rows, err := c.Query(fmt.Sprintf(columnsQuery, oids))
	for _, row := range rows {
		f := fields(row)
		table := f.oid()
		if definitions[table] == nil {
			definitions[table] = &Definition{}
		}

		definitions[table].Columns = append(definitions[table].Columns, Column{
			Number:     f.number(),
			Name:       f.text(),
			Type:       f.oid(),
			Modifier:   int32(f.number()),
			Collation:  f.oid(),
			IsNullable: f.flag(),
			IsDomain:   f.flag(),
			Generated:  f.letter(),
			Default:    f.text(),
			Comment:    f.text(),
			baseSchema: f.text(),
			baseName:   f.text(),
			isEnum:     f.flag(),
			Inputs:     f.numbers(),

			hasHarmlessExpression: f.flag(),
		})
	}
	return err
}

func (c *Conn) readKeys(definitions map[uint32]*Definition, oids string) error {
	rows, err := c.Query(fmt.Sprintf(keysQuery, oids))
	for _, row := range rows {
		f := fields(row)
		d, numbers, isPrimary, isIdentity := definitions[f.oid()], f.numbers(), f.flag(), f.flag()
		if d == nil {
			continue
		}

		var key []int
		for _, number := range numbers {
			key = append(key, slices.IndexFunc(d.Columns, func(c Column) bool { return c.Number == number }))
		}
		if slices.Contains(key, -1) { // the column is newer than the list of columns
			continue
		}

		isDeferrable := f.flag()
		if d.Key == nil {
			d.Key, d.HasPrimaryKey, d.IsKeyDeferrable = key, isPrimary, isDeferrable
		}
		if d.ImmediateKey == nil && !isDeferrable {
			d.ImmediateKey = key
		}
		if !isDeferrable && slices.Equal(key, d.ImmediateKey) {
			for _, oid := range f.numbers() {
				d.KeyGuards = append(d.KeyGuards, uint32(oid))
			}
		}
		if isIdentity {
			d.IdentityKey = key
		}
	}
	return err
}

// Names returns the names of columns.
func (d *Definition) Names(columns []int) []string {
	names := make([]string, len(columns))
	for i, column := range columns {
		names[i] = d.Columns[column].Name
	}
	return names
}

// Relation returns what the stream says of a table with this definition. The publication may be nil.
func (d *Definition) Relation(t *Table, p *Publication) *pgoutput.Relation {
	var listed []int64
	if p != nil {
		listed = p.Members[t.OID].Columns
	}

	r := &pgoutput.Relation{OID: t.OID, Schema: t.ID.Namespace, Name: t.ID.Name, Identity: t.Identity}
	for i, c := range d.Columns {
		isSent := c.Generated == ' ' || p == nil || c.Generated == 's' && p.HasGenerated
		if len(listed) > 0 {
			isSent = slices.Contains(listed, c.Number)
		}
		if isSent || len(listed) == 0 && d.ComputesGenerated && d.CanCompute(&c) {
			isInIdentity := t.Identity == pgoutput.IdentityFull || isSent && slices.Contains(d.IdentityKey, i)
			r.Columns = append(r.Columns, pgoutput.Column{Name: c.Name, Type: c.Type, Modifier: c.Modifier, IsInIdentity: isInIdentity})
		}
	}
	return r
}

// UnsentColumns returns the generated columns that the stream lacks. If the publication lists columns, its owner has chosen them.
func (d *Definition) UnsentColumns(t *Table, p *Publication) []Column {
	if p == nil || len(p.Members[t.OID].Columns) > 0 {
		return nil
	}

	sent := d.Relation(t, p).Columns
	return slices.DeleteFunc(slices.Clone(d.Columns), func(c Column) bool {
		return slices.ContainsFunc(sent, func(other pgoutput.Column) bool { return other.Name == c.Name })
	})
}

// InputNamesOf returns the names of the columns that a generated one is made of.
func (d *Definition) InputNamesOf(generated *Column) (names []string) {
	for _, c := range d.Columns {
		if slices.Contains(generated.Inputs, c.Number) {
			names = append(names, c.Name)
		}
	}
	return names
}
