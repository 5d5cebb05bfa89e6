package sqltarget

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/go-sql-driver/mysql"
	"github.com/jackc/pgx/v5/pgconn"

	"github.com/penstockio/penstock/connect-api/replica"
	"github.com/penstockio/penstock/connectors/jdbc/internal/batches"
	"github.com/penstockio/penstock/connectors/jdbc/internal/catalog"
	"github.com/penstockio/penstock/connectors/jdbc/internal/cells"
	"github.com/penstockio/penstock/connectors/jdbc/internal/sqldb"
	"github.com/penstockio/penstock/connectors/jdbc/internal/sqltarget/store"
)

// A file or a query can't declare a primary key or NOT NULL, so a table that a copy replaces keeps its own. The staging table gets
// them as soon as it is complete. Rows that break them thus fail the copy before any table is swapped. Only the catalog says
// what the staging table has got, and the swap gives the same to the table.

// constraintKeeper gives a staging table the constraints of its table.
type constraintKeeper struct {
	*Target
	tx              *batches.Transaction
	table           *replica.Table // the staging table, as it was created
	present, staged *catalog.Table
}

// KeepConstraints gives the staging table of a copy the primary key and the NOT NULL of the table that it will replace.
func (r *Target) KeepConstraints(ctx context.Context, t *replica.Table) error {
	if err := r.ReadServer(ctx); err != nil {
		return err
	}
	if isDeclared, err := r.getsSourceSchema(ctx, t.Name); isDeclared || err != nil {
		return err
	}

	defer r.Cache.Layouts.Clear()
	return r.InTransaction(ctx, func(tx *batches.Transaction) (err error) {
		k := constraintKeeper{Target: r, tx: tx, table: t}
		if k.present, err = r.Describe(ctx, tx, r.SQLName(t.Name)); err != nil {
			return err
		}
		if k.staged, err = r.Describe(ctx, tx, r.NameOf(t)); err != nil {
			return err
		}
		return k.run(ctx)
	})
}

// getsSourceSchema reports whether a table gets the constraints of its source after its swap.
func (r *Target) getsSourceSchema(ctx context.Context, name replica.Name) (bool, error) {
	if !r.HasFullSchema {
		return false, nil
	}
	record, err := r.full.ReadRecord(ctx, r.DB, name)
	return err == nil && record.Structure != nil && len(record.Structure.Columns) > 0, err
}

func (k constraintKeeper) run(ctx context.Context) error {
	if err := k.keepTypes(ctx); err != nil {
		return err
	}

	key := k.missingKey()
	required, err := k.missingNotNull(ctx, key)
	if err != nil || len(key)+len(required) == 0 {
		return err
	}

	if k.DB.Dialect == sqldb.SQLite {
		err = k.rebuild(ctx, key, required)
	} else {
		err = k.alter(ctx, key, required)
	}
	if class := sqldb.Classify(err); len(key) > 0 && (class == sqldb.Constraint || class == sqldb.BadValue) {
		return k.refusal("its primary key ("+strings.Join(key, ", ")+")", describeViolation(err))
	}
	return err
}

func (k constraintKeeper) refusal(constraint, cause string) error {
	return &replica.BlockedError{Err: fmt.Errorf("table %s keeps %s, which the new rows break: %.500s. Correct the rows, or "+
		"drop that constraint in the target", k.table.Name, constraint, cause)}
}

// describeViolation returns the words of the database, which name the key in PostgreSQL and MySQL.
func describeViolation(err error) string {
	if e, ok := errors.AsType[*pgconn.PgError](err); ok {
		return strings.TrimSuffix(cmp.Or(e.Detail, e.Message), ".")
	}
	if e, ok := errors.AsType[*mysql.MySQLError](err); ok {
		return e.Message
	}
	return "two of them have the same key"
}

// missingKey returns the table's primary key if the source has no key but all its columns, and the staging table lacks it.
func (k constraintKeeper) missingKey() (key []string) {
	id := k.table.ColumnWith(replica.RoleID)
	for _, name := range k.present.Description.Key {
		c := k.staged.Description.Column(name)
		if id == nil || c == nil || c.Name == id.Name {
			return nil
		}
		key = append(key, c.Name)
	}

	if slices.Equal(key, k.staged.Description.Key) {
		return nil
	}
	return key
}

// missingNotNull returns the columns of the staging table that have to become NOT NULL, among them those of a new key.
func (k constraintKeeper) missingNotNull(ctx context.Context, key []string) (required []string, _ error) {
	for _, c := range k.table.Columns {
		was, is := k.present.Description.Column(c.Name), k.staged.Description.Column(c.Name)
		if c.Role != "" || was == nil || is == nil || !is.IsNullable || was.IsNullable && !slices.Contains(key, c.Name) {
			continue
		}

		// A table of a database declares whether its columns allow null, and so it has the last word.
		isDeclared := k.table.ColumnWith(replica.RoleID) == nil && c.Type.SourceType() != ""
		switch hasNull, err := store.HasRows(ctx, k.tx, "FROM "+k.Quoted(k.table)+" WHERE "+k.DB.Dialect.Quote(c.Name)+" IS NULL"); {
		case err != nil:
			return nil, err
		case !hasNull:
			required = append(required, c.Name)
		case !isDeclared:
			return nil, k.refusal("the NOT NULL of column "+c.Name, "some have null there")
		}
	}
	return required, nil
}

// alter adds the constraints in PostgreSQL or MySQL. A key takes the place of the row numbers.
func (k constraintKeeper) alter(ctx context.Context, key, required []string) error {
	d, keyed := k.DB.Dialect, k.withKey(k.table, key)
	collations, err := catalog.Collations(ctx, k.tx, d, k.present.Name)
	if err != nil {
		return err
	}

	var clauses []string
	for i, c := range keyed.Columns {
		if !slices.Contains(required, c.Name) {
			continue
		}

		clause := "ALTER COLUMN " + d.Quote(c.Name) + " SET NOT NULL"
		if was := k.present.Columns[k.present.Description.Column(c.Name).Name]; d.IsMySQL() && c.IsKey && staysInKey(was, c) {
			clause = "MODIFY " + d.Quote(c.Name) + " " + k.typeLike(was, collations) + " NOT NULL"
		} else if d.IsMySQL() {
			clause = "MODIFY " + d.Quote(c.Name) + " " + k.NativeType(keyed, &keyed.Columns[i]) + " NOT NULL"
		}
		clauses = append(clauses, clause)
	}

	if len(key) > 0 {
		if id := k.table.ColumnWith(replica.RoleID); k.staged.Description.Column(id.Name) != nil {
			clauses = append(clauses, "DROP COLUMN "+d.Quote(id.Name))
		}
		clauses = append(clauses, "ADD "+k.PrimaryKey(keyed))
	}
	return k.tx.ExecAll(ctx, "ALTER TABLE "+k.Quoted(k.table)+" "+strings.Join(clauses, ", "))
}

// staysInKey reports whether a column of a kept key in MySQL also keeps its type. The collation of a text decides which keys are
// equal, and a foreign key allows no other integer type.
func staysInKey(was *cells.Column, c replica.Column) bool {
	isText := was.Type == "varchar" || was.Type == "char"
	return isText && c.Native == cells.KeyText || strings.Contains(was.Type, "int") && c.Type.Kind.IsInteger()
}

// rebuild adds the constraints in SQLite, which needs a new table for that. It leaves the row numbers out.
func (k constraintKeeper) rebuild(ctx context.Context, key, required []string) error {
	d, keyed := k.DB.Dialect, k.withKey(k.table, key)
	var names, parts []string
	for _, c := range keyed.Columns {
		if c.Role == replica.RoleID {
			continue
		}
		part := d.Quote(c.Name) + " " + c.Native
		if c.IsKey || slices.Contains(required, c.Name) {
			part += " NOT NULL"
		}
		names, parts = append(names, c.Name), append(parts, part)
	}
	if keyed.ColumnWith(replica.RoleID) == nil {
		parts = append(parts, k.PrimaryKey(keyed))
	}

	staged, rebuilt := k.Quoted(k.table), d.QuoteTable(k.OwnName("old", k.table.Name))
	err := k.tx.ExecAll(ctx,
		"DROP TABLE IF EXISTS "+rebuilt,
		"CREATE TABLE "+rebuilt+" ("+strings.Join(parts, ", ")+")",
		"INSERT INTO "+rebuilt+" SELECT "+k.ListOf("", names)+" FROM "+staged)
	if err != nil {
		return err
	}
	return replaceInSQLite(ctx, k.tx, staged, rebuilt)
}

// withKey returns a copy of a table in which some columns are the key instead of its row numbers. With none, the key stays.
func (r *Target) withKey(t *replica.Table, key []string) *replica.Table {
	keyed := *t
	keyed.Columns = slices.Clone(t.Columns)
	if len(key) == 0 {
		return &keyed
	}

	keyed.Columns = slices.DeleteFunc(keyed.Columns, func(c replica.Column) bool { return c.Role == replica.RoleID })
	keyed.Key = make([]int, len(key))
	for i := range keyed.Columns {
		c := &keyed.Columns[i]
		if place := slices.Index(key, c.Name); place >= 0 {
			c.IsKey, keyed.Key[place] = true, i
		}
		if c.IsKey && r.DB.Dialect.IsMySQL() && c.Conversion.To == "" {
			c.Native, _ = r.ColumnType(*c)
		}
	}
	return &keyed
}

// takeKeptConstraints makes the table of a swap describe the staging table as KeepConstraints has left it.
func (s *swap) takeKeptConstraints(ctx context.Context) error {
	staged, err := s.Describe(ctx, s.tx, s.OwnName("new", s.Table.Name))
	if err != nil {
		return err
	}

	var key []string
	if id := s.Table.ColumnWith(replica.RoleID); id != nil && staged.Description.Column(id.Name) == nil {
		key = staged.Description.Key
	}
	step := *s.Step
	step.Table = s.withKey(s.Table, key)
	s.Step = &step
	if len(key) == 0 && s.OmitsRowNumbers(s.Table) {
		s.Table.Columns, s.Table.Key = s.Table.Columns[:len(s.Table.Columns)-1], nil
	}

	for i := range step.Table.Columns {
		c := &step.Table.Columns[i]
		if is := staged.Description.Column(c.Name); c.IsKey || is == nil || is.IsNullable {
			continue
		}

		s.keptNotNull = append(s.keptNotNull, c.Name)
		if s.DB.Dialect.IsMySQL() {
			c.Native += " NOT NULL" // a column that gets another type is defined again
		}
	}
	return nil
}
