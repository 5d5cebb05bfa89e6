package host_test

import (
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"strconv"
	"strings"
	"testing"
	"time"

	"go.uber.org/goleak"

	"github.com/penstockio/penstock/connect-api"
	"github.com/penstockio/penstock/connect-api/plugintest"
	"github.com/penstockio/penstock/internal/plugin/host"
)

func TestMain(m *testing.M) {
	plugintest.Main(m, func() int {
		// The launcher's goroutine lives as long as the worker, see launch.go.
		launcher := goleak.IgnoreTopFunction("github.com/penstockio/penstock/internal/plugin/host.runLauncher")
		if err := goleak.Find(launcher); err != nil {
			fmt.Fprintln(os.Stderr, err)
			return 1
		}
		return 0
	})
}

func testPlugin(t *testing.T) string {
	t.Helper()
	return plugintest.Build(t, "internal/plugin/testplugin")
}

// start starts the test plugin with some environment variables.
func start(t *testing.T, env ...string) *host.Process {
	t.Helper()
	return plugintest.Start(t, host.Options{Path: testPlugin(t), Env: env})
}

func contextFor(t *testing.T, timeout time.Duration) context.Context {
	t.Helper()
	ctx, cancel := context.WithTimeout(context.Background(), timeout)
	t.Cleanup(cancel)
	return ctx
}

func eventually(t *testing.T, what string, condition func() bool) {
	t.Helper()
	for deadline := time.Now().Add(time.Minute); !condition(); time.Sleep(5 * time.Millisecond) {
		if time.Now().After(deadline) {
			t.Fatalf("never: %s", what)
		}
	}
}

// isRunning reports whether there is a process with the id. One that has ended and was not waited for does not count.
func isRunning(pid int) bool {
	stat, err := os.ReadFile("/proc/" + strconv.Itoa(pid) + "/stat")
	if err != nil {
		return false
	}
	_, state, _ := strings.Cut(string(stat), ") ")
	return !strings.HasPrefix(state, "Z")
}

// openNumbers opens a task of the source "numbers".
func openNumbers(t *testing.T, p *host.Process, config map[string]string) *host.Source {
	t.Helper()
	return openSource(t, p, host.SourceOptions{Config: config})
}

func openSource(t *testing.T, p *host.Process, opts host.SourceOptions) *host.Source {
	t.Helper()
	opts.Connector = "numbers"
	s, err := p.OpenSource(contextFor(t, time.Minute), opts)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(s.Close)
	return s
}

// readNumbers reads and acknowledges batches until there were count records. It returns their numbers and the
// last position.
func readNumbers(t *testing.T, s *host.Source, count int) (numbers []int64, last connectapi.Position) {
	t.Helper()
	ctx := contextFor(t, time.Minute)
	for len(numbers) < count {
		b, err := s.Recv(ctx)
		if err != nil {
			t.Fatalf("after %d of %d rows: %v", len(numbers), count, err)
		}
		numbers = append(numbers, numbersOf(t, b)...)
		if n := len(b.Marks); n > 0 {
			last = connectapi.Position{Partition: b.Marks[n-1].Partition, Offset: b.Marks[n-1].Offset}
		}
		b.Release()
		if err := s.Ack(b.ID); err != nil {
			t.Fatal(err)
		}
	}
	return numbers, last
}

// numbersOf returns the numbers of a batch's records, and checks the other parts of the records.
func numbersOf(t *testing.T, b *host.SourceBatch) (numbers []int64) {
	t.Helper()
	rows := b.Rows()
	var row connectapi.RawRow
	for rows.Next(&row) {
		field, err := row.Value.Field("n")
		if err != nil {
			t.Fatal(err)
		}
		number, err := field.Int64()
		if err != nil {
			t.Fatal(err)
		}
		header, _ := row.Headers.Get("n")
		if n, err := header.Int64(); err != nil || n != number {
			t.Fatalf("the header of record %d is %d, %v", number, n, err)
		}
		if row.Millis != 1_700_000_000_000+number || row.Route.Topic != "numbers" || row.Route.Partition != connectapi.NoPartition {
			t.Fatalf("record %d: %+v", number, row)
		}
		numbers = append(numbers, number)
	}
	if err := rows.Err(); err != nil || len(numbers) != b.Count {
		t.Fatalf("%d rows of %d: %v", len(numbers), b.Count, err)
	}
	return numbers
}

// readUntilError reads batches until Recv returns an error, and returns the number of rows before it.
func readUntilError(t *testing.T, s *host.Source) (rowCount int, err error) {
	t.Helper()
	ctx := contextFor(t, time.Minute)
	for {
		b, err := s.Recv(ctx)
		if err != nil {
			return rowCount, err
		}
		rowCount += b.Count
		b.Release()
	}
}

// expectNoBatch checks that the task sends nothing for a moment.
func expectNoBatch(t *testing.T, s *host.Source) {
	t.Helper()
	if _, err := s.Recv(contextFor(t, 300*time.Millisecond)); !errors.Is(err, context.DeadlineExceeded) {
		t.Fatalf("got a batch, or %v", err)
	}
}

// expectClosed checks that the plugin has closed the task.
func expectClosed(t *testing.T, s *host.Source) {
	t.Helper()
	if _, err := s.Recv(contextFor(t, time.Minute)); err != io.EOF {
		t.Fatalf("the task has not closed: %v", err)
	}
}

// sinkPartition is the topic partition from which the records for sinks are consumed.
var sinkPartition = connectapi.TopicPartition{Topic: "t", Partition: 3}

// openFiles opens a task of the sink "files", and assigns sinkPartition to it.
func openFiles(t *testing.T, p *host.Process, config map[string]string, offset int64) (*host.Sink, *host.Assigned) {
	t.Helper()
	s, err := p.OpenSink(contextFor(t, time.Minute), host.SinkOptions{Connector: "files", Config: config})
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(s.Close)
	if err := s.Assign(connectapi.Offsets{sinkPartition: offset}); err != nil {
		t.Fatal(err)
	}
	return s, nextEvent[*host.Assigned](t, s)
}

// nextEvent returns the next event of a sink, which must be of type E.
func nextEvent[E host.SinkEvent](t *testing.T, s *host.Sink) E {
	t.Helper()
	var want E
	event, err := s.Recv(contextFor(t, time.Minute))
	if err != nil {
		t.Fatalf("waiting for %T: %v", want, err)
	}
	got, ok := event.(E)
	if !ok {
		t.Fatalf("got %T, want %T", event, want)
	}
	return got
}

// sinkRoute is the route of records from sinkPartition.
func sinkRoute() *connectapi.Route {
	return &connectapi.Route{
		Topic:     sinkPartition.Topic,
		Partition: sinkPartition.Partition,
		Value:     connectapi.StringSchema,
	}
}

// appendRecord adds a record to a batch for a sink.
func appendRecord(t *testing.T, b *host.SinkBatch, offset int64, value string) {
	t.Helper()
	if err := b.Append(sinkRoute(), 5, offset, nil, []byte(value)); err != nil {
		t.Fatal(err)
	}
}

// send sends a batch for sinkPartition.
func send(t *testing.T, s *host.Sink, b *host.SinkBatch, nextOffset int64) {
	t.Helper()
	if err := s.Send(contextFor(t, time.Minute), b, connectapi.Offsets{sinkPartition: nextOffset}); err != nil {
		t.Fatal(err)
	}
}
