package verify

import (
	"context"
	"errors"
	"fmt"
	"slices"

	connectapi "github.com/penstockio/penstock/connect-api"
	"github.com/penstockio/penstock/connect-api/host"
	"github.com/penstockio/penstock/connect-api/tablescan"
	"github.com/penstockio/penstock/internal/pipeline/calls"
	"github.com/penstockio/penstock/internal/pipeline/calls/comparisons"
	"github.com/penstockio/penstock/internal/pipeline/load"
	"github.com/penstockio/penstock/worker/internal/pipeline"
)

// A resync by comparison needs no report, so it does not read the suspects in the target, which in a lake would cost a commit and
// a scan for each batch. The source begins to note the keys that its changes settle, and the target commits all earlier changes.
// Then both sides are scanned. A suspect that no change has settled since really differs, and is sent again.
//
// One batch of the repaired keys is then rechecked. That notices a target which can't be repaired by keys, as when it takes
// two of them for one.

const (
	// maxDifferingShare is the share of the rows beyond which a load is faster than their repair.
	maxDifferingShare = 0.2

	// fewDifferences can be repaired at no noticeable cost, even if they are all rows of a table.
	fewDifferences = 10
)

// ErrLarge is the error of [Resync] for a table that is not small.
var ErrLarge = errLarge

// ResyncOptions limit what a comparison asks of the databases.
type ResyncOptions struct {
	Readers        int  // 0: the default of loads
	RowsPerSecond  int  // 0: there is no limit
	IsOnlyForSmall bool // it runs beside others, and fails with ErrLarge for a table that has many rows
}

// endError ends a comparison before the table is equal.
type endError struct {
	result comparisons.Result
	why    string
}

func (e endError) Error() string { return e.why }

func giveUp(why string) error { return endError{comparisons.GivenUp, why} }

// Resync carries out a comparison that the source has begun, and returns how that has to end. After an error, the caller should
// try again later.
func Resync(ctx context.Context, p Pipeline, c comparisons.Comparison, options ResyncOptions) (comparisons.Outcome, error) {
	t := &Table{pipeline: p, key: pipeline.Key{Target: c.Target, Topic: c.Topic}, comparison: c.Generation}
	defer t.Close()

	r := &resyncing{Table: t, options: options, state: c}
	err := r.run(ctx)
	if errors.Is(err, tablescan.ErrUnsupported) || errors.Is(err, host.ErrCannotScan) {
		err = giveUp("it can't be verified")
	} else if errors.Is(err, tablescan.ErrMissing) || errors.Is(err, tablescan.ErrAltered) || errors.Is(err, tablescan.ErrNoKey) {
		err = giveUp(err.Error())
	}

	if end, hasEnded := errors.AsType[endError](err); hasEnded {
		return comparisons.Outcome{Generation: c.Generation, Result: end.result, Why: end.why}, nil
	}
	return comparisons.Outcome{Generation: c.Generation, Result: comparisons.Equal}, err
}

// IsPassing reports whether an error of [Resync] is likely to end by itself, or by what a user has to do anyway.
func IsPassing(err error) bool {
	kind := connectapi.KindOf(err)
	isAway := kind == connectapi.NotConnected || kind == connectapi.Transient
	return isAway || errors.Is(err, errHalted) || errors.Is(err, tablescan.ErrChanged)
}

// resyncing is one attempt at a comparison.
type resyncing struct {
	*Table
	options ResyncOptions
	state   comparisons.Comparison

	sample []tablescan.Tuple // of the repaired keys
}

func (r *resyncing) run(ctx context.Context) error {
	if err := r.openSource(ctx); err != nil {
		return err
	}
	if err := r.awaitAnswer(ctx); err != nil {
		return err
	}
	if err := r.openTarget(ctx); err != nil {
		return err
	}

	if _, err := comparisons.Watch.Call(ctx, r.Source.Scanner, calls.None{}); err != nil {
		return inSource(err)
	}
	if err := r.awaitCheck(ctx); err != nil {
		return err
	}
	if err := r.compare(ctx); err != nil {
		return err
	}
	return r.recheckSample(ctx)
}

// awaitAnswer returns when the sink has accepted the comparison.
func (r *resyncing) awaitAnswer(ctx context.Context) error {
	flow, _ := r.pipeline.Observe()
	if p, _ := load.ProgressOf(targetOf(flow, r.key.Target).Tables[r.key.Topic].Loads, r.key.Target); p.Comparison == r.comparison {
		return nil
	}
	return r.awaitCheck(ctx)
}

// openTarget opens the table in the target, and makes the source replace values as that does.
func (r *resyncing) openTarget(ctx context.Context) (err error) {
	if r.Target.Scanner, err = r.pipeline.OpenTarget(ctx, r.key.Target); err != nil {
		return err
	}

	r.limits, err = r.Target.OpenTarget(ctx, r.key.Topic, r.Definition)
	if errors.Is(err, tablescan.ErrChanged) { // the sink may lag behind a schema change
		if err := r.awaitCheck(ctx); err != nil {
			return err
		}
		r.limits, err = r.Target.OpenTarget(ctx, r.key.Topic, r.Definition)
	}
	if err != nil {
		return inTarget(err)
	}
	return inSource(r.Source.Limit(ctx, r.limits))
}

// awaitCheck is AwaitBarrier for a table that is open for its resync. It returns an endError if the sink does not compare it.
func (t *Table) awaitCheck(ctx context.Context) error {
	barrier, err := comparisons.Check.Call(ctx, t.Source.Scanner, comparisons.Barrier{Generation: t.comparison, Number: t.nextBarrier()})
	if err != nil {
		return inSource(err)
	}

	return awaitFlow(ctx, t.pipeline, func(flow pipeline.Flow) (bool, error) {
		target := targetOf(flow, t.key.Target)
		sink := target.Tables[t.key.Topic]
		progress, _ := load.ProgressOf(sink.Loads, t.key.Target)

		switch {
		case sink.Barrier >= barrier.Number && progress.Comparison == t.comparison:
			return true, nil
		case sink.Barrier >= barrier.Number && sink.NeedsLoad:
			return false, endError{comparisons.Declined, sink.Cause}
		case sink.Barrier >= barrier.Number:
			return false, endError{comparisons.Ignored, "the target's plugin does not compare it"}
		case !target.IsRunning || target.IsUnreachable || sink.State == connectapi.TablePaused || sink.FailedAttempts > 0:
			return false, errHalted
		}
		return false, nil
	})
}

// compare scans both sides, and repairs the rows that differ.
func (r *resyncing) compare(ctx context.Context) error {
	source, target := newDigests()
	defer source.close()
	defer target.close()

	f := &findings{Table: r.Table, isOnlyForSmall: r.options.IsOnlyForSmall}
	if err := f.scan(ctx, r.options.RowsPerSecond, source, target); err != nil {
		return err
	}

	var differing int64
	err := r.forUnsettled(ctx, source, target, func(suspects []suspect) error {
		if differing += int64(len(suspects)); isTooMany(differing, max(source.rows, target.rows)) {
			return giveUp("more than a fifth of its rows differ")
		}
		return nil
	})
	if err != nil {
		return err
	}

	// The extra rows go first, since a target may take one of their keys for that of a missing row, as when only the case differs.
	for _, isExtra := range []bool{true, false} {
		err := forBatches(source, target, func(s suspect) bool { return differing > 0 && (s.sourceRows == 0) == isExtra },
			func(suspects []suspect) error { return r.repair(ctx, suspects, !isExtra) })
		if err != nil {
			return err
		}
	}

	r.state.Rows, r.state.Repaired = source.rows, differing
	_, err = comparisons.Note.Call(ctx, r.Source.Scanner, r.state)
	return inSource(err)
}

func isTooMany(differing, rows int64) bool {
	return differing > fewDifferences && float64(differing) > maxDifferingShare*float64(rows)
}

// forBatches calls each with those suspects that are wanted, in batches that fit into a request.
func forBatches(source, target *digests, isWanted func(suspect) bool, each func([]suspect) error) error {
	var batch []suspect
	err := findSuspects(source, target, func(s suspect) error {
		if !isWanted(s) {
			return nil
		}
		if batch = append(batch, s); len(batch) < tablescan.MaxValues {
			return nil
		}
		defer func() { batch = nil }()
		return each(batch)
	})
	if err != nil || len(batch) == 0 {
		return err
	}
	return each(batch)
}

// forUnsettled calls each with the suspects that no change has settled.
func (r *resyncing) forUnsettled(ctx context.Context, source, target *digests, each func([]suspect) error) error {
	return forBatches(source, target, func(suspect) bool { return true }, func(suspects []suspect) error {
		if slices.ContainsFunc(suspects, func(s suspect) bool { return s.targetRows > 1 }) { // a change would replace only one
			return giveUp("it has several rows with the same key")
		}

		settled, err := comparisons.Settled.Call(ctx, r.Source.Scanner, comparisons.Keys{Generation: r.comparison, Keys: keysOf(suspects)})
		if err != nil {
			return inSource(err)
		}

		var unsettled []suspect
		for i, s := range suspects {
			if _, isSettled := slices.BinarySearch(settled.Indexes, i); !isSettled {
				unsettled = append(unsettled, s)
			}
		}
		return each(unsettled)
	})
}

func keysOf(suspects []suspect) []tablescan.Tuple {
	keys := make([]tablescan.Tuple, len(suspects))
	for i, s := range suspects {
		keys[i] = s.key
	}
	return keys
}

// repair has some rows sent again. If the source's scan has found them, it does not believe a lookup that misses one, since a
// database may compare a key in a way that does. It reads all rows for such keys.
func (r *resyncing) repair(ctx context.Context, suspects []suspect, wereFound bool) error {
	request := comparisons.Keys{Generation: r.comparison, Keys: keysOf(suspects), Existing: wereFound}
	r.sample = append(r.sample, request.Keys[:min(len(request.Keys), r.batchSize()-len(r.sample))]...)
	for _, avoidsLookups := range []bool{false, true} {
		request.AvoidsLookups, request.Existing = avoidsLookups, wereFound && !avoidsLookups
		left, err := comparisons.Repair.Call(ctx, r.Source.Scanner, request)
		if err != nil || len(left.Indexes) == 0 {
			return inSource(err)
		}

		var keys []tablescan.Tuple
		for _, i := range left.Indexes {
			if i < 0 || i >= len(request.Keys) {
				return fmt.Errorf("the plugin has named key %d of %d", i, len(request.Keys))
			}
			keys = append(keys, request.Keys[i])
		}
		request.Keys, r.Source.AvoidsLookups, r.Target.AvoidsLookups = keys, wereFound, wereFound
	}
	return giveUp("some of its rows can't be repaired by their keys")
}

// recheckSample gives the comparison up if a repair has had no effect. A key that keeps changing is settled by now.
func (r *resyncing) recheckSample(ctx context.Context) error {
	differs := false
	if err := r.recheck(ctx, r.sample, nil, func(d difference) { differs = differs || !d.isUndecided }); err != nil {
		return err
	}
	if differs {
		return giveUp("some of its rows still differ after their repair")
	}
	return nil
}
