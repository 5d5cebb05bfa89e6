package files

import (
	"context"
	"errors"
	"slices"
	"strings"

	connectapi "github.com/penstockio/penstock/connect-api"
	"github.com/penstockio/penstock/connect-api/cdc"
	"github.com/penstockio/penstock/connect-api/tablescan"
)

// openScanner returns the session in which a worker asks for the plan of a pipeline.
func openScanner(_ context.Context, cfg Config) (connectapi.Scanner, error) {
	return cdc.WithPlans(nil, func(ctx context.Context, host connectapi.SourceContext) (*cdc.Driver, error) {
		s, err := newSettings(cfg.Raw)
		if err != nil {
			return nil, err
		}
		if !s.IsReplica {
			return nil, errors.New("only the source of a pipeline has a plan")
		}

		t, err := newTables(s, host)
		if err != nil {
			return nil, err
		}
		t.ctx, t.isDryRun = ctx, true
		return t.driver, nil
	}), nil
}

// DefineForPlan implements [cdc.Planner]. Like the task, it reads each new file to find its columns.
func (t *tables) DefineForPlan(ctx context.Context) (inventory cdc.Inventory, err error) {
	if err := t.catchUp(); err != nil {
		return inventory, err
	}
	l, err := t.listTables(ctx)
	if err != nil {
		return inventory, err
	}

	inventory.Sizes = map[cdc.TableID]tablescan.Size{}
	for id, files := range l.tables {
		if !t.cdc.Captures(id) {
			inventory.Uncaptured = append(inventory.Uncaptured, id)
			continue
		}

		size := tablescan.Size{Rows: -1}
		for _, f := range files {
			size.Bytes += f.Size
		}
		inventory.Sizes[id] = size
	}
	slices.SortFunc(inventory.Uncaptured, func(a, b cdc.TableID) int { return strings.Compare(a.Name, b.Name) })
	return inventory, nil
}
