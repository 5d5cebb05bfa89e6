package pgoutput

import (
	"context"
	"encoding/binary"
	"errors"
	"fmt"
	"io"
	"net"
	"sync"
	"sync/atomic"
	"time"

	"github.com/jackc/pgx/v5/pgconn"
	"github.com/jackc/pgx/v5/pgproto3"

	"github.com/penstockio/penstock/internal/wait"
)

// ErrSilent is the error for a server that has stopped answering.
var ErrSilent = errors.New("the server has sent nothing")

// minStatusPause is the shortest time between two status updates. A server that shuts down asks for them without a pause.
const minStatusPause = 10 * time.Millisecond

// Options say how a stream is kept alive.
type Options struct {
	StatusInterval time.Duration // the longest time between two status updates
	MaxSilence     time.Duration // after which the connection counts as broken

	// ConfirmsNothing leaves it to someone else to move the slot.
	ConfirmsNothing bool
}

// Stream is a connection over which a server sends changes.
type Stream struct {
	options Options
	frames  frameReader
	message Message
	silence time.Duration // for how long Next has waited since the last frame

	confirmed atomic.Uint64
	wake      wait.Signal // asks for a status update

	stop    context.CancelFunc
	running sync.WaitGroup
}

// Start sends a command START_REPLICATION over an idle replication connection, and waits until the server has accepted
// it. The connection is closed when ctx ends, and after an error.
func Start(ctx context.Context, conn net.Conn, command string, options Options) (*Stream, error) {
	s := &Stream{options: options, frames: frameReader{conn: conn}, wake: wait.NewSignal()}
	ctx, s.stop = context.WithCancel(ctx)
	context.AfterFunc(ctx, func() { _ = conn.Close() })

	if err := s.start(command); err != nil {
		s.stop()
		return nil, err
	}
	s.running.Go(func() { s.sendStatuses(ctx) })
	return s, nil
}

func (s *Stream) start(command string) error {
	query, err := (&pgproto3.Query{String: command}).Encode(nil)
	if err != nil {
		return err
	}
	if _, err := s.frames.conn.Write(query); err != nil {
		return err
	}

	for {
		const copyBothResponse = 'W'
		kind, body, err := s.nextFrame(time.Second)
		if err != nil || kind == copyBothResponse {
			return err
		}
		if err := checkOtherFrame(kind, body); err != nil {
			return err
		}
	}
}

// Next returns the next message, which is valid until the next call. Its kind is Nothing if none has come within wait.
func (s *Stream) Next(wait time.Duration) (*Message, error) {
	const copyData = 'd'
	kind, body, err := s.nextFrame(wait)
	if err != nil {
		return nil, err
	}

	m := &s.message
	if kind != copyData {
		m.Kind = Nothing
		return m, checkOtherFrame(kind, body)
	}

	r := reader{rest: body}
	tag := r.byte()
	m.LSN = LSN(r.uint64())
	switch tag {
	case 'w':
		r.take(8 + 8) // the end of the log, and the server's time
		return m, m.parse(r.rest)
	case 'k':
		r.take(8)
		if wantsReply := r.byte() != 0; wantsReply {
			s.wake.Set()
		}
		if m.Kind = Keepalive; !r.hasFailed {
			return m, nil
		}
	}
	return nil, fmt.Errorf("%w of kind %q and %d bytes", ErrMalformed, tag, len(body))
}

func (s *Stream) nextFrame(wait time.Duration) (kind byte, body []byte, err error) {
	lastRead := s.frames.readAt
	kind, body, err = s.frames.next(wait)
	switch {
	case errors.Is(err, io.EOF):
		return 0, nil, fmt.Errorf("the server has closed the connection: %w", io.ErrUnexpectedEOF)
	case kind != 0 || s.frames.readAt != lastRead:
		s.silence = 0
	case err == nil:
		if s.silence += wait; s.silence > s.options.MaxSilence {
			return 0, nil, fmt.Errorf("%w for %s", ErrSilent, s.options.MaxSilence)
		}
	}
	return kind, body, err
}

// checkOtherFrame returns the error that a frame without data stands for, if there is one.
func checkOtherFrame(kind byte, body []byte) error {
	const errorResponse, noticeResponse, parameterStatus, copyDone, commandComplete = 'E', 'N', 'S', 'c', 'C'

	switch kind {
	case 0, parameterStatus:
		return nil
	case copyDone, commandComplete:
		return fmt.Errorf("the server has ended the stream, as it does when it shuts down: %w", io.ErrUnexpectedEOF)
	case errorResponse, noticeResponse:
		var response pgproto3.ErrorResponse
		if response.Decode(body) != nil {
			break
		}

		err := pgconn.ErrorResponseToPgError(&response)
		if kind == errorResponse || IsPublicationMissing(err) {
			return err
		}
		return nil
	}
	return fmt.Errorf("%w of type %q", ErrMalformed, kind)
}

// IsPublicationMissing reports whether an error says that a publication did not exist when a change was made. PostgreSQL
// 18 only warns of that, and leaves the change out.
func IsPublicationMissing(err error) bool {
	const undefinedObject = "42704"

	failure, ok := errors.AsType[*pgconn.PgError](err)
	if !ok {
		return false
	}
	return failure.Routine == "LoadPublications" || failure.Code == undefinedObject && failure.Routine == "get_publication_oid"
}

// Confirm tells the server that it may remove its log up to a position. Earlier positions than the last one are ignored.
// It is safe for concurrent use.
func (s *Stream) Confirm(position LSN) {
	for {
		confirmed := s.confirmed.Load()
		if uint64(position) <= confirmed {
			return
		}
		if s.confirmed.CompareAndSwap(confirmed, uint64(position)) {
			s.wake.Set()
			return
		}
	}
}

// sendStatuses sends status updates until ctx ends. If the connection fails, Next finds that out.
func (s *Stream) sendStatuses(ctx context.Context) {
	ticker := time.NewTicker(s.options.StatusInterval)
	defer ticker.Stop()

	for wantsReply := true; s.sendStatus(wantsReply) == nil && wait.Sleep(ctx, minStatusPause); {
		select {
		case <-ticker.C:
			wantsReply = true // so that silence means something
		case <-s.wake:
			wantsReply = false
		case <-ctx.Done():
			return
		}
	}
}

func (s *Stream) sendStatus(wantsReply bool) error {
	written := s.confirmed.Load()
	flushed := written
	if s.options.ConfirmsNothing {
		flushed = 0 // the slot stays, but a server that shuts down is content with what was written
	}

	status := []byte{'r'}
	for _, n := range [...]uint64{written, flushed, flushed, uint64(time.Now().UnixMicro() - epochMicros)} {
		status = binary.BigEndian.AppendUint64(status, n)
	}
	if status = append(status, 0); wantsReply {
		status[len(status)-1] = 1
	}

	frame, err := (&pgproto3.CopyData{Data: status}).Encode(nil)
	if err == nil {
		_, err = s.frames.conn.Write(frame)
	}
	return err
}

// Abort closes the connection at once. It is safe for concurrent use.
func (s *Stream) Abort() {
	s.stop()
}

// Close sends the last confirmed position, and waits a moment for the server to release the slot.
func (s *Stream) Close() {
	const patience = 500 * time.Millisecond
	conn := s.frames.conn

	terminate, _ := (&pgproto3.Terminate{}).Encode(nil) // it has no content that could fail
	if conn.SetDeadline(time.Now().Add(patience)) == nil && s.sendStatus(false) == nil {
		_, _ = conn.Write(terminate)
		_, _ = io.Copy(io.Discard, conn)
	}

	s.stop()
	s.running.Wait()
}
