package source

import (
	"fmt"
	"testing"

	"github.com/twmb/franz-go/pkg/kgo"
)

func TestTopicsAreSpreadOverProducersAndKeepTheirs(t *testing.T) {
	create := func() (*kgo.Client, error) { return kgo.NewClient() } // it connects only when it is used
	first, err := create()
	if err != nil {
		t.Fatal(err)
	}
	defer first.Close()
	p := newProducers(first, create)
	defer p.close()

	topicsOf := map[*kgo.Client]int{}
	for i := range (maxProducers + 1) * topicsPerProducer {
		topicsOf[p.of(fmt.Sprint("topic", i))]++
	}

	if len(topicsOf) != maxProducers || topicsOf[first] != 2*topicsPerProducer || p.of("topic0") != first {
		t.Errorf("there are %d producers, and the first has %d topics", len(topicsOf), topicsOf[first])
	}
}
