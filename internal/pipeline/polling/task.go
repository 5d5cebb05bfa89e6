package polling

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"os"
	"slices"
	"time"

	connectapi "github.com/penstockio/penstock/connect-api"
	"github.com/penstockio/penstock/connect-api/cdc"
	"github.com/penstockio/penstock/connect-api/sourcedb"
	"github.com/penstockio/penstock/connect-api/tablescan"
	"github.com/penstockio/penstock/internal/pipeline/keyhash"
	"github.com/penstockio/penstock/internal/pipeline/requests/plans"
	"github.com/penstockio/penstock/internal/pipeline/source"
	"github.com/penstockio/penstock/internal/pipeline/spec/copies"
	"github.com/penstockio/penstock/internal/pipeline/spec/pollspec"
)

// task is the [cdc.Database] of a system, and also its stream. It answers the driver with its parts.
type task struct {
	*System
	driver     *cdc.Driver
	replicator *cdc.Replicator
	engine     *source.Engine
	state      cdc.SnapshotState // it is in the offset, with the position of the hashes
	isDryRun   bool

	conn    connection
	hashes  hashStore
	catalog catalog
	rounds  rounds
}

// runningTask is the [connectapi.SourceTask].
type runningTask struct {
	*cdc.Driver
	task *task
}

const changedReason = "the table has changed in the source"

func (s *System) newTask(host connectapi.SourceContext) (*task, error) {
	t := &task{System: s, state: cdc.NewSnapshotState()}
	t.rounds.currentAsOf = time.Now()

	if offset := host.Committed()[s.Settings.Partition()]; offset != "" {
		id, idErr := offset.Text("store")
		sequence, sequenceErr := offset.Int64("sequence")
		millis, err := offset.Int64("round_ms")
		if err := errors.Join(idErr, sequenceErr, err, t.state.Decode(offset, nil)); err != nil {
			return nil, fmt.Errorf("the committed offset can't be read: %w. Correct or delete it", err)
		}
		t.hashes.position, t.rounds.currentAsOf = keyhash.Position{ID: id, Sequence: sequence}, time.UnixMilli(millis)
	}

	t.driver = cdc.NewDriver(host, s.Settings, t, cdc.Options{
		Connector:       s.Name,
		Address:         s.Address,
		State:           &t.state,
		MaxRetries:      -1,
		Counters:        s.Counters,
		ReadsRanges:     s.spec.Copy != copies.Alone,
		ReadsStructures: s.hasFullSchema(),
		StaleReason:     changedReason,
	})
	t.replicator = t.driver.Replicator()
	t.engine = t.replicator.Engine()
	t.engine.UsePolling()

	t.conn = connection{system: s, status: t.driver.Status()}
	t.catalog = catalog{system: s, conn: &t.conn, hashes: &t.hashes, replicator: t.replicator, engine: t.engine}
	return t, nil
}

func hashesFolder() string { return cmp.Or(os.Getenv(pollspec.FolderVariable), os.TempDir()) }

// Ack implements [connectapi.Acker].
func (r runningTask) Ack(ctx context.Context, durable []connectapi.Position) error {
	for _, p := range durable {
		if sequence, err := p.Offset.Int64("sequence"); err == nil && r.task.hashes.store != nil {
			r.task.hashes.store.Acknowledge(sequence)
		}
	}
	return r.Driver.Ack(ctx, durable)
}

func (r runningTask) Close(ctx context.Context) error {
	err := r.Driver.Close(ctx)
	r.task.conn.releaseSnapshot()
	if r.task.hashes.store != nil {
		err = errors.Join(err, r.task.hashes.store.Close())
	}
	return err
}

func (t *task) Connect(ctx context.Context) error {
	var err error
	switch {
	case !t.isCopy() || t.isDryRun:
	case t.SharesSnapshots || !t.replicator.LoadsRanges():
		err = t.conn.freeze(ctx)
	case t.usesPool():
		err = t.openPool(ctx)
	}
	if err != nil {
		return err
	}
	return t.conn.connect(ctx)
}

func (t *task) Disconnect()                         { t.conn.disconnect() }
func (t *task) Classify(err error) sourcedb.Failure { return t.classify(err) }
func (t *task) Dialect() string                     { return t.System.Dialect }
func (t *task) Place() sourcedb.Place {
	return sourcedb.Place{Log: t.hashes.position.ID, Offset: uint64(t.hashes.position.Sequence)}
}

func (t *task) Position() string {
	return "the round of " + t.rounds.currentAsOf.UTC().Format(time.RFC3339)
}

func (t *task) Tables() ([]sourcedb.TableID, error) {
	return slices.Collect(maps.Keys(t.catalog.tables)), nil
}
func (t *task) SnapshotSource(sourcedb.TableID, string) []byte { return nil }

func (t *task) EstimateRows(id sourcedb.TableID) (int64, error) {
	if p := t.catalog.tables[id]; p != nil {
		return max(p.size.Rows, 0), nil
	}
	return 0, nil
}

func (t *task) EstimateSize(id sourcedb.TableID) (tablescan.Size, error) {
	if p := t.catalog.tables[id]; p != nil {
		return p.size, nil
	}
	return tablescan.Size{}, nil
}

func (t *task) Checkpoint() cdc.Checkpoint {
	millis := t.rounds.currentAsOf.UnixMilli()
	return cdc.Checkpoint{Offset: t.state.Encode(nil, "store", t.hashes.position.ID, "sequence", t.hashes.position.Sequence, "round_ms", millis)}
}

func (t *task) Follow(ctx context.Context, run func(cdc.Stream) error) error {
	if t.conn.session == nil {
		if err := t.conn.reconnect(); err != nil {
			return err
		}
	}
	if len(t.catalog.tables) == 0 { // the engine may ask about its tables at once
		if _, err := t.catalog.read(); err != nil {
			return err
		}
		t.awaitFirstBarrier(ctx)
	}
	return run(t)
}

// Ping implements [plans.Pinger].
func (t *task) Ping(ctx context.Context) error {
	if pinger, canPing := t.conn.session.(plans.Pinger); canPing {
		return pinger.Ping(ctx)
	}
	return errors.ErrUnsupported
}
