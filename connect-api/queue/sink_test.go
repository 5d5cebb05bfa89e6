package queue

import (
	"context"
	"errors"
	"io"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	connectapi "github.com/penstockio/penstock/connect-api"
)

// fakeSink is a task whose producer passes each message to a function.
type fakeSink struct {
	taskContext
	task   connectapi.SinkTask
	window *Window
	onSend func(number uint64, body string) error

	sent, failed []string
}

func newFakeSink(t *testing.T, maxInFlight int) *fakeSink {
	s := &fakeSink{}
	s.task = NewSinkTask(s, Options{MaxInFlight: maxInFlight}, func(w *Window) (Producer, error) {
		s.window = w
		return s, nil
	})
	t.Cleanup(func() { _ = s.task.Close(context.Background()) })
	return s
}

func (s *fakeSink) Send(_ context.Context, number uint64, record *connectapi.Record) error {
	body := string(record.Value.Encoded())
	s.sent = append(s.sent, body)
	return s.onSend(number, body)
}

func (s *fakeSink) Flush() error { return nil }
func (s *fakeSink) Close()       {}

func (s *fakeSink) confirm(number uint64, _ string) error {
	s.window.Confirm(number, nil)
	return nil
}

func (s *fakeSink) write(t *testing.T, bodies ...string) error {
	b, directory := connectapi.NewBatch(connectapi.NewCatalog()), connectapi.NewDirectory()
	route := connectapi.NewRoute("topic", nil, nil)
	for i, body := range bodies {
		b.AppendConsumed(route, 0, int64(i), nil, []byte(body), connectapi.Headers{})
	}
	if err := directory.AddRoute(1, route); err != nil {
		t.Fatal(err)
	}

	onFail := func(r *connectapi.Record, _ error) { s.failed = append(s.failed, string(r.Value.Encoded())) }
	return s.task.Write(t.Context(), connectapi.NewRecords(b.Encoded(), b.Len(), 0, directory, onFail))
}

func (s *fakeSink) mustWrite(t *testing.T, bodies ...string) {
	t.Helper()
	if err := s.write(t, bodies...); err != nil {
		t.Error(err)
	}
}

func TestSinkWaitsForTheOldestConfirm(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := newFakeSink(t, 2)
		s.onSend = func(number uint64, body string) error {
			if body == "a" {
				return nil
			}
			return s.confirm(number, body)
		}
		written := make(chan struct{})

		go func() { s.mustWrite(t, "a", "b", "c"); close(written) }()
		synctest.Wait()

		expectEqual(t, "sent", s.sent, "a", "b")
		s.window.Confirm(0, nil)
		<-written
		expectEqual(t, "sent", s.sent, "a", "b", "c")
	})
}

func TestSinkResendsFromTheFirstUnconfirmedMessage(t *testing.T) {
	s := newFakeSink(t, 0)
	s.onSend = func(number uint64, body string) error {
		switch body {
		case "b":
			return nil
		case "d":
			return io.EOF
		}
		return s.confirm(number, body)
	}
	if err := s.write(t, "a", "b", "c", "d"); connectapi.KindOf(err) != connectapi.Transient {
		t.Fatalf("Write returns %v", err)
	}
	s.expect(t, "unavailable")
	s.onSend, s.sent = s.confirm, nil

	s.mustWrite(t, "a", "b", "c", "d")
	s.mustWrite(t, "e")

	expectEqual(t, "sent", s.sent, "b", "c", "d", "e")
	s.expect(t, "")
}

func TestSinkFailsOnlyTheRecordsAtFault(t *testing.T) {
	s := newFakeSink(t, 0)
	var stored []string
	s.onSend = func(number uint64, body string) error {
		switch {
		case body == "invalid":
			return connectapi.DataError(errors.New(body))
		case s.window.Context().Err() != nil:
		case body == "refused":
			s.window.Confirm(number, errors.New(body))
		case body == "poison":
			s.window.Fail(connectapi.DataError(errors.New(body)))
		case body == "slow" && len(s.sent) < 5: // it is unconfirmed when the connection ends
		default:
			stored = append(stored, body)
			s.window.Confirm(number, nil)
		}
		return nil
	}

	s.mustWrite(t, "a", "invalid", "refused", "slow", "poison", "b")

	expectEqual(t, "failed", s.failed, "invalid", "refused", "poison")
	expectEqual(t, "stored", stored, "a", "slow", "b")
}

func TestSinkTimesOutUnlessItIsBlocked(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := newFakeSink(t, 0)
		s.onSend = func(uint64, string) error { s.window.Block("disk full"); return nil }
		result := make(chan error)
		go func() { result <- s.write(t, "a") }()

		time.Sleep(time.Hour)
		synctest.Wait()
		s.expect(t, "disk full")
		s.window.Unblock()

		if err := <-result; connectapi.KindOf(err) != connectapi.Transient {
			t.Errorf("Write returns %v", err)
		}
		s.expect(t, "no response within 30s")
	})
}

func TestTemplatesEscapeValues(t *testing.T) {
	value := `{"to": {"city": "Köln", "zip": 7}, "none": null, "long": "` + strings.Repeat(".", 30) + `"}`
	record := &connectapi.Record{
		Topic:     "shop.orders",
		Partition: 3,
		Key:       connectapi.NewValue(connectapi.BytesSchema, []byte("a.*%\n\xffü")),
		Value:     connectapi.NewValue(nil, []byte(value)),
	}

	for text, want := range map[string]string{
		"${topic}.${partition}":              "shop.orders.3",
		"k.${key}":                           "k.a%2E%2A%25%0A%FFü",
		"${value.to.city}-${value.to.zip}.x": "Köln-7.x",
		"${value.none}":                      "to needs ${value.none} of the record: it is missing, null or empty",
		"${header.a.b}":                      "to needs ${header.a.b} of the record: it is missing, null or empty",
		"${value.long}":                      "to gives a name of more than 50 bytes for the record",
		"a.*":                                `to must have neither control characters nor any of "*"`,
		"${offset}": "to has the unknown variable ${offset}; use ${topic}, ${partition}, ${key}, " +
			"${key.FIELD}, ${value.FIELD} or ${header.NAME}",
	} {
		var got string
		template, err := ParseTemplate("to", text, Syntax{Separator: ".", Reserved: "*", MaxBytes: 50})
		if err == nil {
			got, err = template.Fill(record)
		}
		if err != nil {
			got = err.Error()
		}
		if got != want {
			t.Errorf("%s gives %s, want %s", text, got, want)
		}
	}
}
