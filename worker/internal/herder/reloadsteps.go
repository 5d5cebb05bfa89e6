package herder

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strconv"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	connectapi "github.com/penstockio/penstock/connect-api"
	"github.com/penstockio/penstock/internal/errs"
	"github.com/penstockio/penstock/internal/wait"
	"github.com/penstockio/penstock/rest/api"
	"github.com/penstockio/penstock/runtime"
	"github.com/penstockio/penstock/runtime/deadletter"
	"github.com/penstockio/penstock/runtime/offsets"
	"github.com/penstockio/penstock/runtime/policy"
	"github.com/penstockio/penstock/worker/topics"
)

const (
	reloadInterval    = time.Second
	reloadStepTimeout = 2 * time.Minute

	// shortLap is how far a loader may be behind the end of its topics at the swap, if it can come that close at all.
	shortLap = 10 * time.Second

	// swapRetryPause is the time after a failed swap. Each attempt stops the sink for a moment.
	swapRetryPause = time.Minute
)

// reloadTracker is what the leader knows about reloads besides the configurations of their loaders.
type reloadTracker struct {
	changing wait.Mutexes // by sink; held while a reload is started, advanced or cancelled

	mu    sync.Mutex
	infos map[string]api.ReloadInfo // by sink
}

func newReloadTracker() *reloadTracker {
	return &reloadTracker{infos: map[string]api.ReloadInfo{}}
}

func (t *reloadTracker) lastInfo(sink string) (_ api.ReloadInfo, isKnown bool) {
	t.mu.Lock()
	defer t.mu.Unlock()
	info, isKnown := t.infos[sink]
	return info, isKnown
}

func (t *reloadTracker) setInfo(sink string, info api.ReloadInfo) {
	t.mu.Lock()
	defer t.mu.Unlock()
	t.infos[sink] = info
}

// forgetUnless removes what is known of the sinks for which keep returns false.
func (t *reloadTracker) forgetUnless(keep func(sink string, info api.ReloadInfo) bool) {
	t.mu.Lock()
	defer t.mu.Unlock()
	maps.DeleteFunc(t.infos, func(sink string, info api.ReloadInfo) bool { return !keep(sink, info) })
}

// reloadProgress follows a loader that chases the end of its topics. In each lap it has to reach the offsets at which
// they ended when the lap began.
type reloadProgress struct {
	isStepping atomic.Bool // a step is running, and only that step may use lapState

	lapState
}

// lapState is what a step of a reload remembers for the next one.
type lapState struct {
	isSnapshotDone  bool
	snapshotProblem string // the last one; a source forgets a failed signal when it is restarted

	lapEnd      connectapi.Offsets // nil before the first lap
	lapStart    time.Time
	lastLap     time.Duration // 0 during the first lap
	lastBacklog int64         // up to lapEnd

	retryAt time.Time // of the swap
}

// followReloads advances all reloads while this worker leads, until ctx ends. One that waits for a server holds up no other.
func (b *rebuilder) followReloads(ctx context.Context) {
	progress := map[string]*reloadProgress{} // by the id of the reload
	var steps sync.WaitGroup
	defer steps.Wait()

	for wait.Sleep(ctx, reloadInterval) {
		if !b.membership.leads() {
			continue
		}

		// A reload whose last step is under way has no loader any more, and must not be forgotten yet.
		before := maps.Clone(progress)
		maps.DeleteFunc(progress, func(_ string, p *reloadProgress) bool { return !p.isStepping.Load() })
		for _, name := range b.configs.Names() {
			sink, mayBeLoader := strings.CutSuffix(name, loaderOf(""))
			if !mayBeLoader {
				continue
			}
			r, exists := b.catalog.findReload(sink)
			if !exists {
				continue
			}

			p := cmp.Or(before[r.id()], &reloadProgress{})
			progress[r.id()] = p
			if p.isStepping.CompareAndSwap(false, true) {
				steps.Go(func() {
					defer p.isStepping.Store(false)
					b.stepReload(ctx, r, p)
				})
			}
		}

		b.reloads.forgetUnless(func(sink string, info api.ReloadInfo) bool {
			_, sinkExists := b.configs.Get(sink)
			hasEnded := info.State == api.ReloadDone || info.State == api.ReloadCancelled
			return sinkExists && (hasEnded || progress[info.ID] != nil)
		})
	}
}

// stepReload advances a reload, and notes its state for users.
func (b *rebuilder) stepReload(ctx context.Context, listed reload, p *reloadProgress) {
	ctx, cancel := context.WithTimeout(ctx, reloadStepTimeout)
	defer cancel()
	if time.Now().Before(p.retryAt) || b.reloads.changing.Lock(ctx, listed.sink) != nil {
		return
	}
	defer b.reloads.changing.Unlock(listed.sink)

	r, exists := b.catalog.findReload(listed.sink)
	if !exists || r.id() != listed.id() {
		return // it was cancelled meanwhile
	}

	// Users must get an answer between the deletion of the loader and the end of the step.
	last, _ := b.reloads.lastInfo(r.sink)
	if last.ID != r.id() {
		b.reloads.setInfo(r.sink, r.firstInfo())
	}

	info, err := b.advanceReload(ctx, r, p)
	if err != nil {
		info.Problem = err.Error()
	}
	if info.Problem != "" && info.Problem != last.Problem {
		b.log.Warn("a reload makes no progress", "connector", r.sink, "id", r.id(), "problem", info.Problem)
	}
	if info.State == api.ReloadFailing && last.State != api.ReloadFailing {
		b.warnOfStuckReload(r.sink, info.Problem)
	}
	b.reloads.setInfo(r.sink, info)
}

// stuckReloadCode is that of a stored condition, which is deleted when the reload ends.
const stuckReloadCode = "rebuild-stuck"

// warnOfStuckReload gives a sink a condition with the problem of its reload, so that its status and the alerts show it.
func (b *rebuilder) warnOfStuckReload(sink, problem string) {
	b.statusWriter.putCondition(sink, runtime.ConnectorUnit, connectapi.Condition{
		Code:     stuckReloadCode,
		Severity: connectapi.SeverityDataLoss,
		Message:  "a reload has got stuck, and the old target still serves: " + policy.CutAtWord(problem, maxSummaryReason),
	})
}

// advanceReload finds out how far a reload has come, and finishes it when it is time.
func (b *rebuilder) advanceReload(ctx context.Context, r reload, p *reloadProgress) (info api.ReloadInfo, err error) {
	if _, exists := b.configs.Get(r.sink); !exists {
		return b.endReload(ctx, r, api.ReloadCancelled)
	}

	if r.formerTarget() == "" {
		var isReady bool
		if info, isReady, err = b.measureReload(ctx, r, p); err != nil || !isReady {
			return info, err
		}
	}

	err = b.finishReload(ctx, r)
	switch {
	case err == nil:
		return r.info(api.ReloadDone), nil
	case errs.KindOf(err) == errs.Rebalancing || errors.Is(err, context.Canceled):
		return r.info(api.ReloadLoading), err // the next step, or the next leader, goes on with the swap
	}

	err = fmt.Errorf("the swap has failed: %w", err)
	if failure := b.interruptSwap(ctx, r.sink); failure != nil {
		return r.info(api.ReloadFailing), errors.Join(err, failure) // no pause, since the sink may still be stopped
	}
	p.lapState = lapState{isSnapshotDone: true, retryAt: time.Now().Add(swapRetryPause)}
	return r.info(api.ReloadFailing), err
}

// measureReload returns the state of a reload, and whether it is ready for the swap.
func (b *rebuilder) measureReload(ctx context.Context, r reload, p *reloadProgress) (info api.ReloadInfo, isReady bool, err error) {
	info = r.info(api.ReloadLoading)
	if r.source() != "" && !p.isSnapshotDone {
		if p.isSnapshotDone, info.Problem, err = b.checkSnapshot(ctx, r); err != nil {
			return r.firstInfo(), false, err
		}
		if !p.isSnapshotDone {
			p.snapshotProblem = cmp.Or(info.Problem, p.snapshotProblem)
			info.State, info.Problem = api.ReloadSnapshotting, p.snapshotProblem
		}
	}

	if info.Problem == "" {
		info.Problem = b.loaderProblem(r)
	}
	if info.Problem != "" {
		info.State = api.ReloadFailing
	}

	// The ends are listed after the snapshot was seen to be done, so they are behind its last row.
	bounds, err := b.runtime.SinkBounds(ctx, r.loader(), r.config)
	info.Backlog = bounds.Backlog(bounds.Ends)
	if err != nil || info.State != api.ReloadLoading {
		return info, false, err
	}

	isReady, err = b.hasCaughtUp(ctx, r, p, bounds)
	return info, isReady, err
}

// hasCaughtUp reports whether the loader is as close to the end of its topics as it will get.
func (b *rebuilder) hasCaughtUp(ctx context.Context, r reload, p *reloadProgress, bounds offsets.Bounds) (bool, error) {
	if p.lapEnd == nil {
		p.lapEnd, p.lapStart = bounds.Ends, time.Now()
	}

	if backlog := bounds.Backlog(p.lapEnd); backlog > 0 {
		if backlog != p.lastBacklog {
			p.lastBacklog = backlog
			return false, nil
		}
		if hasRecords, err := b.runtime.HasRecordsBefore(ctx, r.loader(), r.config, p.lapEnd); hasRecords || err != nil {
			return false, err
		}
	}

	lap := time.Since(p.lapStart)
	if isNoCloser := p.lastLap > 0 && lap >= p.lastLap; lap <= shortLap || isNoCloser {
		return true, nil
	}
	p.lapEnd, p.lastLap = nil, lap
	return false, nil
}

// loaderProblem returns why the loader does not work, or "".
func (b *rebuilder) loaderProblem(r reload) string {
	if loader, _ := b.configs.Get(r.loader()); loader.Target != runtime.TargetStarted {
		return fmt.Sprintf("connector %s is %s", r.loader(), loader.Target)
	}

	status, _ := b.status.Status(r.loader()) // a new connector has none
	if status.Connector.State == api.Failed {
		return fmt.Sprintf("connector %s has failed: %s", r.loader(), firstLine(status.Connector.Trace))
	}
	for _, task := range status.Tasks {
		if task.State == api.Failed && !task.IsOutdated {
			return fmt.Sprintf("task %d of %s has failed: %s", task.ID, r.loader(), r.explainFailure(task.Trace))
		}
	}
	return ""
}

// explainFailure returns why a task of the loader has failed. If a record is at fault, it adds what the user can do.
func (r reload) explainFailure(trace string) string {
	reason, _, isBadRecord := strings.Cut(trace, policy.ToleranceHint)
	if !isBadRecord || r.config[connectapi.RebuildSkipKey] == "true" {
		return firstLine(trace)
	}

	return fmt.Sprintf("%s. A reload skips no record, so nothing was replaced. Cancel it, fix the configuration of %s, "+
		"and reload again. To do without the records that %[2]s skips or drops, reload with --skip-bad-records "+
		"(skip_bad_records)", strings.TrimSuffix(firstLine(reason), "."), r.sink)
}

func firstLine(text string) string {
	line, _, _ := strings.Cut(text, "\n")
	return line
}

// checkSnapshot reports whether the source has sent all tables of a reload. It returns a problem if that will not happen.
//
// A source says in its offset how many tables it has sent for a signal; see [connectapi.RebuildLoadedPrefix]. An offset is
// stored only after the records before it.
func (b *rebuilder) checkSnapshot(ctx context.Context, r reload) (isDone bool, problem string, err error) {
	source, exists := b.configs.Get(r.source())
	if !exists {
		return false, fmt.Sprintf("connector %s was deleted", r.source()), nil
	}
	positions, err := b.runtime.Offsets(ctx, r.source(), source.Config)
	if err != nil {
		return false, "", err
	}

	tables, _ := b.catalog.tablesOfTopics(source.Config, r.topics())
	for _, position := range positions {
		fields, _ := position.Offset.Fields() // without fields, there is no count
		sent, err := strconv.Atoi(fmt.Sprint(fields[connectapi.RebuildLoadedPrefix+r.signalID()]))
		if err != nil {
			continue
		}

		missed, _ := strconv.Atoi(fmt.Sprint(fields[connectapi.RebuildMissedPrefix+r.signalID()])) // only there if it is above 0
		wanted := max(sent+missed, len(tables))
		if sent == wanted {
			return true, "", nil
		}
		problem = fmt.Sprintf("connector %s has sent only %d of %d tables: its log says why, unless another snapshot "+
			"of the same table has taken the place of this one. Cancel the reload, and start it again", r.source(), sent, wanted)
	}

	status, _ := b.status.Status(r.source()) // a new connector has none
	for _, task := range status.Tasks {
		if reason, hasFailed := task.SignalFailure(r.signalID()); hasFailed {
			problem = fmt.Sprintf("the snapshot of connector %s has failed: %s. Cancel the reload. To do without a table that "+
				"is gone or has no key, name the topics of the others", r.source(), reason)
		}
	}
	return false, problem, nil
}

// finishReload swaps the targets, and lets the sink go on where the loader has stopped. It can be repeated after a
// failure at any point.
func (b *rebuilder) finishReload(ctx context.Context, r reload) error {
	sink, _ := b.configs.Get(r.sink)
	if r.formerTarget() == "" {
		err := b.configurator.updateConfig(ctx, r.loader(), func(config map[string]string) error {
			config[runtime.ReloadFinishingKey] = string(sink.Target)
			r.config = config
			return nil
		})
		if err != nil {
			return err
		}
	}

	for _, name := range []string{r.loader(), r.sink} {
		if err := b.controller.Stop(ctx, name); err != nil {
			return err
		}
		if _, err := b.controller.awaitTasksEnded(ctx, name); err != nil {
			return err
		}
	}
	reached, lower, err := b.offsetsForSwap(ctx, r, sink.Config)
	if err != nil {
		return err
	}

	// With the lower of both offsets, the sink misses no record in either target, whatever becomes of the swap.
	if _, err := b.offsets.editStopped(ctx, runtime.OffsetsEdit{Connector: r.sink, Config: sink.Config, Request: lower}); err != nil {
		return err
	}
	if err := b.runtime.SwapReloaded(ctx, r.loader(), r.config, reached.Positions); err != nil {
		return err
	}
	if _, err := b.offsets.editStopped(ctx, runtime.OffsetsEdit{Connector: r.sink, Config: sink.Config, Request: reached}); err != nil {
		return err
	}

	b.deleteFixedConditions(ctx, r)
	b.settleDeadLetters(ctx, r, sink.Config)
	_, err = b.endReload(ctx, r, api.ReloadDone)
	return err
}

// deleteFixedConditions deletes the stored conditions of a sink whose remedy a finished reload has been.
func (b *rebuilder) deleteFixedConditions(ctx context.Context, r reload) {
	err := b.statuses.ReadToEnd(ctx) // the tasks may have run on other workers
	if err == nil {
		used, ofLoader := b.statuses.ActiveTopics(r.sink), b.statuses.StoredConditions(r.loader())
		err = b.statuses.DeleteConditions(ctx, r.sink, func(c topics.StoredCondition) bool { return r.fixes(c, used, ofLoader) })
	}
	if err != nil {
		b.log.Warn("the conditions that a reload has fixed were not deleted; acknowledge them", "connector", r.sink, "error", err)
	}
}

// fixes reports whether a finished reload has removed the cause of a condition. used are the topics of the sink. A condition
// that the loader has too holds for the new target as well.
func (r reload) fixes(c topics.StoredCondition, used []string, ofLoader []topics.StoredCondition) bool {
	action := c.Remedy.Action
	isRemedy := action == connectapi.ActionRebuild ||
		r.source() != "" && (action == connectapi.ActionRebuildFromSnapshot || action == connectapi.ActionResync)
	isRepeated := slices.ContainsFunc(ofLoader, func(other topics.StoredCondition) bool {
		return other.Code == c.Code && other.Subject.Topic == c.Subject.Topic && other.Subject.Column == c.Subject.Column
	})
	isLaterChange := c.Task == runtime.ConnectorUnit && c.At >= r.startedAt().UnixMilli() // which the loader did not have
	if !isRemedy || isRepeated || isLaterChange {
		return false
	}

	// Only the sink knows which topics a table has. One that is named like a topic is taken to be that topic's.
	reloaded := r.topics()
	isSubject := func(topic string) bool { return topic == c.Subject.Topic || strings.EqualFold(topic, c.Subject.Table) }
	isLeftOut := func(topic string) bool { return !slices.Contains(reloaded, topic) }
	return slices.ContainsFunc(reloaded, isSubject) || !slices.ContainsFunc(used, isLeftOut)
}

// settleDeadLetters marks the sink's dead letters as replayed, as far as the new target has their records or newer ones.
// A replay would otherwise bring back rows that a snapshot has removed. The sink is stopped, so this must not take long.
func (b *rebuilder) settleDeadLetters(ctx context.Context, r reload, sinkConfig map[string]string) {
	mayLackRecords := r.config[connectapi.RebuildSkipKey] == "true" || r.source() == "" && r.config[connectapi.RebuildForceKey] == "true"
	if mayLackRecords || deadletter.TopicOf(sinkConfig) == "" {
		return
	}

	ctx, cancel := context.WithTimeout(ctx, 30*time.Second)
	defer cancel()
	if err := b.markDelivered(ctx, r); err != nil {
		b.log.Warn("the dead letters from before a reload were not marked as replayed; do not replay them",
			"connector", r.sink, "error", err)
	}
}

func (b *rebuilder) markDelivered(ctx context.Context, r reload) error {
	bounds, err := b.runtime.SinkBounds(ctx, r.loader(), r.config)
	if err != nil {
		return err
	}
	reached := connectapi.Offsets{}
	for tp := range bounds.Ends {
		reached[tp] = bounds.Next(tp)
	}

	if err := b.deadLetters.replaying.Lock(ctx, r.sink); err != nil {
		return err
	}
	defer b.deadLetters.replaying.Unlock(r.sink)
	return b.deadLetters.withDeadLetters(ctx, r.sink, func(queue *runtime.DeadLetters) error { return queue.MarkDelivered(ctx, reached) })
}

// offsetsForSwap returns the offsets that the loader has reached, and the lower of those and the sink's.
func (b *rebuilder) offsetsForSwap(ctx context.Context, r reload, sinkConfig map[string]string) (reached, lower offsets.Request, err error) {
	loader, err := b.runtime.SinkBounds(ctx, r.loader(), r.config)
	if err != nil {
		return reached, lower, err
	}
	sink, err := b.runtime.SinkBounds(ctx, r.sink, sinkConfig)
	if err != nil {
		return reached, lower, err
	}

	ofLoader, ofBoth := connectapi.Offsets{}, connectapi.Offsets{}
	for tp := range loader.Ends {
		ofLoader[tp] = loader.Next(tp)
		ofBoth[tp] = min(loader.Next(tp), max(sink.Committed[tp], loader.Starts[tp]))
	}
	return offsets.RequestFor(ofLoader), offsets.RequestFor(ofBoth), nil
}

// interruptSwap lets the sink and the loader go on after a swap has failed.
func (b *rebuilder) interruptSwap(ctx context.Context, sink string) error {
	ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), reloadStepTimeout) // the swap may have timed out
	defer cancel()

	r, exists := b.catalog.findReload(sink)
	if !exists {
		return nil
	}
	if err := b.restoreSink(ctx, r); err != nil {
		return err
	}
	if err := b.controller.Resume(ctx, r.loader()); err != nil {
		return err
	}
	return b.configurator.updateConfig(ctx, r.loader(), func(config map[string]string) error {
		delete(config, runtime.ReloadFinishingKey)
		return nil
	})
}

// restoreSink gives the sink the target state that it had before it was stopped for the swap.
func (b *rebuilder) restoreSink(ctx context.Context, r reload) error {
	return b.writeGate.write(ctx, func(ctx context.Context) error {
		sink, exists := b.configs.Get(r.sink)
		if r.formerTarget() == "" || !exists || sink.Target != runtime.TargetStopped {
			return nil
		}
		return b.controller.putTargetState(ctx, r.sink, r.formerTarget(), "connector has its former target state again")
	})
}

// endReload lets the sink go on, and deletes the loader. If the reload is cancelled, it first deletes what the loader has written.
// A failure of that is only a warning, since the target may be gone for good.
func (b *rebuilder) endReload(ctx context.Context, r reload, outcome api.ReloadState) (api.ReloadInfo, error) {
	info := r.info(outcome)
	if err := b.restoreSink(ctx, r); err != nil {
		return info, err
	}
	if err := b.controller.Stop(ctx, r.loader()); err != nil {
		return info, err
	}
	if _, err := b.controller.awaitTasksEnded(ctx, r.loader()); err != nil {
		return info, err
	}

	if outcome == api.ReloadCancelled {
		limited, cancel := context.WithTimeout(ctx, cleanupTimeout)
		defer cancel()
		if err := b.runtime.DiscardReloaded(limited, r.loader(), r.config); err != nil {
			b.log.Warn("what a cancelled reload has written was not deleted", "connector", r.sink, "id", r.id(), "error", err)
			info.Warnings = []string{fmt.Sprintf("what the reload has written is left in the target, under names with %s: %v", r.id(), err)}
		}
	}

	if err := b.deleter.deleteConnector(ctx, r.loader()); err != nil {
		return info, err
	}
	b.reloads.setInfo(r.sink, info)
	b.statusWriter.resolve(r.sink, connectapi.Resolution{Code: stuckReloadCode})
	b.log.Info("reload ended", "connector", r.sink, "id", r.id(), "outcome", outcome)

	// The group goes last, because a swap that is repeated needs its offsets. It does no harm if it stays.
	_, err := b.runtime.EditOffsets(ctx, runtime.OffsetsEdit{
		Connector: r.loader(),
		Config:    r.config,
		Request:   offsets.Request{To: offsets.Deleted},
		Guard:     func(store func(context.Context) error) error { return store(ctx) },
	})
	if err != nil {
		b.log.Warn("the consumer group of a reload was not deleted", "connector", r.loader(), "error", err)
	}
	return info, nil
}
