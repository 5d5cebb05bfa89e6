package host_test

import (
	"context"
	"crypto/sha256"
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/penstockio/penstock/connect-api"
	"github.com/penstockio/penstock/internal/plugin/host"
)

func TestSinkReportsDurableAndFailedRecords(t *testing.T) {
	dir := t.TempDir()
	s, assigned := openFiles(t, start(t), map[string]string{"dir": dir}, 10)
	if assigned.From[sinkPartition] != 10 {
		t.Fatalf("assigned: %v", assigned.From)
	}

	// The topic was changed by a transform. Events name the one that the records were consumed from.
	route := sinkRoute()
	route.Topic, route.ReadFrom = "renamed", sinkPartition.Topic
	header := connectapi.Header{Name: "h", Value: connectapi.NewValue(connectapi.StringSchema, []byte("x"))}
	b := s.NewBatch()
	for i, value := range []string{"a", "bad", "c"} {
		if err := b.Append(route, 5, int64(10+i), nil, []byte(value), header); err != nil {
			t.Fatal(err)
		}
	}
	send(t, s, b, 13)

	failed := nextEvent[*host.Failed](t, s)
	if failed.Record != sinkPartition || failed.Offset != 11 || failed.Err.Error() != "a bad record" {
		t.Errorf("failed: %+v", failed)
	}
	if kind := connectapi.KindOf(failed.Err); kind != connectapi.Data {
		t.Errorf("the error is of kind %s", kind)
	}
	if d := nextEvent[*host.Durable](t, s); d.Offsets[sinkPartition] != 13 {
		t.Errorf("durable: %v", d.Offsets)
	}
	for _, name := range []string{"t-3-10", "t-3-12"} {
		if _, err := os.Stat(filepath.Join(dir, name)); err != nil {
			t.Error(err)
		}
	}
}

func TestSinkWaitsUntilAFailedRecordIsDealtWith(t *testing.T) {
	dir := t.TempDir()
	s, _ := openFiles(t, start(t), map[string]string{"dir": dir}, 0)

	// The later batches reach the plugin before the confirmation does.
	const batches = 40
	b := s.NewBatch()
	appendRecord(t, b, 0, "awaited")
	for offset := int64(1); offset <= batches; offset++ {
		appendRecord(t, b, offset, "x")
		send(t, s, b, offset+1)
	}

	nextEvent[*host.Failed](t, s)
	if files, _ := os.ReadDir(dir); len(files) > 0 {
		t.Errorf("the task has written %d records before the failed one was dealt with", len(files))
	}

	for nextEvent[*host.Durable](t, s).Offsets[sinkPartition] <= batches {
	}
	if files, _ := os.ReadDir(dir); len(files) != batches {
		t.Errorf("the task has written %d records, want %d", len(files), batches)
	}
}

func TestSinkFlushesAndStops(t *testing.T) {
	s, _ := openFiles(t, start(t), map[string]string{"dir": t.TempDir()}, 10)

	// A batch without rows moves the offset past records that were filtered out.
	send(t, s, s.NewBatch(), 20)
	if d := nextEvent[*host.Durable](t, s); d.Offsets[sinkPartition] != 20 {
		t.Errorf("durable: %v", d.Offsets)
	}

	if err := s.Flush(false); err != nil {
		t.Fatal(err)
	}
	if d := nextEvent[*host.Durable](t, s); d.Offsets[sinkPartition] != 20 {
		t.Errorf("durable after the flush: %v", d.Offsets)
	}
	nextEvent[*host.Flushed](t, s)

	if err := s.Stop(); err != nil {
		t.Fatal(err)
	}
	if _, err := s.Recv(contextFor(t, time.Minute)); err != io.EOF {
		t.Errorf("after the stop: %v", err)
	}
}

func TestSinkKeepsRecordsUntilCommit(t *testing.T) {
	const firstOffset = 7 // where the task chooses to begin
	s, assigned := openFiles(t, start(t), map[string]string{"dir": t.TempDir(), "holds": "true"}, 0)
	if assigned.From[sinkPartition] != firstOffset {
		t.Fatalf("assigned: %v", assigned.From)
	}

	// Three batches with a good and a bad record each.
	b := s.NewBatch()
	for offset := int64(firstOffset); offset < firstOffset+6; offset += 2 {
		appendRecord(t, b, offset, "x")
		appendRecord(t, b, offset+1, "bad")
		send(t, s, b, offset+2)
		nextEvent[*host.CommitRequested](t, s)
	}

	// Only the flush writes them.
	if err := s.Flush(true); err != nil {
		t.Fatal(err)
	}
	for offset := int64(firstOffset + 1); offset < firstOffset+6; offset += 2 {
		if f := nextEvent[*host.Failed](t, s); f.Offset != offset {
			t.Errorf("failed: %+v, want offset %d", f, offset)
		}
	}
	if d := nextEvent[*host.Durable](t, s); d.Offsets[sinkPartition] != firstOffset+6 {
		t.Errorf("durable: %v", d.Offsets)
	}
	nextEvent[*host.Flushed](t, s)

	if err := s.Revoke([]connectapi.TopicPartition{sinkPartition}); err != nil {
		t.Fatal(err)
	}
	if r := nextEvent[*host.Revoked](t, s); len(r.Partitions) != 1 || r.Partitions[0] != sinkPartition {
		t.Errorf("revoked: %v", r.Partitions)
	}
}

func TestSlowSinkHoldsTheWorkerBack(t *testing.T) {
	s, _ := openFiles(t, start(t), map[string]string{"dir": t.TempDir(), "slow.ms": "60000"}, 0)

	b := s.NewBatch()
	value := strings.Repeat("x", 1<<20)
	sent := 0
	for ; sent < 50; sent++ {
		appendRecord(t, b, int64(sent), value)
		patience := time.Minute
		if sent >= 3 {
			patience = 300 * time.Millisecond
		}
		err := s.Send(contextFor(t, patience), b, connectapi.Offsets{sinkPartition: int64(sent + 1)})
		if errors.Is(err, context.DeadlineExceeded) {
			break
		}
		if err != nil {
			t.Fatal(err)
		}
	}

	if sent < 3 || sent > 6 {
		t.Errorf("%d MiB were sent to a sink that does not write anything", sent)
	}
}

func TestLargeRecordsPassThroughBothTasks(t *testing.T) {
	sizes := []int{1 << 10, 5 << 20, 1 << 10}
	p := start(t)
	dir := t.TempDir()
	source := openNumbers(t, p, map[string]string{
		"count": fmt.Sprint(len(sizes)),
		"sizes": fmt.Sprintf("%d,%d,%d", sizes[0], sizes[1], sizes[2]),
	})
	sink, _ := openFiles(t, p, map[string]string{"dir": dir}, 0)
	route := sinkRoute()
	route.Value = connectapi.BytesSchema

	ctx := contextFor(t, time.Minute)
	for offset := int64(0); offset < int64(len(sizes)); {
		in, err := source.Recv(ctx)
		if err != nil {
			t.Fatal(err)
		}
		out := sink.NewBatch()
		rows := in.Rows()
		var row connectapi.RawRow
		for rows.Next(&row) {
			data, err := row.Value.Field("data")
			if err != nil {
				t.Fatal(err)
			}
			if err := out.Append(route, row.Millis, offset, nil, data.Encoded()); err != nil {
				t.Fatal(err)
			}
			offset++
		}
		in.Release()
		send(t, sink, out, offset)
	}
	for durable := int64(0); durable < int64(len(sizes)); {
		durable = nextEvent[*host.Durable](t, sink).Offsets[sinkPartition]
	}

	for i, size := range sizes {
		sum, err := os.ReadFile(filepath.Join(dir, fmt.Sprintf("t-3-%d", i)))
		if err != nil {
			t.Fatal(err)
		}
		if want := fmt.Sprintf("%x", sha256.Sum256([]byte(strings.Repeat("x", size)))); string(sum) != want {
			t.Errorf("record %d arrived with SHA-256 %s, want %s", i, sum, want)
		}
	}
}

func TestSinkRecordAboveTheLimitIsRefused(t *testing.T) {
	s, _ := openFiles(t, start(t), map[string]string{"dir": t.TempDir()}, 0)

	err := s.NewBatch().Append(sinkRoute(), 0, 0, nil, make([]byte, 65<<20))

	var tooLarge *host.TooLargeError
	if !errors.As(err, &tooLarge) || tooLarge.Size != 65<<20 || tooLarge.Limit != 64<<20 {
		t.Errorf("got %v", err)
	}
}

func TestPanicOfASinkFailsItsTask(t *testing.T) {
	s, _ := openFiles(t, start(t), map[string]string{"dir": t.TempDir()}, 0)
	b := s.NewBatch()
	appendRecord(t, b, 0, "panic")
	send(t, s, b, 1)

	_, err := s.Recv(contextFor(t, time.Minute))

	if err == nil || !strings.Contains(err.Error(), "panicked: a record told it to") {
		t.Errorf("got %v", err)
	}
}
