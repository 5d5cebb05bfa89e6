package cdc

import (
	"context"
	"encoding/json"
	"errors"
	"time"

	connectapi "github.com/penstockio/penstock/connect-api"
	"github.com/penstockio/penstock/connect-api/tablescan"
	"github.com/penstockio/penstock/connect-api/tablestream"
	"github.com/penstockio/penstock/internal/pipeline/load"
	"github.com/penstockio/penstock/internal/pipeline/source"
	"github.com/penstockio/penstock/internal/pipeline/source/cascades"
	"github.com/penstockio/penstock/internal/pipeline/source/rules"
	"github.com/penstockio/penstock/internal/pipeline/source/tableread"
	"github.com/penstockio/penstock/internal/pipeline/source/topicloads"
	"github.com/penstockio/penstock/internal/pipeline/spec/streamspec"
	"github.com/penstockio/penstock/internal/plugin/wire"
)

// This file adapts the driver and its database to the pipeline engine, package internal/pipeline/source. The released types of this
// package must be declared here, and several carry parts of Debezium's events, so they are converted on their way.

var errNoTableStreams = errors.New("the connector can't send table streams; remove replica.enabled")

var errTaskEnded = errors.New("the source's task has ended")

// replicaState is the part of an offset that is about table streams.
type replicaState source.State

func newReplicator(d *Driver) *Replicator {
	c := source.Config{
		Settings:       d.settings.forEngine(),
		HidingID:       d.settings.HidingID,
		SendsWholeRows: d.settings.SendsWholeRows,
		SendsCommits:   d.options.SendsCommits,
		StaleReason:    d.options.StaleReason,
		State:          (*source.State)(&d.state.Replica),
		Host:           engineHost{d.status.host, d.status},
		Outbox:         d.out.box,
		Jobs:           loadJobs{&d.state.ConsistentJobs},
		Database:       engineDatabase{d.db},
		Status:         d.status.Status,
		Logger:         d.status.log,
	}
	if joiner, ok := d.db.(Joiner); ok {
		c.Joiner = engineJoiner{joiner}
	}
	if reader, ok := d.db.(StructureReader); ok && d.options.ReadsStructures {
		c.Structures = engineStructures{reader}
	}
	if d.settings.SendsEvents {
		c.Events = &eventWriter{out: d.out}
	}

	r := &Replicator{driver: d, engine: source.New(c)}
	if r.LoadsRanges() {
		loader := source.NewRangeLoader(r.engine)
		r.engine.Loads().Use(loader)
		r.runJobs = func(ctx context.Context, _ Snapshot) error { return loader.RunJobs(ctx) }
	} else {
		loader := topicloads.New(r.engine, c.Settings)
		r.engine.Loads().Use(loader)
		r.runJobs = snapshotLoads{d, r.engine, loader}.run
	}
	return r
}

// openEngine restores the engine's state at the task's offset.
func (d *Driver) openEngine(ctx context.Context, e *source.Engine) error {
	if _, ok := d.db.(Placer); !ok {
		return connectapi.ConfigError(streamspec.EnabledKey, errNoTableStreams)
	}
	d.state.IncrementalJobs = nil
	return e.Open(ctx)
}

// Ack implements [connectapi.Acker]. A source whose task is not the driver itself passes its acknowledgements on.
func (d *Driver) Ack(_ context.Context, durable []connectapi.Position) error {
	r := d.Replicator()
	if r == nil || !r.engine.AwaitsAcknowledgement() {
		return nil
	}

	for _, position := range durable {
		var state SnapshotState
		if err := state.Decode(position.Offset, nil); err != nil {
			return err
		}
		r.engine.Acknowledge(source.State(state.Replica))
	}
	return nil
}

// OpenScanner implements [connectapi.ScanOpener].
func (d *Driver) OpenScanner(context.Context) (connectapi.Scanner, error) {
	if d.Replicator() == nil {
		return nil, errors.New("only the tables of a pipeline can be read, or those of a connector with replica.enabled")
	}
	return d.Replicator().engine.OpenScanner(), nil
}

// engineHost is the [source.Host].
type engineHost struct {
	connectapi.SourceContext
	status *Status
}

func (h engineHost) AddCounters(counters map[string]float64) { h.status.addCounters(counters) }

func (h engineHost) Warn(subject, message string, cause error) {
	h.status.Warn(Warning{subject, message}, "error", cause)
}

// engineDatabase is the [source.Database].
type engineDatabase struct{ db Database }

func (e engineDatabase) Place() load.Place          { return load.Place(e.db.(Placer).Place()) }
func (e engineDatabase) IsWithinTransaction() bool  { return e.db.Checkpoint().IsPartial }
func (e engineDatabase) IsTransient(err error) bool { return e.db.Classify(err) == Transient }

func (e engineDatabase) EstimateSize(name tablestream.Name) (size tablescan.Size, err error) {
	if estimator, ok := e.db.(SizeEstimator); ok {
		size, err = estimator.EstimateSize(idOf(name))
	} else {
		size.Rows, err = e.db.EstimateRows(idOf(name))
	}
	return tablescan.Size{Rows: max(size.Rows, 0), Bytes: max(size.Bytes, 0)}, err
}

func (e engineDatabase) WhyWritesAreUnseen() (string, error) {
	if finder, ok := e.db.(WriteFinder); ok {
		return finder.WhyWritesAreUnseen()
	}
	return "the plugin for this kind of database can't list them", nil
}

// FindOpenWrites is only called if WhyWritesAreUnseen has returned "".
func (e engineDatabase) FindOpenWrites(ctx context.Context) ([]tablestream.Name, string, error) {
	written, other, err := e.db.(WriteFinder).FindOpenWrites(ctx)
	return convertAll(written, TableID.name), other, err
}

func (e engineDatabase) Dialect() string {
	if namer, ok := e.db.(DialectNamer); ok {
		return namer.Dialect()
	}
	return ""
}

// engineLog is the [source.Log]. It has the defaults for the optional interfaces of a stream.
type engineLog struct {
	stream Stream
	driver *Driver
}

func (l engineLog) ReadNext(ctx context.Context, patience time.Duration) error {
	return l.stream.ReadNext(ctx, min(patience, l.driver.options.OffsetInterval))
}

func (l engineLog) PassSignals() error { return l.driver.signals.handleTopic() }

func (l engineLog) Maintain(ctx context.Context, now time.Time) error {
	return maintain(ctx, l.stream, now)
}

func (l engineLog) Report(ctx context.Context, now time.Time) error {
	return l.driver.doPeriodicWork(ctx, l.stream, now)
}

func (l engineLog) FindEnd() (func() (bool, error), error) {
	if finder, ok := l.stream.(EndFinder); ok {
		return finder.FindEnd()
	}
	return nil, errNoTableStreams
}

func (l engineLog) HasPassed(p load.Place) bool {
	if s, ok := l.stream.(RangeStream); ok {
		return s.HasPassed(Place(p))
	}
	return l.driver.db.(Placer).Place().Covers(Place(p))
}

func (l engineLog) AwaitStreamed(ctx context.Context, reader *tableread.JoinReader) error {
	if awaiter, ok := l.stream.(CommitAwaiter); ok {
		return awaiter.AwaitStreamed(ctx)
	}
	return reader.AwaitCommits(ctx)
}

func (l engineLog) CanRead() bool {
	_, ok := l.stream.(TableReader)
	return ok
}

func (l engineLog) PrepareRead(r tableread.Request) (tableread.Func, error) {
	return readsOf(l.stream)(r)
}

func (l engineLog) PrepareKeySearch(r tableread.Request, n int) (tableread.KeyFunc, error) {
	searcher, canSearch := l.stream.(KeySearcher)
	if !canSearch {
		return nil, ErrNoRanges
	}

	find, err := searcher.PrepareKeySearch(tableReadOf(r), n)
	return func(ctx context.Context) ([]string, error) { return find(ctx) }, err
}

// readsOf returns the engine's form of PrepareRead, or nil if a stream or a database is no [TableReader].
func readsOf(from any) func(tableread.Request) (tableread.Func, error) {
	reader, canRead := from.(TableReader)
	if !canRead {
		return nil
	}

	return func(r tableread.Request) (tableread.Func, error) {
		read, err := reader.PrepareRead(tableReadOf(r))
		return func(ctx context.Context, emit tableread.Emit) error { return read(ctx, emitTo(emit)) }, err
	}
}

func (l engineLog) DescribeRanges(name tablestream.Name, number uint32) (json.RawMessage, error) {
	if s, ok := l.stream.(RangeStream); ok {
		return s.DescribeRanges(idOf(name), number)
	}
	return nil, nil
}

func (l engineLog) PrepareSnapshot(tables []source.TableRef) load.ShareFunc {
	sharer, canShare := l.stream.(SnapshotSharer)
	if !canShare {
		return nil
	}

	share := sharer.PrepareSnapshot(convertAll(tables, func(t source.TableRef) uint32 { return t.Number }))
	return func(ctx context.Context) (load.Snapshot, error) {
		name, place, err := share(ctx)
		return load.Snapshot{Name: name, Place: load.Place(place)}, err
	}
}

func (l engineLog) NoteRangeError(detail []byte) bool {
	s, ok := l.stream.(RangeStream)
	return ok && s.NoteRangeError(detail)
}

func convertAll[From, To any](all []From, convert func(From) To) (converted []To) {
	for _, element := range all {
		converted = append(converted, convert(element))
	}
	return converted
}

func (id TableID) name() tablestream.Name {
	return tablestream.Name{Namespace: id.Namespace, Table: id.Name}
}

func idOf(name tablestream.Name) TableID { return TableID{name.Namespace, name.Table} }

func (s *Settings) forEngine() *tableread.Settings {
	return &tableread.Settings{
		Prefix:         s.Prefix,
		Rules:          s.rules,
		Documents:      s.documents,
		SendsOriginals: s.SendsOriginals,
		Details:        s.Details,
		LoadsOnRequest: s.LoadsOnRequest,
		MaxRowBytes:    s.MaxRowBytes,
	}
}

func (v *Version) forEngine(sendsOriginals bool) source.Version {
	converted := source.Version{
		TableRef:    source.TableRef{Name: v.ID.name(), Number: v.Number},
		Key:         v.Key,
		Absent:      v.Absent,
		Later:       rules.LaterNames{Table: convertAll(v.LaterIDs, TableID.name), Columns: v.LaterNames},
		IsRewritten: v.IsRewritten,
		IsGuessed:   v.IsGuessed,
		Problem:     v.Problem,
		Statement:   v.Statement,
		Note:        v.Note,
	}
	if v.Table != nil {
		converted.Columns = v.columns(sendsOriginals)
	}
	return converted
}

func (v *Version) columns(sendsOriginals bool) []rules.Column {
	columns := make([]rules.Column, len(v.Columns))
	for i, c := range v.Columns {
		described := &v.Table.columns[i]
		schema := withSourceType(described.Schema.Builder().Default(nil), described).MustBuild()
		columns[i].Column = tablestream.Column{
			ID:           c.ID,
			Name:         described.Name,
			Schema:       tablestream.Schema{Schema: wire.Share(schema)},
			IsBackfilled: c.IsBackfilled,
			Dimensions:   described.Dimensions,
			IsPoint:      described.IsPoint,
			Inputs:       described.Inputs,

			NeedsOriginals: described.NeedsOriginals && sendsOriginals,
		}
		if len(c.Fill) <= tablestream.MaxFillBytes {
			columns[i].Fill = c.Fill
		}
	}
	return columns
}

// versionOf returns a version without a Table.
func versionOf(t source.Version) Version {
	v := Version{ID: idOf(t.Name), Number: t.Number, Key: t.Key, Problem: t.Problem, Statement: t.Statement, Note: t.Note}
	for _, c := range t.Columns {
		v.Columns = append(v.Columns, ColumnVersion{ID: c.ID, Name: c.Name, IsBackfilled: c.IsBackfilled})
	}
	return v
}

func (o Omission) forEngine() source.Omission {
	return source.Omission{Table: o.Table.name(), Column: o.Column, Reason: o.Reason}
}

func (k ForeignKey) forCascades() cascades.ForeignKey {
	return cascades.ForeignKey{
		Table:         cascades.TableID(k.Table),
		Parent:        cascades.TableID(k.Parent),
		Columns:       k.Columns,
		ParentColumns: k.ParentColumns,
		ActsOnDelete:  k.OnDelete != NoEffect,
		ActsOnUpdate:  k.OnUpdate != NoEffect,
		DeletesRows:   k.OnDelete == DeletesRows,
		IgnoresCase:   k.IgnoresCase,
	}
}
