package cdc_test

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strconv"
	"strings"
	"time"

	connectapi "github.com/penstockio/penstock/connect-api"
	"github.com/penstockio/penstock/connect-api/cdc"
	"github.com/penstockio/penstock/connect-api/sourcedb"
)

// A source for a database of documents, which have no fixed columns. The database is in store_test.go, and a worker for
// the example in worker_test.go.
func Example() {
	db := newStore("people")
	db.put("people", document{"id": "1", "name": "Ann"})
	db.put("people", document{"id": "2", "name": "Bo", "phone": "555-0100"})
	w := newWorker(newSource(db), map[string]string{"topic.prefix": "shop", "column.mask.with.3.chars": `.*\.phone`})
	show := func(events int) { fmt.Println(strings.Join(w.take(events), "\n")) }

	fmt.Println("snapshot:")
	w.start()
	show(2)

	fmt.Println("stream:")
	db.put("people", document{"id": "1", "name": "Ann", "city": "Oslo"})
	show(1)

	fmt.Println("after a restart:")
	w.stop()
	db.put("people", document{"id": "3", "phone": "555-0199"})
	w.start()
	show(1)

	fmt.Println("incremental snapshot:")
	w.signal(`{"type": "execute-snapshot", "data": {"data-collections": ["db.people"]}}`)
	show(3)
	w.stop()

	// Output:
	// snapshot:
	// shop.db.people r id=1 name=Ann
	// shop.db.people r id=2 name=Bo phone=***
	// stream:
	// shop.db.people u city=Oslo id=1 name=Ann
	// after a restart:
	// shop.db.people c id=3 phone=***
	// incremental snapshot:
	// shop.db.people r city=Oslo id=1 name=Ann
	// shop.db.people r id=2 name=Bo phone=***
	// shop.db.people r id=3 phone=***
}

// config has the keys of the driver. A real source adds those of its connection.
type config struct {
	cdc.Config
}

func newSource(db *store) connectapi.Source[config] {
	return connectapi.Source[config]{
		Info: connectapi.Info{
			Name:         "documents",
			Version:      "1.0.0",
			Capabilities: connectapi.ChangeSourceCapabilities(),
			Metrics:      cdc.Metrics,
			OtherKeys:    cdc.OtherKeys,
		},
		Open: func(ctx context.Context, cfg config, host connectapi.SourceContext) (connectapi.SourceTask, error) {
			return open(ctx, db, cfg, host)
		},
	}
}

// task is the [cdc.Database], and also its stream.
type task struct {
	db       *store
	settings *cdc.Settings
	driver   *cdc.Driver
	head     *cdc.SourceHead
	tables   map[string]*sourcedb.Table // by collection and fields

	// These are the offset.
	position int // how many entries of the log were read; negative before the first snapshot
	state    cdc.SnapshotState
}

func open(ctx context.Context, db *store, cfg config, host connectapi.SourceContext) (connectapi.SourceTask, error) {
	cfg, err := cdc.NormalizeModes[config](cfg.Raw)
	if err != nil {
		return nil, err
	}
	t := &task{db: db, tables: map[string]*sourcedb.Table{}, position: -1, state: cdc.NewSnapshotState()}
	if t.settings, err = cdc.NewSettings(cfg.Config, "database"); err != nil {
		return nil, err
	}

	if offset := host.Committed()[t.settings.Partition()]; offset != "" {
		position, err := offset.Int64("position")
		if err := errors.Join(err, t.state.Decode(offset, nil)); err != nil {
			return nil, err
		}
		t.position = int(position)
	}

	t.head = cdc.NewSourceHead("documents", cfg.Prefix)
	t.driver = cdc.NewDriver(host, t.settings, t, cdc.Options{Connector: "documents", State: &t.state, MaxRetries: -1})
	t.driver.Start(ctx)
	return t.driver, nil
}

func (t *task) Connect(context.Context) error { return nil }
func (t *task) Disconnect()                   {}

func (t *task) Classify(err error) sourcedb.Failure {
	if errors.Is(err, errAway) {
		return sourcedb.Transient
	}
	return sourcedb.Fatal
}

// rowOf returns a document as a row, with the table for its fields.
func (t *task) rowOf(collection string, d document) (*sourcedb.Table, *sourcedb.Row, error) {
	fields := slices.Sorted(maps.Keys(d))
	table, err := t.tableOf(collection, fields)
	if err != nil {
		return nil, nil, err
	}

	row := &sourcedb.Row{}
	for _, i := range table.Columns {
		row.Data = connectapi.AppendString(row.Data, d[fields[i]])
		row.Ends = append(row.Ends, len(row.Data))
	}
	return table, row, nil
}

func (t *task) tableOf(collection string, fields []string) (table *sourcedb.Table, err error) {
	shape := fmt.Sprintf("%q %q", collection, fields)
	if table := t.tables[shape]; table != nil {
		return table, nil
	}

	selection := t.settings.Select(sourcedb.TableID{Namespace: "db", Name: collection}, fields, []string{"id"}, nil)
	var columns []sourcedb.Column
	for _, i := range selection.Columns {
		column := sourcedb.Column{Name: fields[i], Schema: connectapi.StringSchema, Length: -1, Scale: -1, IsText: true}
		columns = append(columns, column)
	}

	t.tables[shape], err = t.settings.NewTable(selection, columns, t.head.Schema().MustBuild())
	return t.tables[shape], err
}

// The catalog

func (t *task) Tables() (tables []sourcedb.TableID, _ error) {
	for _, name := range t.db.collections {
		if id := (sourcedb.TableID{Namespace: "db", Name: name}); t.settings.Captures(id) {
			tables = append(tables, id)
		}
	}
	return tables, nil
}

func (t *task) EstimateRows(id sourcedb.TableID) (int64, error) {
	return int64(len(t.db.documentsAt(t.db.end(), id.Name))), nil
}

// The log

func (t *task) Checkpoint() cdc.Checkpoint {
	if t.position < 0 {
		return cdc.Checkpoint{}
	}
	return cdc.Checkpoint{Offset: t.state.Encode(nil, "position", t.position)}
}

func (t *task) Position() string { return strconv.Itoa(t.position) }

func (t *task) Follow(_ context.Context, run func(cdc.Stream) error) error { return run(t) }

func (t *task) Lag(map[string]float64) (cdc.Lag, error) { return cdc.Lag{}, nil }

func (t *task) ReadNext(ctx context.Context, patience time.Duration) error {
	e, isThere := t.db.await(ctx, t.position, patience)
	if !isThere {
		return nil
	}
	table, row, err := t.rowOf(e.collection, e.document)
	if err != nil {
		return err
	}

	change := sourcedb.Change{Table: table, Operation: e.operation, After: row, Source: t.SnapshotSource(table.ID, "false")}
	if e.operation == sourcedb.Delete {
		change.Before, change.After = row, nil
	}
	if t.settings.Captures(table.ID) {
		t.driver.Writer().AddChange(&change)
	}
	t.driver.Writer().EndTransaction()
	t.position++
	return nil
}

// Consistent snapshots

func (t *task) SnapshotSource(id sourcedb.TableID, mark string) []byte {
	return t.head.Append(nil, time.Now().UnixMicro(), mark, id.Namespace, nil)
}

func (t *task) FirstSnapshot(context.Context) (cdc.Snapshot, error) {
	tables, _ := t.Tables()
	jobs, err := t.driver.FirstJobs(tables)
	if err != nil {
		return nil, err
	}

	t.position, t.state.ConsistentJobs = t.db.end(), jobs
	t.driver.AnnounceSnapshot(jobs)
	return snapshot{t}, nil
}

func (t *task) NextSnapshot(ctx context.Context) (cdc.Snapshot, error) {
	end := t.db.end()
	if err := t.driver.CatchUp(ctx, t, func() bool { return t.position == end }); err != nil {
		return nil, err
	}
	return snapshot{t}, nil
}

type snapshot struct{ *task }

func (s snapshot) Close() {}

func (s snapshot) Plan(context.Context) (plan cdc.Plan, _ error) {
	for _, job := range s.state.ConsistentJobs {
		scan := scan{s.task, job.Table.Name, s.position}
		plan.Tables = append(plan.Tables, cdc.TablePlan{Scan: scan, Order: "id", ChunkRows: 2})
	}
	return plan, nil
}

// scan reads a collection as it is at a position of the log.
type scan struct {
	*task
	collection string
	at         int
}

func (s scan) documentsIn(c sourcedb.Chunk) []document {
	return slices.DeleteFunc(s.db.documentsAt(s.at, s.collection), func(d document) bool {
		return c.After != nil && d["id"] <= c.After[0] || c.Last != nil && d["id"] > c.Last[0]
	})
}

func (s scan) NextBound(within sourcedb.Chunk, rows int) (sourcedb.Bound, error) {
	if documents := s.documentsIn(within); len(documents) > rows {
		return sourcedb.Bound{documents[rows-1]["id"]}, nil
	}
	return nil, nil
}

func (s scan) Read(_ context.Context, c sourcedb.Chunk, emit func(*sourcedb.Table, *sourcedb.Row) error) error {
	for _, d := range s.documentsIn(c) {
		if err := s.db.fetch(d); err != nil {
			return err
		}

		table, row, err := s.rowOf(s.collection, d)
		if err == nil {
			err = emit(table, row)
		}
		if err != nil {
			return err
		}
	}
	return nil
}

// Incremental snapshots

func (t *task) ReadChunk(ctx context.Context, w *cdc.Window) (cdc.Fence, error) {
	seen := t.db.end()
	w.Job.UseOrder("id")
	err := w.Fill(ctx, scan{t, w.Job.Table.Name, seen}, nil)
	return fence{t, seen, t.db.end()}, err
}

// fence has the ends of the log before and after a chunk was read.
type fence struct {
	*task
	seen, end int
}

func (f fence) MayLack() bool            { return f.position >= f.seen }
func (f fence) IsReached() (bool, error) { return f.position >= f.end, nil }
func (f fence) Pass() error              { return nil }
