package polling

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"log/slog"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"sync/atomic"
	"time"

	connectapi "github.com/penstockio/penstock/connect-api"
	"github.com/penstockio/penstock/connect-api/cdc"
	"github.com/penstockio/penstock/connect-api/tablescan"
	"github.com/penstockio/penstock/internal/pipeline/calls/plans"
	"github.com/penstockio/penstock/internal/pipeline/keyhash"
	"github.com/penstockio/penstock/internal/pipeline/source"
	"github.com/penstockio/penstock/internal/pipeline/spec/pollspec"
)

// task is the [cdc.Database] of a system, and also its stream.
type task struct {
	*System
	driver     *cdc.Driver
	replicator *cdc.Replicator
	engine     *source.Engine
	store      *keyhash.Store // nil in a copy and in a dry run
	isDryRun   bool

	storeFailure atomic.Pointer[storeError] // that a reader's hashes have met; it ends the task

	ctx     context.Context // of the sessions
	session Session         // nil after an error

	// holder keeps the snapshot of a copy open. If the snapshot has no name, other sessions can't share it.
	holder   Session
	snapshot string

	// These are the offset.
	position keyhash.Position
	state    cdc.SnapshotState

	tables map[cdc.TableID]*polledTable
	rounds rounds
}

// runningTask is the [connectapi.SourceTask].
type runningTask struct {
	*cdc.Driver
	task *task
}

const changedReason = "the table has changed in the source"

func (s *System) newTask(host connectapi.SourceContext) (*task, error) {
	t := &task{System: s, state: cdc.NewSnapshotState(), tables: map[cdc.TableID]*polledTable{}}
	t.rounds.currentAsOf = time.Now()

	if offset := host.Committed()[s.Settings.Partition()]; offset != "" {
		id, idErr := offset.Text("store")
		sequence, sequenceErr := offset.Int64("sequence")
		millis, err := offset.Int64("round_ms")
		if err := errors.Join(idErr, sequenceErr, err, t.state.Decode(offset, nil)); err != nil {
			return nil, fmt.Errorf("the committed offset can't be read: %w. Correct or delete it", err)
		}
		t.position, t.rounds.currentAsOf = keyhash.Position{ID: id, Sequence: sequence}, time.UnixMilli(millis)
	}

	t.driver = cdc.NewDriver(host, s.Settings, t, cdc.Options{
		Connector:       s.Name,
		Address:         s.Address,
		State:           &t.state,
		MaxRetries:      -1,
		Counters:        s.Counters,
		ReadsRanges:     s.spec.Copy != pollspec.CopyAlone,
		ReadsStructures: s.hasFullSchema(),
		StaleReason:     changedReason,
	})
	t.replicator = t.driver.Replicator()
	t.engine = t.replicator.Engine()
	t.engine.UsePolling()
	return t, nil
}

func hashesFolder() string { return cmp.Or(os.Getenv(pollspec.FolderVariable), os.TempDir()) }

// openStore opens the hashes. If they are lost, each table is resynced when its first round finds that.
func (t *task) openStore(log *slog.Logger) (err error) {
	folder := filepath.Join(hashesFolder(), pollspec.FolderOf(t.Settings.Prefix))
	if t.store, err = keyhash.Open(folder, t.position, log); err == nil {
		t.position = t.store.Position()
		t.engine.UseHashes(t)
	}
	return err
}

// Ack implements [connectapi.Acker].
func (r runningTask) Ack(ctx context.Context, durable []connectapi.Position) error {
	for _, p := range durable {
		if sequence, err := p.Offset.Int64("sequence"); err == nil && r.task.store != nil {
			r.task.store.Acknowledge(sequence)
		}
	}
	return r.Driver.Ack(ctx, durable)
}

func (r runningTask) Close(ctx context.Context) error {
	err := r.Driver.Close(ctx)
	if r.task.holder != nil {
		r.task.holder.Close()
	}
	if r.task.store != nil {
		err = errors.Join(err, r.task.store.Close())
	}
	return err
}

func (t *task) Connect(ctx context.Context) (err error) {
	t.ctx = ctx
	needsSnapshot := t.isCopy() && !t.isDryRun && (t.SharesSnapshots || !t.replicator.LoadsRanges())
	if needsSnapshot && t.holder == nil {
		if t.holder, t.snapshot, err = t.connectFrozen(ctx, t.driver.Status(), ""); err != nil {
			return err
		}
	}
	return t.reconnect()
}

func (s *System) connectFrozen(ctx context.Context, status *cdc.Status, shared string) (Session, string, error) {
	session, err := s.Connect(ctx, status)
	if err != nil {
		return nil, "", err
	}
	if shared, err = session.Freeze(ctx, shared); err != nil {
		session.Close()
		return nil, "", err
	}
	return session, shared, nil
}

// connectIn opens a session that reads a shared snapshot, or the present rows if there is none.
func (s *System) connectIn(ctx context.Context, status *cdc.Status, snapshot string) (Session, error) {
	if snapshot == "" {
		return s.Connect(ctx, status)
	}
	session, _, err := s.connectFrozen(ctx, status, snapshot)
	return session, err
}

// reconnect replaces the session, which is of no use after an error. Only one whose snapshot can't be shared has to stay.
func (t *task) reconnect() error {
	if t.Disconnect(); t.holder != nil && t.snapshot == "" {
		t.session = t.holder
		return nil
	}

	session, err := t.connectIn(t.ctx, t.driver.Status(), t.snapshot)
	if err == nil {
		t.session = session
	}
	return err
}

func (t *task) Disconnect() {
	if t.session != nil && t.session != t.holder {
		t.session.Close()
	}
	t.session = nil
}

func (t *task) Classify(err error) cdc.Failure {
	if errors.Is(err, tablescan.ErrChanged) {
		return cdc.Outdated
	}
	return t.System.Classify(err)
}

func (t *task) Dialect() string { return t.System.Dialect }
func (t *task) Place() cdc.Place {
	return cdc.Place{Log: t.position.ID, Offset: uint64(t.position.Sequence)}
}

func (t *task) Position() string {
	return "the round of " + t.rounds.currentAsOf.UTC().Format(time.RFC3339)
}

func (t *task) Tables() ([]cdc.TableID, error)            { return slices.Collect(maps.Keys(t.tables)), nil }
func (t *task) SnapshotSource(cdc.TableID, string) []byte { return nil }

func (t *task) EstimateRows(id cdc.TableID) (int64, error) {
	if p := t.tables[id]; p != nil {
		return max(p.size.Rows, 0), nil
	}
	return 0, nil
}

func (t *task) Checkpoint() cdc.Checkpoint {
	millis := t.rounds.currentAsOf.UnixMilli()
	return cdc.Checkpoint{Offset: t.state.Encode(nil, "store", t.position.ID, "sequence", t.position.Sequence, "round_ms", millis)}
}

func (t *task) Follow(ctx context.Context, run func(cdc.Stream) error) error {
	if t.session == nil {
		if err := t.reconnect(); err != nil {
			return err
		}
	}
	if len(t.tables) == 0 { // the engine may ask about its tables at once
		if _, err := t.readCatalog(); err != nil {
			return err
		}
		t.awaitFirstBarrier(ctx)
	}
	return run(t)
}

// Ping implements [plans.Pinger].
func (t *task) Ping(ctx context.Context) error {
	if pinger, canPing := t.session.(plans.Pinger); canPing {
		return pinger.Ping(ctx)
	}
	return errors.ErrUnsupported
}
