package sink

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/penstockio/penstock/connect-api/replica"
	"github.com/penstockio/penstock/connectors/jdbc/internal/sqldb"
	"github.com/penstockio/penstock/connectors/jdbc/sink/internal/batches"
	"github.com/penstockio/penstock/connectors/jdbc/sink/internal/catalog"
)

// swap is the replacement of a table by its staging table.
type swap struct {
	*replicaTarget
	*replica.Step
	tx           *batches.Transaction
	live, staged string // in quotes
	columns      int    // that the table has

	// alterations are those of the step whose old columns exist.
	alterations []replica.Alteration
}

func (r *replicaTarget) Swap(ctx context.Context, step *replica.Step) error {
	return r.define(ctx, step, func(tx *batches.Transaction) error {
		d := r.db.Dialect
		present, err := r.describe(ctx, tx, r.nameOf(step.Table))
		if err != nil {
			return err
		}
		if present.Description.IsView {
			return &replica.BlockedError{Err: fmt.Errorf("%s is a view, which can't be adopted. Drop it", present.Name)}
		}

		s := swap{replicaTarget: r, Step: step, tx: tx, columns: len(present.Columns)}
		s.live, s.staged = r.quoted(step.Table), d.QuoteTable(r.ownName("new", step.Table.Name))
		if step.From != nil {
			isGone := func(a replica.Alteration) bool { return a.From == nil || present.Columns[a.From.Name] == nil }
			s.alterations = slices.DeleteFunc(step.Alterations(), isGone)
		}

		switch {
		case d == sqldb.PostgreSQL:
			return s.replaceRows(ctx)
		case d.IsMySQL():
			return s.renameInMySQL(ctx)
		}
		return s.renameInSQLite(ctx)
	})
}

// replaceRows alters the table and copies the rows into it. Views of PostgreSQL would follow a rename.
func (s swap) replaceRows(ctx context.Context) error {
	quote, alter := s.db.Dialect.Quote, "ALTER TABLE "+s.live+" "
	statements := []string{"DELETE FROM " + s.live}
	for _, a := range s.alterations {
		if a.To == nil {
			statements = append(statements, alter+"DROP COLUMN "+quote(a.From.Name))
		}
	}
	losesAllColumns := len(statements)-1 == s.columns
	if err := s.tx.ExecAll(ctx, append(statements, s.renameColumns(s.Table, s.alterations)...)...); err != nil {
		return err
	}

	staged, err := s.describe(ctx, s.tx, s.ownName("new", s.Table.Name))
	if err != nil {
		return err
	}
	present := &catalog.Table{Description: &sqldb.Table{}}
	if !losesAllColumns { // describe would take it for a missing table
		if present, err = s.describe(ctx, s.tx, s.nameOf(s.Table)); err != nil {
			return err
		}
	}
	if statements, err = s.matchColumns(ctx, present, staged); err != nil {
		return err
	}

	var names []string
	for _, c := range s.Table.Columns {
		names = append(names, quote(c.Name))
	}
	list := strings.Join(names, ", ")
	copyRows := "INSERT INTO " + s.live + " (" + list + ") OVERRIDING SYSTEM VALUE SELECT " + list + " FROM " + s.staged
	return s.tx.ExecAll(ctx, append(statements, copyRows, "DROP TABLE "+s.staged)...)
}

// matchColumns returns the statements that give an empty table of PostgreSQL the columns and the key of another. Columns that a user has
// added stay, and allow null.
func (s swap) matchColumns(ctx context.Context, present, staged *catalog.Table) (statements []string, err error) {
	quote, alter := s.db.Dialect.Quote, "ALTER TABLE "+s.live+" "
	hasOtherKey := !slices.Equal(present.Description.Key, staged.Description.Key)
	if hasOtherKey {
		constraints, err := sqldb.Texts(ctx, s.tx, "SELECT conname FROM pg_constraint WHERE conrelid = $1::regclass AND contype = 'p'", s.live)
		if err != nil {
			return nil, err
		}
		for _, name := range constraints {
			statements = append(statements, alter+"DROP CONSTRAINT "+quote(name[0]))
		}
	}

	for _, c := range present.Description.Columns {
		if !c.IsNullable && !c.IsAutoIncrement && !slices.Contains(staged.Description.Key, c.Name) {
			statements = append(statements, alter+"ALTER COLUMN "+quote(c.Name)+" DROP NOT NULL")
		}
	}
	for _, c := range s.Table.Columns {
		switch was := present.Columns[c.Name]; {
		case was == nil:
			statements = append(statements, alter+"ADD COLUMN "+quote(c.Name)+" "+c.Native)
			if c.Role == replica.RoleHash {
				statements = append(statements, s.createHashIndex(s.Table))
			}
		case was.Declaration != staged.Columns[c.Name].Declaration:
			statements = append(statements, alter+"ALTER COLUMN "+quote(c.Name)+" TYPE "+c.Native+" USING NULL")
		}
	}

	if hasOtherKey {
		statements = append(statements, alter+"ADD "+s.primaryKey(s.Table))
	}
	return statements, nil
}

const mySQLIndexesQuery = `
SELECT index_name, IF(index_type IN ('FULLTEXT', 'SPATIAL'), index_type, IF(non_unique, '', 'UNIQUE')),
	COALESCE(column_name, ''), COALESCE(CONCAT('(', sub_part, ')'), ''), IF(collation = 'D', ' DESC', '')
FROM information_schema.statistics
WHERE table_schema = COALESCE(NULLIF(?, ''), DATABASE()) AND table_name = ? AND index_name NOT IN ('PRIMARY', '` + ownPrefix + `hash')
ORDER BY index_name, seq_in_index`

// renameInMySQL gives the staging table the indexes that a user has made, and then the name. Grants and views go by names there.
func (s swap) renameInMySQL(ctx context.Context) error {
	d := s.db.Dialect
	parts, err := sqldb.Texts(ctx, s.tx, mySQLIndexesQuery, s.Table.Name.Namespace, s.Table.Name.Table)
	if err != nil {
		return err
	}

	var columns, indexes []string
	for i, part := range parts {
		index, kind, column, prefix, order := part[0], part[1], part[2], part[3], part[4]
		if at := slices.IndexFunc(s.alterations, func(a replica.Alteration) bool { return a.From.Name == column }); at >= 0 {
			if column = ""; s.alterations[at].To != nil {
				column = s.alterations[at].To.Name
			}
		}

		if columns = append(columns, d.Quote(column)+prefix+order); i+1 == len(parts) || parts[i+1][0] != index {
			indexes = append(indexes, "CREATE "+kind+" INDEX "+d.Quote(index)+" ON "+s.staged+" ("+strings.Join(columns, ", ")+")")
			columns = nil
		}
	}
	if err := s.restore(ctx, indexes); err != nil {
		return err
	}

	old := d.QuoteTable(s.ownName("old", s.Table.Name))
	return s.tx.ExecAll(ctx, "DROP TABLE IF EXISTS "+old, "RENAME TABLE "+s.live+" TO "+old+", "+s.staged+" TO "+s.live, "DROP TABLE "+old)
}

// restore runs the statements that create a user's objects again. Those that need a column which has gone, or changed, go with it.
func (s swap) restore(ctx context.Context, statements []string) error {
	for _, statement := range statements {
		err := s.tx.ExecAll(ctx, statement)
		if class := sqldb.Classify(err); class == sqldb.Away || class == sqldb.Conflict || ctx.Err() != nil {
			return err
		}
	}
	return nil
}

const sqliteObjectsQuery = `
SELECT sql FROM sqlite_schema
WHERE tbl_name = ?1 COLLATE NOCASE AND type IN ('index', 'trigger') AND sql IS NOT NULL AND instr(name, '` + ownPrefix + `') <> 1`

// renameInSQLite replaces the table, and creates its indexes and triggers again. Views go by its name.
func (s swap) renameInSQLite(ctx context.Context) error {
	var freeNames []replica.Alteration // for those that are dropped
	for _, a := range s.alterations {
		if a.To == nil {
			a.To = &replica.Column{ID: a.From.ID, Name: ownPrefix + "dropped_" + a.From.ID}
			takesName := func(other replica.Alteration) bool {
				return other.To != nil && strings.EqualFold(other.To.Name, a.From.Name)
			}
			if slices.ContainsFunc(s.alterations, takesName) {
				freeNames = append(freeNames, a)
			}
		}
	}
	if err := s.tx.ExecAll(ctx, s.renameColumns(s.Table, append(freeNames, s.alterations...))...); err != nil { // in those objects too
		return err
	}

	objects, err := sqldb.Texts(ctx, s.tx, sqliteObjectsQuery, s.Table.Name.Table)
	if err != nil {
		return err
	}
	err = s.tx.ExecAll(ctx, "DROP TABLE "+s.live, "PRAGMA legacy_alter_table = ON", "ALTER TABLE "+s.staged+" RENAME TO "+s.live)
	if offErr := s.tx.ExecAll(ctx, "PRAGMA legacy_alter_table = OFF"); err != nil || offErr != nil {
		return errors.Join(err, offErr)
	}
	return s.restore(ctx, slices.Concat(objects...))
}
