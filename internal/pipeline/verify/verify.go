package verify

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"sync"
	"time"

	connectapi "github.com/penstockio/penstock/connect-api"
	"github.com/penstockio/penstock/connect-api/tablescan"
	"github.com/penstockio/penstock/internal/pipeline/control"
	"github.com/penstockio/penstock/rest/api"
)

const (
	// maxDifferences is how many keys are confirmed and repaired one by one. A table with more is resynced.
	maxDifferences = 100_000

	// maxUnconfirmedDeletes is how many rows a repair may delete without consent, even if they are most of the table.
	maxUnconfirmedDeletes = 1000

	repairRounds = 3
)

// Run verifies one table in one target, and repairs it if the request says so. The result has no name of the table.
func Run(ctx context.Context, p Pipeline, key control.Key, request api.VerifyRequest) api.TableVerification {
	return verification{pipeline: p, key: key, request: request}.run(ctx)
}

func (v verification) run(ctx context.Context) api.TableVerification {
	began := time.Now()
	report, needsResync := v.attempt(ctx)
	if needsResync {
		report = v.resync(ctx, report)
	}

	v.addLargeDocuments(&report)
	sortRows(report.Rows)
	report.Topic, report.Target, report.Millis = v.key.Topic, v.key.Target, time.Since(began).Milliseconds()
	return report
}

type verification struct {
	pipeline Pipeline
	key      control.Key
	request  api.VerifyRequest

	// reasonForAll is set if the target stands for all. It is the reason for a resync, which all of them then get.
	reasonForAll string

	isForCascade   bool // it does not wait for cascades
	isOnlyForSmall bool // it fails for a table with more than MaxSmallRows
	followsBarrier bool // another table has passed a barrier since the user has asked
}

// attempt verifies the table, and repairs its rows. It starts again if the table is altered in place meanwhile.
func (v verification) attempt(ctx context.Context) (report api.TableVerification, needsResync bool) {
	const attempts = 3
	for attempt := 1; ; attempt++ {
		f := &findings{isOnlyForSmall: v.isOnlyForSmall}
		err := v.whileStreaming(ctx, func(ctx context.Context) (err error) {
			if f.Table, err = Open(ctx, v.pipeline, v.key.Topic, v.key.Target); err != nil {
				return err
			}
			defer f.Close()
			f.awaitsCascades = !v.isForCascade

			if v.request.Repairs {
				if err := f.repairVanished(ctx); err != nil {
					return err
				}
			}
			if v.followsBarrier && attempt == 1 {
				if isEqual, err := f.compareAtOnce(ctx); isEqual || err != nil {
					return err
				}
			}
			if err := f.compare(ctx, v.request.RowsPerSecond); err != nil || len(f.differing) == 0 || !v.request.Repairs {
				return err
			}
			needsResync, err = f.repair(ctx, v.request.IsConfirmed)
			return err
		})

		flow, _ := v.pipeline.Observe()
		switch {
		case err == nil:
			return f.report, needsResync
		case errors.Is(err, tablescan.ErrChanged) && attempt < attempts && checkState(flow, v.key) == nil:
		default:
			isFixedByResync := errors.Is(err, tablescan.ErrMissing) || errors.Is(err, tablescan.ErrAltered)
			return withError(f.report, err), isFixedByResync && v.request.Repairs
		}
	}
}

// whileStreaming runs work, and ends it if the table stops streaming. So no scan keeps a lock that the sink waits for.
func (v verification) whileStreaming(ctx context.Context, work func(context.Context) error) error {
	if flow, _ := v.pipeline.Observe(); checkState(flow, v.key) != nil {
		return checkState(flow, v.key)
	}

	ctx, cancel := context.WithCancelCause(ctx)
	var watching sync.WaitGroup
	watching.Go(func() {
		cancel(awaitFlow(ctx, v.pipeline, func(flow control.Flow) (bool, error) { return false, checkState(flow, v.key) }))
	})
	defer watching.Wait()
	defer cancel(nil)

	if err := work(ctx); err != nil {
		return cmp.Or(context.Cause(ctx), err)
	}
	return nil
}

// withError returns a report with the verdict for an error. Differences that were confirmed before it stay in the report.
func withError(report api.TableVerification, err error) api.TableVerification {
	report.Cause = fmt.Sprintf("%.1000s", err)
	switch kind := connectapi.KindOf(err); {
	case errors.Is(err, tablescan.ErrMissing):
		report.Verdict = api.VerdictMissing
	case errors.Is(err, tablescan.ErrAltered):
		report.Verdict = api.VerdictAltered
	case errors.Is(err, tablescan.ErrChanged):
		report.Verdict = api.VerdictResyncing
	case errors.Is(err, tablescan.ErrNoRows):
		report.Verdict = api.VerdictSkipped
	case errors.Is(err, ErrHalted):
		report.Verdict = api.VerdictHalted
	case errors.Is(err, errBehind):
		report.Verdict = api.VerdictUndecided
	case kind == connectapi.NotConnected, kind == connectapi.Transient:
		report.Verdict = api.VerdictUnreachable
	default:
		report.Verdict = api.VerdictFailed
	}
	return report
}

// resync repairs a table by a load, and verifies it again. The report keeps what was wrong before.
func (v verification) resync(ctx context.Context, report api.TableVerification) api.TableVerification {
	targets, reason := []string{v.key.Target}, "verify has found it to differ from its source"
	if v.reasonForAll != "" {
		targets, reason = nil, v.reasonForAll
	}
	if err := resync(ctx, v.pipeline, v.key, targets, reason); err != nil {
		return withError(report, err)
	}

	v.request.Repairs = false
	after, _ := v.attempt(ctx)
	if after.Verdict != api.VerdictEqual {
		after.WasResynced = true
		return after
	}
	report.Verdict, report.WasResynced, report.SourceRows = api.VerdictRepaired, true, after.SourceRows
	report.Exceptions = after.Exceptions
	return report
}

// compare scans both sides, rechecks the suspects, and sets the verdict.
func (f *findings) compare(ctx context.Context, rowsPerSecond int) error {
	sinceScan, err := f.watch(ctx)
	if err != nil {
		return err
	}
	defer sinceScan.Close()
	if err := f.AwaitBarrier(ctx); err != nil { // a target that lags would make many suspects
		return err
	}

	// The suspects of many ranges are rechecked together, since each recheck waits for a barrier.
	var suspects []suspect
	collect := func(s suspect) error {
		if len(f.differing) >= maxDifferences {
			f.report.Unchecked, f.deletes = f.report.Unchecked+1, f.deletes+max(s.targetRows-s.sourceRows, 0)
			return ctx.Err()
		}
		if suspects = append(suspects, s); len(suspects) < f.batchSize() {
			return nil
		}
		defer func() { suspects = nil }()
		return f.recheckSuspects(ctx, suspects, sinceScan.Source, f.add)
	}
	err = f.scan(ctx, rowsPerSecond, func(r *scannedRange) error { return r.forSuspects(collect) })
	if err == nil {
		err = f.recheckSuspects(ctx, suspects, sinceScan.Source, f.add)
	}

	f.conclude(api.VerdictEqual)
	if len(f.differing) > 0 {
		f.report.Verdict, f.report.Cause = api.VerdictDiffers, ""
		if r := f.report; r.Extra+r.Changed+r.Unchecked == 0 && r.Missing == f.leftOutRows() {
			f.noteLeftOut(r.Missing)
		}
	}
	return err
}

// scan calls each with the digests of all ranges, and notes their rows and exceptions in the report.
func (f *findings) scan(ctx context.Context, rowsPerSecond int, each func(*scannedRange) error) error {
	f.limiter = NewLimiter(f.pipeline.Readers(), rowsPerSecond)
	scan, err := f.planScan(ctx, scanOptions{isOnlyForSmall: f.isOnlyForSmall})
	if err != nil {
		return err
	}
	defer scan.close()

	var exceptions []tablescan.Exception
	f.report.SourceRows, f.report.TargetRows, f.report.Ranges, f.report.Exceptions = 0, 0, 0, nil
	err = scan.run(ctx, func(r *scannedRange) error {
		f.report.SourceRows += r.source.rows
		f.report.TargetRows += r.target.rows
		f.report.Ranges++
		exceptions = addExceptions(exceptions, r.exceptions)
		return each(r)
	})

	for _, e := range exceptions {
		described := api.Exception{Kind: string(e.Kind), Column: e.Column, Reason: e.Reason, Count: e.Count}
		f.report.Exceptions = append(f.report.Exceptions, described)
	}
	return err
}

// conclude sets a good verdict, unless some keys are undecided.
func (f *findings) conclude(verdict string) {
	if f.report.Verdict = verdict; f.report.Undecided > 0 {
		f.report.Verdict, f.report.Cause = api.VerdictUndecided, "some keys never stopped changing; verify again when they are quieter"
	}
}

// repair has the rows that differ sent again, and rechecks them. It reports whether only a resync can repair the table.
func (f *findings) repair(ctx context.Context, isConfirmed bool) (needsResync bool, err error) {
	if f.deletes > maxUnconfirmedDeletes && 2*f.deletes > f.report.TargetRows && !isConfirmed {
		f.report.Cause = fmt.Sprintf("a repair would delete %d of its %d rows, so nothing was changed. If the source is right, "+
			`repeat it with --yes ("confirm": true)`, f.deletes, f.report.TargetRows)
		return false, nil
	}
	if f.report.Unchecked > 0 || len(f.Definition.Key) == 0 {
		return f.report.LeftOutRows == 0, nil
	}

	var unrepaired []difference
	for keys := range slices.Chunk(f.differing, f.batchSize()) {
		left, err := f.repairKeys(ctx, keys)
		if err != nil {
			return false, err
		}

		decided := slices.DeleteFunc(slices.Clone(left), func(d difference) bool { return d.isUndecided })
		if unrepaired = append(unrepaired, decided...); !f.areLeftOut(unrepaired) { // such as a row that the sink can't address
			return true, nil
		}
		f.report.Undecided += int64(len(left) - len(decided))
	}

	if f.report.LeftOutRows, f.report.Cause = 0, ""; len(unrepaired) > 0 {
		f.noteLeftOut(int64(len(unrepaired)))
	} else {
		f.conclude(api.VerdictRepaired)
	}
	return false, nil
}

// repairKeys returns the differences that are left after the last round.
func (f *findings) repairKeys(ctx context.Context, keys []tablescan.Tuple) (left []difference, err error) {
	for round := 0; round < repairRounds && len(keys) > 0 && err == nil; round++ {
		if err := f.Source.Repair(ctx, tablescan.Match{Values: keys}); err != nil {
			return nil, inSource(err)
		}

		repaired := keys
		keys, left = nil, nil
		err = f.recheck(ctx, repaired, nil, func(d difference) { keys, left = append(keys, d.key), append(left, d) })
		if int64(len(left)) == f.leftOutRows() && f.areLeftOut(left) { // further repairs would only reach the other targets
			break
		}
	}
	return left, err
}
