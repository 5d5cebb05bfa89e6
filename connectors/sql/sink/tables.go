package sink

import (
	"context"
	"fmt"
	"maps"
	"slices"

	connectapi "github.com/penstockio/penstock/connect-api"
	"github.com/penstockio/penstock/connect-api/table"
	"github.com/penstockio/penstock/connectors/sql/internal/catalog"
	"github.com/penstockio/penstock/connectors/sql/internal/cells"
	"github.com/penstockio/penstock/connectors/sql/internal/sqldb"
	"github.com/penstockio/penstock/connectors/sql/sink/internal/naming"
)

const codeNameShortened = "table-name-shortened"

// columnOf returns the column for one of the fields, or nil. It stays the same when the table gets more columns. Its name may have
// another case, unless the database tells the two apart and the field can get a column of its own.
func (t *task) columnOf(target *catalog.Table, f cells.Field, fields []cells.Field) *cells.Column {
	c := target.Description.Column(f.Name)
	if c == nil {
		return nil
	}

	heedsCase := t.db.Dialect == sqldb.PostgreSQL || t.db.Dialect == sqldb.Oracle
	if c.Name != f.Name && heedsCase && t.settings.names.Quotes && t.settings.Evolves && !f.IsKey {
		var names []string
		for _, other := range fields {
			names = append(names, other.Name)
		}
		if table.MatchColumn(f.Name, names, slices.Collect(maps.Keys(target.Columns))) < 0 {
			return nil
		}
	}
	return target.Columns[c.Name]
}

// tableOf returns the table of an event.
func (t *task) tableOf(ctx context.Context, e *event) (*catalog.Table, error) {
	if target, ok := t.tableOfTopic[e.Record.Topic]; ok {
		return target, nil
	}

	text, err := t.settings.names.TableText(e.Record.Topic, e.Source)
	if err != nil {
		return nil, table.Reject(err)
	}
	name, err := t.settings.names.TableName(t.db.Dialect, text)
	if err == nil && naming.IsTooLong(t.db.Dialect, name) {
		name, err = t.shorten(ctx, name)
	}
	if err != nil {
		return nil, err
	}

	target, ok := t.tables[name]
	if !ok {
		target = catalog.NewTable(name)
		if err := t.describe(ctx, target); err != nil {
			return nil, err
		}
		t.tables[name] = target
		t.cachedBytes += 500 + 200*len(target.Columns)
	}
	if !t.settings.names.NeedsSource(e.Record.Topic) {
		t.tableOfTopic[e.Record.Topic] = target
	}
	return target, nil
}

// describe reads what the database says about a table now.
func (t *task) describe(ctx context.Context, target *catalog.Table) error {
	t.batch.AbandonStream()

	description, err := t.db.Describe(ctx, t.db, target.Name)
	if err != nil {
		return err
	}
	if err := t.settings.checkTable(target.Name, description); err != nil || description == nil {
		return err
	}

	// A layout leaves out a null that has no column, and there may be one now.
	maps.DeleteFunc(t.layouts, func(key layoutKey, _ *eventLayout) bool { return key.table == target })
	target.SetDescription(t.db.Dialect, description)
	return target.Inspect(ctx, t.db, t.Status)
}

// checkTable returns an error if a table, which is nil if it does not exist, can't be used.
func (s *settings) checkTable(name sqldb.TableName, description *sqldb.Table) error {
	switch {
	case description == nil && !s.Creates:
		return connectapi.ConfigErrorf("auto.create",
			"table %s does not exist, or the user may not see it. Create it, or set auto.create=true", name)
	case description != nil && s.isExactlyOnce && !description.HasTransactions:
		if description.IsView {
			return connectapi.ConfigErrorf("delivery.guarantee",
				"exactly_once needs transactions, and nothing tells whether the table behind view %s has them. "+
					"Write to that table", name)
		}
		return catalog.WithoutTransactionsError(name)
	}
	return nil
}

// shorten is like ShortName, but remembers the result and tells the user.
func (t *task) shorten(ctx context.Context, long sqldb.TableName) (sqldb.TableName, error) {
	if name, ok := t.shortNames[long]; ok {
		return name, nil
	}

	t.batch.AbandonStream() // it has the only connection
	name, err := t.settings.names.ShortName(ctx, t.db, long)
	if err != nil {
		return name, err
	}
	t.shortNames[long] = name
	t.cachedBytes += 200 + len(long.Table)

	t.Status.Set(connectapi.Condition{
		Code:     codeNameShortened,
		Subject:  connectapi.Subject{Table: name.String()},
		Severity: connectapi.SeverityInfo,
		Message: fmt.Sprintf("the name %.300s is too long for %s, so its rows go into table %s. To choose another name, set "+
			"topics.to.tables.mapping, and rename the table", long, t.db.Dialect, name),
	})
	return name, nil
}
