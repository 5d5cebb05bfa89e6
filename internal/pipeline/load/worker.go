package load

import (
	"cmp"
	"context"
	"encoding/json"
	"log/slog"
	"runtime"
	"slices"
	"sync"
	"time"

	connectapi "github.com/penstockio/penstock/connect-api"
	"github.com/penstockio/penstock/internal/wait"
)

// MaxReaders is the highest value of [Settings.Readers].
const MaxReaders = 256

// defaultCopiers returns how many ranges a worker loads at once unless the pipeline says how many readers it has.
func defaultCopiers() int { return min(max(runtime.NumCPU(), 2), 4) }

// A tiny table costs only round trips. So unless the pipeline says how many readers it has, a worker has copiersOfTinyTables in all,
// and the further ones take part while at least minTinyTables wait.
const copiersOfTinyTables, minTinyTables = 8, 16

// MostReaders returns how many sessions of the source a worker may use at once, given [Settings.Readers].
func MostReaders(readers int) int { return cmp.Or(readers, copiersOfTinyTables+1) }

// Worker loads ranges of one pipeline on one worker of the group.
type Worker struct {
	ID       string
	Settings Settings
	Log      *slog.Logger

	Scheduler  Call
	OpenSource func(ctx context.Context) (connectapi.Scanner, error)
	OpenTarget func(ctx context.Context, name string) (connectapi.Scanner, error)

	CountRows func(rows int64) // is told of the rows of each commit; it may be nil
	Fill      Fill             // is needed for tables with vectors

	lateSinks lateSinks

	mu        sync.Mutex
	jobs      map[int64]*job // by lease
	renewedAt time.Time
}

// Run loads the ranges that the scheduler hands out, until ctx ends.
func (w *Worker) Run(ctx context.Context) {
	var running sync.WaitGroup
	for index := range cmp.Or(w.Settings.Readers, copiersOfTinyTables) {
		running.Go(func() { newCopier(w, index).run(ctx) })
	}
	if w.Settings.takesGroups() {
		running.Go(func() { newGroupCopier(w).run(ctx) })
	}

	const renewalInterval = 500 * time.Millisecond
	for wait.Sleep(ctx, renewalInterval) {
		w.renew(ctx)
	}
	running.Wait()
}

// HasRanges reports whether a copier is loading a range.
func (w *Worker) HasRanges() bool {
	w.mu.Lock()
	defer w.mu.Unlock()
	return len(w.jobs) > 0
}

// renew extends the leases of all copiers, and cancels the jobs whose leases are lost. If the scheduler does not respond, it
// cancels all jobs before their leases can expire there (I4).
func (w *Worker) renew(ctx context.Context) {
	const timeout = leaseTime / 5
	r, began := renewal{Worker: w.ID, Rows: map[int64]int64{}}, time.Now()
	w.mu.Lock()
	for id, j := range w.jobs {
		if r.Rows[id] = j.rows.Load(); j.isWritten.Load() {
			r.Written = append(r.Written, id)
		}
		if wait.IsClosed(j.ready) {
			r.Opened = append(r.Opened, id)
		}
	}
	w.mu.Unlock()

	var lost []int64
	var err error
	if len(r.Rows) > 0 {
		ctx, cancel := context.WithTimeout(ctx, timeout)
		defer cancel()
		lost, err = call[[]int64](ctx, w.Scheduler, opRenew, r)
	}

	w.mu.Lock()
	defer w.mu.Unlock()
	if err == nil {
		w.renewedAt = began
	}
	for id, j := range w.jobs {
		if slices.Contains(lost, id) || !w.holdsLeasesLocked() {
			j.cancel()
		}
	}
}

// holdsLeases reports whether the scheduler still counts this worker's leases. It does not after the process was frozen.
func (w *Worker) holdsLeases() bool {
	w.mu.Lock()
	defer w.mu.Unlock()
	return w.holdsLeasesLocked()
}

func (w *Worker) holdsLeasesLocked() bool { return time.Since(w.renewedAt) < leaseTime*2/3 }

func (w *Worker) add(j *job) {
	w.mu.Lock()
	defer w.mu.Unlock()

	if len(w.jobs) == 0 {
		w.jobs, w.renewedAt = map[int64]*job{}, time.Now()
	}
	w.jobs[j.Lease] = j
}

// giveBack returns the leases of some jobs. If that fails, they expire.
func (w *Worker) giveBack(ctx context.Context, jobs []*job, o outcome) {
	o.Reports = map[int64]Report{}
	for _, j := range jobs {
		o.Reports[j.Lease] = j.report
	}
	w.endJobs(ctx, jobs, opReturn, o)
}

// endJobs forgets some jobs, after it has sent the message that returns their leases.
func (w *Worker) endJobs(ctx context.Context, jobs []*job, o op, body any) {
	const timeout = 5 * time.Second
	for _, j := range jobs {
		j.cancel()
	}

	ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), timeout)
	defer cancel()
	if _, err := call[struct{}](ctx, w.Scheduler, o, body); err != nil {
		w.Log.Debug("ranges of a load could not be returned", "error", err)
	}

	w.mu.Lock()
	defer w.mu.Unlock()
	for _, j := range jobs {
		delete(w.jobs, j.Lease)
	}
}

// session is a session with a plugin, which is opened when it is needed.
type session struct {
	open    func(context.Context) (connectapi.Scanner, error)
	scanner connectapi.Scanner
}

// SecretHider is a session that knows the secrets in the configuration of its plugin.
type SecretHider interface {
	// Hide returns an error without those secrets.
	Hide(err error) error
}

// connect opens the session unless it is open.
func (s *session) connect(ctx context.Context) (err error) {
	if s.scanner == nil {
		if s.scanner, err = s.open(ctx); err != nil {
			s.scanner = nil
		}
	}
	return err
}

// request sends a message, and decodes the response. After an error the session is closed, and can be used again.
func (s *session) request(ctx context.Context, message []byte, each func([]byte) error, response any) error {
	if err := s.connect(ctx); err != nil {
		return err
	}

	text, err := s.scanner.Scan(ctx, message, each)
	if err == nil {
		err = json.Unmarshal(text, response)
	}
	if err != nil {
		s.close()
	}
	return err
}

// hide removes secrets from the message of a failure that the plugin has returned. The failure may be nil.
func (s *session) hide(f *Failure) *Failure {
	if hider, canHide := s.scanner.(SecretHider); canHide && f != nil {
		f.Message, f.cause = hider.Hide(f).Error(), nil
	}
	return f
}

func (s *session) close() {
	if s.scanner != nil {
		_ = s.scanner.Close(context.Background()) // it has nothing left to store
		s.scanner = nil
	}
}
