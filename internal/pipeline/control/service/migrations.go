package service

import (
	"cmp"
	"context"
	"errors"
	"slices"
	"time"

	connectapi "github.com/penstockio/penstock/connect-api"
	"github.com/penstockio/penstock/internal/pipeline/requests"
	"github.com/penstockio/penstock/internal/pipeline/requests/migrations"
	"github.com/penstockio/penstock/internal/pipeline/verify"
	"github.com/penstockio/penstock/internal/wait"
	"github.com/penstockio/penstock/worker/topics"
)

// migratedRowsPerSecond throttles the verification of a migrated table, unless the pipeline has a limit of its own.
const migratedRowsPerSecond = 100_000

// hasMigratedTables reports whether a source runs on this worker, and asks for the verification of migrated tables.
func (v *verifier) hasMigratedTables(p topics.Pipeline, server string) bool {
	task, _ := v.statuses.Task(sourceOn(p.File.Name, server), 0)
	isRequest := func(c connectapi.Condition) bool { return c.Code == migrations.CodeUnverified }
	return v.runsServer(p, server) && slices.ContainsFunc(task.TaskConditions(), isRequest)
}

// followMigrations starts to verify the tables that online migrations have replaced, unless that is under way. The source
// stores which those are, so its next worker begins again.
func (v *verifier) followMigrations(ctx context.Context, p topics.Pipeline, server string) {
	if !v.hasMigratedTables(p, server) {
		return
	}
	if run, isFollowed := v.runs.migrating.Load(p.ID + server); isFollowed {
		if run := run.(migrationRun); run.rowsPerSecond != rateAfterMigration(p) {
			run.cancel()
		}
		return
	}

	ctx, cancel := context.WithCancel(ctx)
	v.runs.migrating.Store(p.ID+server, migrationRun{rateAfterMigration(p), cancel})
	v.runs.running.Go(func() {
		defer v.runs.migrating.Delete(p.ID + server)
		defer cancel()

		for pauses := (wait.Backoff{First: 500 * time.Millisecond, Max: 15 * time.Second}); ; {
			now, _ := v.configs.Pipeline(p.File.Name)
			if now.ID != p.ID || !v.hasMigratedTables(now, server) {
				return
			}

			err := v.repairMigrated(ctx, now, server)
			if err == nil || !wait.Sleep(ctx, pauses.Next()) {
				return
			}
			v.log.Info("the verification of a migrated table is tried again", "pipeline", p.File.Name, "error", err)
		}
	})
}

// migrationRun is a running verification of migrated tables. It begins again when its limit is edited.
type migrationRun struct {
	rowsPerSecond int
	cancel        context.CancelFunc
}

func rateAfterMigration(p topics.Pipeline) int {
	return cmp.Or(p.File.Loads.RowsPerSecond, p.File.Verify.RowsPerSecond, migratedRowsPerSecond)
}

// repairMigrated tries each table that waits for its verification once.
func (v *verifier) repairMigrated(ctx context.Context, p topics.Pipeline, server string) error {
	local := v.openLocal(p)
	local.members = local.members.on(server)
	defer local.close()

	session, err := local.OpenSource(ctx)
	if err != nil {
		return err
	}
	defer func() { _ = session.Close(context.WithoutCancel(ctx)) }() // it has nothing to store

	list, failure := migrations.List.Call(ctx, session, requests.None{})
	for _, table := range list.Tables {
		outcome, err := verify.RepairMigrated(ctx, local, table, rateAfterMigration(p))
		if err = cmp.Or(ctx.Err(), err); err != nil {
			failure = errors.Join(failure, err)
			continue
		}

		if _, err := migrations.End.Call(ctx, session, outcome); err != nil {
			return err
		}
	}
	return failure
}
