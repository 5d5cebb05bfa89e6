package store

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"strings"

	connectapi "github.com/penstockio/penstock/connect-api"
	"github.com/penstockio/penstock/connect-api/replica"
	"github.com/penstockio/penstock/connect-api/table"
	"github.com/penstockio/penstock/connect-api/tablescan"
	"github.com/penstockio/penstock/connect-api/tablestream"
	"github.com/penstockio/penstock/connectors/sql/internal/batches"
	"github.com/penstockio/penstock/connectors/sql/internal/cells"
	"github.com/penstockio/penstock/connectors/sql/internal/sqldb"
	"github.com/penstockio/penstock/connectors/sql/internal/sqltarget/dialect"
)

// PrimaryKey returns the clause that defines the key of a table.
func (s *Store) PrimaryKey(t *replica.Table) string {
	var names []string
	for _, i := range t.Key {
		names = append(names, s.Quote(t.Columns[i].Name))
	}
	return "PRIMARY KEY (" + strings.Join(names, ", ") + ")"
}

// LacksColumn reports whether a column of a table exists only in the sink.
func LacksColumn(t *replica.Table, c replica.Column) bool {
	return t.IsFallback && !t.IsStaged && c.Role != ""
}

// HasSourceTypes reports whether a table has the very types of its source, if that is a server of the same kind.
func HasSourceTypes(t *replica.Table) bool { return t.IsFull || t.IsFallback }

// IsConverted reports whether a rule has chosen the type of a column.
func IsConverted(c replica.Column) bool { return c.Conversion.To != "" }

// HasChosenTypes reports whether a user has chosen the type of some column.
func HasChosenTypes(t *replica.Table) bool {
	return t.IsPrepared || slices.ContainsFunc(t.Columns, IsConverted)
}

// WritableColumns returns the names of the columns that are not generated.
func WritableColumns(t *sqldb.Table) (names []string) {
	for _, c := range t.Columns {
		if !c.IsGenerated {
			names = append(names, c.Name)
		}
	}
	return names
}

// KeepsPastRows reports whether a table has deleted rows or a history, which no load can restore.
func KeepsPastRows(t *replica.Table) bool {
	return t.ColumnWith(replica.RoleOp) != nil || t.ColumnWith(replica.RoleDeleted) != nil
}

// Compacted returns the smallest type for a column that needs one, see [replica.ErrTooWide], and otherwise native.
func Compacted(c replica.Column, native string) string {
	if c.IsCompact && native != cells.KeyText && native != cells.KeyBytes {
		return cmp.Or(cells.CompactType(c.Type), native)
	}
	return native
}

// CloserType returns the type and the limits that the full schema gives a column in the place of its usual ones.
func (s *Store) CloserType(c replica.Column, native string, limits table.Limits) (string, table.Limits) {
	if server := s.Dialect.SchemaServer(); s.HasFullSchema {
		native = server.Native(c, native)
		limits.NoReferenceSystems = limits.NoReferenceSystems && !server.HoldsInPostGIS(c.Type)
	}
	return native, limits
}

// CompareType is [dialect.Types.CheckType] for a database that prints some types under other names than they were
// declared with.
func CompareType(found *sqldb.Column, c replica.Column, printed map[string]string) error {
	declaration, _, _ := strings.Cut(c.Native, " CHARACTER SET")
	name, size, scale := sqldb.ParseType(declaration)
	element, brackets, _ := strings.Cut(name, "[")
	hasName := found.Type == name || strings.TrimSuffix(found.Type, "[]") == printed[element] &&
		strings.HasSuffix(found.Type, "[]") == (brackets != "")
	if hasDigits := scale < 0 || found.Size == size && found.Scale == scale; hasName && hasDigits {
		return nil
	}
	return fmt.Errorf("%w: its column %s has the type %s, and not %s", tablescan.ErrAltered, c.Name, found.Declaration, c.Native)
}

// CheckTypesExist returns an error if the server does not know a type that a rule names. It prepares the statement
// before+type+after for each type, which runs nothing.
func (s *Store) CheckTypesExist(ctx context.Context, rules []tablestream.TypeRule, before, after string) error {
	for i, rule := range rules {
		statement, err := s.DB.PrepareContext(ctx, before+rule.To+after)
		if err == nil {
			_ = statement.Close()
		} else if !s.LacksPrivilege(err) && s.Dialect.CauseOf(err) != dialect.UnknownNamespace {
			return connectapi.ConfigErrorf(tablestream.TypesKey, "entry %d of types names the type %s, which the server refuses: "+
				"%w. Correct the name, or create the type", i+1, rule.To, err)
		}
	}
	return nil
}

// CreateWith returns a CREATE TABLE with some of a table's columns, followed by other parts such as its key.
func (s *Store) CreateWith(t *replica.Table, columns []replica.Column, others ...string) string {
	var parts []string
	for i := range columns {
		parts = append(parts, s.Dialect.DefineColumn(t, &columns[i]))
	}
	return "CREATE TABLE " + s.Quoted(t) + " (" + strings.Join(append(parts, others...), ", ") + ")"
}

// IndexOn returns the statement that creates an index with a random name on the column with a role. It returns none if
// the table has no such column.
func (s *Store) IndexOn(t *replica.Table, role replica.Role) []string {
	if c := t.ColumnWith(role); c != nil {
		return []string{"CREATE INDEX " + NewIndexName() + " ON " + s.Quoted(t) + " (" + s.Quote(c.Name) + ")"}
	}
	return nil
}

// PostponesHashIndex reports whether a table gets the index of its hashes only when a row has to be found. Otherwise it gets it
// with its load, since more than the table would wait for it later: all tables if they are committed together, and the other
// servers of a shared table.
func (s *Store) PostponesHashIndex() bool {
	return s.Dialect.IndexesInBackground() && !s.KeepsTransactions && !s.HasServers
}

// IndexOnHashes is IndexOn for the hashes of a new table or column. It returns no statement if that index is postponed.
func (s *Store) IndexOnHashes(t *replica.Table) []string {
	if s.PostponesHashIndex() {
		return nil
	}
	return s.IndexOn(t, replica.RoleHash)
}

// CreateForLoad returns the statements that create the table of a step. For a large load, they leave out the indexes
// that are faster to build after its ranges.
func (s *Store) CreateForLoad(step *replica.Step, t *replica.Table) []string {
	const minRowsWithoutKey = 10_000
	if isLarge := step.AwaitsRanges && step.ExpectedRows >= minRowsWithoutKey; !isLarge || s.OmitsRowNumbers(t) {
		return s.Dialect.CreateTable(t)
	}
	return s.Dialect.CreateForLargeLoad(t)
}

// OmitsRowNumbers reports whether a table is created without its last column, and without a key. A one-off copy only
// appends rows, and would drop their numbers at its end.
func (s *Store) OmitsRowNumbers(t *replica.Table) bool {
	isPlainCopy := s.IsCopy && !s.HasServers && !t.IsFull && !t.IsPrepared
	return isPlainCopy && s.Dialect.AllowsTablesWithoutKey() && len(t.Columns) > 1 && t.Columns[len(t.Columns)-1].Role == replica.RoleID
}

// AlterWith returns one ALTER TABLE with some clauses, or no statement if there are none.
func (s *Store) AlterWith(t *replica.Table, clauses []string) []string {
	if len(clauses) == 0 {
		return nil
	}
	return []string{"ALTER TABLE " + s.Quoted(t) + " " + strings.Join(clauses, ", ")}
}

// RenameColumns returns a statement for each step of some renames. Each column first gets a name that is free, since
// two columns may exchange their names.
func (s *Store) RenameColumns(t *replica.Table, alterations []replica.Alteration) []string {
	quote, rename := s.Quote, "ALTER TABLE "+s.Quoted(t)+" RENAME COLUMN "
	var away, back []string
	for _, a := range alterations {
		if a.From != nil && a.To != nil && a.From.Name != a.To.Name {
			free := quote(OwnPrefix + a.To.ID)
			away, back = append(away, rename+quote(a.From.Name)+" TO "+free), append(back, rename+free+" TO "+quote(a.To.Name))
		}
	}
	return append(away, back...)
}

// DropAndRename returns the statements for those alterations that drop or rename a column.
func (s *Store) DropAndRename(t *replica.Table, all []replica.Alteration) (statements []string) {
	for _, a := range all {
		if a.To == nil {
			statements = append(statements, "ALTER TABLE "+s.Quoted(t)+" DROP COLUMN "+s.Quote(a.From.Name))
		}
	}
	return append(statements, s.RenameColumns(t, all)...)
}

// IndexKindFor returns the kind of index that a column needs when it is added to a prepared table, or "".
func (s *Store) IndexKindFor(c replica.Column) string {
	switch {
	case c.Role == replica.RoleID:
		return "UNIQUE INDEX "
	case c.Role == replica.RoleHash && !s.PostponesHashIndex():
		return "INDEX "
	}
	return ""
}

// RenameAndAdd is [dialect.Tables.AlterPrepared] with a statement for each column and each index.
func (s *Store) RenameAndAdd(t *replica.Table, renames []replica.Alteration, added []replica.Column) []string {
	var columns, indexes []string
	for _, c := range added {
		columns = append(columns, "ALTER TABLE "+s.Quoted(t)+" ADD COLUMN "+s.Quote(c.Name)+" "+c.Native)
		if kind := s.IndexKindFor(c); kind != "" {
			indexes = append(indexes, "CREATE "+kind+NewIndexName()+" ON "+s.Quoted(t)+" ("+s.Quote(c.Name)+")")
		}
	}
	return slices.Concat(s.RenameColumns(t, renames), columns, indexes)
}

// DropLeftovers drops the tables that an interrupted step may have left beside a table.
func (s *Store) DropLeftovers(ctx context.Context, tx *batches.Transaction, t *replica.Table) error {
	drop := func(purpose string) string { return "DROP TABLE IF EXISTS " + s.QuoteTable(s.OwnName(purpose, t.Name)) }
	return tx.ExecAll(ctx, drop("new"), drop("old"), drop("ref"))
}

// AddedColumns returns the names of the columns that the target has added to a table.
func AddedColumns(t *replica.Table) (names []string) {
	for _, c := range t.Columns {
		if c.Role != "" {
			names = append(names, c.Name)
		}
	}
	return names
}

// DropClauses calls DropLeftovers, and returns a clause DROP COLUMN for each of the AddedColumns that a table still has.
func (s *Store) DropClauses(ctx context.Context, tx *batches.Transaction, t *replica.Table) (clauses []string, _ error) {
	if err := s.DropLeftovers(ctx, tx, t); err != nil || len(AddedColumns(t)) == 0 {
		return nil, err
	}

	present, err := s.Describe(ctx, tx, s.NameOf(t))
	for _, name := range AddedColumns(t) {
		if err == nil && present.Columns[name] != nil {
			clauses = append(clauses, "DROP COLUMN "+s.Quote(name))
		}
	}
	return clauses, err
}
