package verify

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	connectapi "github.com/penstockio/penstock/connect-api"
	"github.com/penstockio/penstock/connect-api/host"
	"github.com/penstockio/penstock/connect-api/tablescan"
	"github.com/penstockio/penstock/connect-api/tablestream"
	"github.com/penstockio/penstock/internal/pipeline/calls"
	"github.com/penstockio/penstock/internal/pipeline/calls/comparisons"
	"github.com/penstockio/penstock/internal/pipeline/load"
	"github.com/penstockio/penstock/worker/internal/pipeline"
)

// A resync by comparison needs no report, so it does not read the suspects in the target, which in a lake would cost a commit and
// a scan for each batch. The source begins to note the keys that its changes settle, and the target commits all earlier changes.
// Then both sides are scanned, range by range. A suspect that no change has settled since really differs, and is sent again. The
// source stores which ranges are done, after their repairs.
//
// The first ranges are a sample of the table. Those among them in which many rows differ are postponed, since their repairs would
// be wasted if the table turns out to need a load.
//
// One batch of the repaired keys is then rechecked. That notices a target which can't be repaired by keys, as when it takes
// two of them for one.

const (
	// usualRoundTime is how long ranges are begun with one watch. The source notes only so many keys in a watch.
	usualRoundTime = time.Minute

	// maxFullReads is how many repairs may read all rows of the source, since a lookup has missed some.
	maxFullReads = 4
)

// ErrLarge is the error of [Resync] for a table that is not small.
var ErrLarge = errLarge

// ResyncOptions limit what a comparison asks of the databases.
type ResyncOptions struct {
	Readers        int  // 0: the default of loads
	RowsPerSecond  int  // 0: there is no limit
	IsOnlyForSmall bool // it runs beside others, and fails with ErrLarge for a table that has many rows

	roundTime time.Duration // 0: usualRoundTime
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
	return outcomeOf(c, r.run(ctx))
}

// AwaitAnswer is like [Resync], but returns [ErrLarge] as soon as the sink has accepted the comparison.
func AwaitAnswer(ctx context.Context, p Pipeline, c comparisons.Comparison) (comparisons.Outcome, error) {
	t := &Table{pipeline: p, key: pipeline.Key{Target: c.Target, Topic: c.Topic}, comparison: c.Generation}
	defer t.Close()

	err := t.openSource(ctx)
	if err == nil {
		err = t.awaitCheck(ctx)
	}
	if err == nil {
		err = ErrLarge
	}
	return outcomeOf(c, err)
}

// IsAccepted reports whether the sink of a comparison takes part in it.
func IsAccepted(flow pipeline.Flow, c comparisons.Comparison) bool {
	p, _ := load.ProgressOf(targetOf(flow, c.Target).Tables[c.Topic].Loads, c.Target)
	return p.Comparison == c.Generation
}

// outcomeOf returns how a comparison ends after an attempt, or the error of that attempt if it goes on.
func outcomeOf(c comparisons.Comparison, err error) (comparisons.Outcome, error) {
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
	return kind == connectapi.NotConnected || kind == connectapi.Transient || errors.Is(err, errHalted)
}

// resyncing is one attempt at a comparison.
type resyncing struct {
	*Table
	options ResyncOptions
	state   comparisons.Comparison

	scan     *rangeScan
	done     tablestream.Values
	estimate estimate
	reporter *Table // a session for the progress within a range; nil until it is needed

	sample    []tablescan.Tuple // of the repaired keys
	fullReads int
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

	if err := r.compare(ctx); err != nil {
		return err
	}
	return r.recheckSample(ctx)
}

// awaitAnswer returns when the sink has accepted the comparison.
func (r *resyncing) awaitAnswer(ctx context.Context) error {
	flow, _ := r.pipeline.Observe()
	if IsAccepted(flow, r.state) {
		return nil
	}
	return r.awaitCheck(ctx)
}

// openTarget opens the table in the target, and makes the source replace values as that does.
func (r *resyncing) openTarget(ctx context.Context) (err error) {
	if r.Target.Scanner, err = r.pipeline.OpenTarget(ctx, r.key.Target); err != nil {
		return err
	}

	opened, err := r.Target.Open(ctx, r.key.Topic, r.Definition)
	if errors.Is(err, tablescan.ErrChanged) { // the sink may lag behind a schema change
		if err := r.awaitCheck(ctx); err != nil {
			return err
		}
		opened, err = r.Target.Open(ctx, r.key.Topic, r.Definition)
	}
	if err != nil {
		return inTarget(err)
	}
	r.limits, r.targetKnowsRanges = opened.Limits, opened.KnowsRanges
	return inSource(r.Source.Limit(ctx, r.limits))
}

// awaitCheck is AwaitBarrier for a table that is open for its resync. It returns an endError if the sink does not compare it.
//
// It sends the barrier again from time to time, since the broker may have deleted it with a backlog that was given up.
func (t *Table) awaitCheck(ctx context.Context) error {
	for patience := firstCheckPatience; ; patience = min(2*patience, barrierPatience) {
		if err := t.awaitOneCheck(ctx, patience); !errors.Is(err, errBehind) {
			return err
		}
	}
}

// firstCheckPatience is how long the first barrier of awaitCheck may take.
const firstCheckPatience = 30 * time.Second

// isAway reports whether a target takes no records of a table now.
func isAway(target pipeline.Side, topic string) bool {
	sink := target.Tables[topic]
	return !target.IsRunning || target.IsUnreachable || sink.State == connectapi.TablePaused || sink.FailedAttempts > 0
}

// awaitOneCheck returns errBehind if the target has not committed a new barrier in time.
func (t *Table) awaitOneCheck(ctx context.Context, patience time.Duration) error {
	if flow, _ := t.pipeline.Observe(); isAway(targetOf(flow, t.key.Target), t.key.Topic) { // each barrier makes other targets commit
		return errHalted
	}
	barrier, err := comparisons.Check.Call(ctx, t.Source.Scanner, comparisons.Barrier{Generation: t.comparison, Number: t.nextBarrier()})
	if err != nil {
		return inSource(err)
	}

	deadline := time.Now().Add(patience)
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
			return false, endError{comparisons.Ignored, "the target has declined a comparison"}
		case isAway(target, t.key.Topic):
			return false, errHalted
		case time.Now().After(deadline):
			return false, errBehind
		}
		return false, nil
	})
}

// compare scans the ranges that are not done, and repairs the rows that differ.
func (r *resyncing) compare(ctx context.Context) (err error) {
	r.done = decodeDone(r.state.Done)
	r.scan, err = r.planScan(ctx, scanOptions{
		readers:        r.options.Readers,
		rowsPerSecond:  r.options.RowsPerSecond,
		done:           r.done,
		isOnlyForSmall: r.options.IsOnlyForSmall,
		onRows:         func(rows int64) error { return r.reportRows(ctx, rows) },
	})
	if err != nil {
		return err
	}
	defer r.closeScan()

	if r.scan.rangeRows() == 0 || r.done.IsEmpty() {
		r.state.Progress, r.done = comparisons.Progress{}, tablestream.Values{}
	}
	r.estimate = estimate{rangeRows: r.scan.rangeRows(), expectedRows: r.state.ExpectedRows, rows: r.state.Rows}

	if err := r.runRounds(ctx, r.judgeRange); err != nil || r.estimate.postponed == 0 {
		return err
	}
	if r.estimate.isRestTooMuch() {
		return errTooMany
	}
	r.scan.cutter.resume(r.done)
	return r.runRounds(ctx, r.repairRange)
}

var errTooMany = giveUp("more than a fifth of its rows differ")

func (r *resyncing) closeScan() {
	r.scan.close()
	if r.reporter != nil {
		r.reporter.Close()
	}
}

// runRounds calls each with the ranges that the scan has left. Each round has a new watch, and ends when none of its ranges is read
// any more.
func (r *resyncing) runRounds(ctx context.Context, each func(context.Context, *scannedRange, unsettled) error) error {
	for {
		if _, err := comparisons.Watch.Call(ctx, r.Source.Scanner, calls.None{}); err != nil {
			return inSource(err)
		}
		if err := r.awaitCheck(ctx); err != nil {
			return err
		}

		end := time.Now().Add(cmp.Or(r.options.roundTime, usualRoundTime))
		err := r.scan.runWhile(ctx, func() bool { return time.Now().Before(end) }, func(scanned *scannedRange) error {
			differing, err := r.countUnsettled(ctx, scanned)
			if err != nil {
				return err
			}
			return each(ctx, scanned, differing)
		})
		if err != nil || !r.scan.hasRangesLeft() {
			return err
		}
	}
}

// judgeRange is like repairRange, but may postpone the range, or give the comparison up.
func (r *resyncing) judgeRange(ctx context.Context, scanned *scannedRange, differing unsettled) error {
	isBad := isTooMany(differing.all(), scanned.rows())
	r.estimate.add(scanned, differing.all())

	switch isWhole := scanned.keys == tablescan.AllRows(); {
	case isWhole && isBad, !isWhole && r.estimate.isTooMuch():
		return errTooMany
	case isBad && r.state.Ranges+r.estimate.postponed < maxLanes:
		r.estimate.postpone(scanned, differing.all())
		return nil
	}
	return r.repairRange(ctx, scanned, differing)
}

// repairRange repairs the rows of a range that differ, and notes that it is done.
func (r *resyncing) repairRange(ctx context.Context, scanned *scannedRange, differing unsettled) error {
	isFirstRepair := len(r.sample) == 0 && r.scan.rangeRows() > 0

	// The extra rows go first, since a target may take one of their keys for that of a missing row, as when only the case differs.
	for _, isExtra := range []bool{true, false} {
		if isExtra && differing.extra == 0 || !isExtra && differing.others == 0 {
			continue
		}
		err := forBatches(scanned, func(s suspect) bool { return (s.sourceRows == 0) == isExtra },
			func(suspects []suspect) error { return r.repair(ctx, suspects, !isExtra) })
		if err != nil {
			return err
		}
	}

	if isFirstRepair { // a later attempt skips the range, and may have nothing to recheck
		if err := r.recheckSample(ctx); err != nil {
			return err
		}
	}

	p := &r.state.Progress
	p.Rows, p.Repaired = p.Rows+scanned.source.rows, p.Repaired+differing.all()
	if r.scan.rangeRows() > 0 {
		r.done = r.done.Union(scanned.keys.Values())
		p.Done, p.Ranges = encodeDone(r.done), p.Ranges+1
		p.ExpectedRanges = p.Ranges + r.expectedRangesLeft()
	}
	_, err := comparisons.Note.Call(ctx, r.Source.Scanner, r.state)
	return inSource(err)
}

// expectedRangesLeft returns about how many ranges are not done.
func (r *resyncing) expectedRangesLeft() int64 {
	rows := cmp.Or(r.state.ExpectedRows, r.scan.cutter.expectedRows) - r.state.Rows
	if spans := int64(len(r.done.Complement().Spans)); spans > 0 {
		return max(rows/r.scan.rangeRows(), spans)
	}
	return 0
}

// reportRows shows how many rows were read of a table that is one range.
func (r *resyncing) reportRows(ctx context.Context, rows int64) (err error) {
	if r.reporter == nil {
		if r.reporter, err = r.openSibling(ctx); err != nil {
			return err
		}
	}

	c := r.state
	c.Rows = rows
	_, err = comparisons.Note.Call(ctx, r.reporter.Source.Scanner, c)
	return err
}

// forBatches calls each with those suspects that are wanted, in batches that fit into a request.
func forBatches(scanned *scannedRange, isWanted func(suspect) bool, each func([]suspect) error) error {
	var batch []suspect
	err := findSuspects(scanned.source, scanned.target, func(s suspect) error {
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

// unsettled counts the suspects of a range that no change has settled.
type unsettled struct {
	extra  int64 // that the source's scan has not found
	others int64
}

func (u unsettled) all() int64 { return u.extra + u.others }

func (r *resyncing) countUnsettled(ctx context.Context, scanned *scannedRange) (count unsettled, err error) {
	err = forBatches(scanned, func(suspect) bool { return true }, func(suspects []suspect) error {
		if slices.ContainsFunc(suspects, func(s suspect) bool { return s.targetRows > 1 }) { // a change would replace only one
			return giveUp("it has several rows with the same key")
		}

		suspects, err := r.withoutSettled(ctx, suspects)
		for _, s := range suspects {
			if s.sourceRows == 0 {
				count.extra++
			} else {
				count.others++
			}
		}
		return err
	})
	return count, err
}

// withoutSettled returns those of some suspects that no change has settled.
func (r *resyncing) withoutSettled(ctx context.Context, suspects []suspect) (left []suspect, _ error) {
	settled, err := comparisons.Settled.Call(ctx, r.Source.Scanner, comparisons.Keys{Generation: r.comparison, Keys: keysOf(suspects)})
	if err != nil {
		return nil, inSource(err)
	}

	for i, s := range suspects {
		if _, isSettled := slices.BinarySearch(settled.Indexes, i); !isSettled {
			left = append(left, s)
		}
	}
	return left, nil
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
	suspects, err := r.withoutSettled(ctx, suspects) // on a busy table, they would fill the sample
	if err != nil || len(suspects) == 0 {
		return err
	}

	request := comparisons.Keys{Generation: r.comparison, Keys: keysOf(suspects), Existing: wereFound}
	r.sample = append(r.sample, request.Keys[:min(len(request.Keys), r.batchSize()-len(r.sample))]...)
	for _, avoidsLookups := range []bool{false, true} {
		if avoidsLookups {
			if r.fullReads++; r.fullReads > maxFullReads {
				break
			}
		}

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
