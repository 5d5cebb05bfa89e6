package mysql

import (
	"context"
	"fmt"
	"slices"

	"github.com/penstockio/penstock/connect-api/sourcedb"
	"github.com/penstockio/penstock/connectors/mysql/internal/binlog"
	"github.com/penstockio/penstock/connectors/mysql/internal/schema"
	"github.com/penstockio/penstock/connectors/mysql/internal/server"
)

// The rules of a pipeline may hide a column under a name that it only gets in the unread part of the binlog. The server's catalog
// does not tell which column has had which name, but the statements in the binlog do. So a task whose rules hide anything compares
// its definitions with the server's before its first stream. If they differ, it reads the binlog ahead once, and keeps the
// statements that rename or drop something. Each version of a table then gets the names from those that the stream has yet to pass.

// unreadRenames has the statements from which the later names of tables and columns come.
type unreadRenames struct {
	server     string // whose binlog was searched; empty before the search
	statements []*schema.Statement
	ends       []binlog.Position // of their transactions
}

// pass forgets the statements up to a position.
func (u *unreadRenames) pass(order binlog.Order, p binlog.Position) {
	for len(u.ends) > 0 && !order.IsBefore(p, u.ends[0]) {
		u.statements, u.ends = u.statements[1:], u.ends[1:]
	}
}

// findUnreadRenames is called with the request for a stream. It searches the binlog of each server at most once.
func (t *task) findUnreadRenames(ctx context.Context, request binlog.Request) error {
	if t.replicas == nil || !t.settings.CompiledRules().HidesColumns() || t.unreadRenames.server == t.conn.Identity {
		return nil
	}

	end, err := t.conn.LogEnd()
	if err != nil {
		return err
	}
	found := unreadRenames{server: t.conn.Identity}
	if request.After == nil && !t.conn.Order.IsBefore(request.From, end) {
		t.unreadRenames = found
		return nil
	}

	hasChanged, err := t.hasSchemaChanged()
	if hasChanged {
		err = t.conn.ScanRequestedLog(ctx, request, end, func(transaction *binlog.Transaction) {
			for _, query := range transaction.Definitions {
				if query.MayRenameOrDrop() {
					found.statements, found.ends = append(found.statements, query.Statement), append(found.ends, transaction.End)
				}
			}
		})
	}
	if err != nil && !server.IsDamage(err) { // the stream deals with damage when it gets there
		return fmt.Errorf("looking for renames after %s: %w", t.offset.Position, err)
	}
	t.unreadRenames = found
	return nil
}

// hasSchemaChanged reports whether the captured tables may have other definitions on the server than at the offset.
func (t *task) hasSchemaChanged() (bool, error) {
	present, err := t.conn.Tables(t.settings.IsCaptured)
	if err != nil {
		return false, err
	}
	stored := slices.DeleteFunc(slices.Clone(t.tables.Catalog.Tables()), func(table *schema.Table) bool {
		return table.IsSequence || !t.settings.IsCaptured(table.ID)
	})
	if len(stored) != len(present) {
		return true, nil
	}

	for _, id := range t.conn.EachTable(present, server.DefinitionQuery) {
		definition, err := t.conn.DefinitionOf(id)
		if server.IsTransient(err) {
			return false, err
		}
		if known := t.tables.Catalog.Table(id); err != nil || known == nil || !known.ReadsLike(definition.Table) {
			return true, nil
		}
	}
	return false, nil
}

// addLaterNames completes the version of a table.
func (t *task) addLaterNames(v *sourcedb.Version, table *schema.Table) {
	if len(t.unreadRenames.statements) == 0 {
		return
	}

	ids, columns := t.conn.Dialect.LaterNames(table, t.unreadRenames.statements)
	for _, id := range ids {
		v.LaterIDs = append(v.LaterIDs, schema.ToCDC(id))
	}
	v.LaterNames = map[string][]string{}
	for _, c := range v.Columns {
		if names := columns[c.Name]; names != nil {
			v.LaterNames[c.ID] = names
		}
	}
}
