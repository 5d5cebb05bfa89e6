package verify

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/penstockio/penstock/internal/pipeline/control"
	"github.com/penstockio/penstock/internal/pipeline/requests/migrations"
	"github.com/penstockio/penstock/internal/wait"
	"github.com/penstockio/penstock/rest/api"
)

const migrationReason = "an online migration has changed more rows than can be repaired"

// RepairMigrated verifies and repairs a table that an online migration has replaced. All targets follow the same stream and
// get the same repairs, so one that was not loaded since stands for all. If none can be verified, the outcome names the
// targets that need a load. After an error, the caller should try again later.
func RepairMigrated(ctx context.Context, p Pipeline, table migrations.Table, rowsPerSecond int) (migrations.Outcome, error) {
	o := migrations.Outcome{Topic: table.Topic, ID: table.ID}
	flow, _ := p.Observe()
	source, isListed := flow.Source.Tables[table.Topic]
	if !isListed {
		return o, errors.New("the source has not listed the table")
	}

	var failure error
	request := api.VerifyRequest{Repairs: true, IsConfirmed: true, RowsPerSecond: rowsPerSecond}
	for _, target := range flow.Targets {
		if !flow.Keeps(target, source) || slices.Contains(table.Loaded, target.Name) {
			continue
		}

		key := control.Key{Target: target.Name, Topic: table.Topic}
		report := verification{pipeline: p, key: key, request: request, reasonForAll: migrationReason}.runWithRetries(ctx)
		hasBusyKeys := report.Verdict == api.VerdictUndecided && report.Undecided > 0 // the stream sends those
		switch {
		case report.Verdict == api.VerdictRepaired, hasBusyKeys, report.LeftOutRows > 0:
			(&cascadeRepair{pipeline: p, repaired: map[string]bool{table.Topic: true}}).awaitAllTargets(ctx)
			fallthrough
		case report.Verdict == api.VerdictEqual:
			o.Verified, o.Reloads = target.Name, nil
			return o, nil
		case report.Verdict == api.VerdictSkipped, report.Verdict == api.VerdictFailed:
			o.Reloads = append(o.Reloads, target.Name)
		default:
			failure = fmt.Errorf("in target %s, the verdict is %s: %s", target.Name, report.Verdict, report.Cause)
		}
	}
	return o, failure
}

// runWithRetries is like run, but repeats a verification that has failed for an unknown reason.
func (v verification) runWithRetries(ctx context.Context) api.TableVerification {
	const attempts = 3
	for attempt := 1; ; attempt++ {
		report := v.run(ctx)
		if report.Verdict != api.VerdictFailed || attempt == attempts || !wait.Sleep(ctx, 2*time.Second) {
			return report
		}
	}
}
