package cdc

import (
	"context"
	"encoding/json"
	"errors"
	"time"

	connectapi "github.com/penstockio/penstock/connect-api"
	"github.com/penstockio/penstock/connect-api/sourcedb"
	"github.com/penstockio/penstock/connect-api/tablescan"
	"github.com/penstockio/penstock/internal/pipeline/source"
	"github.com/penstockio/penstock/internal/pipeline/source/tableread"
	"github.com/penstockio/penstock/internal/pipeline/source/topicloads"
	"github.com/penstockio/penstock/internal/pipeline/spec/streamspec"
)

// This file starts the pipeline engine, package internal/pipeline/source, and gives it the task's database and stream.

var errNoTableStreams = errors.New("the connector can't send table streams; remove replica.enabled")

var errTaskEnded = errors.New("the source's task has ended")

func newReplicator(d *Driver) *Replicator {
	c := source.Config{
		Settings:       d.settings.forEngine(),
		HidingID:       d.settings.HidingID,
		SendsWholeRows: d.settings.SendsWholeRows,
		SendsCommits:   d.options.SendsCommits,
		StaleReason:    d.options.StaleReason,
		State:          &d.state.Replica,
		Host:           engineHost{d.status.host, d.status},
		Outbox:         d.out.box,
		Jobs:           (*[]sourcedb.Job)(&d.state.ConsistentJobs),
		Database:       engineDatabase{d.db},
		Status:         d.status.Status,
		Logger:         d.status.log,
	}
	c.Joiner, _ = d.db.(sourcedb.Joiner)
	if reader, ok := d.db.(sourcedb.StructureReader); ok && d.options.ReadsStructures {
		c.Structures = reader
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
	if _, ok := d.db.(sourcedb.Placer); !ok {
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
		r.engine.Acknowledge(state.Replica)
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

// engineDatabase is the [source.Database]. It has the defaults for the optional interfaces of a database.
type engineDatabase struct{ db Database }

func (e engineDatabase) Place() sourcedb.Place { return e.db.(sourcedb.Placer).Place() }

func (e engineDatabase) IsWithinTransaction() bool { return e.db.Checkpoint().IsPartial }

func (e engineDatabase) IsTransient(err error) bool { return e.db.Classify(err) == sourcedb.Transient }

func (e engineDatabase) EstimateSize(id sourcedb.TableID) (size tablescan.Size, err error) {
	if estimator, ok := e.db.(sourcedb.SizeEstimator); ok {
		size, err = estimator.EstimateSize(id)
	} else {
		size.Rows, err = e.db.EstimateRows(id)
	}
	return tablescan.Size{Rows: max(size.Rows, 0), Bytes: max(size.Bytes, 0)}, err
}

func (e engineDatabase) WhyWritesAreUnseen() (string, error) {
	if finder, ok := e.db.(sourcedb.WriteFinder); ok {
		return finder.WhyWritesAreUnseen()
	}
	return "the plugin for this kind of database can't list them", nil
}

// FindOpenWrites is only called if WhyWritesAreUnseen has returned "".
func (e engineDatabase) FindOpenWrites(ctx context.Context) ([]sourcedb.TableID, string, error) {
	return e.db.(sourcedb.WriteFinder).FindOpenWrites(ctx)
}

func (e engineDatabase) Dialect() string {
	if namer, ok := e.db.(sourcedb.DialectNamer); ok {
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
	if finder, ok := l.stream.(sourcedb.EndFinder); ok {
		return finder.FindEnd()
	}
	return nil, errNoTableStreams
}

func (l engineLog) HasPassed(p sourcedb.Place) bool {
	if s, ok := l.stream.(sourcedb.RangeStream); ok {
		return s.HasPassed(p)
	}
	return l.driver.db.(sourcedb.Placer).Place().Covers(p)
}

func (l engineLog) AwaitStreamed(ctx context.Context, reader *tableread.JoinReader) error {
	if awaiter, ok := l.stream.(sourcedb.CommitAwaiter); ok {
		return awaiter.AwaitStreamed(ctx)
	}
	return reader.AwaitCommits(ctx)
}

func (l engineLog) CanRead() bool {
	_, ok := l.stream.(sourcedb.TableReader)
	return ok
}

func (l engineLog) PrepareRead(r sourcedb.TableRead) (sourcedb.ReadFunc, error) {
	return l.stream.(sourcedb.TableReader).PrepareRead(r)
}

func (l engineLog) PrepareKeySearch(r sourcedb.TableRead, n int) (func(context.Context) (sourcedb.Bound, error), error) {
	if searcher, ok := l.stream.(sourcedb.KeySearcher); ok {
		return searcher.PrepareKeySearch(r, n)
	}
	return nil, sourcedb.ErrNoRanges
}

func (l engineLog) DescribeRanges(id sourcedb.TableID, number uint32) (json.RawMessage, error) {
	if s, ok := l.stream.(sourcedb.RangeStream); ok {
		return s.DescribeRanges(id, number)
	}
	return nil, nil
}

func (l engineLog) PrepareSnapshot(tables []uint32) sourcedb.ShareFunc {
	if sharer, ok := l.stream.(sourcedb.SnapshotSharer); ok {
		return sharer.PrepareSnapshot(tables)
	}
	return nil
}

func (l engineLog) NoteRangeError(detail []byte) bool {
	s, ok := l.stream.(sourcedb.RangeStream)
	return ok && s.NoteRangeError(detail)
}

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
