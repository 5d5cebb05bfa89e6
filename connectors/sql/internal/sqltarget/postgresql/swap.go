package postgresql

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/penstockio/penstock/connect-api/replica"
	"github.com/penstockio/penstock/connectors/sql/internal/batches"
	"github.com/penstockio/penstock/connectors/sql/internal/catalog"
	"github.com/penstockio/penstock/connectors/sql/internal/sqldb"
	"github.com/penstockio/penstock/connectors/sql/internal/sqltarget/dialect"
	"github.com/penstockio/penstock/connectors/sql/internal/sqltarget/fullschema"
	"github.com/penstockio/penstock/connectors/sql/internal/sqltarget/store"
)

// A swap has three ways. Usually it alters the table, and copies the rows into it. But copying the rows of a large
// staging table takes as long as loading them, and leaves the table twice its size. So such a staging table takes the
// table's name instead, with a copy of its indexes and grants. Views, triggers and most other objects belong to a table
// whatever its name is, so a table that has any of those still gets a copy of the rows, as does one that a reader keeps
// locked. The third way is for the full schema, whose tables may have to be created again (replacetable.go).

// swap is a swap with its dialect.
type swap struct {
	*Dialect
	*dialect.Swap
}

// SwapTable renames the staging table if it can, and otherwise copies its rows.
func (d *Dialect) SwapTable(ctx context.Context, of *dialect.Swap) error {
	s := swap{d, of}
	if isSwapped, err := s.replaceLayout(ctx); isSwapped || err != nil {
		return err
	}
	if err := s.Tx.ExecAll(ctx, "SAVEPOINT "+store.OwnPrefix+"swap"); err != nil {
		return err
	}
	isRenamed, err := s.rename(ctx)
	if isRenamed && err == nil || sqldb.Classify(err) == sqldb.Away || ctx.Err() != nil {
		return err
	}

	// The error of a rename is not reported. Copying the rows may still work, and otherwise its error names the obstacle.
	if err := s.Tx.ExecAll(ctx, "ROLLBACK TO SAVEPOINT "+store.OwnPrefix+"swap"); err != nil {
		return err
	}
	return s.replaceRows(ctx)
}

func (*Dialect) CanKeepOwnColumns() bool { return true }

func (d *Dialect) SwapPrepared(ctx context.Context, s *dialect.Swap) error {
	found, err := d.findReferences(ctx, s.Tx, s.Table)
	if err != nil {
		return err
	}
	return swap{d, s}.copyRows(ctx, found)
}

// DefineAhead has nothing to do, since DDL is part of a transaction.
func (*Dialect) DefineAhead(context.Context, *dialect.Swap) error { return nil }

func (d *Dialect) SwapScope(ctx context.Context, s *dialect.Swap) error {
	return d.DefineScope(ctx, s, func(c store.RowCopy) error {
		found, err := d.findReferences(ctx, s.Tx, s.Table)
		switch canMerge := len(c.Present.Description.Key) == len(c.Key) && !s.Table.IsFull; {
		case err != nil:
		case canMerge:
			err = swap{d, s}.mergeRows(ctx, c)
		case len(c.Own) > 0:
			err = store.ErrOwnColumns
		case found.inUse != nil:
			err = fmt.Errorf("%w: %s refers to its rows", replica.ErrNeedsLoad, found.inUse)
		default:
			err = s.Tx.ExecAll(ctx, d.DeleteScope(s), c.Insert)
		}
		if err != nil {
			return err
		}
		return s.Tx.ExecAll(ctx, "DROP TABLE "+s.Staged)
	})
}

// replaceRows alters the table and copies the rows into it.
func (s swap) replaceRows(ctx context.Context) error {
	found, err := s.findReferences(ctx, s.Tx, s.Table)
	if err != nil {
		return err
	}

	// The rows stay for now if copyRows has to save the values in a user's own columns.
	hasOwnColumns := s.KeepsOwnColumns(s.Step) && len(s.OwnColumns(fullschema.ColumnNames(s.Present.Description))) > 0
	if found.inUse == nil && !hasOwnColumns {
		if err := s.Tx.ExecAll(ctx, "DELETE FROM "+s.Live); err != nil {
			return err
		}
	}

	if err := s.alterLikeStaged(ctx, found); err != nil && found.inUse != nil {
		return s.BlockedByForeignKey(found.inUse.String(), err)
	} else if err != nil {
		return err
	}
	if err := s.copyRows(ctx, found); err != nil || found.inUse == nil {
		return err
	}

	for _, name := range s.KeptNotNull { // the kept rows had null in each retyped column until they were merged
		if err := s.Tx.ExecAll(ctx, "ALTER TABLE "+s.Live+" ALTER COLUMN "+s.Quote(name)+" SET NOT NULL"); err != nil {
			return err
		}
	}
	return nil
}

// alterLikeStaged gives the table the columns and the key of its staging table. The table has no rows by then,
// unless another table refers to them, or they have values of a user's own.
func (s swap) alterLikeStaged(ctx context.Context, found references) error {
	kept := slices.DeleteFunc(slices.Clone(s.Altered), func(a replica.Alteration) bool { return a.To == nil })
	losesAllColumns := len(s.Altered)-len(kept) == len(s.Present.Columns)
	if err := s.Tx.ExecAll(ctx, s.DropAndRename(s.Table, s.Altered)...); err != nil {
		return err
	}

	staged, err := s.Describe(ctx, s.Tx, s.OwnName("new", s.Table.Name))
	if err != nil {
		return err
	}
	present := &catalog.Table{Description: &sqldb.Table{}}
	if !losesAllColumns { // Describe would take it for a missing table
		if present, err = s.Describe(ctx, s.Tx, s.NameOf(s.Table)); err != nil {
			return err
		}
	}
	if err := s.useExactTypes(ctx, present, staged); err != nil {
		return err
	}

	statements, err := s.matchColumns(ctx, present, staged, found)
	if err != nil {
		return err
	}
	return s.Tx.ExecAll(ctx, statements...)
}

// matchColumns returns the statements that give a table the columns and the key of another. Columns that a user has
// added stay, and allow null.
func (s swap) matchColumns(ctx context.Context, present, staged *catalog.Table, found references) (statements []string, err error) {
	quote, alter := s.Quote, "ALTER TABLE "+s.Live+" "
	if len(s.Table.Key) == 0 && found.inUse != nil {
		return nil, errors.New("its new rows have no key")
	}

	hasOtherKey := !slices.Equal(present.Description.Key, staged.Description.Key)
	if hasOtherKey {
		constraints, err := sqldb.Texts(ctx, s.Tx, "SELECT conname FROM pg_constraint WHERE conrelid = $1::regclass AND contype = 'p'", s.Live)
		if err != nil {
			return nil, err
		}
		for _, name := range constraints {
			statements = append(statements, alter+"DROP CONSTRAINT "+quote(name[0]))
		}
	}

	for _, c := range present.Description.Columns {
		stays := slices.Contains(staged.Description.Key, c.Name) || slices.Contains(s.KeptNotNull, c.Name) && found.inUse == nil
		if !c.IsNullable && !c.IsAutoIncrement && !stays {
			statements = append(statements, alter+"ALTER COLUMN "+quote(c.Name)+" DROP NOT NULL")
		}
	}
	for _, c := range s.Table.Columns {
		if s.Table.IsFull {
			c.Native = staged.Columns[c.Name].Declaration
		}
		switch was := present.Columns[c.Name]; {
		case was == nil:
			statements = append(statements, alter+"ADD COLUMN "+quote(c.Name)+" "+c.Native)
			if c.Role == replica.RoleHash {
				statements = append(statements, s.IndexOnHashes(s.Table)...)
			}
		case was.Declaration != staged.Columns[c.Name].Declaration:
			value := "NULL"
			if c.IsKey && found.inUse != nil {
				value = quote(c.Name) + "::text::" + c.Native
			}
			statements = append(statements, alter+"ALTER COLUMN "+quote(c.Name)+" TYPE "+c.Native+" USING "+value)
		}
	}

	if hasOtherKey && len(s.Table.Key) > 0 {
		statements = append(statements, alter+"ADD "+s.PrimaryKey(s.Table))
	}
	return statements, nil
}

// copyRows replaces the rows of a table that has all columns of its staging table, and drops that.
func (s swap) copyRows(ctx context.Context, found references) error {
	c, err := s.NewRowCopy(ctx, s.Swap)
	if err != nil {
		return err
	}
	if found.inUse != nil {
		if err := s.mergeRows(ctx, c); err != nil {
			return s.RejectingRows(err)
		}
		return s.Tx.ExecAll(ctx, "DROP TABLE "+s.Staged)
	}

	r, err := s.NewReplacement(ctx, s.Swap, c)
	if err != nil {
		return err
	}

	// The server checks foreign keys after each statement, and a kept row may refer to a new one. So both are one INSERT.
	if r.Saved != "" {
		r.Save = []string{"LOCK TABLE " + s.Live + " IN EXCLUSIVE MODE", r.Save[0], "ANALYZE " + r.Saved}
		r.Inserts = []string{"WITH " + store.OwnPrefix + "kept AS (" + r.Inserts[0] + ") " + r.Inserts[1]}
	}
	return s.RejectingRows(s.Tx.ExecAll(ctx, slices.Concat(r.Create, r.Rows(), r.Drop)...))
}

// renameableQuery selects a row if the staging table $2 has at least $3 bytes, and the table $1 has only indexes and
// grants of a user.
const renameableQuery = `
SELECT 'yes' FROM pg_class t JOIN pg_namespace s ON s.oid = t.relnamespace, pg_class n
WHERE t.oid = $1::regclass AND n.oid = $2::regclass AND pg_table_size(n.oid) >= $3
	AND (t.relkind, t.relowner, t.relam, t.reltablespace, t.relpersistence, t.relreplident, t.relrowsecurity, t.relforcerowsecurity)
		= (n.relkind, n.relowner, n.relam, n.reltablespace, n.relpersistence, n.relreplident, false, false)
	AND t.reloptions IS NULL
	AND NOT EXISTS (SELECT FROM aclexplode(t.relacl) WHERE grantor <> t.relowner)
	AND NOT EXISTS (SELECT FROM pg_inherits WHERE inhrelid = t.oid)
	AND NOT EXISTS (SELECT FROM pg_seclabel WHERE objoid = t.oid)
	AND NOT EXISTS (SELECT FROM pg_description WHERE objoid = t.oid)
	AND NOT EXISTS (SELECT FROM pg_publication_tables WHERE schemaname = s.nspname AND tablename = t.relname)
	AND NOT EXISTS (
		SELECT FROM pg_attribute a JOIN pg_type y ON y.oid = a.atttypid WHERE attrelid = t.oid AND attnum > 0 AND NOT attisdropped
			AND (attacl IS NOT NULL OR attoptions::text LIKE '%n_distinct%' OR attstattarget >= 0
				OR attstorage <> typstorage OR attcollation <> typcollation))
	AND NOT EXISTS (
		SELECT FROM pg_index JOIN pg_class i ON i.oid = indexrelid WHERE indrelid = t.oid
			AND (indisclustered OR NOT indisvalid OR i.reltablespace <> t.reltablespace
				OR obj_description(i.oid, 'pg_class') IS NOT NULL))
	AND NOT EXISTS (
		SELECT FROM pg_depend WHERE refclassid = 'pg_class'::regclass AND refobjid = t.oid AND deptype <> 'i'
			AND NOT (classid = 'pg_class'::regclass AND objid IN (SELECT indexrelid FROM pg_index WHERE indrelid = t.oid))
			AND NOT (classid = 'pg_constraint'::regclass
				AND objid IN (SELECT oid FROM pg_constraint WHERE conrelid = t.oid AND contype IN ('p', 'n'))))`

// indexesQuery selects for each index of a table its name, its kind, and the part of its definition that follows the
// table's name.
const indexesQuery = `
SELECT i.relname, CASE WHEN indisprimary THEN 'PRIMARY' ELSE kind END,
	substr(pg_get_indexdef(i.oid), length(format('CREATE %sINDEX %I ON %I.%I ', kind, i.relname, s.nspname, t.relname)))
FROM pg_index JOIN pg_class i ON i.oid = indexrelid JOIN pg_class t ON t.oid = indrelid
	JOIN pg_namespace s ON s.oid = t.relnamespace,
	LATERAL (SELECT CASE WHEN indisunique THEN 'UNIQUE ' ELSE '' END) AS k (kind)
WHERE indrelid = $1::regclass`

// rename reports whether it has replaced the table by its staging table.
func (s swap) rename(ctx context.Context) (bool, error) {
	if isAllowed, err := s.mayRename(ctx); !isAllowed {
		return false, err
	}

	indexes, err := sqldb.Texts(ctx, s.Tx, indexesQuery, s.Live)
	if err != nil {
		return false, err
	}
	isOfHashes := func(index []string) bool { return strings.HasPrefix(index[0], store.OwnPrefix) && index[1] == "" }
	indexes = slices.DeleteFunc(indexes, isOfHashes)
	if len(s.Altered) > 0 && slices.ContainsFunc(indexes, func(index []string) bool { return index[1] != "PRIMARY" }) {
		return false, nil // the definitions of the user's indexes name the old columns
	}
	renames, err := s.copyIndexes(ctx, indexes)
	if err != nil {
		return false, err
	}

	// New readers queue behind the lock, so it must not wait for long.
	if err := s.Tx.ExecAll(ctx, "SET LOCAL lock_timeout = '2s'", "LOCK TABLE "+s.Live+" IN ACCESS EXCLUSIVE MODE"); err != nil {
		return false, err
	}
	if isAllowed, err := s.mayRename(ctx); !isAllowed { // building the indexes may have taken hours, in which a user may have added something
		return false, err
	}
	if err := execSelected(ctx, s.Tx, grantsQuery, s.Live, s.Staged); err != nil {
		return false, err
	}

	replace := []string{"DROP TABLE " + s.Live, "ALTER TABLE " + s.Staged + " RENAME TO " + s.Quote(s.Table.Name.Table)}
	return true, s.Tx.ExecAll(ctx, append(replace, renames...)...)
}

// mayRename reports whether a rename is worth it, and loses nothing that a user has added. If so, it has locked the table
// against new indexes, columns and triggers.
func (s swap) mayRename(ctx context.Context) (bool, error) {
	isOfUser := func(c sqldb.Column) bool {
		return !slices.ContainsFunc(s.From.Columns, func(own replica.Column) bool { return own.Name == c.Name })
	}
	if s.From == nil || slices.ContainsFunc(s.Present.Description.Columns, isOfUser) {
		return false, nil
	}

	found, err := sqldb.Texts(ctx, s.Tx, renameableQuery, s.Live, s.Staged, s.MinRenamedBytes)
	if err != nil || len(found) == 0 {
		return false, err
	}
	err = s.Tx.ExecAll(ctx, "LOCK TABLE "+s.Live+" IN SHARE ROW EXCLUSIVE MODE", "LOCK TABLE "+s.Staged+" IN ACCESS EXCLUSIVE MODE")
	return err == nil, err
}

// copyIndexes gives the staging table some indexes from indexesQuery. It returns the statements that later give them
// their names.
func (s swap) copyIndexes(ctx context.Context, indexes [][]string) (renames []string, err error) {
	own, err := sqldb.Texts(ctx, s.Tx, indexesQuery, s.Staged)
	if err != nil {
		return nil, err
	}

	for _, index := range indexes {
		name, kind, definition, copied := index[0], index[1], index[2], store.NewIndexName()
		if kind != "PRIMARY" {
			err = s.Tx.ExecAll(ctx, "CREATE "+kind+"INDEX "+copied+" ON "+s.Staged+definition)
		} else if at := slices.IndexFunc(own, func(index []string) bool { return index[1] == kind }); at >= 0 {
			copied = own[at][0]
		}
		if err != nil {
			return nil, err
		}

		quoted := s.QuoteTable(sqldb.TableName{Schema: s.Table.Name.Namespace, Table: copied})
		renames = append(renames, "ALTER INDEX "+quoted+" RENAME TO "+s.Quote(name))
	}
	return renames, nil
}

// grantsQuery selects the statements that give the staging table $2 exactly the grants of the table $1.
const grantsQuery = `
SELECT CASE WHEN c.oid = $2::regclass THEN format('REVOKE ALL ON %s FROM %s', $2::regclass, who)
	ELSE format('GRANT %s ON %s TO %s%s', privilege_type, $2::regclass, who,
		CASE WHEN is_grantable THEN ' WITH GRANT OPTION' END) END
FROM pg_class c, aclexplode(c.relacl),
	LATERAL (SELECT CASE grantee WHEN 0 THEN 'PUBLIC' ELSE grantee::regrole::text END) AS g (who)
WHERE c.oid IN ($1::regclass, $2::regclass) AND grantee <> c.relowner ORDER BY c.oid = $1::regclass`

// execSelected runs the statements that a query selects.
func execSelected(ctx context.Context, tx *batches.Transaction, query string, args ...any) error {
	statements, err := sqldb.List(ctx, tx, query, args...)
	if err != nil {
		return err
	}
	return tx.ExecAll(ctx, statements...)
}

// Users may add foreign keys to replicas. A resync or a truncation must not set off their cascades, which would remove
// or change the rows of other tables. An ordinary user can't turn foreign keys off. So a resync keeps the rows that the
// source still has, and waits while another table refers to one of the others.

// reference is a foreign key that refers to a replica.
type reference struct {
	name    string
	child   string // in quotes
	match   string // the condition for a row c of the child that refers to a row t
	isOfOwn bool   // the table refers to itself
}

func (k reference) String() string { return "the foreign key " + k.name + " of table " + k.child }

const referencesQuery = `
SELECT conname, conrelid::regclass::text, (conrelid = confrelid)::text, (
	SELECT string_agg(format('c.%I = t.%I', c.attname, t.attname), ' AND ') FROM unnest(conkey, confkey) AS k (child, parent)
	JOIN pg_attribute c ON c.attrelid = conrelid AND c.attnum = k.child
	JOIN pg_attribute t ON t.attrelid = confrelid AND t.attnum = k.parent)
FROM pg_constraint WHERE contype = 'f' AND confrelid = $1::regclass AND conparentid = 0 ORDER BY conname`

// readReferences returns the foreign keys that refer to a table, whose name is in quotes.
func readReferences(ctx context.Context, tx *batches.Transaction, parent string) (all []reference, err error) {
	rows, err := sqldb.Texts(ctx, tx, referencesQuery, parent)
	for _, row := range rows {
		all = append(all, reference{name: row[0], child: row[1], isOfOwn: row[2] == "true", match: row[3]})
	}
	return all, err
}

// firstInUse returns a foreign key by which another table refers to one of the rows t that a clause WHERE selects, or nil.
func firstInUse(ctx context.Context, tx *batches.Transaction, all []reference, parent, where string) (*reference, error) {
	for _, key := range all {
		if key.isOfOwn {
			continue
		}
		if isUsed, err := sqldb.HasRows(ctx, tx, "FROM "+parent+" t JOIN "+key.child+" c ON "+key.match+where); isUsed || err != nil {
			return &key, err
		}
	}
	return nil, nil
}

// references says how other rows depend on a table.
type references struct {
	exist bool       // there are foreign keys
	inUse *reference // one by which a row of another table refers to it, or nil
}

// findReferences returns the foreign keys that refer to a table. No further row can refer to the table
// until the transaction ends.
func (d *Dialect) findReferences(ctx context.Context, tx *batches.Transaction, t *replica.Table) (found references, err error) {
	all, err := readReferences(ctx, tx, d.Quoted(t))
	if err != nil || len(all) == 0 {
		return found, err
	}

	if d.SchemaServer().TurnsOffForeignKeys {
		return references{exist: true}, nil
	}

	// With row_security off, a query fails if a policy hides rows. It could otherwise miss a row that refers to the table,
	// which a cascade would then remove. Constraints are checked at once, since a pending check would block ALTER TABLE.
	err = tx.ExecAll(ctx, "LOCK TABLE "+d.Quoted(t)+" IN EXCLUSIVE MODE", "SET LOCAL row_security = off", "SET CONSTRAINTS ALL IMMEDIATE")
	if err != nil {
		return found, err
	}

	inUse, err := firstInUse(ctx, tx, all, d.Quoted(t), "")
	return references{exist: true, inUse: inUse}, err
}

// mergeRows gives a table the rows of its staging table, and deletes only those that the staging table lacks.
func (s swap) mergeRows(ctx context.Context, c store.RowCopy) error {
	all, err := readReferences(ctx, s.Tx, s.Live)
	if err != nil {
		return err
	}

	isGone := " WHERE NOT EXISTS (SELECT FROM " + s.Staged + " n WHERE " + strings.Join(c.KeyMatches, " AND ") + ")"
	isGone += s.AndInScope(s.Step, "t.")
	if key, err := firstInUse(ctx, s.Tx, all, s.Live, isGone); err != nil {
		return err
	} else if key != nil {
		return &replica.BlockedError{Err: fmt.Errorf("%w: the source no longer has rows that %s refers to. Remove the rows "+
			"that refer to them, or drop the foreign key", replica.ErrPending, key)}
	}

	action := "NOTHING"
	if len(c.Guards) > 0 && len(c.Assignments) == 0 {
		c.Assignments = []string{c.Key[0] + " = excluded." + c.Key[0]}
	}
	if len(c.Assignments) > 0 {
		action = "UPDATE SET " + strings.Join(c.Assignments, ", ")
	}
	if len(c.Guards) > 0 {
		action += " WHERE " + strings.Join(c.Guards, " AND ")
	}
	statements := []string{
		"DELETE FROM " + s.Live + " t" + isGone, // deleting first frees the values that new rows need in a unique index
		c.Insert + " ON CONFLICT (" + strings.Join(c.Key, ", ") + ") DO " + action,
	}
	if slices.ContainsFunc(all, func(k reference) bool { return k.isOfOwn }) { // rows that stay must stop referring to deleted ones first, or a cascade removes them
		slices.Reverse(statements)
	}
	return s.Tx.ExecAll(ctx, statements...)
}

func (d *Dialect) DropReplacedForeignKeys(ctx context.Context, s *dialect.Swap) error {
	const query = `
SELECT nspname, relname, conname FROM pg_constraint JOIN pg_class c ON c.oid = conrelid JOIN pg_namespace n ON n.oid = relnamespace
WHERE contype = 'f' AND conparentid = 0 AND $1::regclass IN (conrelid, confrelid)`

	links, err := sqldb.Texts(ctx, s.Tx, query, s.Live)
	if err != nil {
		return err
	}
	return d.DropIfStaged(ctx, s.Tx, links, "DROP CONSTRAINT IF EXISTS")
}
