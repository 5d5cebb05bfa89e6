package host_test

import (
	"context"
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

func TestSourceReadsAcknowledgesStopsAndResumes(t *testing.T) {
	const count = 25000
	p := start(t)
	acks := filepath.Join(t.TempDir(), "acks")
	s := openSource(t, p, host.SourceOptions{
		Config:       map[string]string{"count": fmt.Sprint(count), "batch": "64", "acks": acks, "retry.at": "100"},
		RetryTimeout: time.Second,
	})

	// All records come in order.
	numbers, last := readNumbers(t, s, count)
	for i, n := range numbers {
		if int64(i) != n {
			t.Fatalf("record %d has the number %d", i, n)
		}
	}
	if last.Offset != connectapi.NewOffset("n", count) {
		t.Errorf("the last position is %+v", last)
	}

	// The task stops, and was told that they are durable.
	eventually(t, "the task has nothing left", func() bool { return s.Report().WaitingFor == "nothing left" })
	if err := s.Stop(); err != nil {
		t.Fatal(err)
	}
	if rows, err := readUntilError(t, s); rows != 0 || err != io.EOF {
		t.Errorf("after the stop: %d rows, %v", rows, err)
	}
	text, err := os.ReadFile(acks)
	if err != nil || !strings.HasSuffix(strings.TrimSpace(string(text)), `{"n":25000}`) {
		t.Errorf("the acknowledged offsets end with %q, %v", text[max(0, len(text)-40):], err)
	}
	if r := s.Report(); r.WaitingFor != "nothing left" || r.Metrics["emitted"] != count {
		t.Errorf("the report is %+v", r)
	}

	// Another task continues behind them.
	s = openSource(t, p, host.SourceOptions{
		Config:    map[string]string{"count": fmt.Sprint(count + 10)},
		Committed: []connectapi.Position{last},
	})
	if numbers, _ := readNumbers(t, s, 10); numbers[0] != count || numbers[9] != count+9 {
		t.Errorf("resumed with %v", numbers)
	}
}

func TestStoppedSourceWaitsForTheLastAck(t *testing.T) {
	s := openNumbers(t, start(t), map[string]string{"count": "10", "batch": "10"})
	b, err := s.Recv(contextFor(t, time.Minute))
	if err != nil {
		t.Fatal(err)
	}
	id := b.ID
	b.Release()

	if err := s.Stop(); err != nil {
		t.Fatal(err)
	}
	expectNoBatch(t, s) // and no end

	if err := s.Ack(id); err != nil {
		t.Fatal(err)
	}
	expectClosed(t, s)
}

func TestSourceStopsSendingWithoutCredit(t *testing.T) {
	const credit = 60_000
	s := openSource(t, start(t), host.SourceOptions{
		Config:        map[string]string{"sizes": "1000"},
		MaxBatchBytes: 20_000,
		Credit:        credit,
	})

	var unreleased []*host.SourceBatch
	size := 0
	for {
		patience := time.Minute
		if size >= credit {
			patience = 300 * time.Millisecond
		}
		b, err := s.Recv(contextFor(t, patience))
		if errors.Is(err, context.DeadlineExceeded) {
			break
		}
		if err != nil {
			t.Fatal(err)
		}
		unreleased = append(unreleased, b)
		size += b.Size()
	}
	if size < credit || size > 200_000 {
		t.Errorf("%d bytes came with a credit of %d", size, credit)
	}

	for _, b := range unreleased {
		b.Release()
	}
	b, err := s.Recv(contextFor(t, time.Minute))
	if err != nil {
		t.Fatalf("after the credit was returned: %v", err)
	}
	b.Release()
}

func TestSourceAtTheEndOfItsInputStopsAsUsual(t *testing.T) {
	s := openNumbers(t, start(t), map[string]string{"count": "3", "eof": "true"})
	readNumbers(t, s, 3)

	_, err := s.Recv(contextFor(t, time.Minute))
	if connectapi.KindOf(err) != connectapi.EndOfInput || !errors.Is(err, io.EOF) || err == io.EOF {
		t.Fatalf("at the end of the input: %v", err)
	}

	if err := s.Stop(); err != nil {
		t.Fatal(err)
	}
	expectClosed(t, s)
}

func TestSourceReadsATopic(t *testing.T) {
	const count = 5000
	value := func(i int) string { return fmt.Sprintf("%01000d", i) }
	readTopic := func(_ context.Context, topic string, follow bool, w *host.TopicWriter) error {
		if topic != "history" || follow {
			return fmt.Errorf("asked for %s, follow %v", topic, follow)
		}
		for i := range count {
			if err := w.Append(0, int64(i), 1000, nil, []byte(value(i))); err != nil {
				return err
			}
		}
		return nil
	}
	p := start(t)

	s := openSource(t, p, host.SourceOptions{
		Config:    map[string]string{"count": "1", "history": "history"},
		ReadTopic: readTopic,
	})
	ctx := contextFor(t, time.Minute)
	for i := 0; i < count; {
		b, err := s.Recv(ctx)
		if err != nil {
			t.Fatal(err)
		}
		rows := b.Rows()
		var row connectapi.RawRow
		for rows.Next(&row) && row.Route.Topic == "history-copy" {
			if string(row.Value.Encoded()) != value(i) {
				t.Fatalf("record %d is %.20q", i, row.Value.Encoded())
			}
			i++
		}
		b.Release()
	}

	_, err := p.OpenSource(ctx, host.SourceOptions{
		Connector: "numbers",
		Config:    map[string]string{"history": "other"},
		ReadTopic: readTopic,
	})
	if err == nil || !strings.Contains(err.Error(), "asked for other") {
		t.Errorf("opening a task whose topic can't be read: %v", err)
	}
}

func TestBatchesLargerThanAMessageAreSplit(t *testing.T) {
	const count = 90 // records of 1 MB, which are one batch for the connector
	s := openSource(t, start(t), host.SourceOptions{
		Config: map[string]string{"count": fmt.Sprint(count), "sizes": "1000000", "batch": fmt.Sprint(count)},
		Credit: 100 << 20,
	})

	ctx := contextFor(t, time.Minute)
	var lastOffset connectapi.Offset
	for received := 0; received < count; {
		b, err := s.Recv(ctx)
		if err != nil {
			t.Fatal(err)
		}
		for i, mark := range b.Marks {
			want := connectapi.NewOffset("n", received+mark.RowsBefore)
			if mark.Offset != want || mark.RowsBefore < 1 || mark.RowsBefore > b.Count {
				t.Fatalf("position %d of batch %d, behind %d rows, is %+v", i, b.ID, received, mark)
			}
			lastOffset = mark.Offset
		}
		received += b.Count
		b.Release()
	}

	if lastOffset != connectapi.NewOffset("n", count) {
		t.Errorf("the last offset is %v", lastOffset)
	}
}

func TestSourceRecordAboveTheLimitFailsTheTask(t *testing.T) {
	opts := host.SourceOptions{Connector: "numbers", Config: map[string]string{"sizes": "10,70000000", "batch": "2"}}

	s, err := start(t).OpenSource(contextFor(t, time.Minute), opts)
	if err == nil { // the task may fail before OpenSource returns
		defer s.Close()
		_, err = readUntilError(t, s)
	}

	if err == nil || !strings.Contains(err.Error(), "70000") || !strings.Contains(err.Error(), "67108864") {
		t.Errorf("the error does not name the size and the limit: %v", err)
	}
}
