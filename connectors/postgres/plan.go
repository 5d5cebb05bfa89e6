package postgres

import (
	"context"
	"slices"

	connectapi "github.com/penstockio/penstock/connect-api"
	"github.com/penstockio/penstock/connect-api/cdc"
	"github.com/penstockio/penstock/connect-api/sourcedb"
	"github.com/penstockio/penstock/connect-api/tablescan"
	"github.com/penstockio/penstock/connectors/internal/dbidentity"
	"github.com/penstockio/penstock/connectors/postgres/internal/config"
	"github.com/penstockio/penstock/connectors/postgres/internal/publications"
	"github.com/penstockio/penstock/connectors/postgres/internal/server"
)

// openPlanner returns the function that opens a task for a dry run.
func openPlanner(s *config.Settings) cdc.OpenPlanner {
	return func(ctx context.Context, host connectapi.SourceContext) (_ *cdc.Driver, err error) {
		t := newTask(s, host)
		if err := t.loadOffset(host.Committed()[s.Partition()]); err != nil {
			return nil, err
		}
		if t.conn, err = s.Target.Connect(ctx); err != nil {
			return nil, err
		}
		if err := forbidWrites(t.conn); err != nil {
			t.conn.Close()
			return nil, err
		}
		return t.driver, nil
	}
}

// forbidWrites makes a session read-only, unless it goes through a pooler. A pooler may hand the session to an application
// next without a reset, whose writes would then fail. The transactions that read rows are read-only either way.
func forbidWrites(conn *server.Conn) error {
	if isPooled, err := conn.IsPooled(); isPooled || err != nil {
		return err
	}
	return conn.Exec("SET default_transaction_read_only = on")
}

// DefineForPlan implements [cdc.Planner]. It looks at the catalog as it would be after the task has published its tables.
func (t *task) DefineForPlan(context.Context) (inventory sourcedb.Inventory, err error) {
	s := t.settings
	c, err := publications.Survey(s, t.conn, t.offset.Publications)
	if err != nil {
		return inventory, err
	}

	slot, err := t.conn.Slot(s.Slot)
	if err != nil {
		return inventory, err
	}
	if slot == nil {
		const detail = "the server keeps its WAL for the slot until the pipeline has read it, or is deleted"
		inventory.Changes = []tablescan.SourceChange{{Kind: "replication slot", Name: s.Slot, Detail: detail}}
	}
	inventory.Changes = append(inventory.Changes, c.AssumePublished(t.conn.Version)...)

	t.offset.Publications = slices.Concat(t.offset.Publications, c.PublicationNames())
	l, err := t.lookAtSurvey(t.conn, c, func(uint32) bool { return true })
	if err != nil {
		return inventory, err
	}
	t.applyLook(l)

	if s.ReplicaServer != "" {
		identity, err := t.conn.Value(dbidentity.PostgreSQL)
		if err != nil {
			return inventory, err
		}
		inventory.Databases = []string{identity}
	}

	inventory.Domain.NoNULCharacters = true
	var captured []*server.Table
	for _, table := range c.Tables {
		isPart := table.Parent != nil || table.IsChunk()
		if s.IsCaptured(table.ID) {
			captured = append(captured, table)
		} else if !isPart && !s.SkipsAsWorkTable(table.ID) {
			inventory.Uncaptured = append(inventory.Uncaptured, table.ID)
		}
	}
	inventory.Sizes = t.sizesOf(captured)
	return inventory, nil
}

// sizesOf returns the sizes of tables with their partitions. The catalog has no pages for a table that was never analyzed.
func (t *task) sizesOf(tables []*server.Table) map[sourcedb.TableID]tablescan.Size {
	var unknown []*server.Table
	for _, table := range tables {
		if table.Bytes == 0 {
			unknown = append(unknown, table.WithPartitions()...)
		}
	}
	areEmpty := t.conn.AreEmpty(unknown)
	hasRows := func(leaf *server.Table) bool { return !areEmpty[leaf.OID] }

	sizes := map[sourcedb.TableID]tablescan.Size{}
	for _, table := range tables {
		sizes[table.ID] = tablescan.Size{Rows: table.Rows, Bytes: table.Bytes}
		if table.Bytes == 0 && table.FirstLeaf(hasRows) != nil {
			sizes[table.ID] = tablescan.Size{Rows: -1, Bytes: -1}
		}
	}
	return sizes
}
