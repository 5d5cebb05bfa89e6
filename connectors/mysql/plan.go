package mysql

import (
	"context"
	"fmt"

	connectapi "github.com/penstockio/penstock/connect-api"
	"github.com/penstockio/penstock/connect-api/cdc"
	"github.com/penstockio/penstock/connect-api/sourcedb"
	"github.com/penstockio/penstock/connect-api/table"
	"github.com/penstockio/penstock/connect-api/tablescan"
	"github.com/penstockio/penstock/connectors/internal/dbidentity"
	"github.com/penstockio/penstock/connectors/mysql/internal/config"
	"github.com/penstockio/penstock/connectors/mysql/internal/offsets"
	"github.com/penstockio/penstock/connectors/mysql/internal/schema"
	"github.com/penstockio/penstock/connectors/mysql/internal/server"
)

// openPlanner returns the function that opens a task for a dry run.
func openPlanner(s *config.Settings) cdc.OpenPlanner {
	return func(ctx context.Context, host connectapi.SourceContext) (*cdc.Driver, error) {
		conn, err := server.Connect(ctx, &s.Connection)
		if err != nil {
			return nil, err
		}

		t := newTask(s, host, conn)
		t.conn, t.tables.Catalog = conn, schema.NewCatalog(conn.Dialect)
		if t.offset, err = offsets.Decode(host.Committed()[s.Partition()], conn.ParseGTIDs); err != nil {
			conn.Close()
			return nil, fmt.Errorf("reading the stored offset: %w", err)
		}
		return t.driver, nil
	}
}

// DefineForPlan implements [cdc.Planner]. The task changes nothing in the server.
func (t *task) DefineForPlan(context.Context) (inventory sourcedb.Inventory, err error) {
	s := t.settings
	captured, err := t.conn.Tables(s.IsCaptured)
	if err != nil {
		return inventory, err
	}

	if s.ReplicaServer != "" {
		inventory.Databases = t.identifyDatabases(captured)
	}

	inventory.Domain = table.Domain{HasInvalidDates: true, OnlyFiniteNumbers: true, OnlyUsualYears: true}
	inventory.Sizes = map[sourcedb.TableID]tablescan.Size{}
	for _, id := range t.conn.EachTable(captured, server.SizeQuery, server.DefinitionQuery) {
		size, err := t.conn.SizeOf(id)
		if err != nil {
			return inventory, err
		}
		inventory.Sizes[schema.ToCDC(id)] = tablescan.Size{Rows: size.Rows, Bytes: size.Rows * size.RowBytes}

		switch definition, err := t.conn.DefinitionOf(id); {
		case server.IsDenied(err):
			grant := t.conn.Grant("SELECT", server.QuoteTable(id))
			t.doubtReplica(id)
			t.replicas.Fail(schema.ToCDC(id), 0, fmt.Errorf("the user may not read it. Run %s", grant), grant)
		case err != nil:
			return inventory, err
		default:
			t.defineReplica(definition.Table, nil)
		}
	}
	t.replicas.DropUnless(func(id sourcedb.TableID, _ uint32) bool {
		_, isThere := inventory.Sizes[id]
		return isThere
	})

	inventory.Uncaptured, err = t.tablesWhere(func(id schema.TableID) bool {
		return s.CapturesDatabase(id.Database) && !s.IsCaptured(id) && !s.SkipsAsWorkTable(id)
	})
	if err != nil {
		return inventory, err
	}
	workTables, err := t.tablesWhere(s.SkipsAsWorkTable)
	if err != nil {
		return inventory, err
	}
	return inventory, t.showOmissions(workTables)
}

// identifyDatabases returns the identities of the databases with some tables. A server that only speaks MySQL's protocol
// has none.
func (t *task) identifyDatabases(tables []schema.TableID) (identities []string) {
	databases := map[string]bool{}
	for _, id := range tables {
		databases[id.Database] = true
	}

	for database := range databases {
		if row, err := t.conn.Row(1, dbidentity.MySQL(database)); err == nil {
			identities = append(identities, row[0])
		}
	}
	return identities
}
