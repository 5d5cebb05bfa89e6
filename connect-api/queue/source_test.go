package queue

import (
	"context"
	"errors"
	"io"
	"log/slog"
	"net"
	"slices"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	connectapi "github.com/penstockio/penstock/connect-api"
)

// taskContext keeps the status of a task as text.
type taskContext struct {
	connectapi.TaskContext
	mu     sync.Mutex
	status string
}

func (c *taskContext) Log() *slog.Logger { return slog.New(slog.DiscardHandler) }

func (c *taskContext) ReportActivity(text string) {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.status = text
}

func (c *taskContext) expect(t *testing.T, want string) {
	t.Helper()
	c.mu.Lock()
	defer c.mu.Unlock()
	if !strings.Contains(c.status, want) || want == "" && c.status != "" {
		t.Errorf("the status is %q, want %q", c.status, want)
	}
}

func expectEqual[T comparable](t *testing.T, what string, got []T, want ...T) {
	t.Helper()
	if !slices.Equal(got, want) {
		t.Errorf("%s: %v, want %v", what, got, want)
	}
}

// fakeSource is a task whose consumer notes what it is asked to do.
type fakeSource struct {
	taskContext
	task  *sourceTask[string]
	inbox *Inbox[string]
	hangs bool

	settled, extended, released []string
}

func newFakeSource(t *testing.T, maxInFlight int) *fakeSource {
	s := &fakeSource{}
	options := Options{Broker: "the fake", MaxInFlight: maxInFlight}
	s.task = NewSourceTask(s, options, func(in *Inbox[string]) (Consumer[string], error) {
		s.inbox = in
		return s, nil
	}).(*sourceTask[string])
	t.Cleanup(func() { _ = s.task.Close(context.Background()) })
	s.read(t)
	return s
}

func (s *fakeSource) Append(b *connectapi.Batch, m string) error {
	rows := NewRows("topic")
	rows.Begin(b, "", []byte(m), time.Time{})
	return rows.End()
}

func (s *fakeSource) note(list *[]string, messages []string) error {
	s.mu.Lock()
	defer s.mu.Unlock()
	*list = append(*list, messages...)
	return nil
}

func (s *fakeSource) Settle(ctx context.Context, messages []string) error {
	if s.hangs {
		<-ctx.Done()
		return ctx.Err()
	}
	return s.note(&s.settled, messages)
}

func (s *fakeSource) Lease() time.Duration                        { return time.Hour }
func (s *fakeSource) Extend(_ context.Context, m []string) error  { return s.note(&s.extended, m) }
func (s *fakeSource) Release(_ context.Context, m []string) error { return s.note(&s.released, m) }
func (s *fakeSource) Close()                                      {}

// read delivers messages, and returns the positions of the next batch.
func (s *fakeSource) read(t *testing.T, messages ...string) (positions []connectapi.Position) {
	t.Helper()
	for _, m := range messages {
		s.inbox.Deliver(m, len(m))
	}

	b := connectapi.NewBatch(connectapi.NewCatalog())
	if err := s.task.Read(t.Context(), b); err != nil {
		t.Fatal(err)
	}
	for _, mark := range b.Marks() {
		positions = append(positions, connectapi.Position{Partition: mark.Partition, Offset: mark.Offset})
	}
	return positions
}

func (s *fakeSource) ack(t *testing.T, positions []connectapi.Position) {
	t.Helper()
	if err := s.task.Ack(t.Context(), positions); err != nil {
		t.Fatal(err)
	}
}

func (s *fakeSource) expectRetry(t *testing.T, cause string) {
	t.Helper()
	err := s.task.Read(t.Context(), connectapi.NewBatch(connectapi.NewCatalog()))
	if connectapi.KindOf(err) != connectapi.Transient {
		t.Fatalf("Read returns %v", err)
	}
	s.expect(t, cause)
}

func TestSourceSettlesOnlyWhatIsDurable(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := newFakeSource(t, 0)
		first := s.read(t, "a", "b")
		s.read(t, "c")

		s.ack(t, first)

		expectEqual(t, "settled", s.settled, "a", "b")
	})
}

func TestSourceSettlesNothingOfALostConnection(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := newFakeSource(t, 0)
		old := s.read(t, "a", "b")
		s.inbox.Fail(io.EOF)
		s.expectRetry(t, "the fake is unavailable")
		s.read(t)
		again := s.read(t, "a again", "b again")

		s.ack(t, old)
		expectEqual(t, "settled", s.settled)
		s.ack(t, again)

		expectEqual(t, "settled", s.settled, "a again", "b again")
		s.expect(t, "")
	})
}

func TestSourceBacksOffFromConnectionsThatFailAfterAMessage(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s, began := newFakeSource(t, 0), time.Now()

		for range 12 {
			_, err := s.task.subscribe(t.Context())
			if err != nil {
				t.Fatal(err)
			}
			s.read(t, "a")
			s.inbox.Fail(io.EOF)
			s.expectRetry(t, "the fake is unavailable")
		}

		if took := time.Since(began); took < 5*time.Second {
			t.Errorf("12 connections have taken %v", took)
		}
	})
}

func TestSourceStopsReadingItsSocketAtABound(t *testing.T) {
	for _, messages := range [][]string{{"a", "b"}, {strings.Repeat("x", maxUnsettledBytes)}} {
		synctest.Test(t, func(t *testing.T) {
			s := newFakeSource(t, 2)
			positions := s.read(t, messages...)
			client, server := net.Pipe()
			go s.inbox.Deliver("one more", 1)
			synctest.Wait()
			go (&socket{Conn: client, connection: s.inbox.Connection}).Read(make([]byte, 1))

			_ = server.SetWriteDeadline(time.Now().Add(time.Second))
			if _, err := server.Write([]byte{1}); err == nil || len(s.inbox.unread()) > 0 {
				t.Error("the source has taken more")
			}
			s.ack(t, positions)

			_ = server.SetWriteDeadline(time.Now().Add(time.Second))
			if _, err := server.Write([]byte{1}); err != nil {
				t.Errorf("the socket is not read again: %v", err)
			}
			expectEqual(t, "unread", s.inbox.unread(), "one more")
		})
	}
}

func TestSourceGivesUpABrokerThatTakesNoAcknowledgement(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := newFakeSource(t, 0)
		s.hangs = true

		s.ack(t, s.read(t, "a"))

		s.expectRetry(t, "no response within 30s")
	})
}

func TestSourceExtendsAndReleasesLeases(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := newFakeSource(t, 0)
		s.ack(t, s.read(t, "quick"))
		slow := s.read(t, "slow")

		time.Sleep(s.Lease() * 3 / 4)
		s.ack(t, slow)
		s.inbox.Deliver("unread", 1)
		_ = s.task.Close(t.Context())

		expectEqual(t, "extended", s.extended, "slow")
		expectEqual(t, "released", s.released, "unread")
	})
}

func TestAWrongSettingFailsTheTask(t *testing.T) {
	wrong := connectapi.ConfigErrorf("password", "wrong")
	task := NewSourceTask(&taskContext{}, Options{}, func(in *Inbox[string]) (Consumer[string], error) {
		in.Fail(io.EOF)
		return nil, wrong
	})

	if err := task.Read(t.Context(), nil); !errors.Is(err, wrong) || connectapi.KindOf(err) != connectapi.Config {
		t.Errorf("Read returns %v", err)
	}
}
