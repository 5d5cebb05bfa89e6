package sqltarget

import (
	"cmp"
	"context"
	"database/sql"
	"encoding/json"
	"errors"
	"fmt"
	"regexp"
	"slices"
	"strings"

	"github.com/jackc/pgx/v5/pgconn"

	"github.com/penstockio/penstock/connect-api/replica"
	"github.com/penstockio/penstock/connect-api/table"
	"github.com/penstockio/penstock/connectors/jdbc/internal/batches"
	"github.com/penstockio/penstock/connectors/jdbc/internal/cells"
	"github.com/penstockio/penstock/connectors/jdbc/internal/sqldb"
	"github.com/penstockio/penstock/connectors/jdbc/internal/sqltarget/store"
	"github.com/penstockio/penstock/internal/pipeline/copies"
)

// An upsert is an UPDATE of the rows that have a staged key, and an INSERT of the others. The databases' own upserts would not
// do. MySQL's also updates a row that only another unique index matches. And all of them check the row that they would insert,
// so they refuse an update if the source lacks a column that is NOT NULL.
//
// In the statements, t is the user's table and n has the new rows.

// AddRows adds the staged rows to the user's tables, in one transaction.
func (a *appender) AddRows(ctx context.Context, tables []*replica.Table) (added copies.Added, _ error) {
	all, err := a.matchParentsFirst(ctx, tables)
	if err != nil {
		return copies.Added{}, err
	}
	for _, m := range all {
		added.Warnings = append(added.Warnings, m.sequenceWarnings(ctx)...)
	}

	zone, err := a.target.DB.UsualTimeZone(ctx)
	if err != nil {
		return copies.Added{}, err
	}

	tx, err := a.begin(ctx)
	if err != nil {
		return copies.Added{}, err
	}
	defer store.Release(tx)

	for _, m := range all {
		rows, err := m.addRowsIn(ctx, tx, zone)
		if err != nil {
			return copies.Added{}, fmt.Errorf("no table was changed, because of table %s: %w", m.table.Name, withDetail(err))
		}
		added.Tables = append(added.Tables, rows)
	}

	switch err := tx.Commit(); {
	case err == nil:
		return added, nil
	case sqldb.Classify(err) == sqldb.Away || ctx.Err() != nil:
		return copies.Added{}, fmt.Errorf("%w by %s: %w", copies.ErrUnconfirmed, a.target.DB, err)
	default:
		return copies.Added{}, fmt.Errorf("no table was changed: %w", withDetail(err))
	}
}

// withDetail adds the part of PostgreSQL's error that has the row.
func withDetail(err error) error {
	if e, ok := errors.AsType[*pgconn.PgError](err); ok && e.Detail != "" {
		return fmt.Errorf("%w: %.500s", err, e.Detail)
	}
	return err
}

// begin begins a transaction in which foreign keys are checked, as late as they allow.
func (a *appender) begin(ctx context.Context) (*batches.Transaction, error) {
	r := a.target
	conn, err := r.DB.Conn(ctx)
	if err != nil {
		return nil, err
	}

	// The application's own transactions may hold rows for a while, and no other table waits for this one.
	settings := "SET lock_wait_timeout = 60, innodb_lock_wait_timeout = 60"
	switch r.DB.Dialect {
	case sqldb.PostgreSQL:
		settings = "SET LOCAL lock_timeout = '60s'; SET CONSTRAINTS ALL DEFERRED"
	case sqldb.SQLite:
		settings = "PRAGMA defer_foreign_keys = ON"
		_, err = conn.ExecContext(ctx, "PRAGMA foreign_keys = ON")
	}

	var tx *batches.Transaction
	if err == nil {
		tx, err = r.BeginOn(ctx, conn)
	}
	if err != nil {
		return nil, errors.Join(err, conn.Close())
	}
	if err := tx.ExecAll(ctx, settings); err != nil {
		store.Release(tx)
		return nil, err
	}
	return tx, nil
}

// These select the namespaces and the names of the tables to which a table refers.
const (
	postgreSQLParentsQuery = `
SELECT nspname, relname FROM pg_constraint JOIN pg_class c ON c.oid = confrelid JOIN pg_namespace n ON n.oid = relnamespace
WHERE conrelid = $1::regclass AND NOT condeferrable`

	mySQLParentsQuery = `
SELECT IF(DATABASE() <=> referenced_table_schema, '', referenced_table_schema), referenced_table_name
FROM information_schema.key_column_usage WHERE referenced_table_name IS NOT NULL AND ` + store.MySQLTable
)

// matchParentsFirst matches tables, and puts each after those to which its foreign keys refer.
func (a *appender) matchParentsFirst(ctx context.Context, tables []*replica.Table) (all []*matching, _ error) {
	waiting := map[replica.Name]*replica.Table{}
	for _, t := range tables {
		waiting[t.Name] = t
	}

	var visit func(replica.Name) error
	visit = func(name replica.Name) error {
		t := waiting[name]
		if t == nil {
			return nil
		}
		delete(waiting, name)

		m, err := a.match(ctx, t)
		if err != nil {
			return err
		}
		parents, err := m.parents(ctx)
		for _, parent := range parents {
			err = cmp.Or(err, visit(replica.Name{Namespace: parent[0], Table: parent[1]}))
		}
		all = append(all, m)
		return err
	}

	for _, t := range tables {
		if err := visit(t.Name); err != nil {
			return nil, err
		}
	}
	return all, nil
}

func (m *matching) parents(ctx context.Context) ([][]string, error) {
	switch d, name := m.DB.Dialect, m.present.Name; {
	case d == sqldb.PostgreSQL:
		return sqldb.Texts(ctx, m.DB, postgreSQLParentsQuery, d.QuoteTable(name))
	case d.IsMySQL():
		return sqldb.Texts(ctx, m.DB, mySQLParentsQuery, name.Catalog, name.Table)
	}
	return nil, nil // SQLite checks all at the commit
}

// addRowsIn adds the rows in a time zone, which the table's defaults and triggers then see. That changes no value, since
// the staged ones already have the types of their columns.
//
// MySQL, however, may copy and compare a TIMESTAMP as a local time, which is ambiguous when the clocks go back. So a table
// that gets such values has only the zone's present offset.
func (m *matching) addRowsIn(ctx context.Context, tx *batches.Transaction, zone sqldb.SessionZone) (_ copies.AddedRows, err error) {
	switch d := m.DB.Dialect; {
	case d == sqldb.PostgreSQL: // it lasts for the deferred triggers, and ends with the transaction
		_, err = tx.ExecContext(ctx, "SELECT pg_catalog.set_config('TimeZone', $1, true)", zone.Name)
	case d.IsMySQL():
		name := zone.Name
		if slices.ContainsFunc(m.written(), func(i int) bool { return m.IsMySQLTimestamp(m.columns[i]) }) {
			name = zone.Offset
		}
		_, err = tx.ExecContext(ctx, "SET time_zone = ?", name)
		defer func() { err = cmp.Or(err, tx.ExecAll(ctx, "SET time_zone = '+00:00'")) }()
	}
	if err != nil {
		return copies.AddedRows{}, fmt.Errorf("setting the time zone %s: %w", zone.Name, err)
	}
	return m.addRows(ctx, tx)
}

func (m *matching) addRows(ctx context.Context, tx *batches.Transaction) (added copies.AddedRows, err error) {
	added.Table = m.table.Name.String()
	for _, check := range []func(context.Context, *batches.Transaction) error{
		m.claimRows, m.checkKeys, m.checkFixedColumns, m.checkNumbersAsTimes, m.checkTimeSpellings,
	} {
		if err := check(ctx, tx); err != nil {
			return added, err
		}
	}

	onConflict, err := m.conflictClause(ctx, tx)
	if err != nil {
		return added, err
	}

	update, insert := m.update(onConflict), m.insert(onConflict)
	if update != "" && m.DB.Dialect == sqldb.PostgreSQL { // in one statement, an updated row can refer to a new one
		const both = "WITH u AS (%s RETURNING 1), i AS (%s RETURNING 1) SELECT (SELECT count(*) FROM u), (SELECT count(*) FROM i)"
		err = tx.QueryRowContext(ctx, fmt.Sprintf(both, update, insert)).Scan(&added.Updated, &added.Inserted)
		return added, err
	}

	// MySQL refuses an INSERT that lacks a required column even if it has no rows. The count of the update tells whether there are
	// any. A query would read a snapshot, and miss that the application has deleted a row meanwhile.
	var staged int64
	if update != "" {
		added.Updated, err = countChanged(tx.ExecContext(ctx, update))
	}
	if err == nil {
		err = tx.QueryRowContext(ctx, "SELECT count(*) FROM "+m.newRows()).Scan(&staged)
	}

	hasNewRows := added.Updated < staged
	if hasNewRows && err == nil && update == "" {
		hasNewRows, err = store.HasRows(ctx, tx, m.fromInserted())
	}
	if hasNewRows && err == nil {
		added.Inserted, err = countChanged(tx.ExecContext(ctx, insert))
	}
	return added, err
}

func countChanged(result sql.Result, err error) (int64, error) {
	if err != nil {
		return 0, err
	}
	return result.RowsAffected()
}

// claimRows keeps the staging table from being dropped, and checks that it is still that of this copy.
func (m *matching) claimRows(ctx context.Context, tx *batches.Transaction) error {
	if _, err := store.HasRows(ctx, tx, "FROM "+m.newRows()); err != nil {
		return err
	}

	err := m.fence(ctx, tx, &replica.Load{Table: stagingFor(m.table), IsCurrent: func(stored replica.State) bool {
		var state struct{ Owner string }
		return json.Unmarshal(stored.Data, &state) == nil && state.Owner == m.Owner
	}})
	if errors.Is(err, replica.ErrLoadEnded) {
		return errors.New("another copy has taken over its staged rows. Run only one at a time")
	}
	return err
}

func (m *matching) newRows() string { return m.Quoted(stagingFor(m.table)) + " AS n" }
func (m *matching) oldRows() string { return m.DB.Dialect.QuoteTable(m.present.Name) + " AS t" }

func (m *matching) newValue(i int) string   { return "n." + m.DB.Dialect.Quote(m.table.Columns[i].Name) }
func (m *matching) oldValue(i int) string   { return "t." + m.columnName(i) }
func (m *matching) columnName(i int) string { return m.DB.Dialect.Quote(m.columns[i].Name) }

func joinEach(indexes []int, separator string, text func(int) string) string {
	texts := make([]string, len(indexes))
	for at, i := range indexes {
		texts[at] = text(i)
	}
	return strings.Join(texts, separator)
}

func (m *matching) sameKey() string {
	return joinEach(m.key, " AND ", func(i int) string { return m.oldValue(i) + " = " + m.newValue(i) })
}

// checkKeys returns an error if a row of an upsert has no key, or the same as another.
func (m *matching) checkKeys(ctx context.Context, tx *batches.Transaction) error {
	if len(m.key) == 0 {
		return nil
	}

	names := joinEach(m.key, ", ", func(i int) string { return m.columns[i].Name })
	isNull := joinEach(m.key, " OR ", func(i int) string { return m.newValue(i) + " IS NULL" })
	if lacksKey, err := store.HasRows(ctx, tx, "FROM "+m.newRows()+" WHERE "+isNull); err != nil || lacksKey {
		return cmp.Or(err, fmt.Errorf("a row of the source has null in the key (%s). Correct it, or use --append", names))
	}

	checkUnique := func(rows string, value func(int) string) error {
		texts := joinEach(m.key, ", ", func(i int) string { return m.asText(value(i)) })
		query := "SELECT " + texts + " FROM " + rows + " GROUP BY " + joinEach(m.key, ", ", value) + " HAVING count(*) > 1 LIMIT 1"
		repeated, err := sqldb.Texts(ctx, tx, query)
		if len(repeated) > 0 {
			return fmt.Errorf("the source has the key (%s)=(%.200s) twice. Remove one of the rows", names, strings.Join(repeated[0], ", "))
		}
		return err
	}

	// Only in MySQL does the staging table have the user's collations, under which further keys may be equal.
	hasTexts := slices.ContainsFunc(m.key, func(i int) bool { return m.columns[i].Kind == table.String })
	if err := checkUnique(m.newRows(), m.newValue); err != nil || !hasTexts || m.DB.Dialect.IsMySQL() {
		return err
	}
	return checkUnique(m.newRows()+" JOIN "+m.oldRows()+" ON "+m.sameKey(), m.oldValue)
}

func (m *matching) isInPrimaryKey(i int) bool {
	return slices.Contains(m.present.Key, m.columns[i].Name)
}

// isFixed reports whether an upsert never changes a column. Other rows may refer to a primary key, and PostgreSQL lets no update
// assign to an identity that is generated always.
func (m *matching) isFixed(i int) bool { return m.isInPrimaryKey(i) || m.columns[i].IsAlwaysIdentity }

// checkFixedColumns returns an error if a row that an upsert finds has another value for such a column in the source.
func (m *matching) checkFixedColumns(ctx context.Context, tx *batches.Transaction) error {
	for _, i := range m.written() {
		if len(m.key) == 0 || !m.isFixed(i) || slices.Contains(m.key, i) {
			continue
		}

		was, is := m.oldValue(i), m.newValue(i)
		found, err := sqldb.Texts(ctx, tx, fmt.Sprintf("SELECT %s, %s FROM %s JOIN %s ON %s WHERE %s <> %s LIMIT 1",
			m.asText(was), m.asText(is), m.newRows(), m.oldRows(), m.sameKey(), was, is))
		if err != nil {
			return err
		}
		if len(found) > 0 {
			role := map[bool]string{true: "primary key", false: "identity column"}[m.isInPrimaryKey(i)]
			return fmt.Errorf("the source would change the %s %s from %.200s to %.200s. "+
				"Correct the row, or leave that column out", role, m.columns[i].Name, found[0][0], found[0][1])
		}
	}
	return nil
}

// checkNumbersAsTimes returns an error for a number in a column of dates or times in SQLite, such as the 45376 that a spreadsheet
// writes for a day. Some applications keep numbers in such columns, so a column that has one already takes more.
func (m *matching) checkNumbersAsTimes(ctx context.Context, tx *batches.Transaction) error {
	const isNumber = " WHERE typeof(%s) IN ('integer', 'real')"
	for _, i := range m.written() {
		if m.DB.Dialect != sqldb.SQLite || !cells.IsTemporal(m.columns[i].Kind) {
			continue
		}

		value := m.newValue(i)
		found, err := sqldb.Texts(ctx, tx, "SELECT "+m.asText(value)+" FROM "+m.newRows()+fmt.Sprintf(isNumber, value)+" LIMIT 1")
		if err != nil {
			return err
		}
		if len(found) == 0 {
			continue
		}

		keepsNumbers, err := store.HasRows(ctx, tx, "FROM "+m.oldRows()+fmt.Sprintf(isNumber, m.oldValue(i)))
		if err != nil || !keepsNumbers {
			return cmp.Or(err, fmt.Errorf("column %s has the type %s, and the number %s is no date or time. "+
				"Write it like 2024-01-31 or 10:00:00", m.columns[i].Name, m.columns[i].Declaration, found[0][0]))
		}
	}
	return nil
}

// sqliteTime is an expression that is equal for all spellings of a time. SQLite's own functions stop at milliseconds.
const sqliteTime = "iif(typeof(%[1]s) = 'text', datetime(%[1]s), NULL) || " +
	"iif(substr(%[1]s, 20, 1) = '.', CAST(substr(%[1]s, 20) AS REAL), 0.0)"

// checkTimeSpellings returns an error if an upsert would insert a row again because SQLite compares times as texts.
func (m *matching) checkTimeSpellings(ctx context.Context, tx *batches.Transaction) error {
	isTime := func(i int) bool { return m.columns[i].Kind.HasDate() }
	if m.DB.Dialect != sqldb.SQLite || !slices.ContainsFunc(m.key, isTime) {
		return nil
	}

	normalKey := func(value func(int) string) string {
		return joinEach(m.key, ", ", func(i int) string {
			if isTime(i) {
				return fmt.Sprintf(sqliteTime, value(i))
			}
			return value(i)
		})
	}
	texts := joinEach(m.key, ", ", func(i int) string { return m.asText(m.newValue(i)) })
	found, err := sqldb.Texts(ctx, tx, fmt.Sprintf("SELECT %s %s AND (%s) IN (SELECT %s FROM %s) LIMIT 1",
		texts, m.fromInserted(), normalKey(m.newValue), normalKey(m.oldValue), m.oldRows()))
	if len(found) > 0 {
		return fmt.Errorf("it has the key (%.200s) with another spelling of the time. Spell the times in the source as the "+
			"table does, and keep those of CSV unchanged with 'FILE?infer_types=false'", strings.Join(found[0], ", "))
	}
	return err
}

var replacingConstraint = regexp.MustCompile(`(?i)\bON\s+CONFLICT\s+REPLACE\b`)

// conflictClause returns what keeps a constraint of SQLite from deleting another row in an upsert. It is only used where it is
// needed, since it also overrides the clauses within triggers.
func (m *matching) conflictClause(ctx context.Context, tx *batches.Transaction) (string, error) {
	if m.DB.Dialect != sqldb.SQLite || len(m.key) == 0 {
		return "", nil
	}

	const lookup = "SELECT sql FROM sqlite_schema WHERE type = 'table' AND name = ? COLLATE NOCASE"
	found, err := sqldb.Texts(ctx, tx, lookup, m.table.Name.Table)
	if len(found) > 0 && replacingConstraint.MatchString(found[0][0]) {
		return "OR ABORT ", err
	}
	return "", err
}

// written returns the indexes of the columns whose values go into the table.
func (m *matching) written() (indexes []int) {
	for i, c := range m.columns {
		if c != nil && !c.IsGenerated {
			indexes = append(indexes, i)
		}
	}
	return indexes
}

// update returns "" if there is nothing to update.
func (m *matching) update(onConflict string) string {
	set := slices.DeleteFunc(m.written(), func(i int) bool { return slices.Contains(m.key, i) || m.isFixed(i) })
	assign := func(to func(int) string) string {
		return " SET " + joinEach(set, ", ", func(i int) string { return to(i) + " = " + m.newValue(i) })
	}

	switch {
	case len(m.key) == 0 || len(set) == 0:
		return ""
	case m.DB.Dialect.IsMySQL():
		return "UPDATE " + m.oldRows() + " JOIN " + m.newRows() + " ON " + m.sameKey() + assign(m.oldValue)
	}
	return "UPDATE " + onConflict + m.oldRows() + assign(m.columnName) + " FROM " + m.newRows() + " WHERE " + m.sameKey()
}

// insert keeps the order of a file, or else that of the source's key, which the table's counters then follow.
func (m *matching) insert(onConflict string) string {
	d := m.DB.Dialect
	statement := "INSERT " + onConflict + "INTO " + d.QuoteTable(m.present.Name) + " (" + joinEach(m.written(), ", ", m.columnName) + ")"
	if d == sqldb.PostgreSQL {
		statement += " OVERRIDING SYSTEM VALUE"
	}

	statement += " SELECT " + joinEach(m.written(), ", ", m.newValue) + " " + m.fromInserted()
	return statement + " ORDER BY " + joinEach(m.table.Key, ", ", m.newValue)
}

// fromInserted returns the clauses that select the rows which the table does not have.
func (m *matching) fromInserted() string {
	if len(m.key) == 0 {
		return "FROM " + m.newRows()
	}
	return "FROM " + m.newRows() + " WHERE NOT EXISTS (SELECT 1 FROM " + m.oldRows() + " WHERE " + m.sameKey() + ")"
}

// passedSequenceQuery selects the statement that advances the sequence of column $2 in table $1, if that may be below the
// number which is appended to the query.
const passedSequenceQuery = `
SELECT format('SELECT setval(%L, max(%I)) FROM %s', seqrelid::regclass, $2::text, $1::text) FROM pg_sequence
WHERE seqrelid = pg_get_serial_sequence($1, $2)::regclass AND seqincrement > 0 AND COALESCE(
	CASE WHEN has_sequence_privilege(seqrelid, 'SELECT, USAGE') THEN pg_sequence_last_value(seqrelid) END, seqstart - 1) < `

// sequenceWarnings returns a warning for each sequence in PostgreSQL that the staged ids pass. A copy does not advance it,
// since setval could move it back while the application inserts rows.
func (m *matching) sequenceWarnings(ctx context.Context) (warnings []string) {
	for _, i := range m.written() {
		d, c := m.DB.Dialect, m.columns[i]
		if mayCount := c.IsAutoIncrement || c.HasDefault; d != sqldb.PostgreSQL || !mayCount || !c.Kind.IsInteger() {
			continue
		}

		query := passedSequenceQuery + "(SELECT max(" + m.newValue(i) + ") FROM " + m.newRows() + ")"
		found, _ := sqldb.Texts(ctx, m.DB, query, d.QuoteTable(m.present.Name), c.Name) // the rows can do without
		for _, row := range found {
			warnings = append(warnings, fmt.Sprintf("the copy has not advanced the sequence of column %s in table %s, "+
				"so a later INSERT may repeat a copied id. Run: %s", c.Name, m.table.Name, row[0]))
		}
	}
	return warnings
}
