package broker

import (
	"context"
	"fmt"
	"math/rand/v2"
	"runtime"
	"sync/atomic"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/penstockio/penstock/internal/test/testenv"
	"github.com/penstockio/penstock/internal/test/tier"
)

const copyPartitions = 3

// Records are copied from one topic to another in transactions, which also commit the offsets, while the
// broker is killed again and again. In the end each record must have been copied once, in order.
func TestExactlyOnceThroughKills(t *testing.T) {
	tier.In(t, tier.Full)
	const records, kills = 3000, 6
	runtime.LockOSThread()
	defer runtime.UnlockOSThread()
	dir := t.TempDir()
	p := startProcess(t, dir, reservedAddr())
	defer func() { p.kill() }()
	c := &transactionalCopier{addr: p.addr, records: records}
	c.createTopics(t)

	ctx, cancel := context.WithTimeout(t.Context(), 3*time.Minute)
	defer cancel()
	copied := make(chan error, 1)
	go func() { copied <- c.copy(ctx) }()
	for range kills {
		enough := min(c.committed.Load()+int64(50+rand.IntN(records/kills-100)), records)
		testenv.Eventually(t, 3*time.Minute, "more records are copied", func() bool { return c.committed.Load() >= enough })
		p.kill()
		p = startProcess(t, dir, c.addr)
	}
	if err := <-copied; err != nil {
		t.Fatal(err)
	}
	t.Logf("%d transactions were begun, %d of them not committed", c.begun.Load(), c.notCommitted.Load())

	c.checkNoOpenTransactions(t)
	c.checkCopies(ctx, t)
}

// transactionalCopier copies the records of the topic "from" to the topic "to".
type transactionalCopier struct {
	addr         string
	records      int64
	committed    atomic.Int64 // records
	begun        atomic.Int64 // transactions
	notCommitted atomic.Int64
}

func (c *transactionalCopier) options(opts ...kgo.Opt) []kgo.Opt {
	return append([]kgo.Opt{
		kgo.SeedBrokers(c.addr),
		kgo.RetryBackoffFn(func(int) time.Duration { return 20 * time.Millisecond }),
		kgo.MetadataMinAge(20 * time.Millisecond),
		kgo.AlwaysRetryEOF(),
	}, opts...)
}

func (c *transactionalCopier) newClient(t *testing.T, opts ...kgo.Opt) *kgo.Client {
	t.Helper()
	client, err := kgo.NewClient(c.options(opts...)...)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(client.Close)
	return client
}

// createTopics creates both topics and produces the records to copy. Each partition has its own key, and
// ascending numbers.
func (c *transactionalCopier) createTopics(t *testing.T) {
	t.Helper()
	client := c.newClient(t)
	defer client.Close()
	for _, topic := range []string{"from", "to"} {
		if _, err := kadm.NewClient(client).CreateTopic(t.Context(), copyPartitions, 1, nil, topic); err != nil {
			t.Fatal(err)
		}
	}
	for i := range c.records {
		record := &kgo.Record{Topic: "from", Key: fmt.Append(nil, i%copyPartitions), Value: fmt.Append(nil, i)}
		client.Produce(t.Context(), record, func(_ *kgo.Record, err error) {
			if err != nil {
				t.Error(err)
			}
		})
	}
	if err := client.Flush(t.Context()); err != nil {
		t.Fatal(err)
	}
}

// copy copies until all records are committed. After an error it begins a new session.
func (c *transactionalCopier) copy(ctx context.Context) error {
	for c.committed.Load() < c.records && ctx.Err() == nil {
		session, err := kgo.NewGroupTransactSession(c.options(
			kgo.TransactionalID("copier"),
			kgo.ConsumerGroup("copiers"),
			kgo.ConsumeTopics("from"),
			kgo.DefaultProduceTopic("to"),
			kgo.FetchIsolationLevel(kgo.ReadCommitted()),
			kgo.ConsumeResetOffset(kgo.NewOffset().AtStart()),
			kgo.SessionTimeout(2*time.Second),
			kgo.HeartbeatInterval(200*time.Millisecond),
		)...)
		if err != nil {
			return err
		}

		// This aborts a transaction that an earlier session has left open. Its offsets would be unstable
		// until then, so there would be nothing to consume.
		_, _, err = session.Client().ProducerID(ctx)
		if err == nil {
			err = c.copyInSession(ctx, session)
		}
		session.Close()
		if ctx.Err() != nil {
			return fmt.Errorf("after %d records: %w: %w", c.committed.Load(), ctx.Err(), err)
		}
	}
	return ctx.Err()
}

// copyInSession copies until all records are committed or there is an error.
func (c *transactionalCopier) copyInSession(ctx context.Context, session *kgo.GroupTransactSession) error {
	for c.committed.Load() < c.records {
		polling, cancel := context.WithTimeout(ctx, time.Second)
		fetches := session.PollRecords(polling, 10)
		cancel()
		if err := ctx.Err(); err != nil {
			return err
		}
		if fetches.NumRecords() == 0 {
			c.countCommitted(ctx, session.Client())
			continue
		}
		if err := c.copyRecords(ctx, session, fetches); err != nil {
			return err
		}
	}
	return nil
}

// countCommitted sets committed to what the broker has. It can be more than was counted, because the response
// to a commit can get lost.
func (c *transactionalCopier) countCommitted(ctx context.Context, client *kgo.Client) {
	offsets, err := kadm.NewClient(client).FetchOffsets(ctx, "copiers")
	if err != nil {
		return
	}
	sum := int64(0)
	offsets.Each(func(o kadm.OffsetResponse) { sum += o.At })
	c.committed.Store(sum)
}

// copyRecords copies records in one transaction.
func (c *transactionalCopier) copyRecords(
	ctx context.Context, session *kgo.GroupTransactSession, fetches kgo.Fetches,
) error {
	if err := session.Begin(); err != nil {
		return err
	}
	c.begun.Add(1)

	var hasError atomic.Bool
	fetches.EachRecord(func(r *kgo.Record) {
		session.Produce(ctx, &kgo.Record{Key: r.Key, Value: r.Value}, func(_ *kgo.Record, err error) {
			if err != nil {
				hasError.Store(true)
			}
		})
	})
	if err := session.Client().Flush(ctx); err != nil {
		return err
	}

	isCommitted, err := session.End(ctx, kgo.TransactionEndTry(!hasError.Load()))
	if isCommitted {
		c.committed.Add(int64(fetches.NumRecords()))
	} else {
		c.notCommitted.Add(1)
	}
	return err
}

// checkNoOpenTransactions checks that consumers of committed records can read up to the end.
func (c *transactionalCopier) checkNoOpenTransactions(t *testing.T) {
	t.Helper()
	admin := kadm.NewClient(c.newClient(t))
	committed, err := admin.ListCommittedOffsets(t.Context(), "to")
	if err != nil {
		t.Fatal(err)
	}
	ends, err := admin.ListEndOffsets(t.Context(), "to")
	if err != nil {
		t.Fatal(err)
	}
	for partition := range int32(copyPartitions) {
		stable, _ := committed.Lookup("to", partition)
		end, _ := ends.Lookup("to", partition)
		if stable.Offset != end.Offset {
			t.Errorf("partition %d: a transaction is open at %d of %d", partition, stable.Offset, end.Offset)
		}
	}
}

// checkCopies checks that each record was copied once, in the order of its partition.
func (c *transactionalCopier) checkCopies(ctx context.Context, t *testing.T) {
	t.Helper()
	client := c.newClient(t,
		kgo.ConsumeTopics("to"),
		kgo.ConsumeResetOffset(kgo.NewOffset().AtStart()),
		kgo.FetchIsolationLevel(kgo.ReadCommitted()),
	)
	next := map[string]int{"0": 0, "1": 1, "2": 2} // the next number, by key
	for consumed := int64(0); consumed < c.records; {
		fetches := client.PollFetches(ctx)
		if err := fetches.Err(); err != nil {
			t.Fatalf("after %d records: %v", consumed, err)
		}
		for _, r := range fetches.Records() {
			consumed++
			key := string(r.Key)
			if want := fmt.Sprint(next[key]); string(r.Value) != want {
				t.Fatalf("key %s: record %s, want %s", key, r.Value, want)
			}
			next[key] += copyPartitions
		}
	}
}
