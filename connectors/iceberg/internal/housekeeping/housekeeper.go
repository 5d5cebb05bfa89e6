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

// orphanInterval is how often a table is searched for orphans, on average. The search lists all its files.
const orphanInterval = 24 * time.Hour

// Housekeeper does the upkeep of the tables that a task has committed to, one table at a time, in a goroutine of its own.
type Housekeeper struct {
	settings *settings.Settings
	catalog  *tables.Catalog
	log      *slog.Logger
	cancel   context.CancelFunc
	done     chan struct{}

	mu      sync.Mutex
	changed map[string]string // the branches that were committed to since the last round, by their tables

	CompactedBytes, Failures atomic.Int64
	lastError                atomic.Pointer[error] // of the last round; nil: it had none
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
		changed:  map[string]string{},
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
	h.changed[table] = branch
}

func (h *Housekeeper) takeChanged() map[string]string {
	h.mu.Lock()
	defer h.mu.Unlock()
	changed := h.changed
	h.changed = map[string]string{}
	return changed
}

func (h *Housekeeper) run(ctx context.Context) {
	defer close(h.done)
	interval := h.settings.UpkeepInterval
	if interval <= 0 {
		return
	}

	// Tasks that write the same table begin at different times, so that they rarely do the same work.
	for pause := rand.N(interval); wait.Sleep(ctx, pause); pause = interval {
		var lastError *error
		for table, branch := range h.takeChanged() {
			err := h.keep(ctx, table, branch)
			if ctx.Err() != nil {
				return
			}
			if err != nil {
				h.log.Warn("table maintenance has failed, and is tried again after its next commit",
					"table", table, "error", err)
				h.Failures.Add(1)
				lastError = new(fmt.Errorf("the maintenance of table %s has failed: %w", table, err))
			}
		}
		h.lastError.Store(lastError)
	}
}

func (h *Housekeeper) keep(ctx context.Context, table, branch string) error {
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
	if rand.N(orphanInterval) < h.settings.UpkeepInterval { // by chance, so that no state is needed
		options.OrphanAge = h.settings.OrphanAge
	}

	result, err := RunUpkeep(ctx, t, h.settings, options)
	h.CompactedBytes.Add(result.WrittenBytes)
	if result.IsUnfinished && err == nil {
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
