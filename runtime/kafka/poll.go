package kafka

import (
	"context"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/penstockio/penstock/internal/kafkaclient"
)

// Poll is PollRecords for the clients of this package, which must not be polled in another way. A limit of 0 is none.
func Poll(ctx context.Context, client *kgo.Client, maxRecords int) kgo.Fetches {
	if meter, isCharged := client.OptValue(kgo.WithDecompressor).(*fetchMeter); isCharged {
		meter.setPolling(true)
		defer meter.setPolling(false)
	}

	return kafkaclient.WithoutCuts(client.PollRecords(ctx, maxRecords))
}
