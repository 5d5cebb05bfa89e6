package verify

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	connectapi "github.com/penstockio/penstock/connect-api"
	"github.com/penstockio/penstock/connect-api/tablescan"
	"github.com/penstockio/penstock/connect-api/tablestream"
	"github.com/penstockio/penstock/internal/pipeline/control"
	"github.com/penstockio/penstock/internal/pipeline/load"
	"github.com/penstockio/penstock/internal/pipeline/requests"
	"github.com/penstockio/penstock/internal/pipeline/requests/comparisons"
	"github.com/penstockio/penstock/internal/plugin/host"
)

// A resync by comparison needs no report, so it does not read the suspects in the target, which in a lake would cost a commit and
// a scan for each batch. The source begins to note the keys that its changes settle, and the target commits all earlier changes.
// Then both sides are scanned, range by range. A suspect that no change has settled since really differs, and is sent again. The
// source stores which ranges are done, after their repairs.
//
// The first ranges are a sample of the table. Those among them in which many rows differ are postponed, since their repairs would
// be wasted if the table turns out to need a load.
//
// A sample of the repaired keys is rechecked after the first repairs, and at the end of each round. That notices a target which
// can't be repaired by keys, as when it takes two keys for the same one.

const (
	// usualRoundTime is how long a round begins new ranges. Each round has a new watch, since a watch has room for only so many keys.
	usualRoundTime = time.Minute

	// maxFullReads is how many repairs may read all rows of the source, since a lookup has missed some.
	maxFullReads = 4
)

// ResyncOptions limit what a comparison asks of the databases.
type ResyncOptions struct {
	Limiter        *Limiter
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
	t := &Table{pipeline: p, key: control.Key{Target: c.Target, Topic: c.Topic}, comparison: c.Generation, limiter: options.Limiter}
	defer t.Close()

	r := &resyncing{Table: t, options: options, state: c}
	return outcomeOf(c, r.run(ctx))
}

// AwaitAnswer waits until the sink has accepted or declined a comparison. Unless it is accepted, the outcome says how it has to end.
func AwaitAnswer(ctx context.Context, p Pipeline, c comparisons.Comparison) (_ comparisons.Outcome, isAccepted bool, _ error) {
	t := &Table{pipeline: p, key: control.Key{Target: c.Target, Topic: c.Topic}, comparison: c.Generation}
	defer t.Close()

	err := t.openSource(ctx)
	if err == nil {
		err = t.awaitCheck(ctx)
	}
	if err == nil {
		return comparisons.Outcome{}, true, nil
	}
	outcome, err := outcomeOf(c, err)
	return outcome, false, err
}

// IsAccepted reports whether the sink of a comparison takes part in it.
func IsAccepted(flow control.Flow, c comparisons.Comparison) bool {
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

// IsTransient reports whether an error of [Resync] comes from an outage or a pause, and so says nothing about the comparison.
func IsTransient(err error) bool {
	kind := connectapi.KindOf(err)
	return kind == connectapi.NotConnected || kind == connectapi.Transient || errors.Is(err, ErrHalted)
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

	sample       []tablescan.Tuple // of the keys that were repaired since the last recheck
	hasRechecked bool
	fullReads    int
}

func (r *resyncing) run(ctx context.Context) (err error) {
	if err := r.openSource(ctx); err != nil {
		return err
	}
	if err := r.awaitAnswer(ctx); err != nil {
		return err
	}

	if r.Target.Scanner, err = r.pipeline.OpenTarget(ctx, r.key.Target); err != nil {
		return err
	}
	if err := r.openInTarget(ctx); err != nil {
		return err
	}
	return r.compare(ctx)
}

// awaitAnswer returns when the sink has accepted the comparison.
func (r *resyncing) awaitAnswer(ctx context.Context) error {
	flow, _ := r.pipeline.Observe()
	if IsAccepted(flow, r.state) {
		return nil
	}
	return r.awaitCheck(ctx)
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

// isUnavailable reports whether a target takes no records of a table now.
func isUnavailable(target control.Side, topic string) bool {
	sink := target.Tables[topic]
	return !target.IsRunning || target.IsUnreachable || sink.State == connectapi.TablePaused || sink.FailedAttempts > 0
}

// awaitOneCheck returns errBehind if the target has not committed a new barrier in time.
func (t *Table) awaitOneCheck(ctx context.Context, patience time.Duration) error {
	if flow, _ := t.pipeline.Observe(); isUnavailable(targetOf(flow, t.key.Target), t.key.Topic) { // each barrier makes other targets commit
		return ErrHalted
	}
	barrier, err := comparisons.Check.Call(ctx, t.Source.Scanner, comparisons.Barrier{Generation: t.comparison, Number: t.nextBarrier()})
	if err != nil {
		return inSource(err)
	}

	deadline := time.Now().Add(patience)
	return awaitFlow(ctx, t.pipeline, func(flow control.Flow) (bool, error) {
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
		case isUnavailable(target, t.key.Topic):
			return false, ErrHalted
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
		if _, err := comparisons.Watch.Call(ctx, r.Source.Scanner, requests.None{}); err != nil {
			return inSource(err)
		}
		if err := r.awaitCheck(ctx); err != nil {
			return err
		}

		end := time.Now().Add(cmp.Or(r.options.roundTime, usualRoundTime))
		err := r.scan.runWhile(ctx, func() bool { return time.Now().Before(end) }, func(scanned *scannedRange) error {
			for _, e := range scanned.exceptions {
				if e.Kind == tablescan.LeftOut && e.Count > 0 {
					return giveUp(fmt.Sprintf("a change of column %s could go unnoticed: %s", e.Column, e.Reason))
				}
			}

			differing, err := r.countUnsettled(ctx, scanned)
			if err != nil {
				return err
			}
			return each(ctx, scanned, differing)
		})
		if err == nil {
			err = r.recheckSample(ctx)
		}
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
	case isWhole && differing.others > 0 && differing.others == scanned.source.rows:
		// However small the table is, a load writes no more. And it leaves a user's own table as it is if a row does not fit.
		return giveUp("none of its rows is equal")
	case isBad && r.state.Ranges+r.estimate.postponed < maxLanes:
		r.estimate.postpone(scanned, differing.all())
		return nil
	}
	return r.repairRange(ctx, scanned, differing)
}

// repairRange repairs the rows of a range that differ, and notes that it is done.
func (r *resyncing) repairRange(ctx context.Context, scanned *scannedRange, differing unsettled) error {
	repair := func(batch []suspect) error {
		if err := r.addToSample(ctx, batch, differing.all()); err != nil {
			return err
		}
		return r.repair(ctx, batch)
	}

	// The extra rows go first, since a target may take one of their keys for that of a missing row, as when only the case differs.
	if differing.extra > 0 {
		if err := scanned.forBatches(suspect.isExtra, repair); err != nil {
			return err
		}
	}
	if differing.others > 0 {
		if err := scanned.forBatches(suspect.isInSource, repair); err != nil {
			return err
		}
	}

	// A later attempt skips the ranges that are done. So no range counts as done before some repairs are known to work.
	if !r.hasRechecked {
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

// unsettled counts the suspects of a range that no change has settled.
type unsettled struct {
	extra  int64 // rows that only the target has
	others int64
}

func (u unsettled) all() int64 { return u.extra + u.others }

func (r *resyncing) countUnsettled(ctx context.Context, scanned *scannedRange) (count unsettled, err error) {
	err = scanned.forBatches(anySuspect, func(suspects []suspect) error {
		if slices.ContainsFunc(suspects, func(s suspect) bool { return s.targetRows > 1 }) { // a change would replace only one
			return giveUp("it has several rows with the same key")
		}

		suspects, err := r.withoutSettled(ctx, suspects)
		for _, s := range suspects {
			if s.isExtra() {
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

// addToSample chooses the keys of a batch that are rechecked after their repair. The batches are sorted, so it takes keys at even
// distances, which spreads the sample over all rows that differ in the range.
func (r *resyncing) addToSample(ctx context.Context, batch []suspect, differing int64) error {
	var chosen []suspect
	step := int((differing-1)/int64(r.batchSize())) + 1
	for i := 0; i < len(batch) && len(r.sample)+len(chosen) < r.batchSize(); i += step {
		chosen = append(chosen, batch[i])
	}
	if len(chosen) == 0 {
		return nil
	}

	chosen, err := r.withoutSettled(ctx, chosen) // on a busy table, settled keys would fill the sample
	r.sample = append(r.sample, keysOf(chosen)...)
	return err
}

// repair has the rows of some suspects sent again. Either all of them are extra, or none is.
//
// A database may compare a key in a way that makes a lookup miss its row. So if the source's scan has found a row and the lookup
// does not, the row is not deleted. The source reads all its rows for such keys instead.
func (r *resyncing) repair(ctx context.Context, suspects []suspect) error {
	wereFound := suspects[0].isInSource()
	keys, err := r.sendRepair(ctx, comparisons.Keys{Keys: keysOf(suspects), Existing: wereFound})
	if err != nil || len(keys) == 0 {
		return err
	}

	if wereFound { // the next recheck would miss them too
		r.Source.AvoidsLookups, r.Target.AvoidsLookups = true, true
	}
	if r.fullReads++; r.fullReads <= maxFullReads {
		if keys, err = r.sendRepair(ctx, comparisons.Keys{Keys: keys, AvoidsLookups: true}); err != nil || len(keys) == 0 {
			return err
		}
	}
	return giveUp("some of its rows can't be repaired by their keys")
}

// sendRepair makes a request within the limits of the scan, and returns the keys that the source could not repair.
func (r *resyncing) sendRepair(ctx context.Context, request comparisons.Keys) (left []tablescan.Tuple, _ error) {
	var response comparisons.Indexes
	err := r.scan.limited(ctx, func(rowsPerSecond int) (err error) {
		request.Generation, request.RowsPerSecond = r.comparison, rowsPerSecond
		response, err = comparisons.Repair.Call(ctx, r.Source.Scanner, request)
		return err
	})
	if err != nil {
		return nil, inSource(err)
	}

	for _, i := range response.Indexes {
		if i < 0 || i >= len(request.Keys) {
			return nil, fmt.Errorf("the plugin has named key %d of %d", i, len(request.Keys))
		}
		left = append(left, request.Keys[i])
	}
	return left, nil
}

// recheckSample gives the comparison up if a repair has had no effect, and empties the sample. A key that keeps changing is
// settled by now.
func (r *resyncing) recheckSample(ctx context.Context) error {
	defer func() {
		r.sample, r.hasRechecked = nil, r.hasRechecked || len(r.sample) > 0
		r.Source.AvoidsLookups, r.Target.AvoidsLookups = false, false // or each later round would read all rows
	}()

	var differences []difference
	if err := r.recheck(ctx, r.sample, nil, func(d difference) { differences = append(differences, d) }); err != nil {
		return err
	}
	if !r.areLeftOut(differences) {
		return giveUp("some of its rows still differ after their repair")
	}
	return nil
}
