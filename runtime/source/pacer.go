package source

import (
	"context"
	"runtime"

	"github.com/twmb/franz-go/pkg/kgo"
)

const (
	portionBytes        = 512 << 10
	maxPortionsUnderWay = 8
)

// pacer hands records to a producer in portions, of which only a few may wait for the broker.
//
// The producer's own limits for a batch and for its buffer are far higher, since they are also the limit for one record.
// Without the pacer, a fast source would fill batches of many megabytes. Those cost memory and CPU in the producer, the
// broker and every consumer.
type pacer struct {
	producers *producers
	bytes     int           // of the current portion
	underWay  chan struct{} // has an element for each portion whose last record is not acknowledged
}

func newPacer(producers *producers) *pacer {
	return &pacer{producers: producers, underWay: make(chan struct{}, maxPortionsUnderWay)}
}

// produce works like the producer's Produce.
func (p *pacer) produce(ctx context.Context, record *kgo.Record, onProduced func(*kgo.Record, error)) {
	producer := p.producers.of(record.Topic)
	if p.bytes += len(record.Key) + len(record.Value); p.bytes < portionBytes {
		producer.Produce(ctx, record, onProduced)
		return
	}

	p.bytes = 0
	select {
	case p.underWay <- struct{}{}:
	case <-ctx.Done():
		onProduced(record, ctx.Err())
		return
	}

	producer.Produce(ctx, record, func(record *kgo.Record, err error) {
		<-p.underWay
		onProduced(record, err)
	})
	p.stopLingering()
}

// stopLingering makes the producer send what it has collected. It does not wait for the broker.
func (p *pacer) stopLingering() {
	ended, cancel := context.WithCancel(context.Background())
	cancel()
	_ = p.producers.flush(ended)

	runtime.Gosched() // lets the producer take the records before more are added
}
