package source

import (
	"context"

	connectapi "github.com/penstockio/penstock/connect-api"
	"github.com/penstockio/penstock/connect-api/cdc"
	"github.com/penstockio/penstock/connect-api/sourcedb"
	"github.com/penstockio/penstock/connect-api/tablescan"
)

// openPlanner opens a task for a dry run. It is a [cdc.OpenPlanner].
func (s *settings) openPlanner(ctx context.Context, host connectapi.SourceContext) (*cdc.Driver, error) {
	t, err := newTask(s, host)
	if err != nil {
		return nil, err
	}

	t.ctx = ctx
	t.deployment, err = s.connect()
	return t.driver, err
}

// DefineForPlan implements [cdc.Planner]. The task changes nothing in the server.
func (t *task) DefineForPlan(ctx context.Context) (inventory sourcedb.Inventory, err error) {
	if err := (snapshot{task: t}).DefineTables(); err != nil {
		return inventory, err
	}

	inventory.Sizes = map[sourcedb.TableID]tablescan.Size{}
	for id := range t.replicas.Tables() {
		count, size := t.measure(ctx, id)
		inventory.Sizes[id] = tablescan.Size{Rows: count, Bytes: count * size}
	}

	isUncaptured := func(id sourcedb.TableID) bool { return !t.captures(id) && !workCollection.MatchString(id.Name) }
	inventory.Uncaptured, err = t.listWhere(ctx, collectionType, isUncaptured)
	return inventory, err
}
