package sqltarget

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/go-sql-driver/mysql"

	"github.com/penstockio/penstock/connect-api/replica"
	"github.com/penstockio/penstock/connectors/jdbc/internal/batches"
	"github.com/penstockio/penstock/connectors/jdbc/internal/catalog"
	"github.com/penstockio/penstock/connectors/jdbc/internal/cells"
	"github.com/penstockio/penstock/connectors/jdbc/internal/lockstep"
	"github.com/penstockio/penstock/connectors/jdbc/internal/sqldb"
	"github.com/penstockio/penstock/connectors/jdbc/internal/sqltarget/fullschema"
	"github.com/penstockio/penstock/connectors/jdbc/internal/sqltarget/store"
)

// freeName renames the index of a replica's primary key in PostgreSQL if it has the name that a table needs, such as orders_pkey.
func (r *Target) freeName(ctx context.Context, tx *batches.Transaction, name replica.Name) error {
	if r.DB.Dialect != sqldb.PostgreSQL {
		return nil
	}

	quoted := r.DB.Dialect.QuoteTable(r.SQLName(name))
	query := "SELECT relname FROM pg_index JOIN pg_class ON oid = indrelid WHERE indexrelid = to_regclass($1) " +
		"AND indisprimary AND relname IN (SELECT name FROM " + r.StateTable(name) + " WHERE state NOT LIKE '%\"prepared\":true%')"
	indexes, err := sqldb.Texts(ctx, tx, query, quoted)
	if err != nil || len(indexes) == 0 {
		return err
	}
	return tx.ExecAll(ctx, "ALTER INDEX "+quoted+" RENAME TO "+store.NewIndexName())
}

func (r *Target) Create(ctx context.Context, s *replica.Step) error {
	if err := r.ReadServer(ctx); err != nil {
		return err
	}
	if err := r.PrepareNamespaceOnce(ctx, s.Table.Name); err != nil {
		return err
	}

	if err := r.full.PrepareTypesFor(ctx, s); err != nil {
		return err
	}

	r.Cache.HasKey.Set(r.NameOf(s.Table), false)
	return r.InTransaction(ctx, func(tx *batches.Transaction) error {
		if !lockstep.IsMember(ctx) { // if somebody has dropped the namespace, a member fails and tries again alone
			if err := r.PrepareNamespace(ctx, tx, s.Table.Name); err != nil {
				return err
			}
		}
		if err := r.StoreState(ctx, tx, s); err != nil {
			return err
		}
		if err := r.full.TakeNameOfPartition(ctx, tx, s.Table.Name); err != nil {
			return err
		}
		if err := r.freeName(ctx, tx, s.Table.Name); err != nil {
			return err
		}
		return r.AllowingWidth(ctx, tx, s.Table, func() error { return r.full.CreateFor(ctx, tx, s, s.Table) })
	})
}

func (r *Target) Stage(ctx context.Context, s *replica.Step) error {
	if err := r.ReadServer(ctx); err != nil {
		return err
	}
	if s.State.Revision == 1 {
		if err := r.PrepareNamespaceOnce(ctx, s.Table.Name); err != nil {
			return err
		}
	}

	if err := r.full.PrepareTypesFor(ctx, s); err != nil {
		return err
	}
	if err := r.full.FollowComposites(ctx, s); err != nil {
		return err
	}

	return r.Define(ctx, s, func(tx *batches.Transaction) error {
		staged := s.Table
		if staged.IsPrepared {
			f, err := r.fit(ctx, tx, s)
			if err != nil {
				return err
			}
			if staged, err = f.stagingTable(ctx, tx); err != nil {
				return err
			}
		}

		if err := tx.ExecAll(ctx, "DROP TABLE IF EXISTS "+r.Quoted(s.Table)); err != nil {
			return err
		}
		return r.full.CreateFor(ctx, tx, s, staged)
	})
}

func (r *Target) Alter(ctx context.Context, s *replica.Step) error {
	if err := r.ReadServer(ctx); err != nil {
		return err
	}

	defaults, err := r.defaultsFor(s)
	if err != nil {
		return err
	}

	alterations, err := r.full.ClearForAlter(ctx, s)
	if err != nil {
		return err
	}

	d := r.DB.Dialect
	err = r.Define(ctx, s, func(tx *batches.Transaction) error {
		switch {
		case s.Table.IsPrepared:
			return r.alterPrepared(ctx, tx, s)
		case d.IsMySQL() && len(alterations) > 0:
			return r.alterInMySQL(ctx, tx, s, alterations, defaults)
		}

		alter := "ALTER TABLE " + r.Quoted(s.Table) + " "
		var drops, others []string
		for _, a := range alterations {
			switch {
			case a.To == nil:
				drops = append(drops, alter+"DROP COLUMN "+d.Quote(a.From.Name))
			case a.From == nil:
				others = append(others, alter+"ADD COLUMN "+r.DefineColumn(s.Table, a.To)+defaults[a.To.ID])
				if defaults[a.To.ID] != "" && d == sqldb.PostgreSQL {
					// Older rows keep the value, and the default can't block a later change of the type.
					others = append(others, alter+"ALTER COLUMN "+d.Quote(a.To.Name)+" DROP DEFAULT")
				}
			case a.From.Native != a.To.Native && d == sqldb.SQLite:
				return fmt.Errorf("%w: SQLite can't change the type of column %s", replica.ErrNeedsLoad, a.To.Name)
			case s.Retypes(a):
				name := d.Quote(a.To.Name)
				others = append(others, alter+"ALTER COLUMN "+name+" TYPE "+a.To.Native+" USING "+name+"::"+a.To.Native)
			}
		}
		return tx.ExecAll(ctx, slices.Concat(drops, r.renameColumns(s.Table, alterations), others)...)
	})
	return fullschema.UnlessTypeIsInTheWay(ctx, s, err)
}

// defaultsFor returns the clauses that give older rows the values of a step's fills, by the IDs of their columns.
func (r *Target) defaultsFor(s *replica.Step) (map[string]string, error) {
	clauses := map[string]string{}
	for c, v := range s.Fills() {
		constant, isExact := catalog.Constant(r.DB, cells.Declare(r.DB.Dialect, c.Name, c.Native), v)
		if !isExact {
			return nil, fmt.Errorf("%w: the value of the new column %s can't be a default", replica.ErrNeedsLoad, c.Name)
		}
		clauses[c.ID] = " DEFAULT " + constant
	}
	return clauses, nil
}

func (r *Target) alterInMySQL(
	ctx context.Context, tx *batches.Transaction, s *replica.Step, alterations []replica.Alteration, defaults map[string]string,
) error {
	t := s.Table
	if slices.ContainsFunc(alterations, func(a replica.Alteration) bool { return a.From != nil && a.From.IsKey }) {
		if present, err := r.Describe(ctx, tx, r.NameOf(t)); err != nil {
			return err
		} else if present.Columns[store.KeyHashColumn] != nil {
			return fmt.Errorf("%w: the hash of its key depends on the altered column", replica.ErrNeedsLoad)
		}
	}

	err := tx.ExecAll(ctx, r.alterMySQL(t, alterations, defaults))
	if err != nil && r.isAlteredAlready(ctx, tx, s) {
		return nil
	}

	mayNotFit := t.Columns[0].IsCompact || len(defaults) > 0
	if mayNotFit && store.IsBadValue(err) || len(defaults) > 0 && refusesDefault(err) {
		return fmt.Errorf("%w: %w", replica.ErrNeedsLoad, err)
	}
	return err
}

// isAlteredAlready reports whether a table with past rows has the new names of a step's columns, and none of the old
// ones. MySQL finishes an ALTER TABLE even if the task has stopped, and the next task then repeats the step. A mirror
// is loaded again instead.
//
// The names could also come from a user who has added a column by hand. So it reports false for a step that also
// changes a type, and unless the new columns have the types and the defaults that the step would give them.
func (r *Target) isAlteredAlready(ctx context.Context, tx *batches.Transaction, s *replica.Step) bool {
	if s.Table.ColumnWith(replica.RoleOp) == nil && s.Table.ColumnWith(replica.RoleDeleted) == nil {
		return false
	}
	if s.Table.IsFull || slices.ContainsFunc(s.Alterations(), s.Retypes) {
		return false
	}

	present, err := r.DB.Describe(ctx, tx, r.NameOf(s.Table))
	if err != nil || present == nil || r.compareColumns(present, s.Table, s.Table.Columns) != nil {
		return false
	}
	for c := range s.Fills() {
		if !present.Column(c.Name).HasDefault {
			return false
		}
	}

	has := func(t *replica.Table, name string) bool {
		return slices.ContainsFunc(t.Columns, func(c replica.Column) bool { return strings.EqualFold(c.Name, name) })
	}
	changesNames := false
	for _, c := range slices.Concat(s.From.Columns, s.Table.Columns) {
		if has(s.Table, c.Name) != (present.Column(c.Name) != nil) {
			return false
		}
		changesNames = changesNames || has(s.From, c.Name) != has(s.Table, c.Name)
	}
	return changesNames
}

// refusesDefault reports whether a server may not allow a column's default, as MySQL before 8.0.13 does for texts.
func refusesDefault(err error) bool {
	const syntax, invalidDefault, textWithDefault, notSupported, unsafeToLog = 1064, 1067, 1101, 1235, 1674
	e, isOfMySQL := errors.AsType[*mysql.MySQLError](err)
	return isOfMySQL && slices.Contains([]uint16{syntax, invalidDefault, textWithDefault, notSupported, unsafeToLog}, e.Number)
}

// alterMySQL returns one statement for all alterations, in which columns may swap their names.
func (r *Target) alterMySQL(t *replica.Table, alterations []replica.Alteration, defaults map[string]string) string {
	var clauses []string
	for _, a := range alterations {
		switch {
		case a.To == nil:
			clauses = append(clauses, "DROP COLUMN "+r.DB.Dialect.Quote(a.From.Name))
		case a.From == nil:
			clauses = append(clauses, "ADD COLUMN "+r.DefineColumn(t, a.To)+defaults[a.To.ID])
		default:
			clauses = append(clauses, "CHANGE COLUMN "+r.DB.Dialect.Quote(a.From.Name)+" "+r.DefineColumn(t, a.To))
		}
	}
	return "ALTER TABLE " + r.Quoted(t) + " " + strings.Join(clauses, ", ")
}

// renameColumns returns statements for PostgreSQL or SQLite. Each column first gets a name that is free.
func (r *Target) renameColumns(t *replica.Table, alterations []replica.Alteration) []string {
	quote, rename := r.DB.Dialect.Quote, "ALTER TABLE "+r.Quoted(t)+" RENAME COLUMN "
	var away, back []string
	for _, a := range alterations {
		if a.From != nil && a.To != nil && a.From.Name != a.To.Name {
			free := quote(store.OwnPrefix + a.To.ID)
			away, back = append(away, rename+quote(a.From.Name)+" TO "+free), append(back, rename+free+" TO "+quote(a.To.Name))
		}
	}
	return append(away, back...)
}

func (r *Target) Rename(ctx context.Context, s *replica.Step) error {
	d, from, to := r.DB.Dialect, s.From.Name, s.Table.Name
	statements := []string{"DROP TABLE IF EXISTS " + d.QuoteTable(r.OwnName("new", from))}
	switch {
	case d.IsMySQL():
		statements = append(statements, "RENAME TABLE "+r.Quoted(s.From)+" TO "+r.Quoted(s.Table))
	case from.Namespace == to.Namespace:
		statements = append(statements, "ALTER TABLE "+r.Quoted(s.From)+" RENAME TO "+d.Quote(to.Table))
	default: // either name may be taken in the other schema
		free := r.OwnName("old", from)
		moved := sqldb.TableName{Schema: to.Namespace, Table: free.Table}
		statements = append(statements,
			"ALTER TABLE "+r.Quoted(s.From)+" RENAME TO "+d.Quote(free.Table),
			"ALTER TABLE "+d.QuoteTable(free)+" SET SCHEMA "+d.Quote(to.Namespace),
			"ALTER TABLE "+d.QuoteTable(moved)+" RENAME TO "+d.Quote(to.Table))
	}

	r.Cache.Layouts.Clear()
	r.Cache.HasKey.Set(r.NameOf(s.Table), false)
	return r.InTransaction(ctx, func(tx *batches.Transaction) error {
		for _, step := range []func() error{
			func() error { return r.PrepareNamespace(ctx, tx, to) },
			func() error { return r.freeName(ctx, tx, to) },
			func() error { return r.CheckRevision(ctx, tx, from, s.State) },
			func() error { return r.ForgetRanges(ctx, tx, from) },
			func() error { return r.full.MoveRecord(ctx, tx, from, to) },
			func() error { return r.DeleteState(ctx, tx, to) },
			func() error { return r.InsertState(ctx, tx, to, s.State) },
			func() error { return tx.ExecAll(ctx, statements...) },
		} {
			if err := step(); err != nil {
				return err
			}
		}
		return r.DeleteState(ctx, tx, from)
	})
}
