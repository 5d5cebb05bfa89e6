package source

import (
	"context"
	"errors"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"
)

func TestOnlyAFewPortionsWaitForABrokerThatIsAway(t *testing.T) {
	producer, err := kgo.NewClient(kgo.SeedBrokers("127.0.0.1:1"), kgo.UnknownTopicRetries(-1))
	if err != nil {
		t.Fatal(err)
	}
	defer producer.Close()
	p := newPacer(newProducers(producer, nil))
	portion := func() *kgo.Record { return &kgo.Record{Topic: "t", Value: make([]byte, portionBytes)} }
	for range maxPortionsUnderWay {
		p.produce(t.Context(), portion(), func(*kgo.Record, error) {})
	}

	ctx, cancel := context.WithTimeout(t.Context(), 20*time.Millisecond)
	defer cancel()
	p.produce(ctx, portion(), func(_ *kgo.Record, produceErr error) { err = produceErr })

	if n := producer.BufferedProduceRecords(); n != maxPortionsUnderWay || !errors.Is(err, context.DeadlineExceeded) {
		t.Errorf("the producer has %d portions, and the last one ended with %v", n, err)
	}
}
