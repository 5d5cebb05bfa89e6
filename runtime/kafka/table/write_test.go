package table

import (
	"context"
	"errors"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/penstockio/penstock/internal/test/kafkatest"
	"github.com/penstockio/penstock/internal/test/testenv"
	"github.com/penstockio/penstock/internal/test/tier"
)

// TestAStoredWriteSucceedsWithoutAnotherAnswer has a broker that stores a row and then answers no more
// questions for offsets.
func TestAStoredWriteSucceedsWithoutAnotherAnswer(t *testing.T) {
	cluster, clients := kafkatest.NewCluster(t)
	var live rows
	table := openTable(t, clients, 1, live.apply)
	defer table.Close()
	cluster.ControlKey(int16(kmsg.ListOffsets), func(kmsg.Request) (kmsg.Response, error, bool) {
		cluster.KeepControl()
		return nil, errors.New("away"), true
	})

	ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
	defer cancel()
	if err := table.WriteApplied(ctx, Record{Key: []byte("k"), Value: []byte("v")}); err != nil {
		t.Fatal(err)
	}

	if got := live.get()["k"]; got != "v" {
		t.Fatalf("the row is %q", got)
	}
}

// TestWritesEndWithTheirContext has a broker that hangs, and one that is killed. Writes end in time, also
// those that wait for others. When the broker is back, new writes succeed, nothing of the interrupted writes
// appears after them, and the open table holds the same as its topic.
func TestWritesEndWithTheirContext(t *testing.T) {
	tier.In(t, tier.Full)
	broker := testenv.NewBroker(t)
	broker.Start(t)
	clients := kafkatest.NewClients(t, broker.Addr)
	ctx, cancel := context.WithTimeout(t.Context(), 2*time.Minute)
	defer cancel()

	var live rows
	table := openTable(t, clients, 1, live.apply)
	defer table.Close()
	writer, err := table.AcquireWriter(ctx, clients, "writer")
	if err != nil {
		t.Fatal(err)
	}
	defer func() { writer.Close() }()

	writeBoth := func(ctx context.Context, value string) error {
		return errors.Join(
			table.WriteApplied(ctx, Record{Key: []byte("shared"), Value: []byte(value)}),
			writer.WriteApplied(ctx, Record{Key: []byte("exclusive"), Value: []byte(value)}),
		)
	}

	for _, outage := range []struct {
		name       string
		begin, end func()
	}{
		{"hung", func() { broker.Hang(t) }, func() { broker.Continue(t) }},
		{"killed", broker.Kill, func() { broker.Start(t) }},
	} {
		if err := writeBoth(ctx, "before"); err != nil {
			t.Fatalf("%s: before: %v", outage.name, err)
		}

		outage.begin()
		began := time.Now()
		var wg sync.WaitGroup
		interrupted := func(write func(context.Context, ...Record) error, key string) {
			ctx, cancel := context.WithTimeout(t.Context(), time.Second)
			defer cancel()
			err := write(ctx, Record{Key: []byte(key), Value: []byte("interrupted")})
			if !errors.Is(err, context.DeadlineExceeded) || !strings.Contains(err.Error(), "topic tab") {
				t.Errorf("%s: a write that is not answered: %v", outage.name, err)
			}
		}
		for range 2 { // one is sent, the other waits for it
			wg.Go(func() { interrupted(table.WriteApplied, "shared") })
			wg.Go(func() { interrupted(writer.WriteApplied, "exclusive") })
		}
		wg.Wait()
		if took := time.Since(began); took > 20*time.Second {
			t.Errorf("%s: writes that had a second ended after %v", outage.name, took)
		}

		outage.end()
		writer.Close()
		if writer, err = table.AcquireWriter(ctx, clients, "writer"); err != nil {
			t.Fatalf("%s: acquiring the writer again: %v", outage.name, err)
		}
		if err := writeBoth(ctx, "after"); err != nil {
			t.Fatalf("%s: after: %v", outage.name, err)
		}

		var reopened rows
		openTable(t, clients, 1, reopened.apply).Close()
		for _, got := range []map[string]string{live.get(), reopened.get()} {
			if got["shared"] != "after" || got["exclusive"] != "after" {
				t.Errorf("%s: the table holds %v", outage.name, got)
			}
		}
	}
}
