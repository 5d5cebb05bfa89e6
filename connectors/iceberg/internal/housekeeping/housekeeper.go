package housekeeping

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"math/rand/v2"
	"sync"
	"sync/atomic"
	"time"

	"github.com/penstockio/penstock/connectors/iceberg/internal/progress"
	"github.com/penstockio/penstock/connectors/iceberg/internal/settings"
	"github.com/penstockio/penstock/connectors/iceberg/internal/tables"
	"github.com/penstockio/penstock/connectors/iceberg/internal/upkeep"
	"github.com/penstockio/penstock/internal/wait"
)

const (
	// A replica gets a commit every ten seconds, with a data file and a delete file that each query has to open. So unless the user
	// has set the interval, a replica with busyCommits since its last upkeep gets an extra round, of which there is one each busyInterval.
	busyCommits  = 5
	busyInterval = time.Minute
)

// Housekeeper does the upkeep of the tables that a task has committed to, one table at a time, in a goroutine of its own.
type Housekeeper struct {
	settings *settings.Settings
	catalog  *tables.Catalog
	log      *slog.Logger
	cancel   context.CancelFunc
	done     chan struct{}

	mu      sync.Mutex
	changed map[string]changes // by table

	CompactedBytes, Failures atomic.Int64
	lastError                atomic.Pointer[error] // of the last round; nil: it had none
}

// changes are what a table has got since its last upkeep.
type changes struct {
	branch  string
	commits int
}

// Start starts a housekeeper, which runs until it is stopped.
func Start(s *settings.Settings, catalog *tables.Catalog, log *slog.Logger) *Housekeeper {
	ctx, cancel := context.WithCancel(context.Background())
	h := &Housekeeper{
		settings: s,
		catalog:  catalog,
		log:      log,
		cancel:   cancel,
		done:     make(chan struct{}),
		changed:  map[string]changes{},
	}
	go h.run(ctx)
	return h
}

// Stop ends the present round, and waits for that.
func (h *Housekeeper) Stop() {
	h.cancel()
	<-h.done
}

// LastFailure returns the last error of the last round, or "".
func (h *Housekeeper) LastFailure() string {
	if err := h.lastError.Load(); err != nil {
		return (*err).Error()
	}
	return ""
}

// Notice puts a table on the list for the next round.
func (h *Housekeeper) Notice(table, branch string) {
	h.mu.Lock()
	defer h.mu.Unlock()
	h.changed[table] = changes{branch, h.changed[table].commits + 1}
}

// takeChanged takes the tables with at least so many commits off the list, and returns their branches.
func (h *Housekeeper) takeChanged(minCommits int) map[string]string {
	h.mu.Lock()
	defer h.mu.Unlock()

	branches := map[string]string{}
	for table, c := range h.changed {
		if c.commits >= minCommits {
			branches[table] = c.branch
			delete(h.changed, table)
		}
	}
	return branches
}

func (h *Housekeeper) run(ctx context.Context) {
	defer close(h.done)
	interval := h.settings.UpkeepInterval
	if interval <= 0 {
		return
	}

	pause := interval
	if _, isChosen := h.settings.Raw["iceberg.upkeep.interval-ms"]; h.settings.IsEnabled && !isChosen {
		pause = busyInterval
	}

	// Tasks that write the same table begin at different times, so that they rarely do the same work.
	left := rand.N(interval) // until the next round for all tables
	for wait.Sleep(ctx, min(pause, left)) {
		if left -= pause; left > 0 {
			if busy := h.takeChanged(busyCommits); len(busy) > 0 { // an empty round would clear the last failure
				h.keepAll(ctx, busy, pause)
			}
			continue
		}
		h.keepAll(ctx, h.takeChanged(1), interval)
		left = interval
	}
}

// keepAll does the upkeep of some tables, which are given with their branches, in a round that comes at some interval.
func (h *Housekeeper) keepAll(ctx context.Context, branches map[string]string, interval time.Duration) {
	var lastError *error
	for table, branch := range branches {
		err := h.keep(ctx, table, branch, interval)
		if ctx.Err() != nil {
			return
		}
		if err != nil {
			h.log.Warn("table maintenance has failed, and is tried again after its next commit", "table", table, "error", err)
			h.Failures.Add(1)
			lastError = new(fmt.Errorf("the maintenance of table %s has failed: %w", table, err))
		}
	}
	h.lastError.Store(lastError)
}

func (h *Housekeeper) keep(ctx context.Context, table, branch string, interval time.Duration) error {
	t, err := h.catalog.Load(ctx, table, branch)
	if errors.Is(err, tables.ErrNoSuchTable) { // it was renamed or dropped
		return nil
	} else if err != nil {
		return err
	}

	// Reading the manifests of a new, small table would cost as much as writing it has, and there may be thousands of those.
	if isNew := len(t.Metadata().Snapshots()) <= 1; isNew && t.Total("total-data-files") == 1 && t.Total("total-delete-files") == 0 {
		return nil
	}

	options := upkeep.Options{MaxBytes: h.settings.UpkeepBytes}
	if rand.N(h.settings.OrphanInterval) < interval { // by chance, so that no state is needed
		options.OrphanAge = h.settings.OrphanAge
	}

	result, err := RunUpkeep(ctx, t, h.settings, options)
	h.CompactedBytes.Add(result.WrittenBytes)
	hasBlockingTags := t.IsManaged() && len(t.TagDeadlines()) > 0 // they must go even if the table gets no further commit
	if hasBlockingTags || result.IsUnfinished && err == nil {
		h.Notice(table, branch)
	}
	if result != (upkeep.Result{}) {
		h.log.Info("maintained a table", "table", table, "result", result.String())
	}
	return err
}

// RunUpkeep does the upkeep of a table, unless it was rolled back. That would remove the snapshots which show the rollback.
func RunUpkeep(ctx context.Context, t *tables.Table, s *settings.Settings, options upkeep.Options) (upkeep.Result, error) {
	if _, err := progress.ReadOwn(t, s); err != nil {
		return upkeep.Result{}, err
	}
	return upkeep.Run(ctx, t, options)
}
