package sqltarget

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/penstockio/penstock/connect-api/replica"
	"github.com/penstockio/penstock/connect-api/table"
	"github.com/penstockio/penstock/connectors/sql/internal/batches"
	"github.com/penstockio/penstock/connectors/sql/internal/sqldb"
	"github.com/penstockio/penstock/connectors/sql/internal/sqltarget/dialect"
	"github.com/penstockio/penstock/connectors/sql/internal/sqltarget/store"
	"github.com/penstockio/penstock/internal/pipeline/spec/copies"
)

// AddRows adds the staged rows to the user's tables, in one transaction.
func (a *appender) AddRows(ctx context.Context, tables []*replica.Table) (added copies.Added, _ error) {
	all, err := a.matchParentsFirst(ctx, tables)
	if err != nil {
		return copies.Added{}, err
	}
	for _, m := range all {
		added.Warnings = append(added.Warnings, m.Dialect.SequenceWarnings(ctx, &m.Matching)...)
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
		rows, err := m.addRows(ctx, tx, zone)
		if err != nil {
			return copies.Added{}, fmt.Errorf("no table was changed, because of table %s: %w", m.Table.Name, a.withDetail(err))
		}
		added.Tables = append(added.Tables, rows)
	}

	switch err := tx.Commit(); {
	case err == nil:
		return added, nil
	case sqldb.Classify(err) == sqldb.Away || ctx.Err() != nil:
		return copies.Added{}, fmt.Errorf("%w by %s: %w", copies.ErrUnconfirmed, a.target.DB, err)
	default:
		return copies.Added{}, fmt.Errorf("no table was changed: %w", a.withDetail(err))
	}
}

// withDetail adds the part of an error that has the row.
func (a *appender) withDetail(err error) error {
	if _, detail := a.target.Dialect.WordsOf(err); detail != "" {
		return fmt.Errorf("%w: %.500s", err, detail)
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

	settings, err := r.Dialect.PrepareForUpserts(ctx, conn)
	var tx *batches.Transaction
	if err == nil {
		tx, err = r.BeginOn(ctx, conn)
	}
	if err != nil {
		return nil, errors.Join(err, conn.Close())
	}
	if err := tx.ExecAll(ctx, settings...); err != nil {
		store.Release(tx)
		return nil, err
	}
	return tx, nil
}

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
		parents, err := m.Dialect.ReadParents(ctx, m.Present.Name)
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

// addRows adds the rows in a time zone, which the table's defaults and triggers then see. The zone changes no value,
// since the staged values already have the types of their columns.
func (m *matching) addRows(ctx context.Context, tx *batches.Transaction, zone sqldb.SessionZone) (added copies.AddedRows, err error) {
	undo, err := m.Dialect.UseTimeZone(ctx, tx, &m.Matching, zone)
	defer func() { err = cmp.Or(err, tx.ExecAll(ctx, undo...)) }()
	if err != nil {
		return added, fmt.Errorf("setting the time zone %s: %w", zone.Name, err)
	}

	for _, check := range []func(context.Context, *batches.Transaction) error{m.lockStaged, m.checkKeys, m.checkFixedColumns} {
		if err := check(ctx, tx); err != nil {
			return added, err
		}
	}

	added, err = m.Dialect.UpsertStaged(ctx, tx, &m.Matching)
	added.Table = m.Table.Name.String()
	return added, err
}

// lockStaged keeps the staging table from being dropped, and checks that it is still that of this copy.
func (m *matching) lockStaged(ctx context.Context, tx *batches.Transaction) error {
	if _, err := sqldb.HasRows(ctx, tx, "FROM "+m.NewRows()); err != nil {
		return err
	}

	err := m.CheckLoad(ctx, tx, &replica.Load{Table: stagingFor(m.Table), IsCurrent: func(stored replica.State) bool {
		var state struct{ Owner string }
		return json.Unmarshal(stored.Data, &state) == nil && state.Owner == m.Owner
	}})
	if errors.Is(err, replica.ErrLoadEnded) {
		return errors.New("another copy has taken over its staged rows. Run only one at a time")
	}
	return err
}

// checkKeys returns an error if a row of an upsert has no key, or the same as another.
func (m *matching) checkKeys(ctx context.Context, tx *batches.Transaction) error {
	if len(m.Key) == 0 {
		return nil
	}

	names := dialect.JoinEach(m.Key, ", ", func(i int) string { return m.Columns[i].Name })
	isNull := dialect.JoinEach(m.Key, " OR ", func(i int) string { return m.NewValue(i) + " IS NULL" })
	if lacksKey, err := sqldb.HasRows(ctx, tx, "FROM "+m.NewRows()+" WHERE "+isNull); err != nil || lacksKey {
		return cmp.Or(err, fmt.Errorf("a row of the source has null in the key (%s). Correct it, or use --append", names))
	}

	checkUnique := func(rows string, value func(int) string) error {
		texts := dialect.JoinEach(m.Key, ", ", func(i int) string { return m.Dialect.AsText(value(i)) })
		query := "SELECT " + texts + " FROM " + rows + " GROUP BY " + dialect.JoinEach(m.Key, ", ", value) + " HAVING count(*) > 1 LIMIT 1"
		repeated, err := sqldb.Texts(ctx, tx, query)
		if len(repeated) > 0 {
			return fmt.Errorf("the source has the key (%s)=(%.200s) twice. Remove one of the rows", names, strings.Join(repeated[0], ", "))
		}
		return err
	}

	// Further keys may be equal under the collations of the user's table, unless the staging table has those too.
	hasTexts := slices.ContainsFunc(m.Key, func(i int) bool { return m.Columns[i].Kind == table.String })
	if err := checkUnique(m.NewRows(), m.NewValue); err != nil || !hasTexts || m.Dialect.StagesCollations() {
		return err
	}
	return checkUnique(m.NewRows()+" JOIN "+m.OldRows()+" ON "+m.SameKey(), m.OldValue)
}

// checkFixedColumns returns an error if a row that an upsert finds has another value for such a column in the source.
func (m *matching) checkFixedColumns(ctx context.Context, tx *batches.Transaction) error {
	for _, i := range m.Written() {
		if len(m.Key) == 0 || !m.IsFixed(i) || slices.Contains(m.Key, i) {
			continue
		}

		was, is := m.OldValue(i), m.NewValue(i)
		found, err := sqldb.Texts(ctx, tx, fmt.Sprintf("SELECT %s, %s FROM %s JOIN %s ON %s WHERE %s <> %s LIMIT 1",
			m.Dialect.AsText(was), m.Dialect.AsText(is), m.NewRows(), m.OldRows(), m.SameKey(), was, is))
		if err != nil {
			return err
		}
		if len(found) > 0 {
			role := map[bool]string{true: "primary key", false: "identity column"}[slices.Contains(m.Present.Key, m.Columns[i].Name)]
			return fmt.Errorf("the source would change the %s %s from %.200s to %.200s. "+
				"Correct the row, or leave that column out", role, m.Columns[i].Name, found[0][0], found[0][1])
		}
	}
	return nil
}
