package eventwriter

import (
	"bytes"
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"time"

	connectapi "github.com/penstockio/penstock/connect-api"
	"github.com/penstockio/penstock/internal/pipeline/load"
	"github.com/penstockio/penstock/internal/pipeline/streamformat"
	"github.com/penstockio/penstock/internal/wait"
)

const requestMagic = "\x00PTE\x01"

// The operations of a request.
const opOpen, opAdd, opCommit = "open", "add", "commit"

// request is what a copier sends to a task. The rows of opAdd follow it.
type request struct {
	Op           string           `json:"op"`
	Connector    string           `json:"connector"`
	Table        load.Destination `json:"table"`
	Ticket       string           `json:"ticket,omitempty"`
	HasOriginals bool             `json:"originals,omitempty"`
}

type response struct {
	// Ticket identifies the task and the round. It fences a copier: rows that an earlier task has accepted may be lost,
	// and rows of an earlier round are outdated.
	Ticket  string        `json:"ticket,omitempty"`
	Rows    int64         `json:"rows,omitempty"`
	IsFull  bool          `json:"full,omitempty"` // the request has to be repeated
	Failure *load.Failure `json:"failure,omitempty"`

	IsKeyless bool `json:"keyless,omitempty"` // the table has no key
}

func decodeRequest(message []byte) (r request, rows []byte, err error) {
	rest, hasMagic := bytes.CutPrefix(message, []byte(requestMagic))
	if !hasMagic {
		return r, nil, errors.New("the message has no rows for change events")
	}

	in := connectapi.NewReader(rest)
	err = json.Unmarshal(in.Bytes(), &r)
	return r, in.Rest(), err
}

// ConnectorOf returns the connector whose task a message is for, or "" if it is not one for [Task.Serve].
func ConnectorOf(message []byte) string {
	r, _, _ := decodeRequest(message)
	return r.Connector
}

// Serve responds to a message of a copier. It is safe for concurrent use.
func (k *Task) Serve(message []byte) ([]byte, error) {
	r, rows, err := decodeRequest(message)
	if err != nil {
		return nil, err
	}

	k.mu.Lock()
	defer k.mu.Unlock()

	t := k.tables[r.Table.Topic]
	if t == nil || !k.isRunning {
		k.listedAt = time.Time{}
		return json.Marshal(refusal(load.TargetBehind, "it has not found the table yet"))
	}

	result := t.serve(k.work, r, rows)
	if result.Failure != nil {
		result.Failure.Message = k.HideSecrets(result.Failure.Message)
	}
	return json.Marshal(result)
}

func refusal(kind load.FailureKind, message string) response {
	return response{Failure: &load.Failure{Kind: kind, Message: message}}
}

func (t *table) serve(ctx context.Context, r request, rows []byte) (result response) {
	k := t.task
	if result = t.admit(r); result.Failure != nil {
		return result
	}

	var err error
	switch {
	case r.Op == opCommit:
		err = k.storeStates(ctx)
	case r.Op == opOpen && t.isQueueFull():
		return refusal(load.TargetBusy, "its consumer has yet to take the earlier rows")
	case r.Op == opOpen, t.state.Load.DiscardsRows:
	case len(t.state.Definition.Key) == 0 && t.isQueueFull(): // its only range may have any size
		result.IsFull = true
	default:
		result.Rows, err = t.addRows(ctx, rows, r.HasOriginals)
	}

	switch {
	case k.err() != nil:
		return refusal(load.TargetAway, k.err().Error())
	case err != nil:
		t.pending, t.rules = nil, nil
		return refusal(load.TargetFailed, err.Error())
	}
	return result
}

// admit returns a response with the ticket for a request, or with the reason why the table can't accept the load's rows (I3).
func (t *table) admit(r request) response {
	s := &t.stored
	ticket := fmt.Sprint(t.task.id, "/", s.Load.Round)

	switch wanted := r.Table; {
	case s.Generation < wanted.Generation && !t.takesRecords():
		return refusal(load.TargetBusy, "it has earlier events to send")
	case s.Generation < wanted.Generation:
		return refusal(load.TargetBehind, "it has not begun the load yet")
	case s.Generation == wanted.Generation && s.Load.Phase == noLoad && !s.NeedsLoad:
		return refusal(load.TargetDone, "")
	case s.Generation > wanted.Generation, s.Load.Phase == noLoad:
		return refusal(load.TargetLost, cmp.Or(s.Cause, "it has given the load up"))
	case s.Load.Phase != copying, s.Load != t.state.Load, s.Generation != t.state.Generation, s.Load.Round < wanted.Round:
		return refusal(load.TargetBusy, "it sends the changes that have come so far")
	case len(revealedIn(t.task.Hiding, s.Definition, s.Load.HidingID)) > 0:
		return refusal(load.TargetLost, hiddenCause)
	case t.task.Pause.IsPaused():
		return refusal(load.TargetBusy, "it is paused")
	case r.Op != opOpen && r.Ticket != ticket:
		return refusal(load.TargetBusy, "it was restarted, or has sent later changes")
	}
	return response{Ticket: ticket, IsKeyless: len(s.Definition.Key) == 0}
}

func (t *table) addRows(ctx context.Context, rows []byte, hasOriginals bool) (count int64, err error) {
	s := &t.state
	block := &streamformat.Record{Definition: s.Definition, Data: rows}
	block.Kind, block.HasOriginals, block.HidingID = streamformat.Block, hasOriginals, s.Load.HidingID
	block.Millis = s.Sequence / 1000 // the start of the round, so that a repeated row has the same time

	for c, err := range block.All() {
		if err != nil {
			return 0, err
		}
		ev, err := t.eventOf(block, c)
		if err != nil {
			return 0, err
		}

		count++
		ev.sequence, ev.rowNumber = s.Sequence, s.Rows+count
		t.pending = append(t.pending, ev)
	}

	if err = t.send(ctx); err == nil {
		s.Rows += count
	}
	return count, err
}

// NewSession returns a copier's session with the task of a connector. call passes a message to [Task.Serve].
func NewSession(connector string, call load.Call) connectapi.Scanner {
	return &session{load.WriterSession{Writer: &rangeWriter{request: request{Connector: connector}, call: call}}}
}

type session struct{ messages load.WriterSession }

func (s *session) Scan(ctx context.Context, message []byte, _ func([]byte) error) ([]byte, error) {
	return s.messages.Scan(ctx, message)
}

func (s *session) Close(context.Context) error {
	s.messages.Close()
	return nil
}

// rangeWriter is the [load.Writer] that passes rows to the task.
type rangeWriter struct {
	request   request
	call      load.Call
	rows      int64 // since Open
	isKeyless bool
}

func (w *rangeWriter) send(ctx context.Context, op string, rows []byte) error {
	w.request.Op = op
	header, _ := json.Marshal(w.request) // texts and numbers can always be encoded
	message := append(connectapi.AppendBytes([]byte(requestMagic), header), rows...)

	for {
		var result response
		encoded, err := w.call(ctx, message)
		if err == nil {
			err = json.Unmarshal(encoded, &result)
		}

		switch {
		case err != nil:
			return load.Fail(load.TargetAway, err)
		case result.Failure != nil:
			return result.Failure
		case !result.IsFull:
			w.request.Ticket, w.rows, w.isKeyless = result.Ticket, w.rows+result.Rows, result.IsKeyless
			return nil
		case !wait.Sleep(ctx, checkpointInterval):
			return load.Fail(load.TargetAway, ctx.Err())
		}
	}
}

func (w *rangeWriter) Open(ctx context.Context, d load.Destination) error {
	w.request.Table, w.rows = d, 0
	return w.send(ctx, opOpen, nil)
}

func (w *rangeWriter) Add(ctx context.Context, _ int64, rows load.Rows) error {
	w.request.HasOriginals = rows.HasOriginals
	return w.send(ctx, opAdd, rows.Data)
}

// EndRange refuses a repeated range of a table without a key, which only a shared snapshot can have. Consumers may have
// its rows twice, and can't tell them from equal rows. So the load has to begin again, which sends a truncation.
func (w *rangeWriter) EndRange(_ context.Context, end load.RangeEnd) (wantsMore bool, err error) {
	if end.IsRepeated && w.isKeyless {
		return false, load.Fail(load.SnapshotLost, errors.New("it may have got rows without a key twice"))
	}
	return false, nil
}

func (w *rangeWriter) Commit(ctx context.Context) (streamformat.Receipt, error) {
	return streamformat.Receipt{Rows: w.rows}, w.send(ctx, opCommit, nil)
}

// Discard does nothing, since events can't be taken back. The range is sent again.
func (*rangeWriter) Discard() {}
