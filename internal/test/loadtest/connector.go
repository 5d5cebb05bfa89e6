package loadtest

import (
	"context"
	"errors"
	"slices"
	"strconv"
	"strings"
	"time"

	connectapi "github.com/penstockio/penstock/connect-api"
	"github.com/penstockio/penstock/connect-api/cdc"
	"github.com/penstockio/penstock/connect-api/sourcedb"
	"github.com/penstockio/penstock/internal/pipeline/polling"
	"github.com/penstockio/penstock/internal/wait"
)

const namespace = "db"

var columnNames = []string{"id", "excluded", "plain", "masked", "note"}

func idOf(table string) sourcedb.TableID { return sourcedb.TableID{Namespace: namespace, Name: table} }

func placeAt(position int) sourcedb.Place {
	return sourcedb.Place{Log: "log", Offset: uint64(position)}
}

func keyOf(table string) []string {
	if table == keyless {
		return nil
	}
	return columnNames[:1]
}

// encode returns nil for a nil row.
func (r *sourceRow) encode() *sourcedb.Row {
	if r == nil {
		return nil
	}

	row := &sourcedb.Row{Data: connectapi.AppendInt(nil, int64(r.id))}
	row.Ends = append(row.Ends, len(row.Data))
	for _, text := range []string{"secret", strconv.Itoa(r.plain), "secret", strconv.Itoa(r.note)} {
		row.Data = connectapi.AppendString(row.Data, text)
		row.Ends = append(row.Ends, len(row.Data))
	}
	return row
}

// plugin is what one task or one reader knows of the database.
type plugin struct {
	db       *database
	settings *cdc.Settings
	tables   map[string]*sourcedb.Table
}

// newConnector returns the connector for one task or one reader. It polls if its configuration asks for that.
func newConnector(db *database, config map[string]string) (c connectapi.Source[map[string]string], _ error) {
	p := &plugin{db: db, tables: map[string]*sourcedb.Table{}}
	c.Open = p.startTask
	c.OpenScanner = func(context.Context, map[string]string) (connectapi.Scanner, error) {
		open := func(context.Context, *cdc.Status) (sourcedb.RangeSession, error) { return &session{plugin: p}, nil }
		return p.settings.NewSession(open, nil), nil
	}

	rawOf := func(raw map[string]string) map[string]string { return raw }
	connect := func(context.Context, *cdc.Status) (polling.Session, error) {
		return polledSession{&session{plugin: p}}, nil
	}
	return polling.Extend(c, rawOf, func(map[string]string) (*polling.System, error) {
		return &polling.System{Settings: p.settings, Connect: connect, Classify: p.Classify}, nil
	}), p.configure(config)
}

func (p *plugin) configure(config map[string]string) error {
	cfg, err := cdc.NormalizeModes[cdc.Config](config)
	if err != nil {
		return err
	}
	if p.settings, err = cdc.NewSettings(cfg, "namespace"); err != nil {
		return err
	}

	columns := []sourcedb.Column{{Name: columnNames[0], Schema: connectapi.Int64Schema}}
	for _, name := range columnNames[1:] {
		columns = append(columns, sourcedb.Column{Name: name, Schema: connectapi.StringSchema})
	}
	for _, name := range tableNames {
		selection := p.settings.Select(idOf(name), columnNames, keyOf(name), nil)
		if p.tables[name], err = p.settings.NewTable(selection, columns, connectapi.NewStruct("").MustBuild()); err != nil {
			return err
		}
	}
	return nil
}

func (*plugin) Classify(err error) sourcedb.Failure {
	if errors.Is(err, errAway) {
		return sourcedb.Transient
	}
	return sourcedb.Fatal
}

// task follows the log. It is the [cdc.Database], its stream and its snapshots, which only define the tables.
type task struct {
	*plugin
	driver   *cdc.Driver
	state    cdc.SnapshotState
	position int // negative before the first snapshot
}

func (p *plugin) startTask(
	ctx context.Context, _ map[string]string, host connectapi.SourceContext,
) (connectapi.SourceTask, error) {
	t := &task{plugin: p, state: cdc.NewSnapshotState(), position: -1}
	if offset := host.Committed()[p.settings.Partition()]; offset != "" {
		position, err := offset.Int64("position")
		if err := errors.Join(err, t.state.Decode(offset, nil)); err != nil {
			return nil, err
		}
		t.position = int(position)
	}

	t.driver = cdc.NewDriver(host, p.settings, t, cdc.Options{State: &t.state, MaxRetries: -1, ReadsRanges: true})
	t.driver.Start(ctx)
	return t.driver, nil
}

func (*task) Connect(context.Context) error                  { return nil }
func (*task) Disconnect()                                    {}
func (*task) Close()                                         {}
func (*task) Tables() ([]sourcedb.TableID, error)            { return nil, nil }
func (*task) SnapshotSource(sourcedb.TableID, string) []byte { return nil }
func (*task) Plan(context.Context) (cdc.Plan, error)         { return cdc.Plan{}, errors.ErrUnsupported }
func (*task) Lag(map[string]float64) (cdc.Lag, error)        { return cdc.Lag{}, nil }
func (*task) EstimateRows(sourcedb.TableID) (int64, error)   { return estimatedRows, nil }
func (t *task) Position() string                             { return strconv.Itoa(t.position) }
func (t *task) Place() sourcedb.Place                        { return placeAt(max(t.position, 0)) }

func (t *task) Follow(_ context.Context, run func(cdc.Stream) error) error { return run(t) }
func (t *task) NextSnapshot(context.Context) (cdc.Snapshot, error)         { return t, nil }

func (t *task) FirstSnapshot(context.Context) (cdc.Snapshot, error) {
	t.position = t.db.view().position
	return t, nil
}

func (t *task) Checkpoint() cdc.Checkpoint {
	if t.position < 0 {
		return cdc.Checkpoint{}
	}
	return cdc.Checkpoint{Offset: t.state.Encode(nil, "position", int64(t.position))}
}

func (t *task) DefineTables() error {
	for _, name := range tableNames {
		v := sourcedb.Version{ID: idOf(name), Table: t.tables[name], Key: keyOf(name)}
		for _, column := range columnNames {
			v.Columns = append(v.Columns, sourcedb.ColumnVersion{ID: column, Name: column})
		}
		t.driver.Replicator().Define(v)
	}
	return nil
}

func (t *task) FindEnd() (func() (bool, error), error) {
	end := t.db.view().position
	return func() (bool, error) { return t.position >= end, nil }, nil
}

func (t *task) ReadNext(ctx context.Context, patience time.Duration) error {
	var unread []change
	if t.db.locked(func() { unread = t.db.log[t.position:] }); len(unread) == 0 {
		wait.Sleep(ctx, patience)
		return ctx.Err()
	}

	next := unread[0]
	c := sourcedb.Change{Table: t.tables[next.table], Before: next.before.encode(), After: next.after.encode()}
	c.Operation = cdc.OperationOf(c.Before, c.After)
	t.driver.Replicator().At(t.Place(), 0, time.Now())
	t.driver.Writer().AddChange(&c)
	t.driver.Writer().EndTransaction()
	t.position++
	return nil
}

func (t *task) PrepareSnapshot([]uint32) sourcedb.ShareFunc {
	return func(ctx context.Context) (string, sourcedb.Place, error) {
		if t.db.has(lostSnapshot, 5) {
			return "", sourcedb.Place{}, errAway
		}
		name, position := t.db.share(ctx)
		return name, placeAt(position), nil
	}
}

// session is the [sourcedb.RangeSession].
type session struct {
	*plugin
	view view // of its transaction
}

func (*session) End() error { return nil }
func (*session) Close()     {}

func (s *session) Open(_ context.Context, t sourcedb.RangeTable) (sourcedb.RangeScan, error) {
	return s.scanOf(t.ID.Name), nil
}

func (s *session) scanOf(table string) sourcedb.RangeScan {
	return sourcedb.RangeScan{Scan: scan{s, table}, Order: strings.Join(keyOf(table), ","), Rows: rowsPerRange}
}

func (s *session) Begin(ctx context.Context, _ sourcedb.RangeScan) (sourcedb.Place, error) {
	return s.BeginExact(ctx, nil)
}

func (s *session) BeginExact(context.Context, []sourcedb.RangeScan) (sourcedb.Place, error) {
	s.view = s.db.view()
	return placeAt(s.view.position), nil
}

func (s *session) BeginIn(_ context.Context, name string, _ sourcedb.RangeScan) error {
	var shared *view
	if s.db.locked(func() { shared = s.db.snapshots[numberOf(name)] }); shared == nil || s.db.has(lostSnapshot, 10) {
		return sourcedb.ErrSnapshotLost
	}
	s.view = *shared
	s.db.note(inSharedSnapshot)
	return nil
}

// polledSession is the [polling.Session].
type polledSession struct{ *session }

func (polledSession) Freeze(context.Context, string) (string, error) {
	return "", errors.ErrUnsupported
}

func (polledSession) List(context.Context) (objects []polling.Object, _ error) {
	for _, name := range tableNames {
		objects = append(objects, polling.Object{ID: idOf(name)})
	}
	return objects, nil
}

func (s polledSession) Describe(_ context.Context, o polling.Object) (*polling.Table, error) {
	t := &polling.Table{RangeScan: s.scanOf(o.ID.Name), Encoding: s.tables[o.ID.Name], Key: keyOf(o.ID.Name)}
	t.Size.Rows = estimatedRows
	return t, nil
}

func (s polledSession) Begin(context.Context, ...sourcedb.Scan) error {
	s.view = s.db.view()
	return nil
}

const (
	rowsPerPage, rowsPerRange = 4, 8
	rowTime                   = 5 * time.Millisecond // so that things happen during a read

	// The tables claim these sizes, since small ones are not divided.
	estimatedRows, estimatedBytes = 1_000_000, 16 << 20
)

// scan is a [sourcedb.HeapScan] and a [sourcedb.ColumnScan].
type scan struct {
	*session
	table string
}

func numberOf(text string) int {
	number, _ := strconv.Atoi(text) // this package or tableread has made it
	return number
}

// rowsIn returns the rows of a chunk, in the order that its kind asks for.
func rowsIn(all []sourceRow, c sourcedb.Chunk) (rows []sourceRow) {
	for i, row := range all {
		at := row.id
		if c.Kind == sourcedb.PageRange {
			at = i/rowsPerPage + 1
		}
		if (c.After == nil || at > numberOf(c.After[0])) && (c.Last == nil || at <= numberOf(c.Last[0])) {
			rows = append(rows, row)
		}
	}

	if c.Kind == sourcedb.KeyRange || c.Kind == sourcedb.SortedKeyRange {
		slices.SortFunc(rows, func(a, b sourceRow) int { return a.id - b.id })
	}
	return rows
}

func (s scan) Table() *sourcedb.Table { return s.tables[s.table] }

func (s scan) keysAfter(bound sourcedb.Bound) (keys [][]string) {
	for _, row := range rowsIn(s.db.view().tables[s.table], sourcedb.Chunk{After: bound}) {
		keys = append(keys, []string{strconv.Itoa(row.id)})
	}
	return keys
}

func (s scan) NextBound(within sourcedb.Chunk, rows int) (sourcedb.Bound, error) {
	if keys := s.keysAfter(within.After); s.table != keyless && len(keys) > rows {
		return keys[rows-1], nil
	}
	return nil, nil
}

func (s scan) Measure() (sourcedb.Heap, error) {
	rows := int64(len(s.db.view().tables[s.table]))
	return sourcedb.Heap{Rows: rows, Bytes: estimatedBytes, Pages: rows/rowsPerPage + 1}, nil
}

func (s scan) SampleKeys(after []string) (none sourcedb.KeySample, _ error) {
	if s.table != scattered {
		return none, nil
	}
	keys := s.keysAfter(after)
	return sourcedb.KeySample{Keys: keys, Rows: int64(len(keys)), Bytes: estimatedBytes}, nil
}

func (s scan) Read(ctx context.Context, c sourcedb.Chunk, emit func(*sourcedb.Table, *sourcedb.Row) error) error {
	isLarge := c.Kind == sourcedb.UnorderedKeyRange || c.Kind == sourcedb.SortedKeyRange
	if isLarge && c.Last != nil {
		s.db.note(inLargeRanges)
	}

	for _, row := range rowsIn(s.view.tables[s.table], c) {
		if !wait.Sleep(ctx, rowTime) || s.db.has(lostConnection, 80) {
			return errAway
		}
		if isLarge && s.db.has(lockRequest, 10) {
			return &sourcedb.WaitError{Reason: "another session waits for the table"}
		}
		if err := emit(s.Table(), row.encode()); err != nil {
			return err
		}
	}
	return nil
}

// ReadColumns fills the vectors. It encodes some rows instead, as a source does at an unusual value.
func (s scan) ReadColumns(
	ctx context.Context, c sourcedb.Chunk, out *sourcedb.ColumnOutput, emit func(*sourcedb.Table, *sourcedb.Row) error,
) error {
	return s.Read(ctx, c, func(t *sourcedb.Table, row *sourcedb.Row) error {
		isComplete := true
		for i, v := range out.Vectors {
			isComplete = isComplete && !s.db.has(unusualValue, 15) && (v == nil || v.AppendField(row.Value(i)))
		}

		if isTaken, err := out.EndRow(isComplete); isTaken || err != nil {
			s.db.note(inVectors)
			return err
		}
		return emit(t, row)
	})
}
