package mysql

import (
	"context"
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/penstockio/penstock/connect-api/replica"
	"github.com/penstockio/penstock/connect-api/table"
	"github.com/penstockio/penstock/connectors/sql/internal/batches"
	"github.com/penstockio/penstock/connectors/sql/internal/catalog"
	"github.com/penstockio/penstock/connectors/sql/internal/cells"
	"github.com/penstockio/penstock/connectors/sql/internal/sqldb"
	"github.com/penstockio/penstock/connectors/sql/internal/sqltarget/store"
)

// AllowedName leaves the namespace out if the URL names a database.
func (d *Dialect) AllowedName(source replica.Name) replica.Name {
	if d.DB.Database() != "" {
		source.Namespace = ""
	}
	return replica.Name{Namespace: withAllowedCharacters(source.Namespace), Table: withAllowedCharacters(source.Table)}
}

// reservedColumns are the columns that InnoDB and the sink keep for themselves, in lower case.
var reservedColumns = []string{"db_row_id", "db_trx_id", "db_roll_ptr", "fts_doc_id", store.KeyHashColumn}

func (*Dialect) ColumnName(source string) string {
	if slices.Contains(reservedColumns, strings.ToLower(source)) {
		return source + "_"
	}
	return withAllowedCharacters(source)
}

// withAllowedCharacters replaces what MySQL allows in no name: characters beyond the basic plane, and spaces at the end.
func withAllowedCharacters(name string) string {
	trimmed := strings.TrimRight(name, " ")
	return strings.Map(func(c rune) rune {
		if c > 0xffff {
			return '_'
		}
		return c
	}, trimmed) + strings.Repeat("_", len(name)-len(trimmed))
}

func (*Dialect) Qualify(name replica.Name) sqldb.TableName {
	return sqldb.TableName{Catalog: name.Namespace, Table: name.Table}
}

func (d *Dialect) FoldsTableNames() bool { return d.server.foldsNames }

func (d *Dialect) FoldedStateName() string {
	if !d.server.foldsNames {
		return ""
	}
	return "CAST(LOWER(CONVERT(name USING utf8mb4)) AS BINARY) = CAST(LOWER(?) AS BINARY)"
}

// tableOptions ends each CREATE TABLE in MySQL.
const tableOptions = " ENGINE=InnoDB DEFAULT CHARSET=utf8mb4"

func (*Dialect) StateColumns() string {
	return "(name VARBINARY(255) PRIMARY KEY, revision BIGINT NOT NULL, state LONGTEXT NOT NULL)" + tableOptions
}

func (*Dialect) CutoverColumns() string {
	return "(name VARCHAR(64) COLLATE utf8mb4_bin PRIMARY KEY, cut_over_at VARCHAR(40) NOT NULL)" + tableOptions
}

func (d *Dialect) ShareLock() string {
	if d.DB.IsOceanBase() {
		return " FOR UPDATE"
	}
	return " LOCK IN SHARE MODE"
}

func (*Dialect) ReplaceState() string { return "ON DUPLICATE KEY UPDATE state = VALUES(state)" }

// Two sessions can create the same table at once, an error does not abort its transaction, and DROP TABLE would end
// any lock. The name of an index belongs to its table.

func (*Dialect) PrepareNamespaceOnce(context.Context, replica.Name) error { return nil }

func (*Dialect) CanQueryStates(context.Context, replica.Name) (bool, error)         { return true, nil }
func (*Dialect) LockStates(context.Context, *batches.Transaction, string) error     { return nil }
func (*Dialect) FreeName(context.Context, *batches.Transaction, replica.Name) error { return nil }

const hashIndex = store.OwnPrefix + "hash"

func (d *Dialect) CreateTable(t *replica.Table) []string {
	if hash := t.ColumnWith(replica.RoleHash); hash != nil && !d.PostponesHashIndex() {
		return d.createWithKey(t, "KEY "+hashIndex+" ("+d.Quote(hash.Name)+")")
	}
	return d.createWithKey(t)
}

// CreateForLargeLoad keeps the primary key, in which InnoDB stores the rows.
func (d *Dialect) CreateForLargeLoad(t *replica.Table) []string {
	if t.IsPrepared {
		return d.CreateTable(t)
	}
	return d.createWithKey(t)
}

func (d *Dialect) createWithKey(t *replica.Table, indexes ...string) []string {
	columns, parts := t.Columns, []string{d.PrimaryKey(t)}
	if d.OmitsRowNumbers(t) {
		columns, parts = columns[:len(columns)-1], nil
	} else if len(t.Key) > maxKeyColumns {
		columns, parts = nil, nil
		for i := range t.Columns {
			parts = append(parts, d.defineUnlimited(t, &t.Columns[i]))
		}
		parts = append(parts, d.hashedKey(t)...)
	}
	return []string{d.CreateWith(t, columns, append(parts, indexes...)...) + tableOptions}
}

func (d *Dialect) AllowsTablesWithoutKey() bool { return !d.server.requiresKeys }

// AllowingWidth runs statements that define a table. If MySQL refuses the table as too wide, the error names the remedy.
//
// InnoDB refuses a table whose largest possible row does not fit into half a page. If even compact types are too wide,
// that check is turned off, and only the actual rows are checked. MySQL requires a privilege for that.
func (d *Dialect) AllowingWidth(ctx context.Context, tx *batches.Transaction, t *replica.Table, run func() error) error {
	const tooManyColumns, tooManyFields = 1117, 1005
	isCompact := t.Columns[0].IsCompact
	if isCompact || t.IsPrepared {
		if restore, err := turnOff(ctx, tx, "innodb_strict_mode"); err == nil {
			defer restore()
		}
	}

	err := run()
	switch e := serverError(err); {
	case table.IsRejection(err):
	case e.Number == rowTooLarge && !isCompact && !t.IsPrepared:
		return fmt.Errorf("%w: %w", replica.ErrTooWide, err)
	case e.Number == rowTooLarge:
		return table.Reject(fmt.Errorf("its %d columns are too wide for InnoDB's check of the largest possible row. Run GRANT "+
			"SESSION_VARIABLES_ADMIN ON *.* TO %s so that only real rows are checked, or exclude columns in its rule",
			len(t.Columns), d.Quote(d.User)))
	case e.Number == tooManyColumns, e.Number == tooManyFields && strings.Contains(e.Message, "errno: 185"):
		return table.Reject(fmt.Errorf("it has %d columns, and InnoDB allows 1,017. Exclude columns in its rule", len(t.Columns)))
	}
	return err
}

func (d *Dialect) AlterTable(
	ctx context.Context, tx *batches.Transaction, s *replica.Step, alterations []replica.Alteration, defaults map[string]string,
) error {
	if len(alterations) == 0 {
		return nil
	}

	t := s.Table
	if slices.ContainsFunc(alterations, func(a replica.Alteration) bool { return a.From != nil && a.From.IsKey }) {
		if present, err := d.Describe(ctx, tx, d.NameOf(t)); err != nil {
			return err
		} else if present.Columns[store.KeyHashColumn] != nil {
			return fmt.Errorf("%w: the hash of its key depends on the altered column", replica.ErrNeedsLoad)
		}
	}

	suffixes := map[string]string{}
	maps.Copy(suffixes, defaults)
	for _, c := range takersOfNames(t, alterations) {
		if isDone, err := d.hasTakenName(ctx, tx, t, c); isDone || err != nil {
			return err
		}
		suffixes[c.ID] = " COMMENT '" + commentFor(c) + "'"
	}

	err := tx.ExecAll(ctx, d.alterStatement(t, alterations, suffixes))
	if err != nil && d.isAlteredAlready(ctx, tx, s) {
		return nil
	}

	mayNotFit := t.Columns[0].IsCompact || len(defaults) > 0
	if mayNotFit && d.IsBadValue(err) || len(defaults) > 0 && refusesDefault(err) {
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
func (d *Dialect) isAlteredAlready(ctx context.Context, tx *batches.Transaction, s *replica.Step) bool {
	if !store.KeepsPastRows(s.Table) || s.Table.IsFull || slices.ContainsFunc(s.Alterations(), s.Retypes) {
		return false
	}

	present, err := d.DB.Describe(ctx, tx, d.NameOf(s.Table))
	if err != nil || present == nil || d.writer.CompareColumns(present, s.Table, s.Table.Columns) != nil {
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

// alterStatement returns one statement for all alterations, in which columns may swap their names. suffixes has what
// follows the definitions of some columns, by their IDs.
func (d *Dialect) alterStatement(t *replica.Table, alterations []replica.Alteration, suffixes map[string]string) string {
	var clauses []string
	for _, a := range alterations {
		switch {
		case a.To == nil:
			clauses = append(clauses, "DROP COLUMN "+d.Quote(a.From.Name))
		case a.From == nil:
			clauses = append(clauses, "ADD COLUMN "+d.DefineColumn(t, a.To)+suffixes[a.To.ID])
		default:
			clauses = append(clauses, "CHANGE COLUMN "+d.Quote(a.From.Name)+" "+d.DefineColumn(t, a.To)+suffixes[a.To.ID])
		}
	}
	return "ALTER TABLE " + d.Quoted(t) + " " + strings.Join(clauses, ", ")
}

func (d *Dialect) AlterPrepared(t *replica.Table, renames []replica.Alteration, added []replica.Column) []string {
	var clauses []string
	for _, c := range added {
		clauses = append(clauses, "ADD COLUMN "+d.Quote(c.Name)+" "+c.Native)
		if kind := d.IndexKindFor(c); kind != "" {
			clauses = append(clauses, "ADD "+kind+store.NewIndexName()+" ("+d.Quote(c.Name)+")")
		}
	}
	for _, a := range renames {
		clauses = append(clauses, "RENAME COLUMN "+d.Quote(a.From.Name)+" TO "+d.Quote(a.To.Name))
	}
	return d.AlterWith(t, clauses)
}

// FillColumn assigns each timestamp to itself, so that no ON UPDATE CURRENT_TIMESTAMP changes it.
func (d *Dialect) FillColumn(present *catalog.Table, column *cells.Column, constant string) string {
	update := "UPDATE " + d.QuoteTable(present.Name) + " SET " + d.Quote(column.Name) + " = " + constant
	for _, c := range present.Description.Columns {
		if isTime := c.Type == "timestamp" || c.Type == "datetime"; isTime && !c.IsGenerated && c.Name != column.Name {
			update += ", " + d.Quote(c.Name) + " = " + d.Quote(c.Name)
		}
	}
	return update
}

func (d *Dialect) RenameTable(from, to *replica.Table) []string {
	return []string{"RENAME TABLE " + d.Quoted(from) + " TO " + d.Quoted(to)}
}

func (d *Dialect) TruncateTable(ctx context.Context, tx *batches.Transaction, t *replica.Table) error {
	if store.SharedTransactionOf(ctx) != nil { // TRUNCATE would commit it
		return withoutForeignKeys(ctx, tx, "DELETE FROM "+d.Quoted(t))
	}
	return withoutForeignKeys(ctx, tx, "TRUNCATE "+d.Quoted(t))
}

func (*Dialect) Analyzing(int) (command string, perStatement int) { return "ANALYZE TABLE ", 1 }

// The row numbers of a table without a key are its primary key, and a cutover drops them. Some MySQL servers require a primary
// key in each table. There the column stays as an invisible AUTO_INCREMENT key, which the application does not notice.

// keptKey is the column with the row numbers of a table that can't lose its primary key.
type keptKey struct {
	column   string
	variable string // of the server, which requires the key
	counter  string // another column with AUTO_INCREMENT, which keeps the key from being hidden; or empty
}

// findKeptKey returns the key that a cutover has to leave in a table, or nil.
func (d *Dialect) findKeptKey(ctx context.Context, q sqldb.Querier, t *replica.Table) (*keptKey, error) {
	id := t.ColumnWith(replica.RoleID)
	if id == nil {
		return nil, nil
	}

	variable, err := keyRequirement(ctx, q)
	if err != nil || variable == "" {
		return nil, err
	}

	name := d.NameOf(t)
	description, err := d.DB.Describe(ctx, q, name)
	if description == nil || !slices.Equal(description.Key, []string{id.Name}) { // a prepared table may have a key of its own
		return nil, err
	}
	key := &keptKey{column: id.Name, variable: variable}

	const counters = "SELECT column_name FROM information_schema.columns WHERE extra LIKE '%auto_increment%' AND " +
		isTable
	found, err := sqldb.Texts(ctx, q, counters, name.Catalog, name.Table)
	if len(found) > 0 && found[0][0] != id.Name {
		key.counter = found[0][0]
	}
	return key, err
}

func (k *keptKey) refusal(t *replica.Table, reason string) error {
	return fmt.Errorf("table %s has no primary key in the source, and the target requires one because of %s. Column %s can't "+
		"stay as an invisible key, since %s. Turn that variable off in the target until the cutover has ended",
		t.Name, k.variable, k.column, reason)
}

// keyRequirement returns the variable with which the server requires a primary key in each table, or "".
func keyRequirement(ctx context.Context, q sqldb.Querier) (variable string, _ error) {
	const query = "SHOW VARIABLES WHERE variable_name IN " +
		"('sql_require_primary_key', 'sql_generate_invisible_primary_key', 'innodb_force_primary_key')"

	variables, err := sqldb.Texts(ctx, q, query)
	if on := slices.IndexFunc(variables, func(row []string) bool { return row[1] == "ON" }); on >= 0 {
		variable = variables[on][0]
	}
	return variable, err
}

// hide returns the clause that gives the column the form in which the application gets it.
func (k *keptKey) hide() string {
	return "MODIFY " + quote(k.column) + " BIGINT NOT NULL AUTO_INCREMENT INVISIBLE"
}

func (d *Dialect) CheckHandOver(ctx context.Context, t *replica.Table) error {
	key, err := d.findKeptKey(ctx, d.DB, t)
	if err != nil || key == nil {
		return err
	}
	if key.counter != "" {
		return key.refusal(t, "its column "+key.counter+" is the only one that can be AUTO_INCREMENT")
	}

	statement, err := d.DB.PrepareContext(ctx, "ALTER TABLE "+d.Quoted(t)+" "+key.hide()) // that only parses it
	if err == nil {
		_ = statement.Close()
	} else if strings.Contains(err.Error(), "INVISIBLE") {
		return key.refusal(t, "invisible columns need MySQL 8.0.23")
	}
	return err
}

func (d *Dialect) DropOwnObjects(ctx context.Context, t *replica.Table) error {
	return d.InTransaction(ctx, func(tx *batches.Transaction) error {
		clauses, err := d.DropClauses(ctx, tx, t)
		if err != nil {
			return err
		}
		key, err := d.findKeptKey(ctx, tx, t)
		if err != nil {
			return err
		}

		if key != nil {
			clauses = slices.DeleteFunc(clauses, func(clause string) bool { return clause == "DROP COLUMN "+d.Quote(key.column) })
		}
		if key != nil && key.counter == "" { // otherwise CheckHandOver has refused the table, unless the source has dropped it
			clauses = append(clauses, key.hide())
		}
		return tx.ExecAll(ctx, d.AlterWith(t, clauses)...)
	})
}
