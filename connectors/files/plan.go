package files

import (
	"context"
	"errors"
	"slices"
	"strings"

	connectapi "github.com/penstockio/penstock/connect-api"
	"github.com/penstockio/penstock/connect-api/cdc"
	"github.com/penstockio/penstock/connect-api/sourcedb"
	"github.com/penstockio/penstock/connect-api/tablescan"
)

// openScanner returns the session in which a worker asks for the plan of a pipeline, or reads the ranges of its loads.
func openScanner(_ context.Context, cfg Config) (connectapi.Scanner, error) {
	s, err := newSettings(cfg.Raw)
	if err != nil {
		return nil, err
	}
	if !s.IsReplica {
		return nil, errors.New("only the source of a pipeline has a plan")
	}
	driverSettings, err := newDriverSettings(s)
	if err != nil {
		return nil, err
	}

	ranges := driverSettings.NewSession(func(context.Context, *cdc.Status) (sourcedb.RangeSession, error) {
		return &rangeSession{settings: s, cdc: driverSettings}, nil
	}, nil)
	return cdc.WithPlans(ranges, func(ctx context.Context, host connectapi.SourceContext) (*cdc.Driver, error) {
		t, err := newTables(s, host)
		if err != nil {
			return nil, err
		}
		t.isDryRun = true
		return t.driver, t.Connect(ctx)
	}), nil
}

// DefineForPlan implements [cdc.Planner]. Like the task, it reads each new file to find its columns.
func (t *tables) DefineForPlan(ctx context.Context) (inventory sourcedb.Inventory, err error) {
	if err := t.catchUp(); err != nil {
		return inventory, err
	}
	l, err := t.listTables(ctx)
	if err != nil {
		return inventory, err
	}

	inventory.Sizes = map[sourcedb.TableID]tablescan.Size{}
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
	slices.SortFunc(inventory.Uncaptured, func(a, b sourcedb.TableID) int { return strings.Compare(a.Name, b.Name) })
	return inventory, nil
}
