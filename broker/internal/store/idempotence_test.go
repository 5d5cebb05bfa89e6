package store

import (
	"errors"
	"testing"

	"github.com/cockroachdb/pebble/v2/vfs"

	"github.com/penstockio/penstock/broker/batch"
	"github.com/penstockio/penstock/broker/disk"
	"github.com/penstockio/penstock/broker/internal/queue"
)

// newIdempotentBatch returns a batch of n records whose first has a sequence number.
func newIdempotentBatch(t testing.TB, producerID int64, epoch int16, first int32, n int) batch.Batch {
	t.Helper()
	var builder batch.Builder
	builder.Producer(producerID, epoch, first)
	for range n {
		builder.Add(batch.Record{Time: 1, Value: []byte("v")})
	}
	return build(t, &builder)
}

// outcome is how the store answers a batch of an idempotent producer.
type outcome string

const (
	accepted   outcome = "accepted"
	duplicate  outcome = "duplicate"
	outOfOrder outcome = "out of order"
	fenced     outcome = "fenced"
)

func outcomeOf(t *testing.T, r AppendResult) outcome {
	t.Helper()
	var refused *queue.SequenceError
	switch {
	case errors.As(r.Err, &refused) && refused.Kind == queue.FencedEpoch:
		return fenced
	case errors.As(r.Err, &refused):
		return outOfOrder
	case r.Err != nil:
		t.Fatal(r.Err)
	case r.Duplicate:
		return duplicate
	}
	return accepted
}

// TestSequencesOfAProducer walks through what a producer can send. Restarts in between change nothing, with the index
// and without it.
func TestSequencesOfAProducer(t *testing.T) {
	steps := []struct {
		name   string
		epoch  int16
		first  int32
		count  int
		want   outcome
		offset int64
	}{
		{"any first sequence is accepted", 3, 10, 5, accepted, 0},
		{"a gap is not", 3, 16, 1, outOfOrder, 0},
		{"the second batch", 3, 15, 1, accepted, 5},
		{"its retry", 3, 15, 1, duplicate, 5},
		{"a retry of the first", 3, 10, 5, duplicate, 0},
		{"the same start with another length", 3, 15, 2, outOfOrder, 0},
		{"the third", 3, 16, 1, accepted, 6},
		{"the fourth", 3, 17, 1, accepted, 7},
		{"the fifth", 3, 18, 1, accepted, 8},
		{"the first is still remembered", 3, 10, 5, duplicate, 0},
		{"the sixth", 3, 19, 1, accepted, 9},
		{"the first is not remembered any more", 3, 10, 5, outOfOrder, 0},
		{"the second is", 3, 15, 1, duplicate, 5},
		{"an older epoch", 2, 20, 1, fenced, 0},
		{"a new epoch must begin at 0", 4, 20, 1, outOfOrder, 0},
		{"as it does here", 4, 0, 2, accepted, 10},
		{"the old epoch is fenced", 3, 20, 1, fenced, 0},
		{"batches of the old epoch are forgotten", 4, 19, 1, outOfOrder, 0},
		{"a retry in the new epoch", 4, 0, 2, duplicate, 10},
	}
	for _, withRestarts := range []bool{false, true} {
		o := memOptions(disk.NewMem(), vfs.NewMem())
		s := start(t, "/data", o)
		open(t, s, forever, 1)

		for i, step := range steps {
			if withRestarts {
				stop(t, s)
				if i%2 == 1 {
					o.Directory.IndexFS = vfs.NewMem()
				}
				s = start(t, "/data", o)
			}

			b := newIdempotentBatch(t, 9, step.epoch, step.first, step.count)
			pending := s.Append(Durable, batchEntry(1, b))
			if err := pending.Wait(); err != nil {
				t.Fatal(err)
			}

			r := pending.Results()[0]
			got := outcomeOf(t, r)
			hasOffset := got == accepted || got == duplicate
			if got != step.want || hasOffset && r.BaseOffset != step.offset {
				t.Fatalf("with restarts %v, %s: %s at offset %d, want %s at %d",
					withRestarts, step.name, got, r.BaseOffset, step.want, step.offset)
			}
		}
	}
}

func TestSequenceContinuesAtZeroAfterTheHighest(t *testing.T) {
	s := start(t, "/data", memOptions(disk.NewMem(), vfs.NewMem()))
	open(t, s, forever, 1)

	const highest = 1<<31 - 1
	for _, b := range []struct {
		first int32
		count int
	}{
		{highest - 1, 3}, // the third record has sequence 0
		{1, 2},
		{3, 1},
	} {
		if _, err := tryPut(t, s, 1, newIdempotentBatch(t, 9, 0, b.first, b.count)); err != nil {
			t.Fatalf("the batch from sequence %d on: %v", b.first, err)
		}
	}
}

func TestRefusedBatchDoesNotAffectOthersOfTheAppend(t *testing.T) {
	s := start(t, "/data", memOptions(disk.NewMem(), vfs.NewMem()))
	open(t, s, forever, 1)

	pending := s.Append(Durable,
		batchEntry(1, newIdempotentBatch(t, 9, 0, 0, 1)),
		batchEntry(1, newIdempotentBatch(t, 9, 0, 5, 1)), // a gap
		batchEntry(1, newIdempotentBatch(t, 9, 0, 1, 1)),
		batchEntry(1, newIdempotentBatch(t, 9, 0, 0, 1)), // a retry of the first
	)
	if err := pending.Wait(); err != nil {
		t.Fatal(err)
	}

	want := []outcome{accepted, outOfOrder, accepted, duplicate}
	for i, r := range pending.Results() {
		if got := outcomeOf(t, r); got != want[i] {
			t.Errorf("batch %d is %s, want %s", i, got, want[i])
		}
	}
	if got := values(t, s, 1, 0); len(got) != 2 {
		t.Errorf("the queue has %v, want two records", got)
	}
}
