package java

import (
	"bufio"
	"context"
	"encoding/binary"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net"
	"sync"
	"time"

	connectapi "github.com/penstockio/penstock/connect-api"
)

// maxMessageBytes bounds a message of the JVM. Large polls come in parts, but one record may have any size.
const maxMessageBytes = 1 << 30

// machine is a JVM that runs the Java half. It is safe for concurrent use.
type machine struct {
	process *process
	conn    net.Conn

	ctx context.Context // ends when the JVM has ended; its cause says why
	end context.CancelCauseFunc

	sending sync.Mutex

	mu       sync.Mutex
	lastID   int // of calls and of units
	calls    map[int]chan message
	handlers map[int]func(event) // by unit
}

// request is a call of the Java half. docs/internals/formats/java-host.md says which call has which arguments.
type request struct {
	ID   int    `json:"id"`
	Unit int    `json:"unit,omitempty"`
	Call string `json:"call"`

	Kind      string            `json:"kind,omitempty"`
	Class     string            `json:"class,omitempty"`
	Config    map[string]string `json:"config,omitempty"`
	Max       int               `json:"max"`
	LastRows  *int64            `json:"lastRows,omitempty"` // of a source that stops: how many rows it will have sent
	Positions []position        `json:"positions,omitempty"`
	Offsets   []topicOffset     `json:"offsets,omitempty"`
	Topics    []string          `json:"topics,omitempty"`
	announcements

	ExactlyOnce bool `json:"exactlyOnce,omitempty"` // of a source: the worker writes in transactions

	rows []byte
}

// message is the answer to a request, or an event of a unit.
type message struct {
	ID      int
	Result  json.RawMessage
	Failure *failure

	Unit  int
	Event *event

	rows []byte
}

// event is a call that a connector or task has made of its context.
type event struct {
	Name    string
	At      topicOffset
	Failure *failure
}

// failure is a Java exception.
type failure struct {
	Kind, Message, Trace string
	BackoffMs            int64
}

func (f *failure) asError() error {
	kinds := map[string]connectapi.Kind{"config": connectapi.Config, "data": connectapi.Data, "transient": connectapi.Transient}
	return &connectapi.Error{
		Kind:       kinds[f.Kind],
		Err:        errors.New(f.Message),
		Trace:      f.Trace,
		RetryAfter: time.Duration(f.BackoffMs) * time.Millisecond,
	}
}

func startMachine(o options, s machineSettings) (*machine, error) {
	process, conn, err := startProcess(o, s)
	if err != nil {
		return nil, fmt.Errorf("starting Java: %w", err)
	}

	m := &machine{process: process, conn: conn, calls: map[int]chan message{}, handlers: map[int]func(event){}}
	m.ctx, m.end = context.WithCancelCause(context.Background())
	go m.receiveLoop()
	go func() {
		m.end(process.wait()) // not at the end of the socket, which a child of the JVM may hold open
		_ = conn.Close()
	}()
	return m, nil
}

// kill ends the JVM, and waits for that. Calls fail with the reason.
func (m *machine) kill(reason error) {
	m.process.kill(reason)
	<-m.ctx.Done()
}

// call sends a request, and decodes its result into result, unless that is nil. It returns the rows of the answer.
func (m *machine) call(ctx context.Context, r request, result any) (rows []byte, err error) {
	answered := make(chan message, 1)
	m.mu.Lock()
	m.lastID++
	r.ID, m.calls[m.lastID] = m.lastID, answered
	m.mu.Unlock()
	defer func() {
		m.mu.Lock()
		defer m.mu.Unlock()
		delete(m.calls, r.ID)
	}()

	if err := m.send(r); err != nil {
		return nil, err
	}
	select {
	case answer := <-answered:
		if answer.Failure != nil {
			return nil, answer.Failure.asError()
		}
		if result != nil {
			err = json.Unmarshal(answer.Result, result)
		}
		return answer.rows, err
	case <-m.ctx.Done():
		return nil, context.Cause(m.ctx)
	case <-ctx.Done():
		return nil, ctx.Err()
	}
}

// sendTimeout is how long the JVM may take to read a request. It has a thread that does nothing else.
const sendTimeout = time.Minute

func (m *machine) send(r request) error {
	text, err := json.Marshal(r)
	if err != nil {
		return err
	}
	lengths := binary.BigEndian.AppendUint32(nil, uint32(len(text)))
	lengths = binary.BigEndian.AppendUint32(lengths, uint32(len(r.rows)))

	m.sending.Lock()
	defer m.sending.Unlock()
	_ = m.conn.SetWriteDeadline(time.Now().Add(sendTimeout))
	if _, err := (&net.Buffers{lengths, text, r.rows}).WriteTo(m.conn); err != nil {
		m.giveUp(fmt.Errorf("writing to Java: %w", err))
		return context.Cause(m.ctx)
	}
	return nil
}

// giveUp ends the JVM after its socket has failed. Usually it is just ending by itself, for a better reason.
func (m *machine) giveUp(err error) {
	select {
	case <-m.ctx.Done():
	case <-time.After(2 * time.Second):
		m.kill(err)
	}
}

func (m *machine) receiveLoop() {
	in := bufio.NewReader(m.conn)
	for {
		received, err := readMessage(in)
		if err != nil {
			m.giveUp(fmt.Errorf("reading from Java: %w", err))
			return
		}

		m.mu.Lock()
		answered, handle := m.calls[received.ID], m.handlers[received.Unit]
		delete(m.calls, received.ID)
		m.mu.Unlock()

		if answered != nil {
			answered <- received
		} else if handle != nil && received.Event != nil {
			handle(*received.Event) // here, so that it comes before later answers
		}
	}
}

func readMessage(in io.Reader) (received message, err error) {
	var lengths [8]byte
	if _, err := io.ReadFull(in, lengths[:]); err != nil {
		return received, err
	}
	textSize, rowsSize := int64(binary.BigEndian.Uint32(lengths[:])), int64(binary.BigEndian.Uint32(lengths[4:]))
	if textSize+rowsSize > maxMessageBytes {
		return received, fmt.Errorf("a message has %d bytes, and at most %d are allowed", textSize+rowsSize, maxMessageBytes)
	}

	content := make([]byte, textSize+rowsSize)
	if _, err := io.ReadFull(in, content); err != nil {
		return received, err
	}
	received.rows = content[textSize:]
	return received, json.Unmarshal(content[:textSize], &received)
}

// addUnit returns the id for a connector or task. handle gets its events, and must not call the machine.
func (m *machine) addUnit(handle func(event)) (id int) {
	m.mu.Lock()
	defer m.mu.Unlock()

	m.lastID++
	m.handlers[m.lastID] = handle
	return m.lastID
}

func (m *machine) removeUnit(id int) {
	m.mu.Lock()
	defer m.mu.Unlock()

	delete(m.handlers, id)
}
