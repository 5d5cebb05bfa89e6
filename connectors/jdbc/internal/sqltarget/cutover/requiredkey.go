package cutover

import (
	"context"
	"fmt"
	"slices"
	"strings"

	"github.com/penstockio/penstock/connect-api/replica"
	"github.com/penstockio/penstock/connectors/jdbc/internal/sqldb"
	"github.com/penstockio/penstock/connectors/jdbc/internal/sqltarget/store"
)

// The row numbers of a table without a key are its primary key, and a cutover drops them. Some MySQL servers require a primary
// key in each table. There the column stays as an invisible AUTO_INCREMENT key, which the application does not notice.

// keptKey is the column with the row numbers of a table that can't lose its primary key.
type keptKey struct {
	column   string
	variable string // of the server, which requires the key
	counter  string // another column with AUTO_INCREMENT, which keeps the key from being hidden; or empty
}

// findKeptKey returns the key that a cutover has to leave in a table, or nil.
func (f *Finisher) findKeptKey(ctx context.Context, q sqldb.Querier, t *replica.Table) (*keptKey, error) {
	id := t.ColumnWith(replica.RoleID)
	if id == nil || !f.DB.Dialect.IsMySQL() {
		return nil, nil
	}

	variables, err := sqldb.Texts(ctx, q, store.RequiredKeyQuery)
	on := slices.IndexFunc(variables, func(row []string) bool { return row[1] == "ON" })
	if err != nil || on < 0 {
		return nil, err
	}

	name := f.NameOf(t)
	description, err := f.DB.Describe(ctx, q, name)
	if description == nil || !slices.Equal(description.Key, []string{id.Name}) { // a prepared table may have a key of its own
		return nil, err
	}
	key := &keptKey{column: id.Name, variable: variables[on][0]}

	const counters = "SELECT column_name FROM information_schema.columns WHERE extra LIKE '%auto_increment%' AND " +
		store.MySQLTable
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

// definition returns the column as the application gets it.
func (k *keptKey) definition(d sqldb.Dialect) string {
	return d.Quote(k.column) + " BIGINT NOT NULL AUTO_INCREMENT INVISIBLE"
}

// checkKeptKeys returns an error if the last step of a cutover would fail because the server requires a primary key.
func (f *Finisher) checkKeptKeys(ctx context.Context, tables []*replica.Table) error {
	for _, t := range tables {
		key, err := f.findKeptKey(ctx, f.DB, t)
		if err != nil {
			return err
		}
		if key == nil {
			continue
		}
		if key.counter != "" {
			return key.refusal(t, "its column "+key.counter+" is the only one that can be AUTO_INCREMENT")
		}

		// Preparing a statement only parses it.
		statement, err := f.DB.PrepareContext(ctx, "ALTER TABLE "+f.Quoted(t)+" MODIFY "+key.definition(f.DB.Dialect))
		if err != nil && strings.Contains(err.Error(), "INVISIBLE") {
			return key.refusal(t, "invisible columns need MySQL 8.0.23")
		} else if err != nil {
			return err
		}
		_ = statement.Close()
	}
	return nil
}
