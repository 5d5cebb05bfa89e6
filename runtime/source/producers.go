package source

import (
	"context"
	"sync"

	"github.com/twmb/franz-go/pkg/kgo"
)

// For each new topic, a producer copies its map of topics and fetches the metadata of all of them. With 10,000 topics that would
// take most of a minute after each start. So a task spreads its topics over several producers. A topic keeps its producer, and
// Kafka has no order among topics anyway. The plugin's credit and the pacer bound what all producers hold together.
const topicsPerProducer, maxProducers = 1000, 20

// producers are those of an at-least-once task. Only buffered may be called from another goroutine than the one that produces.
type producers struct {
	create  func() (*kgo.Client, error) // nil: there is only the first
	byTopic map[string]*kgo.Client

	mu  sync.Mutex
	all []*kgo.Client // the first belongs to the task's caller
}

func newProducers(first *kgo.Client, create func() (*kgo.Client, error)) *producers {
	return &producers{create: create, byTopic: map[string]*kgo.Client{}, all: []*kgo.Client{first}}
}

// of returns the producer of a topic.
func (p *producers) of(topic string) *kgo.Client {
	if producer := p.byTopic[topic]; producer != nil {
		return producer
	}

	index := len(p.byTopic) / topicsPerProducer % maxProducers
	if index >= len(p.all) && p.create != nil {
		if producer, err := p.create(); err == nil { // after an error the topic shares the last producer
			p.mu.Lock()
			p.all = append(p.all, producer)
			p.mu.Unlock()
		}
	}

	p.byTopic[topic] = p.all[min(index, len(p.all)-1)]
	return p.byTopic[topic]
}

// flush waits until the brokers have acknowledged all records.
func (p *producers) flush(ctx context.Context) (err error) {
	for _, producer := range p.all {
		if failure := producer.Flush(ctx); failure != nil {
			err = failure
		}
	}
	return err
}

// buffered returns about how many bytes the records take that are not acknowledged yet.
func (p *producers) buffered() (bytes int64) {
	p.mu.Lock()
	defer p.mu.Unlock()

	for _, producer := range p.all {
		bytes += bufferedIn(producer)
	}
	return bytes
}

func bufferedIn(producer *kgo.Client) int64 {
	return producer.BufferedProduceBytes() + recordSize*producer.BufferedProduceRecords()
}

// close closes the producers that were created.
func (p *producers) close() {
	for _, producer := range p.all[1:] {
		producer.Close()
	}
}
