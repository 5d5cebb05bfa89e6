package postgresql

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/penstockio/penstock/connect-api/replica"
	"github.com/penstockio/penstock/connect-api/table"
	"github.com/penstockio/penstock/connect-api/tablescan"
	"github.com/penstockio/penstock/connect-api/tablestream"
	"github.com/penstockio/penstock/connectors/sql/internal/batches"
	"github.com/penstockio/penstock/connectors/sql/internal/sqldb"
	"github.com/penstockio/penstock/connectors/sql/internal/sqltarget/dialect"
	"github.com/penstockio/penstock/connectors/sql/internal/sqltarget/fullschema"
	"github.com/penstockio/penstock/connectors/sql/internal/sqltarget/fullschema/ddl"
)

func (d *Dialect) SchemaServer() ddl.Server {
	if read := d.Features.Load(); read != nil {
		return *read
	}
	return ddl.Server{Dialect: sqldb.PostgreSQL, ColumnName: d.ColumnName}
}

func (*Dialect) IsSameKind(source string) bool { return source == tablestream.PostgreSQL }

// isInTree is the condition for the rows of pg_class of the table $1 and its partitions. With OR or IN, the server would read
// the catalog of all tables for each table.
const isInTree = "oid = ANY (ARRAY(SELECT relid::oid FROM pg_partition_tree($1::regclass)) || $1::regclass::oid)"

const factsQuery = `
WITH tree AS (
	SELECT oid, CASE WHEN oid = $1::regclass THEN '' ELSE relname::text END AS partition FROM pg_class
	WHERE ` + isInTree + `
), columns AS (
	SELECT a.*, pg_get_expr(adbin, adrelid) AS expression FROM pg_attribute a LEFT JOIN pg_attrdef ON adrelid = attrelid AND adnum = attnum
	WHERE attrelid = $1::regclass AND attnum > 0 AND NOT attisdropped
), facts (kind, partition, name, value) AS (
	SELECT kind, '', attname::text, value FROM columns JOIN pg_type y ON y.oid = atttypid, LATERAL (VALUES
		('type', format_type(atttypid, atttypmod)),
		('column collation', CASE WHEN attcollation <> typcollation THEN attcollation::regcollation::text END),
		('NOT NULL', CASE WHEN attnotnull THEN '' END),
		(CASE attgenerated WHEN '' THEN 'default' ELSE 'generated' END, expression),
		('identity', NULLIF(attidentity::text, '')),
		('comment', col_description(attrelid, attnum))) AS v (kind, value)
	UNION ALL
	SELECT kind, partition, relname, value FROM tree JOIN pg_index ON indrelid = tree.oid JOIN pg_class c ON c.oid = indexrelid, LATERAL (VALUES
		('index', ''), ('comment on', obj_description(c.oid, 'pg_class'))) AS v (kind, value)
	UNION ALL
	SELECT kind, partition, name, value FROM tree JOIN pg_constraint k ON conrelid = tree.oid, LATERAL (VALUES
		(CASE contype WHEN 'c' THEN 'check' WHEN 'f' THEN 'foreign key' END, conname::text, convalidated::text),
		(CASE contype WHEN 'p' THEN 'name of the primary key' END, '', conname::text),
		('comment on', conname, obj_description(k.oid, 'pg_constraint'))) AS v (kind, name, value)
	UNION ALL
	VALUES ('comment on', '', '', obj_description($1::regclass, 'pg_class')), ('partition key', '', '', pg_get_partkeydef($1::regclass))
)
SELECT * FROM facts WHERE kind IS NOT NULL AND value IS NOT NULL`

// takenNamesQuery selects those of the names $2 that other tables than $1 and its partitions use in its schema.
const takenNamesQuery = `
SELECT relname FROM pg_class c WHERE relname = ANY ($2::text[]) AND relnamespace = (SELECT relnamespace FROM pg_class WHERE oid = $1::regclass)
	AND NOT EXISTS (SELECT FROM pg_index WHERE indexrelid = c.oid AND COALESCE(pg_partition_root(indrelid), indrelid) = $1::regclass)
	AND NOT EXISTS (SELECT FROM pg_depend WHERE classid = 'pg_class'::regclass AND objid = c.oid AND refobjid = $1::regclass)`

func (d *Dialect) ReadFacts(ctx context.Context, q sqldb.Querier, name sqldb.TableName) ([][]string, error) {
	return sqldb.Texts(ctx, q, factsQuery, d.QuoteTable(name))
}

func (*Dialect) HasFactsOf(kind ddl.Kind) bool { return kind != ddl.Sequence }

func (d *Dialect) TakenNames(ctx context.Context, t *replica.Table, names []string) ([]string, error) {
	return sqldb.List(ctx, d.ReaderFor(ctx), takenNamesQuery, d.Quoted(t), names)
}

// DeclareType adds the column's collation, if the server has that.
func (*Dialect) DeclareType(
	ctx context.Context, tx *batches.Transaction, design *ddl.Design, i int, c replica.Column,
) (string, error) {
	declared := design.Types[i]
	if declared == "" {
		return declared, nil
	}

	collation := ""
	if at := slices.IndexFunc(design.Objects, ddl.Object{Kind: ddl.Type, Name: c.Name}.Is); at >= 0 {
		collation = design.Objects[at].Collation
	}
	if !strings.Contains(declared, ".") && collation == "" { // it comes with the server
		return declared, nil
	}

	const query = "SELECT (to_regtype($1) IS NOT NULL)::text, (to_regcollation(NULLIF($2, '')) IS NOT NULL)::text"
	found, err := sqldb.Texts(ctx, tx, query, declared, collation)
	switch {
	case err != nil || found[0][0] != "true":
		return "", err
	case found[0][1] == "true":
		return declared + " COLLATE " + collation, nil
	}
	return declared, nil
}

// unsecuredQuery selects the statements that turn row level security on for the table $1 and its partitions, where it is off.
const unsecuredQuery = `
SELECT format('ALTER TABLE %s ENABLE ROW LEVEL SECURITY', oid::regclass) FROM pg_class
WHERE NOT relrowsecurity AND ` + isInTree

// SecureRows does not limit the target, which owns the table. Row level security is never turned off again, since a
// user may have come to rely on it.
func (d *Dialect) SecureRows(ctx context.Context, tx *batches.Transaction, t *replica.Table) error {
	return execSelected(ctx, tx, unsecuredQuery, d.Quoted(t))
}

// Phases gives each index a transaction of its own, so that readers only wait for the other, short phases.
func (*Dialect) Phases(objects []ddl.Object) []func(ddl.Object) bool {
	constraints := ddl.HasKind(ddl.NotNull, ddl.Check, ddl.Sequence, ddl.Default, ddl.Identity, ddl.Always, ddl.KeyName)
	return fullschema.WithIndexPhases(objects, ddl.HasKind(ddl.Type), constraints)
}

func (*Dialect) ApplyChange(
	ctx context.Context, tx *batches.Transaction, _ *replica.Table, present *dialect.Present, c ddl.Change, _ []ddl.Object,
) error {
	keyName, _ := present.Of(ddl.Object{Kind: ddl.KeyName})
	return tx.ExecAll(ctx, ddl.ChangeInPostgreSQL(c, present.ValuesOf(string(ddl.Type)), keyName)...)
}

// A swap and a schema change usually alter the table in place, and would stumble over its objects.

func (*Dialect) RedefinesColumns() bool          { return false }
func (*Dialect) BlocksSwap(ddl.Object) bool      { return true }
func (*Dialect) BlocksRelease(o ddl.Object) bool { return o.Kind == ddl.ForeignKey }

// KeepsType reports true for an enum, since a new label is added to the type itself.
func (*Dialect) KeepsType(a replica.Alteration) bool {
	return a.From.Type.Kind == table.Enum && a.To.Type.Kind == table.Enum
}

func (d *Dialect) MakeRoomFor(ctx context.Context, t *replica.Table, violated ddl.Kind, cause error) (hasRoom bool, err error) {
	switch violated {
	case ddl.Type:
		return d.widenType(ctx, t, serverError(cause))
	case ddl.Partitioning:
		err = d.InDDLTransaction(ctx, func(tx *batches.Transaction) (err error) {
			hasRoom, err = partitioned{d, tx, t.Name}.addCatchAlls(ctx)
			return err
		})
		return hasRoom, err
	}
	return false, errors.ErrUnsupported
}

func (d *Dialect) UserTypes() dialect.UserTypes     { return d }
func (d *Dialect) Partitions() dialect.Partitions   { return d }
func (d *Dialect) ForeignKeys() dialect.ForeignKeys { return d }

// AddForeignKey adds a key as NOT VALID where the server allows that, since the two tables may be at different points
// of the source's log. If their rows do not agree yet, only the validation has to be repeated.
func (d *Dialect) AddForeignKey(t *replica.Table, present *dialect.Present, key ddl.Object) (add, validate []string) {
	const firstWithUnvalidatedPartitions = 18
	suffix := ""
	if present.PartitionKey() == "" || key.IsNotValid || d.SchemaServer().Version >= firstWithUnvalidatedPartitions {
		suffix = " NOT VALID"
	}
	if !key.IsNotValid {
		validate = []string{"ALTER TABLE " + ddl.TableOf(sqldb.PostgreSQL, t.Name, key) + " VALIDATE CONSTRAINT " + d.Quote(key.Name)}
	}
	return ddl.AddForeignKey(sqldb.PostgreSQL, t.Name, key, suffix), validate
}

func (*Dialect) DropForeignKeys(c ddl.Change) []string { return ddl.ChangeInPostgreSQL(c, nil, "") }

func (d *Dialect) ReadChildren(ctx context.Context, name replica.Name) ([][]string, error) {
	const query = `
SELECT DISTINCT nspname, relname FROM pg_constraint JOIN pg_class c ON c.oid = COALESCE(pg_partition_root(conrelid), conrelid)
JOIN pg_namespace n ON n.oid = relnamespace WHERE contype = 'f' AND confrelid = to_regclass($1)`
	return sqldb.Texts(ctx, d.ReaderFor(ctx), query, d.QuoteTable(d.SQLName(name)))
}

// KeysInTheWay returns the dropped unique indexes, since a foreign key needs one in its parent.
func (*Dialect) KeysInTheWay(c ddl.Change) ([]ddl.Object, bool) {
	return ddl.OfKind(c.Drops, ddl.Unique), false
}

// sequenceQuery selects the sequence that the column $2 of the table $1 owns or uses. Of several, it prefers the name $3.
const sequenceQuery = `
SELECT s.oid::regclass::text FROM pg_attribute a, pg_class s
WHERE attrelid = $1::regclass AND attname = $2 AND s.relkind = 'S' AND s.oid IN (
	SELECT objid FROM pg_depend
	WHERE classid = 'pg_class'::regclass AND refclassid = classid AND refobjid = attrelid AND refobjsubid = attnum
	UNION ALL
	SELECT refobjid FROM pg_attrdef d JOIN pg_depend ON classid = d.tableoid AND objid = d.oid
	WHERE adrelid = attrelid AND adnum = attnum AND refclassid = 'pg_class'::regclass)
ORDER BY s.relname <> $3 LIMIT 1`

func (d *Dialect) SetCounter(ctx context.Context, tx *batches.Transaction, t *replica.Table, c dialect.Counter) error {
	found, err := sqldb.List(ctx, tx, sequenceQuery, d.Quoted(t), c.Column, c.Sequence.Table)
	if len(found) == 0 {
		return err
	}
	if err := c.CheckSigned(sqldb.PostgreSQL); err != nil {
		return err
	}

	sequence := ddl.QuoteText(sqldb.PostgreSQL, found[0])
	switch {
	case c.Last != nil:
		return tx.ExecAll(ctx, fmt.Sprintf("SELECT setval(%s, %d)", sequence, c.Last))
	case c.Sequence == replica.Name{}: // the AUTO_INCREMENT of a full column is beyond the type of that column
		return tx.ExecAll(ctx, fmt.Sprintf("SELECT setval(seqrelid, least(%d, seqmax)::bigint, %[1]d > seqmax) FROM pg_sequence "+
			"WHERE seqrelid = %s::regclass", c.Next, sequence))
	}
	return tx.ExecAll(ctx, fmt.Sprintf("SELECT setval(%s, %d, false)", sequence, c.Next))
}

// RestoreNames moves the copies of dropped tables into schemas of their own.
func (d *Dialect) RestoreNames(ctx context.Context, tables replica.OwnTables) (gaps []tablescan.SchemaGap, err error) {
	err = d.InDDLTransaction(ctx, func(tx *batches.Transaction) (err error) {
		gaps, err = d.restoreNames(ctx, tx, tables)
		return err
	})
	return gaps, err
}

// nameChange holds the statements that rename, move or reassign one object of a table.
type nameChange struct {
	table      replica.Name
	object     string
	statements []string
}

// restoreNames does the work of RestoreNames in a transaction, which a rehearsal rolls back.
func (d *Dialect) restoreNames(
	ctx context.Context, tx *batches.Transaction, tables replica.OwnTables,
) (gaps []tablescan.SchemaGap, _ error) {
	records, err := d.full.ReadRecords(ctx, tx, tables.Current)
	if err != nil {
		return nil, err
	}

	var owners, renames []nameChange
	for i, t := range tables.Current {
		record := records[i]
		if !t.IsFull || record.Structure == nil {
			continue
		}

		for _, o := range ddl.OfKind(record.Objects, ddl.Sequence) {
			change := nameChange{t.Name, o.String(), []string{ddl.SetOwnerOfSequence(t.Name, o)}}
			if o.IsOwned {
				owners = append(owners, change)
			} else if len(tables.Dropped) > 0 { // it would move with a dropped table that has owned it
				owners = slices.Insert(owners, 0, change)
			}
		}
		for _, pair := range d.full.WithSuffixes(t, record) {
			statement := ddl.RenameInPostgreSQL(t.Name, pair[0], pair[1])
			renames = append(renames, nameChange{t.Name, "the source's name for " + pair[0].String(), []string{statement}})
		}
	}

	moves, err := d.movesOf(ctx, tx, tables.Dropped)
	if err != nil {
		return nil, err
	}

	changes := slices.Concat(owners, moves, renames)
	statements := make([][]string, len(changes))
	for i, change := range changes {
		statements[i] = change.statements
	}

	causes, err := tryEach(ctx, tx, statements)
	for i, cause := range causes {
		if cause != nil {
			omission := d.full.Omission(dialect.Refusal{Object: changes[i].object, Cause: cause})
			gaps = append(gaps, tablescan.SchemaGap{Table: changes[i].table, Omission: omission, IsRefused: true})
		}
	}
	return gaps, err
}

// movesOf returns the changes that move some tables with their partitions into new schemas.
func (d *Dialect) movesOf(
	ctx context.Context, tx *batches.Transaction, dropped []*replica.Table,
) (moves []nameChange, _ error) {
	const movesQuery = `SELECT format('ALTER TABLE %s SET SCHEMA %I', oid::regclass, $2::text) FROM pg_class
		WHERE ` + isInTree

	rows, err := sqldb.Texts(ctx, tx, "SELECT nspname FROM pg_namespace WHERE starts_with(nspname, $1)", fullschema.DroppedPrefix)
	if err != nil {
		return nil, err
	}
	taken := slices.Concat(rows...)

	for _, t := range dropped {
		schema := fullschema.DroppedName(t.Name.Namespace, 1)
		for attempt := 2; slices.Contains(taken, schema); attempt++ {
			schema = fullschema.DroppedName(t.Name.Namespace, attempt)
		}

		if rows, err = sqldb.Texts(ctx, tx, movesQuery, d.Quoted(t), schema); err != nil {
			return nil, err
		}
		statements := append([]string{ddl.CreateSchema(schema)}, slices.Concat(rows...)...)
		moves = append(moves, nameChange{t.Name, "its move into the schema " + schema, statements})
	}
	return moves, nil
}
