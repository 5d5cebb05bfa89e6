package sqltarget

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"strings"

	"github.com/penstockio/penstock/connect-api/replica"
	"github.com/penstockio/penstock/connectors/sql/internal/batches"
	"github.com/penstockio/penstock/connectors/sql/internal/catalog"
	"github.com/penstockio/penstock/connectors/sql/internal/sqldb"
	"github.com/penstockio/penstock/connectors/sql/internal/sqltarget/dialect"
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
	record, err := r.Full.ReadRecord(ctx, r.DB, name)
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

	c := dialect.Constraints{Staged: k.withKey(k.table, key), Present: k.present, Required: required}
	if len(key) > 0 {
		if id := k.table.ColumnWith(replica.RoleID); k.staged.Description.Column(id.Name) != nil {
			c.KeyClauses = append(c.KeyClauses, "DROP COLUMN "+k.Quote(id.Name))
		}
		c.KeyClauses = append(c.KeyClauses, "ADD "+k.PrimaryKey(c.Staged))
	}

	err = k.Dialect.AddConstraints(ctx, k.tx, c)
	if class := sqldb.Classify(err); len(key) > 0 && (class == sqldb.Constraint || class == sqldb.BadValue) {
		message, detail := k.Dialect.WordsOf(err)
		cause := cmp.Or(strings.TrimSuffix(detail, "."), message, "two of them have the same key")
		return k.refusal("its primary key ("+strings.Join(key, ", ")+")", cause)
	}
	return err
}

func (k constraintKeeper) refusal(constraint, cause string) error {
	return &replica.BlockedError{Err: fmt.Errorf("table %s keeps %s, which the new rows break: %.500s. Correct the rows, or "+
		"drop that constraint in the target", k.table.Name, constraint, cause)}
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
		switch hasNull, err := sqldb.HasRows(ctx, k.tx, "FROM "+k.Quoted(k.table)+" WHERE "+k.Quote(c.Name)+" IS NULL"); {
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
		if c.IsKey && c.Conversion.To == "" {
			c.Native = r.Dialect.KeyType(*c)
		}
	}
	return &keyed
}

// takeKeptConstraints makes the table of a swap describe the staging table as KeepConstraints has left it.
func (r *Target) takeKeptConstraints(ctx context.Context, s *dialect.Swap) error {
	staged, err := r.DescribeStaged(ctx, s)
	if err != nil {
		return err
	}

	var key []string
	if id := s.Table.ColumnWith(replica.RoleID); id != nil && staged.Description.Column(id.Name) == nil {
		key = staged.Description.Key
	}
	step := *s.Step
	step.Table = r.withKey(s.Table, key)
	s.Step = &step
	if len(key) == 0 && r.OmitsRowNumbers(s.Table) {
		s.Table.Columns, s.Table.Key = s.Table.Columns[:len(s.Table.Columns)-1], nil
	}

	for _, c := range s.Table.Columns {
		if is := staged.Description.Column(c.Name); !c.IsKey && is != nil && !is.IsNullable {
			s.KeptNotNull = append(s.KeptNotNull, c.Name)
		}
	}
	return nil
}
