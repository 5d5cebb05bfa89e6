package files

import (
	"context"
	"errors"
	"fmt"
	"io"
	"slices"
	"sync"
	"time"

	connectapi "github.com/penstockio/penstock/connect-api"
	"github.com/penstockio/penstock/connect-api/filereader"
	"github.com/penstockio/penstock/connectors/files/internal/storage"
	"github.com/penstockio/penstock/internal/wait"
)

// task sends the records of its files to a topic, one file after the other.
type task struct {
	inbox

	states  map[string]*fileState
	queue   []inboxFile // to be read
	current *reading    // may be nil

	mu    sync.Mutex
	acked []connectapi.Position // that Read has yet to see
}

// reading is the file that a task is in.
type reading struct {
	inboxFile
	state *fileState

	ctx    context.Context // of its reads, which outlast a call of Read
	cancel context.CancelFunc
	file   *openFile // nil until it is open
	writer *recordWriter
}

func openTask(s *settings, host connectapi.SourceContext) (connectapi.SourceTask, error) {
	states, err := s.readOffsets(host.Committed())
	return &task{inbox: inbox{settings: s, status: connectapi.NewStatus(host)}, states: states}, err
}

// Ack implements [connectapi.Acker]. Read does the clean-up.
func (t *task) Ack(_ context.Context, durable []connectapi.Position) error {
	t.mu.Lock()
	defer t.mu.Unlock()

	t.acked = append(t.acked, durable...)
	return nil
}

func (t *task) takeAcks() {
	t.mu.Lock()
	defer t.mu.Unlock()

	for _, p := range t.acked {
		name, _ := p.Partition.Text("file")
		if state := t.states[name]; state != nil && state.offset() == p.Offset {
			state.isDurable = true
		}
	}
	t.acked = nil
}

// Read implements [connectapi.SourceTask].
func (t *task) Read(ctx context.Context, b *connectapi.Batch) (err error) {
	t.takeAcks()
	if t.current == nil && len(t.queue) == 0 {
		err = t.survey(ctx, b)
	} else {
		err = t.readOn(ctx, b)
	}

	if ctx.Err() != nil {
		return nil
	}
	return err
}

// survey lists the folder when that is due. It queues what is to be read, cleans up, and forgets the files that are gone.
func (t *task) survey(ctx context.Context, b *connectapi.Batch) error {
	t.status.SetActivity("waiting for files")
	if !wait.Sleep(ctx, time.Until(t.nextList)) {
		return nil
	}

	t.takeAcks()
	files, err := t.list(ctx)
	if err != nil {
		return err
	}

	isThere := map[string]bool{}
	for _, f := range files {
		state := t.states[f.name]
		switch isThere[f.name] = true; {
		case !t.owns(f.name):
		case state != nil && state.isDone && state.version == f.Version:
			if state.isDurable && t.cleansUp(state.progress) {
				err = errors.Join(err, t.cleanUp(ctx, f, b))
			}
		case f.isSettled && f.Size > 0 && (state == nil || state.incompleteVersion != f.Version):
			t.queue = append(t.queue, f)
		}
	}

	for name := range t.states {
		if !isThere[name] {
			t.forget(name, b)
		}
	}
	return err
}

func (t *task) forget(name string, b *connectapi.Batch) {
	delete(t.states, name)
	b.Position(t.partitionOf(name), "")
	t.status.Clear(codeIncomplete, connectapi.Subject{Table: name})
}

// readOn fills a batch from the present file, or else from the next one.
func (t *task) readOn(ctx context.Context, b *connectapi.Batch) error {
	if t.current == nil {
		t.begin(ctx, t.queue[0])
		t.queue = t.queue[1:]
	}
	r := t.current
	defer context.AfterFunc(ctx, r.cancel)()

	before := r.state.progress
	err := t.fill(r, b)
	if err != nil {
		err = t.end(ctx, r, err)
	}

	if r.state.progress != before {
		r.state.isDurable = false
		b.Position(t.partitionOf(r.name), r.state.offset())
	}
	return err
}

func (t *task) begin(ctx context.Context, f inboxFile) {
	if t.states[f.name] == nil {
		t.states[f.name] = &fileState{}
	}

	t.current = &reading{inboxFile: f, state: t.states[f.name]}
	t.current.ctx, t.current.cancel = context.WithCancel(context.WithoutCancel(ctx))
	t.status.SetActivity(fmt.Sprintf("reading %s; %d more files wait", f.name, len(t.queue)-1))
}

func (t *task) openCurrent(r *reading) (err error) {
	state := r.state
	r.file, err = t.open(r.ctx, r.inboxFile, filereader.Options{
		Schema:         t.valueSchema,
		NeedsColumns:   t.needsColumns || len(t.KeyFields) > 0,
		From:           state.at,
		MayHaveChanged: state.version != r.Version,
	})
	if err != nil {
		return err
	}
	if r.writer, err = t.newRecordWriter(r.inboxFile, r.file.Schema()); err != nil {
		return &filereader.Error{Err: err}
	}

	at := r.file.Position()
	if at != state.at || at == (filereader.Position{}) { // what was skipped comes again
		state.flaw = ""
	}
	state.version, state.at, state.isDone = r.Version, at, false
	t.status.Clear(codeIncomplete, connectapi.Subject{Table: r.name})
	return nil
}

// fill adds records until the batch is full, or returns why there are no more.
func (t *task) fill(r *reading, b *connectapi.Batch) error {
	if r.file == nil {
		if err := t.openCurrent(r); err != nil {
			return err
		}
	}

	for !b.Full() {
		record, err := r.file.Next()
		if err == nil {
			err = r.writer.add(b, record)
		} else if broken := brokenRowOf(err); broken != nil && t.ErrorTopic != "" {
			t.addDeadLetter(b, r, broken)
			err = nil
		}
		if err != nil {
			return err
		}
		r.state.at = r.file.Position()
	}
	return nil
}

// brokenRowOf returns nil unless an error concerns only one row.
func brokenRowOf(err error) *filereader.Error {
	if e, ok := errors.AsType[*filereader.Error](err); ok && e.Problem == filereader.BrokenRow {
		return e
	}
	return nil
}

// end closes the present file after an error or io.EOF, and returns what that means for the task.
func (t *task) end(ctx context.Context, r *reading, cause error) error {
	t.closeCurrent()
	if cause == io.EOF { //nolint:errorlint // a wrapped one is not the regular end
		r.state.isDone = true
		return nil
	}

	err := t.explain(ctx, r.inboxFile, cause)
	content, isOfContent := errors.AsType[*filereader.Error](err)
	switch {
	case errors.Is(err, storage.ErrChanged): // the next listing has it
		return nil
	case !isOfContent:
		t.queue = slices.Insert(t.queue, 0, r.inboxFile)
		return err
	case content.Problem == filereader.Incomplete:
		r.state.incompleteVersion = r.Version
		t.warn(codeIncomplete, connectapi.SeverityWarning, r.name, err.Error()+". It is read when it has changed")
		return nil
	case t.HaltsOnError:
		const remedy = "Fix or remove the file and restart the task, or see error.topic and halt.on.error"
		return connectapi.DataError(fmt.Errorf("%w. %s", err, remedy))
	}

	if r.state.version != r.Version {
		r.state.progress = progress{version: r.Version}
	}
	r.state.isDone, r.state.flaw = true, fmt.Sprintf("%.500s", content)
	t.warn(codeSkipped, connectapi.SeverityDataLoss, r.name, err.Error()+". The rest of the file is skipped")
	return nil
}

func (t *task) warn(code string, severity connectapi.Severity, name, message string) {
	t.status.Set(connectapi.Condition{Code: code, Subject: connectapi.Subject{Table: name}, Severity: severity, Message: message})
}

func (t *task) closeCurrent() {
	r := t.current
	if t.current = nil; r == nil {
		return
	}
	defer r.cancel()
	if r.file == nil {
		return
	}

	if notes := r.file.Notes(); len(notes) > 0 { // the log has those of each file, and the status the last ones
		t.status.Clear(codeAssumed, connectapi.Subject{})
		t.status.Set(assumptions("file", r.name, notes))
	}
	r.file.close()
}

// Close implements [connectapi.SourceTask].
func (t *task) Close(context.Context) error {
	err := t.store.Close() // first, so that closing the file does not wait for a server
	t.closeCurrent()
	return err
}
