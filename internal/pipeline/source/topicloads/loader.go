package topicloads

import (
	"context"
	"errors"

	connectapi "github.com/penstockio/penstock/connect-api"
	"github.com/penstockio/penstock/connect-api/sourcedb"
	"github.com/penstockio/penstock/connect-api/tablescan"
	"github.com/penstockio/penstock/connect-api/tablestream"
	"github.com/penstockio/penstock/internal/pipeline/load"
	"github.com/penstockio/penstock/internal/pipeline/source"
	"github.com/penstockio/penstock/internal/pipeline/source/tableread"
	"github.com/penstockio/penstock/internal/pipeline/streamformat"
)

// Loader is the [source.Loader] for loads through topics.
type Loader struct {
	engine   *source.Engine
	settings *tableread.Settings
	retries  int // snapshots in a row that have met an altered or locked table
}

// New returns a loader for an engine.
func New(e *source.Engine, s *tableread.Settings) *Loader { return &Loader{engine: e, settings: s} }

// Start reports false, since each load needs a snapshot.
func (*Loader) Start(string, load.Request) bool { return false }

// Step does nothing, since no rows are loaded while the log is read.
func (*Loader) Step(context.Context, source.Log) error { return nil }

// Serve refuses all requests for ranges.
func (*Loader) Serve(context.Context, []byte) ([]byte, error) {
	return nil, errors.New("the source's task does not load tables in ranges")
}

// Restore makes the loads in ranges of an earlier task begin again.
func (l *Loader) Restore(requests map[string]load.Request) error {
	for topic, request := range requests {
		l.engine.Loads().Requeue(topic, request)
	}
	return nil
}

// ShouldRetry is called with the result of each snapshot, and reports whether its jobs go on with another one. They do so a few
// times in a row if they meet a table that is locked, or was altered after the snapshot, as the loads of documents can.
func (l *Loader) ShouldRetry(err error) bool {
	const maxRetries = 5
	mayPass := errors.Is(err, tablescan.ErrChanged) || errors.Is(err, sourcedb.ErrBusy)
	if !mayPass || l.retries >= maxRetries {
		l.retries = 0
		return false
	}
	l.retries++
	return true
}

// Writer applies the rules to the rows of one job, and sends them.
type Writer struct {
	settings *tableread.Settings
	out      *source.LoadOutput
	table    tableread.Member
	keys     *tableread.KeyCheck
	row      streamformat.Change // reused
}

// Begin returns the writer for a job. If the job is the first of its load, begun is what all its jobs must store.
func (l *Loader) Begin(job *sourcedb.Job) (w *Writer, begun *sourcedb.Load, err error) {
	w = &Writer{settings: l.settings, out: l.engine.OutputOf(job.Load.Topic)}
	if w.table, begun, err = w.out.Begin(job); err != nil {
		return nil, nil, err
	}
	if w.out.Document() == nil {
		w.keys = tableread.NewKeyCheck(&w.table)
	}
	return w, begun, nil
}

// IsMerged reports whether the load may have other jobs.
func (w *Writer) IsMerged() bool { return w.out.IsMerged() }

// AddRow sends a row unless the rules leave it out. With an origin, the row also becomes an event.
func (w *Writer) AddRow(t *sourcedb.Table, row *sourcedb.Row, origin connectapi.Value) (err error) {
	if !w.table.Fits(t) {
		return errors.New("a row does not have the columns that the table was defined with")
	}

	w.out.Count()
	p := w.table.Projection
	if matches, err := p.Matches(row); !matches {
		return err
	}

	w.row.Originals = w.settings.OriginalsOf(w.row.Originals, p, row)
	if w.row.Row, err = p.AppendRow(w.row.Row[:0], row); err != nil {
		return err
	}
	if size := len(w.row.Row) + len(w.row.Originals); size > w.settings.MaxRowBytes {
		return w.settings.RowTooLarge(p.NameRow(row), size)
	}
	if err := w.keys.Add(row); err != nil {
		return err
	}

	if !origin.IsNull() {
		if err := w.out.Mirror(origin, row, w.row.Row); err != nil {
			return err
		}
	}
	w.out.Add(w.row.Row, w.row.Originals)
	return nil
}

// AddDocument sends a joined document, to which the rules were applied when it was read.
func (w *Writer) AddDocument(document []byte, originals tablestream.Originals) {
	w.out.Count()
	w.out.Add(document, originals)
}

// Finish is called after the last row. Unless a key was repeated, it calls dequeue to remove the job, and ends the load
// if this was its last job.
func (w *Writer) Finish(dequeue func()) error {
	if err := w.keys.Finish(); err != nil {
		return err
	}
	dequeue()
	w.out.End()
	return nil
}

// Close releases the resources of a writer, which may be nil.
func (w *Writer) Close() {
	if w != nil {
		w.keys.Close()
	}
}
