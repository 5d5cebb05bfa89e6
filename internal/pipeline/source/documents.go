package source

import (
	"cmp"
	"context"
	"errors"
	"slices"
	"strings"

	connectapi "github.com/penstockio/penstock/connect-api"
	"github.com/penstockio/penstock/connect-api/sourcedb"
	"github.com/penstockio/penstock/connect-api/tablestream"
	"github.com/penstockio/penstock/internal/pipeline/source/documents"
	"github.com/penstockio/penstock/internal/pipeline/source/joined"
	"github.com/penstockio/penstock/internal/pipeline/source/outbox"
	"github.com/penstockio/penstock/internal/pipeline/source/tableread"
	"github.com/penstockio/penstock/internal/pipeline/spec/streamspec"
	"github.com/penstockio/penstock/internal/pipeline/streamformat"
)

// silentSuffix marks the name of a silent stream. Such a stream sends no records, because only joined documents need
// its table. No real table name contains the suffix.
const silentSuffix = "\x00"

// documentSet lets package joined work with the tables and the streams. It is the [joined.Host].
type documentSet struct {
	joined.Set
	db       Database
	host     Host
	outbox   *outbox.Outbox
	settings *tableread.Settings
	state    *taskState
	status   *connectapi.Status

	tables   *Catalog
	streams  *Streams
	out      *streamWriter
	loads    loadControl
	statuses interface{ noteOutdated() }
	cascades interface{ ForgetDocuments() }

	joiner   sourcedb.Joiner // may be nil
	reader   tableread.JoinReader
	hasFloor bool // see streamWriter.floor

	onSurveyed func(tablestream.Name, *joined.Surveyed) // nil except in a dry run
}

// open creates a stream for each configured document, and restores its state from the offset.
func (ds *documentSet) open() error {
	specs := ds.settings.Documents
	if ds.joiner == nil && len(specs) > 0 {
		return connectapi.ConfigError(streamspec.DocumentsKey,
			errors.New("the connector can't join tables; remove the documents"))
	}

	stored := ds.state.Documents
	ds.state.Documents = ""
	ds.Set = joined.Set{Host: ds, Database: joinedDatabase{&ds.reader, ds}, Rules: ds.settings.Rules, Status: ds.status}
	return ds.Open(specs, stored)
}

func (ds *documentSet) Members(spec *documents.Spec) (members []joined.Member) {
	for _, t := range ds.tables.byName {
		if t.IsGone || !spec.Uses(t.Name) {
			continue
		}

		m := joined.Member{Table: &documents.Table{Table: t.Table, Number: t.Number, Note: t.Note}}
		m.Table.Columns = slices.Clone(t.Columns)
		if t.stream != nil {
			m.Obstacle, m.IsFlowing = t.stream.obstacle.forDocuments(), t.stream.isFlowing()
		}
		members = append(members, m)
	}

	slices.SortFunc(members, func(a, b joined.Member) int { return cmp.Compare(a.Table.Name.String(), b.Table.Name.String()) })
	return members
}

func (o obstacle) forDocuments() joined.Obstacle {
	return joined.Obstacle{State: o.state, Cause: strings.ReplaceAll(o.cause, silentSuffix, ""), Statement: o.statement}
}

func (ds *documentSet) StreamOf(d *joined.Document, name tablestream.Name) joined.Stream {
	s := ds.streams.named(name)
	s.document = d
	return documentStream{ds, s}
}

func (ds *documentSet) MarkUnknown(t *documents.Table) { ds.tables.MarkUnknown(t.Name, t.Number) }

func (ds *documentSet) AskedBarrier() int64 { return ds.state.AskedBarrier }

func (ds *documentSet) IsCaughtUp() bool { return ds.state.isCaughtUp }

func (ds *documentSet) Flush(ctx context.Context) error { return ds.outbox.Flush(ctx) }

func (ds *documentSet) FlushIfFull(ctx context.Context) error { return ds.outbox.FlushIfFull(ctx) }

func (ds *documentSet) IsRetriable(err error) bool {
	return errors.Is(err, sourcedb.ErrBusy) || ds.db.IsTransient(err)
}

func (ds *documentSet) Warn(subject, message string, cause error) {
	ds.host.Warn(subject, message, cause)
}

// documentStream is a table stream as a [joined.Stream].
type documentStream struct {
	set *documentSet
	s   *tableStream
}

func (d documentStream) Subject() connectapi.Subject {
	return connectapi.Subject{Topic: d.s.route.Topic, Table: d.s.name.String()}
}

func (d documentStream) IsFlowing() bool { return d.s.isFlowing() }

func (d documentStream) Obstacle() joined.Obstacle { return d.s.obstacle.forDocuments() }

func (d documentStream) Failure() joined.Obstacle { return d.s.failure.forDocuments() }

func (d documentStream) Fail(cause error) { d.set.streams.fail(d.s, cause, "") }

func (d documentStream) Add(c *streamformat.Change) { d.set.out.appendChange(d.s, c, insertSlot) }

func (d documentStream) KeepLoad(isRedefined bool) { d.set.loads.keep(d.s, isRedefined) }

func (d documentStream) CancelLoad() { d.set.loads.cancel(d.s) }

func (d documentStream) HasQueuedLoad() bool { return d.s.load.hasJobs() }

func (d documentStream) OwnBarrier() int64 { return d.s.ownBarrier }

func (d documentStream) SetObstacle(o joined.Obstacle) {
	d.set.streams.setObstacle(d.s, obstacle{o.State, o.Cause, o.Statement})
	d.s.columns = d.set.streams.reportOnDocuments(d.s.document)
	d.set.statuses.noteOutdated()
}

func (d documentStream) Define(definition *tablestream.Definition, wasSent bool) bool {
	d.s.isSent = d.s.isSent || wasSent
	if definition != nil {
		d.s.hidden = d.set.settings.Rules.HiddenInDocuments(definition)
	}
	d.s.rules = d.set.settings.Rules.DigestForDocuments()
	isRedefined := d.set.streams.setDefinition(d.s, definition, "")
	if plan := d.s.document.Plan; plan != nil { // the pending rows of the former definition have been sent
		d.s.fieldIDs = plan.FieldIDs
	}
	return isRedefined
}

func (d documentStream) Invalidate(reason string) {
	out := d.set.out
	out.send(d.s, streamformat.Header{Kind: streamformat.Invalid, Position: out.position(invalidSlot), Reason: reason}, nil)
}

func (d documentStream) Drop() {
	d.s.document = nil
	d.set.streams.drop(d.s)
}

func (d documentStream) QueueLoad(reason string) {
	d.s.noteChange(nil)
	d.set.loads.require(d.s, reason)
}

func (d documentStream) Describe() {
	d.set.streams.describeLater(d.s)
	d.set.statuses.noteOutdated()
}

func (d documentStream) SendOwnBarrier(barrier int64) {
	d.s.ownBarrier = barrier
	out := d.set.out
	out.send(d.s, streamformat.Header{Kind: streamformat.Describe, Position: out.position(describeSlot), Barrier: barrier}, nil)
}

// joinedDatabase is the task's own reader as a [joined.Database].
type joinedDatabase struct {
	*tableread.JoinReader
	set *documentSet
}

func (db joinedDatabase) NewReader() joined.Reader { return &tableread.JoinReader{Open: db.Open} }

func (db joinedDatabase) ForgetTables() {
	db.JoinReader.ForgetTables()
	db.set.cascades.ForgetDocuments()
}

func (db joinedDatabase) Survey(ctx context.Context) (map[tablestream.Name]joined.Surveyed, error) {
	set, joiner := db.set, db.set.joiner
	if !set.hasFloor {
		end, err := joiner.EndOfLog()
		if err != nil {
			return nil, err
		}

		set.hasFloor = true
		if end.Log == set.state.Log {
			set.out.floor = streamformat.Position{set.out.fileOf(end), 2 * end.Offset}
		}
	}

	db.Close()
	db.Open = joiner.PrepareJoin()
	catalog, err := db.readCatalog(ctx)
	if err != nil {
		db.Close()
	}
	return catalog, err
}

func (db joinedDatabase) readCatalog(ctx context.Context) (map[tablestream.Name]joined.Surveyed, error) {
	catalog := map[tablestream.Name]joined.Surveyed{}
	for _, t := range db.set.tables.live() {
		if !db.set.settings.Joins(t.Name) {
			continue
		}
		session, err := db.Connect(ctx)
		if err != nil {
			return nil, err
		}

		switch table, err := session.Open(sourcedb.Version{ID: sourcedb.IDOf(t.Name), Number: t.Number, Note: t.Note}); {
		case err == nil:
			surveyed := tableread.Survey(table)
			if db.set.onSurveyed != nil {
				db.set.onSurveyed(t.Name, &surveyed)
			}
			catalog[t.Name] = surveyed
		case ctx.Err() != nil || db.set.db.IsTransient(err):
			return nil, err
		default:
			catalog[t.Name] = joined.Surveyed{Facts: documents.Facts{Err: err}}
		}
	}
	return catalog, nil
}

// joinedLog is a stream of the log as a [joined.Log].
type joinedLog struct {
	Log
	reader *tableread.JoinReader
}

func (l joinedLog) AwaitStreamed(ctx context.Context) error {
	return l.Log.AwaitStreamed(ctx, l.reader)
}

// forDocuments returns a change of a table in the form that documents follow.
func forDocuments(c *sourcedb.Change, table tablestream.Name, committedMillis int64) documents.Change {
	return documents.Change{
		Table:       table,
		Before:      c.Before,
		After:       c.After,
		LacksBefore: c.Operation != sourcedb.Create && (c.Before == nil || c.IsBeforePartial),

		CommittedMillis: committedMillis,
	}
}
