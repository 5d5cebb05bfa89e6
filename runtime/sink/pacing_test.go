package sink

import (
	"testing"

	"github.com/twmb/franz-go/pkg/kgo"
)

func TestOnlyATaskWithManyPartitionsAndFewRecordsPauses(t *testing.T) {
	fetched := func(bytes int) kgo.Fetches {
		partition := kgo.FetchPartition{Records: []*kgo.Record{{Value: make([]byte, bytes)}}}
		return kgo.Fetches{{Topics: []kgo.FetchTopic{{Partitions: []kgo.FetchPartition{partition}}}}}
	}

	fetchPause := (&Config{}).fetchPause
	few, backlog, trickle := fetchPause(10, fetched(1)), fetchPause(10_000, fetched(smallFetchBytes)), fetchPause(1<<20, fetched(1))

	if few != 0 || backlog != 0 || trickle != maxPause {
		t.Errorf("the pauses are %v with few partitions, %v with a backlog, and %v otherwise", few, backlog, trickle)
	}

	fetchPause = (&Config{CommitsSeldom: true}).fetchPause
	few, backlog, trickle = fetchPause(1, fetched(1)), fetchPause(500, fetched(smallFetchBytes)), fetchPause(500, fetched(1))
	if few != patientPausePerPartition || backlog != 0 || trickle != maxPatientPause {
		t.Errorf("before a lake, the pauses are %v with one partition, %v with a backlog, and %v otherwise", few, backlog, trickle)
	}
}
