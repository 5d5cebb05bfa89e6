package sqltarget

import (
	"context"
	"fmt"
	"slices"
	"strings"

	"github.com/penstockio/penstock/connect-api/replica"
	"github.com/penstockio/penstock/connectors/jdbc/internal/batches"
	"github.com/penstockio/penstock/connectors/jdbc/internal/sqldb"
	"github.com/penstockio/penstock/connectors/jdbc/internal/sqltarget/store"
)

// Users may add foreign keys to replicas. A resync or a truncation must not set off their cascades, which would remove or change
// the rows of other tables. MySQL and SQLite let any session turn foreign keys off. PostgreSQL does not, so there a resync keeps the
// rows that the source still has, and waits while another table refers to one of the others.

// reference is a foreign key of PostgreSQL that refers to a replica.
type reference struct {
	name    string
	child   string // in quotes
	match   string // the condition for a row c of the child that refers to a row t
	isOfOwn bool   // the table refers to itself
}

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
		if isUsed, err := store.HasRows(ctx, tx, "FROM "+parent+" t JOIN "+key.child+" c ON "+key.match+where); isUsed || err != nil {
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

// findReferences returns the foreign keys that refer to a table of PostgreSQL, and none for other databases. No further row can refer to
// the table until the transaction ends.
func (r *Target) findReferences(ctx context.Context, tx *batches.Transaction, t *replica.Table) (found references, err error) {
	if r.DB.Dialect != sqldb.PostgreSQL {
		return found, nil
	}
	all, err := readReferences(ctx, tx, r.Quoted(t))
	if err != nil || len(all) == 0 {
		return found, err
	}

	if r.HasFullSchema && r.SchemaServer().TurnsOffForeignKeys {
		return references{exist: true}, nil
	}

	// Without row_security, a query fails instead of leaving out hidden rows. A deferred check would keep the table from being altered.
	err = tx.ExecAll(ctx, "LOCK TABLE "+r.Quoted(t)+" IN EXCLUSIVE MODE", "SET LOCAL row_security = off", "SET CONSTRAINTS ALL IMMEDIATE")
	if err != nil {
		return found, err
	}

	inUse, err := firstInUse(ctx, tx, all, r.Quoted(t), "")
	return references{exist: true, inUse: inUse}, err
}

func (k reference) String() string { return "the foreign key " + k.name + " of table " + k.child }

// mergeRows gives a table of PostgreSQL the rows of its staging table, and deletes only those that the staging table lacks.
func (s swap) mergeRows(ctx context.Context, c rowCopy) error {
	all, err := readReferences(ctx, s.tx, s.live)
	if err != nil {
		return err
	}

	isGone := " WHERE NOT EXISTS (SELECT FROM " + s.staged + " n WHERE " + strings.Join(c.keyMatches, " AND ") + ")"
	isGone += s.andInScope(s.Step, "t.")
	if key, err := firstInUse(ctx, s.tx, all, s.live, isGone); err != nil {
		return err
	} else if key != nil {
		return &replica.BlockedError{Err: fmt.Errorf("%w: the source no longer has rows that %s refers to. Remove the rows "+
			"that refer to them, or drop the foreign key", replica.ErrPending, key)}
	}

	action := "NOTHING"
	if len(c.guards) > 0 && len(c.assignments) == 0 {
		c.assignments = []string{c.key[0] + " = excluded." + c.key[0]}
	}
	if len(c.assignments) > 0 {
		action = "UPDATE SET " + strings.Join(c.assignments, ", ")
	}
	if len(c.guards) > 0 {
		action += " WHERE " + strings.Join(c.guards, " AND ")
	}
	statements := []string{
		"DELETE FROM " + s.live + " t" + isGone, // first, since that may free values for a unique index
		s.insert(c) + " ON CONFLICT (" + strings.Join(c.key, ", ") + ") DO " + action,
	}
	if slices.ContainsFunc(all, func(k reference) bool { return k.isOfOwn }) { // a cascade would reach rows that stay
		slices.Reverse(statements)
	}
	return s.tx.ExecAll(ctx, statements...)
}

// truncateInPostgreSQL removes all rows of a table, unless another table refers to one. A resync then finds out which rows
// have to go, by which time the other table has usually followed.
func (r *Target) truncateInPostgreSQL(ctx context.Context, tx *batches.Transaction, t *replica.Table) error {
	switch found, err := r.findReferences(ctx, tx, t); {
	case err != nil:
		return err
	case found.inUse != nil:
		return fmt.Errorf("%w: the source has truncated it, and %s refers to its rows", replica.ErrNeedsLoad, found.inUse)
	case found.exist: // they rule out TRUNCATE
		return tx.ExecAll(ctx, "DELETE FROM "+r.Quoted(t))
	}
	return tx.ExecAll(ctx, "TRUNCATE "+r.Quoted(t))
}

const mySQLForeignKeysQuery = `
SELECT CONCAT('the foreign key ', constraint_name, ' of table ', table_name) FROM information_schema.referential_constraints
WHERE unique_constraint_schema = COALESCE(NULLIF(?, ''), DATABASE()) AND referenced_table_name = ?
	OR constraint_schema = COALESCE(NULLIF(?, ''), DATABASE()) AND table_name = ?
ORDER BY 1`

// foreignKeysInMySQL describes the foreign keys from and to a table.
func foreignKeysInMySQL(ctx context.Context, tx *batches.Transaction, name replica.Name) ([]string, error) {
	rows, err := sqldb.Texts(ctx, tx, mySQLForeignKeysQuery, name.Namespace, name.Table, name.Namespace, name.Table)
	return slices.Concat(rows...), err
}

// withoutForeignKeys runs statements that neither check foreign keys nor set off cascades, except in PostgreSQL. In SQLite that holds for
// all of [store.Store.Define].
func (r *Target) withoutForeignKeys(ctx context.Context, tx *batches.Transaction, statements ...string) error {
	if r.DB.Dialect.IsMySQL() {
		restore, err := store.TurnOff(ctx, tx, "foreign_key_checks")
		if err != nil {
			return err
		}
		defer restore()
	}
	return tx.ExecAll(ctx, statements...)
}
