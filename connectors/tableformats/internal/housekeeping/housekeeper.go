package housekeeping

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"math/rand/v2"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/penstockio/penstock/connectors/tableformats/internal/progress"
	"github.com/penstockio/penstock/connectors/tableformats/internal/settings"
	"github.com/penstockio/penstock/connectors/tableformats/internal/tables"
	"github.com/penstockio/penstock/connectors/tableformats/internal/upkeep"
	"github.com/penstockio/penstock/internal/wait"
)

const (
	// maxRuns is the number of tables that are maintained at once. The run of a small table mostly waits for requests.
	maxRuns = 8

	// bucketInterval is that of the routine runs of a replica in a bucket, unless the user has chosen one.
	bucketInterval = time.Hour

	// minPause is the least time between two runs of a table. Without it, a table that works off a backlog would be rewritten
	// after each commit. With a longer one, the deletes of a very busy table would slow its scans by more than half.
	minPause = 25 * time.Second

	// A pipeline that only runs briefly must not leave ever more small files. So a task that ends merges them, for at most this long.
	maxLastRunsTime = 3 * time.Second
)

// Housekeeper maintains the tables of a task in the background.
type Housekeeper struct {
	settings    *settings.Settings
	catalog     *tables.Catalog
	log         *slog.Logger
	followsNeed bool // otherwise there are only routine runs

	cancel  context.CancelFunc
	running sync.WaitGroup
	wake    wait.Signal

	mu        sync.Mutex
	schedules map[string]*schedule // by table
	runs      int

	CompactedBytes, Failures atomic.Int64
}

// Start starts a housekeeper, which runs until it is stopped.
func Start(s *settings.Settings, catalog *tables.Catalog, log *slog.Logger) *Housekeeper {
	_, isChosen := s.Raw["iceberg.upkeep.interval-ms"]
	ctx, cancel := context.WithCancel(context.Background())
	h := &Housekeeper{
		settings:    s,
		catalog:     catalog,
		log:         log,
		followsNeed: s.IsEnabled && !isChosen,
		cancel:      cancel,
		wake:        wait.NewSignal(),
		schedules:   map[string]*schedule{},
	}
	h.running.Go(func() { h.dispatch(ctx) })
	return h
}

// Stop gives up the runs that are under way, and waits for that. It then merges the small files that replicas have too many of.
func (h *Housekeeper) Stop(ctx context.Context) {
	h.cancel()
	h.running.Wait()

	ctx, cancel := context.WithTimeout(ctx, maxLastRunsTime)
	defer cancel()
	slots := make(chan struct{}, maxRuns)
	for name, s := range h.schedules {
		if totals := h.catalog.Totals(name); !h.followsNeed || !s.hasCommitted || !upkeep.MayBeCrowded(totals) || ctx.Err() != nil {
			continue
		}

		slots <- struct{}{}
		h.running.Go(func() {
			defer func() { <-slots }()
			if t, err := h.catalog.Load(ctx, name, s.branch); err == nil {
				_, _ = h.run(ctx, t, upkeep.Options{MaxBytes: h.settings.UpkeepBytes, Urgency: upkeep.Quick}) // the next task goes on
			}
		})
	}
	h.running.Wait()
}

// LastFailure returns the error of a table whose last run has failed, or "".
func (h *Housekeeper) LastFailure() (failure string) {
	h.mu.Lock()
	defer h.mu.Unlock()
	for _, s := range h.schedules {
		failure = max(failure, s.failure)
	}
	return failure
}

// MaintainedAt returns when the last run of a table has ended without an error, or zero.
func (h *Housekeeper) MaintainedAt(table string) time.Time {
	h.mu.Lock()
	defer h.mu.Unlock()
	if s := h.schedules[table]; s != nil {
		return s.maintainedAt
	}
	return time.Time{}
}

// NoticeCommit is called after each commit to a table.
func (h *Housekeeper) NoticeCommit(t *tables.Table) {
	h.mu.Lock()
	defer h.mu.Unlock()
	if s := h.scheduleOf(t); s != nil {
		s.noteCommit(time.Now())
		h.wake.Set()
	}
}

// NoticeTable is called for a table that may get no commit. An earlier task may have ended before it has maintained the table.
func (h *Housekeeper) NoticeTable(t *tables.Table) {
	h.mu.Lock()
	defer h.mu.Unlock()
	if h.schedules[t.Name] != nil {
		return
	}

	s := h.scheduleOf(t)
	if expiry, _ := upkeep.ExpiryTimes(t); s != nil && (!expiry.IsZero() || upkeep.MayBeCrowded(h.catalog.Totals(t.Name))) {
		s.noteChange(time.Now())
		h.wake.Set()
	}
}

// scheduleOf returns nil if table maintenance is off.
func (h *Housekeeper) scheduleOf(t *tables.Table) *schedule {
	interval := h.settings.UpkeepInterval
	if h.followsNeed && t.IsInBucket() {
		interval = bucketInterval
	}
	if h.schedules[t.Name] == nil && interval > 0 {
		h.schedules[t.Name] = newSchedule(t.Branch, interval, h.followsNeed, time.Now())
	}
	return h.schedules[t.Name]
}

func (h *Housekeeper) dispatch(ctx context.Context) {
	const minSleep = 10 * time.Millisecond // each look at the schedules takes time for every table
	for {
		began := time.Now()
		next := h.startDueRuns(ctx)
		select {
		case <-ctx.Done():
			return
		case <-time.After(max(minSleep, 20*time.Since(began))):
		}

		select {
		case <-ctx.Done():
			return
		case <-h.wake:
		case <-time.After(time.Until(next)):
		}
	}
}

// startDueRuns returns when the next run is due, unless another event comes first.
func (h *Housekeeper) startDueRuns(ctx context.Context) (next time.Time) {
	h.mu.Lock()
	defer h.mu.Unlock()

	now := time.Now()
	next = now.Add(bucketInterval)
	var due []string
	for name, s := range h.schedules {
		switch {
		case s.isRunning || s.dueAt.IsZero():
		case !s.dueAt.After(now):
			due = append(due, name)
		case s.dueAt.Before(next):
			next = s.dueAt
		}
	}
	slices.SortFunc(due, func(a, b string) int { return h.schedules[a].dueAt.Compare(h.schedules[b].dueAt) })

	for _, name := range due[:min(len(due), maxRuns-h.runs)] {
		s := h.schedules[name]
		v := s.begin(now)
		h.runs++
		h.running.Go(func() { h.end(ctx, name, h.visit(ctx, name, v)) })
	}
	return next
}

// visit does what is due for a table.
func (h *Housekeeper) visit(ctx context.Context, name string, v visit) outcome {
	t, err := h.loadIfDue(ctx, name, v)
	if t == nil || err != nil {
		return outcome{err: err}
	}

	options := upkeep.Options{MaxBytes: h.settings.UpkeepBytes, Urgency: upkeep.Urgent}
	if v.isRoutine {
		options.Urgency = upkeep.Routine
		if rand.N(h.settings.OrphanInterval) < v.interval { // by chance, so that no state is needed
			options.OrphanAge = h.settings.OrphanAge
		}
	}

	result, err := h.run(ctx, t, options)
	o := outcome{err: err, hasWorked: result != upkeep.Result{}, isUnfinished: result.IsUnfinished}
	if t.IsManaged() && len(t.TagDeadlines()) > 0 { // they must go even if the table gets no further commit
		o.revisitAt = time.Now().Add(h.settings.UpkeepInterval)
	} else if v.isRoutine && h.followsNeed {
		_, o.revisitAt = upkeep.ExpiryTimes(t)
		if result.RemovedFiles > 0 { // the snapshot before the compaction has yet to expire
			o.revisitAt = time.Now().Add(v.interval)
		}
	}
	return o
}

// loadIfDue returns nil if a table needs no run. The version in the cache is enough to tell that. But a run must see a rollback,
// and may outlast the credentials of that version.
func (h *Housekeeper) loadIfDue(ctx context.Context, name string, v visit) (*tables.Table, error) {
	t, err := h.catalog.Recent(ctx, name, v.branch)
	if err != nil {
		return nil, err
	}

	// Reading the manifests of a new, small table would cost as much as writing it has, and there may be thousands of those.
	if t.Total("total-data-files") == 1 && t.Total("total-delete-files") == 0 && len(t.Metadata().Snapshots()) <= 1 {
		return nil, nil
	}

	if !v.isRoutine {
		if isUrgent, err := upkeep.IsUrgent(ctx, t); err == nil && !isUrgent { // after an error, the loaded version decides
			return nil, nil
		}
	}
	return t.Confirm(ctx)
}

func (h *Housekeeper) run(ctx context.Context, t *tables.Table, options upkeep.Options) (upkeep.Result, error) {
	result, err := RunUpkeep(ctx, t, h.settings, options)
	h.CompactedBytes.Add(result.WrittenBytes)
	if result != (upkeep.Result{}) {
		level := slog.LevelInfo
		if options.Urgency != upkeep.Routine { // hundreds of tables may each have one a minute
			level = slog.LevelDebug
		}
		h.log.Log(ctx, level, "maintained a table", "table", t.Name, "result", result.String())
	}
	return result, err
}

func (h *Housekeeper) end(ctx context.Context, name string, o outcome) {
	h.mu.Lock()
	defer h.mu.Unlock()
	h.runs--
	h.wake.Set()

	switch {
	case ctx.Err() != nil:
		return
	case errors.Is(o.err, tables.ErrNoSuchTable): // it was renamed or dropped
		delete(h.schedules, name)
		return
	case o.err != nil:
		h.log.Warn("table maintenance has failed, and will be tried again", "table", name, "error", o.err)
		h.Failures.Add(1)
		o.err = fmt.Errorf("the maintenance of table %s has failed: %w", name, o.err)
	}
	h.schedules[name].end(o, time.Now())
}

// RunUpkeep does the upkeep of a table, unless it was rolled back. That would remove the snapshots which show the rollback.
func RunUpkeep(ctx context.Context, t *tables.Table, s *settings.Settings, options upkeep.Options) (upkeep.Result, error) {
	if _, err := progress.ReadOwn(t, s); err != nil {
		return upkeep.Result{}, err
	}
	return upkeep.Run(ctx, t, options)
}
