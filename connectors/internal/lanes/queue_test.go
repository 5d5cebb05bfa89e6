package lanes

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	connectapi "github.com/penstockio/penstock/connect-api"
	"github.com/penstockio/penstock/connect-api/table"
)

type quietHost struct{ connectapi.SinkContext }

func (quietHost) Log() *slog.Logger                 { return slog.New(slog.DiscardHandler) }
func (quietHost) Report(string, map[string]float64) {}
func (quietHost) RequestCommit()                    {}

func newQueue(t *testing.T, options Options, send func(context.Context, *Batch[int]) error) (q *Queue[int]) {
	t.Helper()
	_, err := table.Open(t.Context(), quietHost{}, table.Options{}, func(task *table.Task) (table.Writer, error) {
		q = NewQueue(task, options, send)
		return nil, nil
	})
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(q.Close)
	return q
}

func add(t *testing.T, q *Queue[int], key string, value int) {
	t.Helper()
	if err := q.Add(t.Context(), &Item[int]{Key: key, Value: value}, fmt.Append(nil, value)); err != nil {
		t.Fatal(err)
	}
}

var small = Options{Lanes: 4, BatchItems: 3, BatchBytes: 100, MaxItems: 20, MaxBytes: 1000, Linger: time.Hour}

func TestItemsOfAKeyKeepTheirOrderAndTheirData(t *testing.T) {
	var mu sync.Mutex
	last, count := map[string]int{}, 0
	q := newQueue(t, small, func(_ context.Context, b *Batch[int]) error {
		mu.Lock()
		defer mu.Unlock()
		for _, item := range b.Items {
			if item.Value <= last[item.Key] || string(b.DataOf(&item)) != fmt.Sprint(item.Value) {
				return fmt.Errorf("%d with the data %s follows %d", item.Value, b.DataOf(&item), last[item.Key])
			}
			last[item.Key], count = item.Value, count+1
		}
		return nil
	})

	for i := 1; i <= 500; i++ {
		add(t, q, fmt.Sprint(i%7), i)
	}
	isEmpty, err := q.Drain(t.Context(), time.Hour)

	if !isEmpty || err != nil || count != 500 {
		t.Errorf("%d items were sent; empty: %t, error: %v", count, isEmpty, err)
	}
}

func TestABatchThatIsNotFullLingers(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		start, sent := time.Now(), make(chan time.Duration)
		q := newQueue(t, small, func(context.Context, *Batch[int]) error {
			sent <- time.Since(start)
			return nil
		})

		add(t, q, "a", 1)

		if after := <-sent; after != small.Linger {
			t.Errorf("it was sent after %v", after)
		}
	})
}

func TestAFailureKeepsTheHoldsAndEndsAWaitForRoom(t *testing.T) {
	refused, options := errors.New("refused"), small
	options.MaxItems = 1
	q := newQueue(t, options, func(context.Context, *Batch[int]) error { return refused })
	add(t, q, "a", 1)

	err := q.Add(t.Context(), &Item[int]{Key: "b"}, nil)

	if holds, _ := q.task.Holds(); !errors.Is(err, refused) || holds != 1 {
		t.Errorf("got %v with %d holds", err, holds)
	}
}

func TestLaneDoesNotKeepBatchesThatItHasSent(t *testing.T) {
	options := small
	options.BatchItems = 1
	l := &lane[int]{queue: newQueue(t, options, nil)}
	for range 3 {
		l.add(&Item[int]{}, []byte("{}\n"))
	}

	for range 3 {
		if b, _ := l.next(); b == nil {
			t.Fatal("the lane has no batch")
		}
	}

	for i, b := range l.batches[:cap(l.batches)] {
		if b != nil {
			t.Errorf("the lane still refers to batch %d", i)
		}
	}
}

func TestEachOverloadHalvesTheRequestsAtOnce(t *testing.T) {
	l := NewLimiter(8)
	for _, want := range []int{4, 2, 1, 1} {
		if err := l.Acquire(t.Context()); err != nil {
			t.Fatal(err)
		}
		l.Release(true)

		if got := l.Limit(); got != want {
			t.Fatalf("the limit is %d, want %d", got, want)
		}
	}
}
