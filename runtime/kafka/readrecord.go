package kafka

import (
	"context"
	"errors"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	connectapi "github.com/penstockio/penstock/connect-api"
	"github.com/penstockio/penstock/internal/wait"
)

// ErrRecordGone is returned for a record that retention or compaction has removed.
var ErrRecordGone = errors.New("it is no longer in its topic")

// ReadRecord reads one record with a client that connect makes. It tries until ctx ends.
func ReadRecord(
	ctx context.Context, connect func(...kgo.Opt) (*kgo.Client, error), origin connectapi.Origin,
) (*kgo.Record, error) {
	const retryPause = 10 * time.Millisecond

	client, err := connect(kgo.ConsumePartitions(map[string]map[int32]kgo.Offset{
		origin.Topic: {origin.Partition: kgo.NewOffset().At(origin.Offset)},
	}))
	if err != nil {
		return nil, err
	}
	defer client.Close()

	for {
		fetches := Poll(ctx, client, 1)
		if err := fetches.Err(); err != nil && (ctx.Err() != nil || !IsTransient(err)) {
			return nil, err
		}

		records := fetches.Records()
		if len(records) == 0 {
			wait.Sleep(ctx, retryPause)
			continue
		}
		if records[0].Offset != origin.Offset {
			return nil, ErrRecordGone
		}
		return records[0], nil
	}
}
