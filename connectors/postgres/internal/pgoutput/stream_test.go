package pgoutput

import (
	"bytes"
	"encoding/binary"
	"errors"
	"fmt"
	"io"
	"net"
	"runtime"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/jackc/pgx/v5/pgproto3"
)

// A real server can't be made to send broken messages, or to cut them at a chosen byte. So these tests script one.

func payload(parts ...any) []byte {
	var b bytes.Buffer
	for _, part := range parts {
		if text, ok := part.(string); ok {
			b.WriteString(text)
		} else if err := binary.Write(&b, binary.BigEndian, part); err != nil {
			panic(err)
		}
	}
	return b.Bytes()
}

func frame(kind byte, body []byte) []byte {
	return append(payload(kind, uint32(4+len(body))), body...)
}

func data(lsn uint64, message []byte) []byte {
	return frame('d', append(payload("w", lsn, lsn, int64(0)), message...))
}

var payloads = [][]byte{
	payload("B", uint64(1<<63+9), int64(5), uint32(4_000_000_000)),
	payload("O", uint64(3), "other\x00"),
	payload("Y", uint32(17000), "public\x00mood\x00"),
	payload("R", uint32(42), "\x00t\x00d", uint16(2), "\x01id\x00", uint32(23), int32(-1), "\x00body\x00", uint32(25), int32(-1)),
	payload("I", uint32(42), "N", uint16(2), "t", uint32(1), "1", "t", uint32(0)),
	payload("U", uint32(42), "K", uint16(2), "t", uint32(1), "1", "n", "N", uint16(2), "t", uint32(1), "2", "u"),
	payload("D", uint32(42), "O", uint16(2), "t", uint32(1), "2", "n"),
	payload("T", uint32(2), "\x00", uint32(42), uint32(43)),
	payload("M\x01", uint64(8), "prefix\x00", uint32(2), "hi"),
	payload("C\x00", uint64(1<<63+9), uint64(1<<63+50), int64(5)),
}

var wantMessages = []string{
	"B 4000000000 80000000/9",
	"O other 0/3",
	"Y 17000 mood",
	"R &{42 pg_catalog t 100 [{id 23 -1 true} {body 25 -1 false}]}",
	`I 42 [] ["1" ""]`,
	`U 42 ["1" null] ["2" unchanged]`,
	`D 42 ["2" null] []`,
	"T [42 43]",
	"M prefix hi true",
	"C 80000000/32",
}

func describe(m *Message) string {
	texts := func(tuple Tuple) (texts []string) {
		for _, value := range tuple {
			switch {
			case value.IsUnchanged:
				texts = append(texts, "unchanged")
			case value.Text == nil:
				texts = append(texts, "null")
			default:
				texts = append(texts, fmt.Sprintf("%q", value.Text))
			}
		}
		return texts
	}

	details := map[Kind][]any{
		Begin:    {m.Transaction.XID, m.Transaction.Commit},
		Origin:   {m.Name, m.OriginLSN},
		TypeName: {m.OID, m.Name},
		Describe: {m.Relation},
		Truncate: {m.OIDs},
		Logical:  {m.Name, string(m.Content), m.IsTransactional},
		Commit:   {m.LSN},
	}[m.Kind]
	if details == nil {
		details = []any{m.OID, texts(m.Old), texts(m.New)}
	}
	return strings.TrimSpace(fmt.Sprintln(append([]any{string(m.Kind)}, details...)...))
}

// scriptedStream returns a stream whose server writes the parts one by one, and the flush positions that it is told.
func scriptedStream(t *testing.T, options Options, parts ...[]byte) (*Stream, <-chan LSN) {
	client, server := net.Pipe()
	flushed := make(chan LSN, 1000)
	t.Cleanup(func() { _ = server.Close() })

	go func() {
		backend := pgproto3.NewBackend(server, server)
		for {
			switch message, _ := backend.Receive(); message := message.(type) {
			case *pgproto3.Query:
				go func() {
					for _, part := range append([][]byte{frame('W', []byte{0, 0, 0})}, parts...) {
						if part == nil {
							_ = server.Close()
						}
						_, _ = server.Write(part)
					}
				}()
			case *pgproto3.CopyData:
				flushed <- LSN(binary.BigEndian.Uint64(message.Data[9:]))
			default:
				_ = server.Close()
				return
			}
		}
	}()

	s, err := Start(t.Context(), client, "START_REPLICATION", options)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(s.Close)
	return s, flushed
}

var patient = Options{StatusInterval: time.Hour, MaxSilence: time.Hour}

func readAll(s *Stream) (messages []string, err error) {
	for {
		m, err := s.Next(time.Second)
		if err != nil {
			return messages, err
		}
		if m.Kind != Nothing && m.Kind != Keepalive {
			messages = append(messages, describe(m))
		}
	}
}

func TestMessagesMayBeCutAtAnyByte(t *testing.T) {
	var script []byte
	for _, message := range payloads {
		script = append(script, data(7, message)...)
	}

	for cut := 1; cut < len(script); cut++ {
		whole, _ := scriptedStream(t, patient, script[:cut], script[cut:], nil)
		broken, _ := scriptedStream(t, patient, script[:cut], nil)

		got, _ := readAll(whole)
		some, err := readAll(broken)

		if !slices.Equal(got, wantMessages) {
			t.Fatalf("with a pause after byte %d: got %q", cut, got)
		}
		if err == nil || !slices.Equal(some, wantMessages[:len(some)]) || len(some) == len(wantMessages) {
			t.Fatalf("with the end after byte %d: got %q (%v)", cut, some, err)
		}
	}
}

func TestShortAndLongPayloadsAreMalformed(t *testing.T) {
	for _, message := range payloads {
		for length := range len(message) + 2 {
			var m Message
			err := m.parse(append(slices.Clone(message), 0)[:length])

			if errors.Is(err, ErrMalformed) == (length == len(message)) {
				t.Errorf("%d of the %d bytes of %q: got %v", length, len(message), message, err)
			}
		}
	}
}

func FuzzParse(f *testing.F) {
	for _, message := range payloads {
		f.Add(message)
	}
	f.Fuzz(func(t *testing.T, message []byte) {
		var m Message
		if _ = m.parse(message); len(m.Old)+len(m.New)+len(m.OIDs) > len(message)+2 {
			t.Errorf("%d bytes have become %+v", len(message), m)
		}
	})
}

func TestChangesAreReadWithoutAllocations(t *testing.T) {
	var m Message

	allocations := testing.AllocsPerRun(100, func() { _ = m.parse(payloads[5]) })

	if allocations > 0 {
		t.Errorf("an update takes %v allocations", allocations)
	}
}

func TestALengthReservesNoMemory(t *testing.T) {
	var before, after runtime.MemStats
	runtime.ReadMemStats(&before)
	s, _ := scriptedStream(t, patient, payload("d", uint32(1<<30), "w"), nil)

	_, err := readAll(s)

	runtime.ReadMemStats(&after)
	if allocated := after.TotalAlloc - before.TotalAlloc; err == nil || allocated > 8<<20 {
		t.Errorf("got %v after allocating %d bytes", err, allocated)
	}
}

func TestWarningOfAMissingPublicationIsAnError(t *testing.T) {
	notice := func(routine string) []byte {
		encoded, _ := (&pgproto3.NoticeResponse{Severity: "WARNING", Code: "55000", Routine: routine}).Encode(nil)
		return encoded
	}
	s, _ := scriptedStream(t, patient, notice("other"), data(1, payloads[0]), notice("LoadPublications"), data(1, payloads[4]))

	got, err := readAll(s)

	if len(got) != 1 || !IsPublicationMissing(err) {
		t.Errorf("got %q and %v", got, err)
	}
}

func TestOnlyWhatIsConfirmedIsReportedAsFlushed(t *testing.T) {
	storm := bytes.Repeat(frame('d', payload("k", uint64(900), int64(0), "\x01")), 10_000)
	s, flushed := scriptedStream(t, patient, storm, data(1, payloads[0]))

	for m := (&Message{}); m.Kind != Begin; {
		var err error
		if m, err = s.Next(time.Second); err != nil {
			t.Fatal(err)
		}
	}
	s.Confirm(500)
	s.Confirm(400)

	for count := 0; ; count++ {
		position := <-flushed
		if position == 500 {
			break
		}
		if position != 0 || count > 900 {
			t.Fatalf("status update %d has the position %s", count, position)
		}
	}
}

func TestServerHearsFromAStreamThatIsNotRead(t *testing.T) {
	_, flushed := scriptedStream(t, Options{StatusInterval: 10 * time.Millisecond, MaxSilence: time.Hour})

	for range 5 {
		select {
		case <-flushed:
		case <-time.After(time.Minute):
			t.Fatal("no status update has come")
		}
	}
}

func TestSilenceEndsTheStream(t *testing.T) {
	s, _ := scriptedStream(t, Options{StatusInterval: time.Hour, MaxSilence: 20 * time.Millisecond})

	var err error
	for err == nil {
		_, err = s.Next(5 * time.Millisecond)
	}

	if !errors.Is(err, ErrSilent) || errors.Is(err, io.EOF) {
		t.Errorf("got %v, want ErrSilent", err)
	}
}
