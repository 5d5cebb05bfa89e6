package compat

import (
	"context"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/penstockio/penstock/internal/test/testenv"
)

// patience is how long a test waits for one step. Only a test that fails, or a very busy machine, needs it.
const patience = 5 * time.Minute

func newClient(t *testing.T, server *testenv.Penstock, options ...kgo.Opt) *kgo.Client {
	t.Helper()
	defaults := []kgo.Opt{kgo.SeedBrokers(server.Broker), kgo.FetchMaxWait(100 * time.Millisecond)}
	client, err := kgo.NewClient(append(defaults, options...)...)
	check(t, err)
	t.Cleanup(client.Close)
	return client
}

// readToEnd returns the records of some partitions up to their end offsets, without control records. Those of one
// partition are in order. The client must have the option KeepControlRecords if the topics have transactions.
func readToEnd(t *testing.T, client *kgo.Client, ends kadm.ListedOffsets) (records []*kgo.Record) {
	t.Helper()
	check(t, ends.Error())
	starts, unfinished := kadm.Offsets{}, 0
	ends.Each(func(end kadm.ListedOffset) {
		if end.Offset > 0 {
			starts.AddOffset(end.Topic, end.Partition, 0, -1)
			unfinished++
		}
	})
	client.AddConsumePartitions(starts.KOffsets())

	ctx, cancel := context.WithTimeout(t.Context(), patience)
	defer cancel()
	for unfinished > 0 {
		fetches := client.PollFetches(ctx)
		check(t, fetches.Err())
		for record := range fetches.RecordsAll() {
			if !record.Attrs.IsControl() {
				records = append(records, record)
			}
			if record.Offset == ends[record.Topic][record.Partition].Offset-1 {
				unfinished--
			}
		}
	}
	return records
}
