package source

import (
	connectapi "github.com/penstockio/penstock/connect-api"
	"github.com/penstockio/penstock/connect-api/sourcedb"
	"github.com/penstockio/penstock/connect-api/tablestream"
	"github.com/penstockio/penstock/internal/pipeline/source/joined"
	"github.com/penstockio/penstock/internal/pipeline/source/tableread"
)

// LoadOutput is the stream of a job, as package topicloads sees it.
type LoadOutput struct {
	engine *Engine
	stream *tableStream
	table  *sourceTable // nil before Begin
}

// OutputOf returns the output for the jobs with a topic.
func (e *Engine) OutputOf(topic string) *LoadOutput {
	return &LoadOutput{engine: e, stream: e.streams.byTopic[topic]}
}

// IsSilent reports whether only documents need the table, so that its rows need not be read.
func (o *LoadOutput) IsSilent() bool { return o.stream.isSilent }

// IsMerged reports whether the load may have several jobs.
func (o *LoadOutput) IsMerged() bool { return o.stream.isMerged }

// Document returns the stream's documents, or nil if it has rows.
func (o *LoadOutput) Document() *joined.Document { return o.stream.document }

// OpenJoin returns the function that opens sessions for reading documents.
func (o *LoadOutput) OpenJoin() sourcedb.OpenJoin { return o.engine.documents.reader.Open }

// Expect sets how many rows the load will have. If they may be large together, it asks the database for their bytes.
func (o *LoadOutput) Expect(rows int64) {
	const manyRows = 10_000
	o.stream.load.expectedRows = rows
	if rows >= manyRows || o.stream.document != nil {
		size, _ := o.stream.estimateSize(o.engine.db, nil) // the snapshot meets the same error
		o.stream.load.expectedBytes = size.Bytes
	}
}

// Begin is called before the rows of a job, and returns its table. If that begins the load, begun is what its jobs must store.
func (o *LoadOutput) Begin(job *sourcedb.Job) (m tableread.Member, begun *sourcedb.Load, err error) {
	t := o.engine.Tables.find(job.Table.TableName(), job.TableNumber)
	if t == nil || t.stream == nil || t.projection == nil {
		return m, nil, ErrTableGone
	}

	o.table = t
	if o.stream == nil || o.stream.document == nil {
		o.stream = t.stream
	}

	if o.engine.loads.begin(o.stream, t) {
		begun = new(o.stream.load.Load)
	}
	return t.member(), begun, nil
}

// Count counts a row that was read, whether it is sent or not.
func (o *LoadOutput) Count() { o.stream.load.rows++ }

// Add sends a replicated row.
func (o *LoadOutput) Add(row []byte, originals tablestream.Originals) {
	o.engine.out.appendToBlock(o.stream, row, originals)
}

// Mirror passes a row of the source, and what the rules have made of it, to the [EventWriter].
func (o *LoadOutput) Mirror(origin connectapi.Value, row *sourcedb.Row, projected []byte) error {
	return o.engine.changes.mirrorRow(o.table, Event{Operation: sourcedb.Read, Origin: origin}, row, projected)
}

// End is called after a job has sent its rows and left the queue. It ends the load if this was the last job.
func (o *LoadOutput) End() {
	e, s := o.engine, o.stream
	if s.isMerged && e.jobs.has(s.route.Topic) {
		return
	}

	e.loads.end(s)
	if e.state.Barrier != 0 || e.Structures != nil {
		e.streams.describeLater(s)
	}
}
