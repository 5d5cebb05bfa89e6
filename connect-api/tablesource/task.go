package tablesource

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	connectapi "github.com/penstockio/penstock/connect-api"
	"github.com/penstockio/penstock/connect-api/cdc"
	"github.com/penstockio/penstock/connect-api/sourcedb"
	"github.com/penstockio/penstock/connect-api/tablescan"
)

// task is the [cdc.Database] for a source, and also its stream.
//
// The log of a source has no schema changes. Instead the task reads the catalog in a snapshot every few seconds, and
// applies it when the stream has reached the position of that snapshot. Each table that differs is resynced. If a
// change shows another definition before that, the table's changes are dropped until its resync. So no row is ever
// decoded or masked with the wrong columns.
type task struct {
	system     *system
	driver     *cdc.Driver
	replicator *cdc.Replicator
	session    *session

	// These are the offset. The position is zero before the first snapshot.
	position Position
	state    cdc.SnapshotState

	tables          map[sourcedb.TableID]*definition // those that are known to be as the engine has them
	ahead           *catalog                         // that the stream has yet to reach; nil if there is none
	checkAt         time.Time                        // when the catalog is read next
	appliedCatalogs int

	unsent        []Transaction
	committed     time.Time    // of the last transaction; zero when the log has no more
	before, after sourcedb.Row // reused
}

func (s *system) newTask(ctx context.Context, host connectapi.SourceContext) (*task, error) {
	t := &task{system: s, state: cdc.NewSnapshotState(), tables: map[sourcedb.TableID]*definition{}}
	if offset := host.Committed()[s.settings.Partition()]; offset != "" {
		log, logErr := offset.Text("log")
		at, err := offset.Int64("offset")
		if err := errors.Join(logErr, err, t.state.Decode(offset, nil)); err != nil {
			return nil, fmt.Errorf("the committed offset can't be read: %w. Correct or delete it", err)
		}
		t.position = Position{log, at}
	}

	probe, err := s.connect(ctx)
	if err != nil {
		return nil, err
	}
	probe.close()

	options := cdc.Options{Connector: s.name, Address: s.name, State: &t.state, MaxRetries: -1, ReadsRanges: true}
	if _, hasLog := probe.source.(Follower); !hasLog {
		options.StaleReason = changedReason
	}

	t.driver = cdc.NewDriver(host, s.settings, t, options)
	t.replicator = t.driver.Replicator()
	return t, nil
}

const changedReason = "the table has changed in the source"

func (s *system) startTask(ctx context.Context, host connectapi.SourceContext) (connectapi.SourceTask, error) {
	t, err := s.newTask(ctx, host)
	if err != nil {
		return nil, err
	}
	t.driver.Start(ctx)
	return t.driver, nil
}

func (s *system) openPlanner(ctx context.Context, host connectapi.SourceContext) (*cdc.Driver, error) {
	t, err := s.newTask(ctx, host)
	if err != nil {
		return nil, err
	}
	return t.driver, t.Connect(ctx)
}

func (t *task) Connect(ctx context.Context) (err error) {
	t.session, err = t.system.connect(ctx)
	t.unsent, t.ahead = nil, nil
	return err
}

func (t *task) Disconnect()                         { t.session.close() }
func (t *task) Classify(err error) sourcedb.Failure { return classify(err) }
func (t *task) Place() sourcedb.Place               { return t.position.place() }

func (t *task) Position() string {
	return fmt.Sprintf("%s:%d", t.position.Log, t.position.Offset)
}

func (t *task) Tables() ([]sourcedb.TableID, error)            { return slices.Collect(maps.Keys(t.tables)), nil }
func (t *task) SnapshotSource(sourcedb.TableID, string) []byte { return nil }

func (t *task) EstimateRows(id sourcedb.TableID) (int64, error) {
	if d := t.tables[id]; d != nil {
		return max(d.EstimatedRows, 0), nil
	}
	return 0, nil
}

func (t *task) Checkpoint() cdc.Checkpoint {
	if t.position.Log == "" {
		return cdc.Checkpoint{}
	}
	return cdc.Checkpoint{Offset: t.state.Encode(nil, "log", t.position.Log, "offset", t.position.Offset)}
}

// define passes the tables of a catalog to the engine, and resyncs those that have changed.
func (t *task) define(c *catalog) {
	t.tables, t.ahead = c.tables, nil
	t.appliedCatalogs++
	t.replicator.DropUnless(func(id sourcedb.TableID, _ uint32) bool { return c.tables[id] != nil })

	var changed []sourcedb.TableID
	byName := func(a, b sourcedb.TableID) int { return strings.Compare(a.String(), b.String()) }
	for _, id := range slices.SortedFunc(maps.Keys(c.tables), byName) {
		d := c.tables[id]
		known, isKnown := t.replicator.Known(id, 0)
		if known.Note == d.note && known.Problem == d.problem {
			continue
		}

		v := sourcedb.Version{ID: id, Table: d.encoding, Key: d.Key, Note: d.note, Problem: d.problem, IsGuessed: true}
		v.IsRewritten = !strings.HasPrefix(known.Note, d.shape) // within an epoch, a name must stay the same column
		for _, column := range d.Columns {
			v.Columns = append(v.Columns, sourcedb.ColumnVersion{ID: cmp.Or(column.ID, column.Name), Name: column.Name})
		}

		t.replicator.Define(v)
		if isKnown {
			t.replicator.MarkUnknown(id, 0)
			changed = append(changed, id)
		}
	}

	for _, id := range changed { // only now, since the tables of a merged table must change together
		t.replicator.Resync(id, changedReason)
	}
}

// DefineForPlan implements [cdc.Planner].
func (t *task) DefineForPlan(context.Context) (sourcedb.Inventory, error) {
	c, err := t.session.beginWithCatalog()
	if err != nil {
		return sourcedb.Inventory{}, err
	}
	t.define(c)

	inventory := sourcedb.Inventory{Sizes: map[sourcedb.TableID]tablescan.Size{}, Uncaptured: c.uncaptured}
	for id, d := range c.tables {
		inventory.Sizes[id] = tablescan.Size{Rows: cmp.Or(d.EstimatedRows, -1), Bytes: -1}
	}
	return inventory, nil
}

// snapshot is the [cdc.Snapshot]. It has a session of its own, since the task's session reads the log up to its position.
type snapshot struct {
	task    *task
	session *session
	catalog *catalog
}

func (t *task) openSnapshot(ctx context.Context) (s snapshot, err error) {
	s.task = t
	if s.session, err = t.system.connect(ctx); err != nil {
		return s, err
	}
	if s.catalog, err = s.session.beginWithCatalog(); err != nil {
		s.Close()
	}
	return s, err
}

func (t *task) FirstSnapshot(ctx context.Context) (cdc.Snapshot, error) {
	s, err := t.openSnapshot(ctx)
	if err != nil {
		return nil, err
	}
	t.position = s.catalog.position
	return s, nil
}

func (t *task) NextSnapshot(ctx context.Context) (cdc.Snapshot, error) {
	s, err := t.openSnapshot(ctx)
	if err != nil {
		return nil, err
	}
	if err = t.await(s.catalog); err == nil {
		err = t.driver.CatchUp(ctx, t, func() bool { return t.ahead == nil })
	}
	if err != nil {
		s.Close()
		return nil, err
	}
	return s, nil
}

func (s snapshot) Close() { s.session.close() }

func (s snapshot) DefineTables() error {
	s.task.define(s.catalog)
	return nil
}

func (s snapshot) Plan(context.Context) (plan cdc.Plan, _ error) {
	for _, job := range s.task.replicator.Jobs() {
		d := s.catalog.tables[job.Table]
		table := cdc.TablePlan{Scan: scan{d, s.task.session, s.session}, Order: d.shape, ChunkRows: rangeRows}
		plan.Tables = append(plan.Tables, table)
	}
	return plan, nil
}
