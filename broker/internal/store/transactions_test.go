package store

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"testing"
	"time"

	"github.com/cockroachdb/pebble/v2/vfs"

	"github.com/penstockio/penstock/broker/batch"
	"github.com/penstockio/penstock/broker/disk"
	"github.com/penstockio/penstock/broker/internal/queue"
)

// newTransactionalBatch returns a batch of n records whose first has a sequence number. Their values are
// "producer/sequence".
func newTransactionalBatch(t testing.TB, producerID int64, epoch int16, first int32, n int) batch.Batch {
	t.Helper()
	builder := batch.Builder{Transactional: true}
	builder.Producer(producerID, epoch, first)
	for i := range n {
		builder.Add(batch.Record{Time: 1, Value: fmt.Appendf(nil, "%d/%d", producerID, int(first)+i)})
	}
	return build(t, &builder)
}

// newMarker returns the control batch that ends a transaction.
func newMarker(producerID int64, epoch int16, commit bool) batch.Batch {
	return batch.NewMarker(producerID, epoch, commit, 0, 1)
}

// readCommitted reads a queue as a consumer with isolation.level=read_committed does, as "offset=value".
func readCommitted(t testing.TB, s *Store, q queue.ID, from int64, maxBytes int) []string {
	t.Helper()
	var all []string
	for {
		cursor := Cursor{Queue: q, Offset: from, MaxBytes: maxBytes, ReadCommitted: true}
		result, err := s.Read(context.Background(), 1<<20, cursor)
		if err != nil {
			t.Fatal(err)
		}
		part := &result.Parts[0]
		if part.Err != nil {
			t.Fatal(part.Err)
		}
		if len(part.Batches) == 0 {
			result.Release()
			return all
		}

		for _, b := range withoutAborted(t, part) {
			records, err := b.Records(1 << 20)
			if err != nil {
				t.Fatal(err)
			}
			for i, r := range records {
				all = append(all, fmt.Sprintf("%d=%s", b.BaseOffset()+int64(i), r.Value))
			}
		}
		batches := splitBatches(part.Batches)
		from = batches[len(batches)-1].LastOffset() + 1
		result.Release()
	}
}

// withoutAborted returns the batches of a part that a consumer passes on: every client leaves out markers, and the
// batches of transactions that the answer lists as aborted.
func withoutAborted(t testing.TB, p *Part) (visible []batch.Batch) {
	t.Helper()
	byOffset := func(a, b AbortedTransaction) int { return int(a.FirstOffset - b.FirstOffset) }
	if !slices.IsSortedFunc(p.Aborted, byOffset) {
		t.Fatalf("aborted transactions are out of order: %v", p.Aborted)
	}

	aborted, next := map[int64]bool{}, p.Aborted
	for _, b := range splitBatches(p.Batches) {
		for len(next) > 0 && next[0].FirstOffset <= b.LastOffset() {
			aborted[next[0].ProducerID] = true
			next = next[1:]
		}
		switch {
		case b.Control():
			delete(aborted, b.ProducerID())
		case b.Transactional() && aborted[b.ProducerID()]:
		default:
			visible = append(visible, b)
		}
	}
	return visible
}

// TestTransactionsInAQueue walks through interleaved transactions. What readers see is the same after restarts, with
// the index and without it.
func TestTransactionsInAQueue(t *testing.T) {
	afterCommit := []string{"0=plain", "1=7/0", "2=7/1", "3=behind", "5=7/2"}
	steps := []struct {
		name       string
		batch      batch.Batch
		refused    queue.Kind // 0: accepted
		lastStable int64
		committed  []string
	}{
		{
			"a record outside of transactions",
			newBatch(t, 1, "plain"), 0, 1,
			[]string{"0=plain"},
		},
		{
			"producer 7 begins a transaction",
			newTransactionalBatch(t, 7, 0, 0, 2), 0, 1,
			[]string{"0=plain"},
		},
		{
			"a plain record behind it is not stable",
			newBatch(t, 1, "behind"), 0, 1,
			[]string{"0=plain"},
		},
		{
			"producer 8 begins a transaction",
			newTransactionalBatch(t, 8, 0, 0, 1), 0, 1,
			[]string{"0=plain"},
		},
		{
			"7 goes on",
			newTransactionalBatch(t, 7, 0, 2, 1), 0, 1,
			[]string{"0=plain"},
		},
		{
			"7 may not write outside of its transaction",
			newIdempotentBatch(t, 7, 0, 3, 1), queue.InTransaction, 1,
			[]string{"0=plain"},
		},
		{
			"8 aborts",
			newMarker(8, 0, false), 0, 1,
			[]string{"0=plain"},
		},
		{
			"7 commits",
			newMarker(7, 0, true), 0, 8, afterCommit,
		},
		{
			"7 begins its next transaction",
			newTransactionalBatch(t, 7, 0, 3, 1), 0, 8, afterCommit,
		},
		{
			"7 is fenced by an abort with a higher epoch",
			newMarker(7, 1, false), 0, 10, afterCommit,
		},
		{
			"its old epoch is refused",
			newTransactionalBatch(t, 7, 0, 4, 1), queue.FencedEpoch, 10, afterCommit,
		},
		{
			"also in a marker",
			newMarker(7, 0, true), queue.FencedEpoch, 10, afterCommit,
		},
		{
			"the new epoch must begin at 0",
			newTransactionalBatch(t, 7, 1, 4, 1), queue.OutOfOrder, 10, afterCommit,
		},
		{
			"as it does here",
			newTransactionalBatch(t, 7, 1, 0, 1), 0, 10, afterCommit,
		},
		{
			"a marker of a producer that wrote nothing",
			newMarker(9, 3, false), 0, 10, afterCommit,
		},
		{
			"fences it all the same",
			newTransactionalBatch(t, 9, 2, 0, 1), queue.FencedEpoch, 10, afterCommit,
		},
		{
			"7 commits again",
			newMarker(7, 1, true), 0, 13, append(slices.Clone(afterCommit), "10=7/0"),
		},
	}
	for _, mode := range []string{"running", "restarted", "rebuilt"} {
		t.Run(mode, func(t *testing.T) {
			o := memOptions(disk.NewMem(), vfs.NewMem())
			s := start(t, "/data", o)
			open(t, s, forever, 1)

			for _, step := range steps {
				if mode != "running" {
					stop(t, s)
					if mode == "rebuilt" {
						o.Directory.IndexFS = vfs.NewMem()
					}
					s = start(t, "/data", o)
				}

				_, err := tryPut(t, s, 1, slices.Clone(step.batch))

				kind := queue.Kind(0)
				if refused := (*queue.SequenceError)(nil); errors.As(err, &refused) {
					kind = refused.Kind
				}
				if kind != step.refused {
					t.Fatalf("%s: %v", step.name, err)
				}
				bounds, err := s.Bounds(1)
				if err != nil || bounds.LastStable != step.lastStable {
					t.Fatalf("%s: the last stable offset is %d, want %d: %v",
						step.name, bounds.LastStable, step.lastStable, err)
				}
				for _, maxBytes := range []int{1, 300, 1 << 20} {
					if got := readCommitted(t, s, 1, 0, maxBytes); !slices.Equal(got, step.committed) {
						t.Fatalf("%s: read %v, %d bytes at a time, want %v", step.name, got, maxBytes, step.committed)
					}
				}
			}

			if got := values(t, s, 1, 0); len(got) != 13 {
				t.Errorf("a reader of uncommitted records gets %d, want 13", len(got))
			}
			producers, err := s.Producers(1, nil)
			if err != nil || len(producers) != 3 {
				t.Fatalf("the producers are %+v: %v", producers, err)
			}
			if p := producers[0]; p.ID != 7 || p.Epoch != 1 || p.TransactionStart != -1 {
				t.Errorf("the first producer is %+v", p)
			}
			if p := producers[2]; p.LastSequence != -1 {
				t.Errorf("the producer that wrote nothing is %+v", p)
			}
			if producers, _ := s.Producers(1, func() bool { return false }); len(producers) > 0 {
				t.Errorf("%d producers were read without room for them", len(producers))
			}
		})
	}
}

// TestDeletingIntoAnOpenTransaction: the last stable offset is never below the log start, and aborted transactions
// whose records are deleted are forgotten.
func TestDeletingIntoAnOpenTransaction(t *testing.T) {
	s := start(t, "/data", memOptions(disk.NewMem(), vfs.NewMem()))
	open(t, s, forever, 1)
	put(t, s, 1, newTransactionalBatch(t, 7, 0, 0, 3))
	put(t, s, 1, newMarker(7, 0, false))
	put(t, s, 1, newTransactionalBatch(t, 7, 0, 3, 3))
	put(t, s, 1, newBatch(t, 1, "a", "b"))

	if _, err := s.DeleteRecords(1, 5); err != nil {
		t.Fatal(err)
	}

	bounds, err := s.Bounds(1)
	if err != nil || bounds.LogStart != 5 || bounds.LastStable != 5 || bounds.HighWatermark != 9 {
		t.Fatalf("the bounds are %+v: %v", bounds, err)
	}
	if aborted, err := abortedBelow(s, 1, 9); err != nil || len(aborted) != 0 {
		t.Fatalf("aborted transactions are %v: %v", aborted, err)
	}

	put(t, s, 1, newMarker(7, 0, true))
	want := []string{"4=7/3", "5=7/4", "6=7/5", "7=a", "8=b"}
	if got := readCommitted(t, s, 1, 5, 1<<20); !slices.Equal(got, want) {
		t.Fatalf("after the commit read %v, want %v", got, want)
	}

	if err := s.DropQueue(1); err != nil {
		t.Fatal(err)
	}
	if n := len(s.applier.openTransactions); n != 0 {
		t.Fatalf("%d queues with open transactions are left", n)
	}
}

// TestWaitForCommittedRecords: a reader of committed records does not wake up for others, and counts them when their
// transaction ends.
func TestWaitForCommittedRecords(t *testing.T) {
	s := start(t, "/data", memOptions(disk.NewMem(), vfs.NewMem()))
	open(t, s, forever, 1, 2)
	wait := func(minBytes int, c Cursor) chan error {
		waited := make(chan error, 1)
		before := s.WaitingReaders()
		go func() { waited <- s.Wait(t.Context(), minBytes, c) }()
		waitUntil(t, "it waits", func() bool { return s.WaitingReaders() > before || len(waited) > 0 })
		return waited
	}
	committed := Cursor{Queue: 1, ReadCommitted: true}

	b := newTransactionalBatch(t, 7, 0, 0, 1)
	oneByte := wait(1, committed)
	put(t, s, 1, b)
	put(t, s, 1, newBatch(t, 1, "behind"))
	select {
	case err := <-oneByte:
		t.Fatalf("an open transaction woke a reader of committed records: %v", err)
	default: // put returns after readers were woken
	}

	bothBatches := wait(len(b)+1, committed)
	oneMegabyte := wait(1<<20, committed)
	put(t, s, 1, newMarker(7, 0, true))
	if err := errors.Join(<-oneByte, <-bothBatches); err != nil {
		t.Fatal(err)
	}
	select {
	case err := <-oneMegabyte:
		t.Fatalf("a few bytes woke a reader that wants a megabyte: %v", err)
	default:
	}
	if err := s.DropQueue(1); err != nil {
		t.Fatal(err)
	}
	if err := <-oneMegabyte; err != nil {
		t.Fatal(err)
	}
}

// TestWaitWithoutTransactions: both kinds of readers count the same there.
func TestWaitWithoutTransactions(t *testing.T) {
	s := start(t, "/data", memOptions(disk.NewMem(), vfs.NewMem()))
	open(t, s, forever, 1)
	ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
	defer cancel()

	waited := make(chan error, 2)
	for _, isCommitted := range []bool{false, true} {
		go func() { waited <- s.Wait(ctx, 300, Cursor{Queue: 1, ReadCommitted: isCommitted}) }()
	}
	for len(waited) == 0 {
		put(t, s, 1, newBatch(t, 1, "x"))
	}

	if err := errors.Join(<-waited, <-waited); err != nil {
		t.Fatal(err)
	}
}

// TestAppendCheck: it is asked about data of idempotent producers, and neither about duplicates nor about markers.
func TestAppendCheck(t *testing.T) {
	s, err := Open("/data", memOptions(disk.NewMem(), vfs.NewMem()), quiet(), nil)
	if err != nil {
		t.Fatal(err)
	}
	asked := 0
	var answer error
	s.SetAppendCheck(func(q queue.ID, b batch.Batch) error {
		asked++
		if q != 1 || b.ProducerID() != 7 {
			t.Errorf("asked about producer %d in queue %d", b.ProducerID(), q)
		}
		return answer
	})
	if err := s.Start(t.Context()); err != nil {
		t.Fatal(err)
	}
	defer stop(t, s)
	open(t, s, forever, 1)

	put(t, s, 1, newBatch(t, 1, "no producer"))
	put(t, s, 1, newTransactionalBatch(t, 7, 0, 0, 1))
	put(t, s, 1, newTransactionalBatch(t, 7, 0, 0, 1)) // a duplicate
	put(t, s, 1, newMarker(7, 0, true))
	if asked != 1 {
		t.Fatalf("asked %d times, want once", asked)
	}

	answer = errors.New("not allowed")
	if _, err := tryPut(t, s, 1, newTransactionalBatch(t, 7, 0, 1, 1)); !errors.Is(err, answer) {
		t.Fatalf("a batch that the check refused: %v", err)
	}
	answer = nil
	if offset, err := tryPut(t, s, 1, newTransactionalBatch(t, 7, 0, 1, 1)); err != nil || offset != 3 {
		t.Fatalf("the refused batch left a trace: the next one is at %d, want 3: %v", offset, err)
	}
}

func TestRecordsThatAreDeletedDuringAReadStayAborted(t *testing.T) {
	s, _ := startWithClock(t)
	open(t, s, Policy{Delete: true, RetentionMs: -1, RetentionBytes: -1}, 1)
	put(t, s, 1, newTransactionalBatch(t, 7, 0, 0, 1))
	put(t, s, 1, newMarker(7, 0, false))
	r := &reading{store: s, it: s.batches.Iterator()}
	defer r.it.CloseQuietly()
	if found, err := r.it.Seek(1, 0); !found {
		t.Fatal("the batch was not found: ", err)
	}

	if _, err := s.DeleteRecords(1, -1); err != nil {
		t.Fatal(err)
	}

	aborted, err := r.abortedTransactions(1, 0, 2, nil)
	if err != nil || !slices.Equal(aborted, []AbortedTransaction{{7, 0}}) {
		t.Errorf("the aborted transactions are %v, %v", aborted, err)
	}
}

func TestManyAbortedTransactionsDoNotMakeASmallReadLarge(t *testing.T) {
	s := start(t, "/data", memOptions(disk.NewMem(), vfs.NewMem()))
	open(t, s, forever, 1)
	const producers, committer = 2 * maxUnfilteredAborted, 300
	for id := range int64(producers) {
		put(t, s, 1, newTransactionalBatch(t, id, 0, 0, 1))
	}
	for id := range int64(producers) {
		put(t, s, 1, newMarker(id, 0, id == committer))
	}

	for _, offset := range []int64{maxUnfilteredAborted - 1, producers - 1} {
		for _, allowFiles := range []bool{false, true} {
			cursor := Cursor{Queue: 1, Offset: offset, MaxBytes: 100, ReadCommitted: true, AllowFiles: allowFiles}
			result, err := s.Read(t.Context(), 2000, slices.Repeat([]Cursor{cursor}, 16)...)
			if err != nil {
				t.Fatal(err)
			}
			memory := 0
			for _, part := range result.Parts {
				_, inMemory := part.Size()
				memory += inMemory
			}
			listed := len(result.Parts[0].Aborted)
			if listed == 0 || memory < listed*abortedMemory || memory > 2000+maxUnfilteredAborted*abortedMemory {
				t.Errorf("at offset %d, the answer lists %d aborted transactions and takes %d bytes", offset, listed, memory)
			}
			result.Release()
		}
	}
	for _, maxBytes := range []int{1, 300, 1 << 20} {
		if got := readCommitted(t, s, 1, 0, maxBytes); !slices.Equal(got, []string{"300=300/0"}) {
			t.Errorf("read %v, %d bytes at a time", got, maxBytes)
		}
	}
}

// abortedBelow returns the aborted transactions of a queue that begin below an offset.
func abortedBelow(s *Store, q queue.ID, end int64) ([]AbortedTransaction, error) {
	r := &reading{store: s, it: s.batches.Iterator()}
	defer r.it.CloseQuietly()
	if _, err := r.it.Seek(q, 0); err != nil {
		return nil, err
	}
	return r.abortedTransactions(q, 0, end, nil)
}
