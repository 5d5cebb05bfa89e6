package cdc

import (
	"cmp"
	"context"
	"errors"
	"slices"
	"strings"

	connectapi "github.com/penstockio/penstock/connect-api"
	"github.com/penstockio/penstock/connect-api/cdc/internal/documents"
	"github.com/penstockio/penstock/connect-api/cdc/internal/joined"
	"github.com/penstockio/penstock/connect-api/tablestream"
)

// This file lets package internal/joined work with the replicator's tables and streams. documentreads.go reads documents for loads
// and scans.

// These are the codes of the conditions about documents.
const (
	CodeDocumentTooLarge = joined.CodeDocumentTooLarge // a document is left out
	CodeDocumentsDelayed = joined.CodeDocumentsDelayed // their tables can't be read for now
	CodeJoinIndexMissing = joined.CodeJoinIndexMissing // each change scans a table
)

// silentSuffix ends the name of the silent stream of a table that only documents need. No table can have it.
const silentSuffix = "\x00"

// documentSet is the replicator's state for all documents.
type documentSet struct {
	joined.Set
	reader joinReader

	// floor is at or after all that earlier tasks have sent. Documents are not repeated exactly when the log is read again, so
	// their records must not be taken for repeats.
	floor    tablestream.Position
	hasFloor bool

	loadTries int // loads in blocks in a row that have met an altered table
}

// joins reports whether some documents use a table.
func (s *Settings) joins(table tablestream.Name) bool {
	return slices.ContainsFunc(s.documents, func(spec *documents.Spec) bool { return spec.Uses(table) })
}

// needs reports whether a table is replicated or joined.
func (s *Settings) needs(table tablestream.Name) bool {
	return s.rules.Replicates(table) || s.joins(table)
}

// targetOf returns the name of a table's stream. Documents take the place of a table with their name.
func (r *Replicator) targetOf(table tablestream.Name) tablestream.Name {
	target := r.rules.Target(table)
	if r.documents.All() != nil && (!r.rules.Replicates(table) || r.documents.Named(target.Table) != nil) {
		return tablestream.Name{Namespace: table.Namespace, Table: table.Table + silentSuffix}
	}
	return target
}

// barrierOf returns the last barrier that all records of a stream so far satisfy.
func (r *Replicator) barrierOf(s *tableStream) int64 {
	if s.document == nil {
		return r.state.Barrier
	}
	return min(max(s.document.Barrier(), 1), r.state.Barrier) // 0 would say that the source tells nothing
}

// documentHost is the replicator as a [joined.Host].
type documentHost struct{ r *Replicator }

// open creates a stream for each configured document, and restores its state from the offset.
func (h documentHost) open() error {
	r, specs := h.r, h.r.driver.settings.documents
	if _, canJoin := r.driver.db.(Joiner); !canJoin && len(specs) > 0 {
		return connectapi.ConfigError(tablestream.DocumentsKey, errors.New("the connector can't join tables; remove the documents"))
	}

	stored := r.state.Documents
	r.state.Documents = ""
	r.documents.Set = joined.Set{Host: h, Database: joinedDatabase{&r.documents.reader, r}, Rules: r.rules, Status: r.driver.status.Status}
	return r.documents.Open(specs, stored)
}

func (h documentHost) Members(spec *documents.Spec) (members []joined.Member) {
	for _, t := range h.r.byName {
		if t.IsGone || !spec.Uses(t.Name) {
			continue
		}

		m := joined.Member{Table: &documents.Table{Table: t.Table, Number: t.Number, Note: t.Note}}
		if m.Table.Columns = slices.Clone(t.Columns); t.stream != nil {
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

func (h documentHost) StreamOf(d *joined.Document, name tablestream.Name) joined.Stream {
	s := h.r.streamNamed(name)
	s.document = d
	return documentStream{h.r, s}
}

func (h documentHost) Settle()                               { h.r.settle() }
func (h documentHost) Doubt(t *documents.Table)              { h.r.Doubt(idOf(t), t.Number) }
func (h documentHost) AskedBarrier() int64                   { return h.r.state.AskedBarrier }
func (h documentHost) IsCaughtUp() bool                      { return h.r.barriers.isCaughtUp }
func (h documentHost) Flush(ctx context.Context) error       { return h.r.driver.out.Flush(ctx) }
func (h documentHost) FlushIfFull(ctx context.Context) error { return h.r.driver.out.FlushIfFull(ctx) }

func (h documentHost) IsPassing(err error) bool {
	_, isWaiting := errors.AsType[*WaitError](err)
	return isWaiting || h.r.driver.db.Classify(err) == Transient
}

func (h documentHost) Warn(subject, message string, cause error) {
	h.r.driver.status.Warn(Warning{subject, message}, "error", cause)
}

// documentStream is a table stream as a [joined.Stream].
type documentStream struct {
	r *Replicator
	s *tableStream
}

func (d documentStream) Subject() connectapi.Subject {
	return connectapi.Subject{Topic: d.s.route.Topic, Table: d.s.name.String()}
}

func (d documentStream) IsFlowing() bool           { return d.s.isFlowing() }
func (d documentStream) Obstacle() joined.Obstacle { return d.s.obstacle.forDocuments() }
func (d documentStream) Failure() joined.Obstacle  { return d.s.failure.forDocuments() }
func (d documentStream) Fail(cause error)          { d.r.fail(d.s, cause, "") }
func (d documentStream) Add(c *tablestream.Change) { d.r.out.appendChange(d.s, c, insertSlot) }
func (d documentStream) KeepLoad(isRedefined bool) { d.r.keepLoad(d.s, isRedefined) }
func (d documentStream) CancelLoad()               { d.r.cancelLoad(d.s) }
func (d documentStream) HasQueuedLoad() bool       { return d.s.load.isQueued }
func (d documentStream) OwnBarrier() int64         { return d.s.ownBarrier }

func (d documentStream) SetObstacle(o joined.Obstacle) {
	d.r.setObstacle(d.s, obstacle{o.State, o.Cause, o.Statement})
	d.r.board.isOutdated = true
}

func (d documentStream) Define(definition *tablestream.Definition, wasSent bool) bool {
	d.s.isSent = d.s.isSent || wasSent
	return d.r.setDefinition(d.s, definition)
}

func (d documentStream) Invalidate(reason string) {
	d.r.out.send(d.s, tablestream.Header{Kind: tablestream.Invalid, Position: d.r.out.position(invalidSlot), Reason: reason}, nil)
}

func (d documentStream) Drop() {
	d.s.document = nil
	d.r.dropStream(d.s)
}

func (d documentStream) QueueLoad(reason string) {
	d.s.noteChange(nil)
	d.r.queueLoad(d.s, Load{Reason: reason}, NewTableSignal)
}

func (d documentStream) Describe() {
	d.r.describeLater(d.s)
	d.r.board.isOutdated = true
}

func (d documentStream) SendOwnBarrier(barrier int64) {
	d.s.ownBarrier = barrier
	d.r.out.send(d.s, tablestream.Header{Kind: tablestream.Describe, Position: d.r.out.position(describeSlot), Barrier: barrier}, nil)
}

// joinedDatabase is the task's own reader as a [joined.Database].
type joinedDatabase struct {
	*joinReader
	r *Replicator
}

func (db joinedDatabase) Close() { db.close() }

func (db joinedDatabase) ForgetTables() {
	clear(db.tables)
	db.r.cascades.ForgetDocuments()
}

func (db joinedDatabase) Survey(ctx context.Context) (map[tablestream.Name]joined.Surveyed, error) {
	r, joiner := db.r, db.r.driver.db.(Joiner)
	if set := &r.documents; !set.hasFloor {
		end, err := joiner.EndOfLog()
		if err != nil {
			return nil, err
		}
		if set.hasFloor = true; end.Log == r.state.Log {
			set.floor = tablestream.Position{r.out.fileOf(end), 2 * end.Offset}
		}
	}

	db.close()
	db.open = joiner.PrepareJoin()
	catalog, err := db.readCatalog(ctx)
	if err != nil {
		db.close()
	}
	return catalog, err
}

func (db joinedDatabase) readCatalog(ctx context.Context) (map[tablestream.Name]joined.Surveyed, error) {
	catalog := map[tablestream.Name]joined.Surveyed{}
	for _, t := range db.r.liveTables() {
		if !db.r.driver.settings.joins(t.Name) {
			continue
		}
		session, err := db.connect(ctx)
		if err != nil {
			return nil, err
		}

		switch table, err := session.Open(Version{ID: t.id(), Number: t.Number, Note: t.Note}); {
		case err == nil:
			if db.r.dryRun != nil {
				db.r.dryRun.disarm(t.id(), table)
			}
			catalog[t.Name] = table.surveyed()
		case ctx.Err() != nil || db.r.driver.db.Classify(err) == Transient:
			return nil, err
		default:
			catalog[t.Name] = joined.Surveyed{Facts: documents.Facts{Err: err}}
		}
	}
	return catalog, nil
}

// joinedLog is a stream of the log as a [joined.Log].
type joinedLog struct {
	stream Stream
	reader *joinReader
}

func (l joinedLog) FindEnd() (func() (bool, error), error) { return l.stream.(EndFinder).FindEnd() }

func (l joinedLog) AwaitStreamed(ctx context.Context) error {
	if awaiter, ok := l.stream.(CommitAwaiter); ok {
		return awaiter.AwaitStreamed(ctx)
	}
	return l.reader.awaitCommits(ctx)
}

// forDocuments returns a change of a table in the form that documents follow.
func (c *Change) forDocuments(table tablestream.Name) documents.Change {
	return documents.Change{
		Table:       table,
		Before:      c.Before.forRules(),
		After:       c.After.forRules(),
		LacksBefore: c.Operation != Create && (c.Before == nil || c.IsBeforePartial),
	}
}
