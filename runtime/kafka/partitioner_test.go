package kafka

import (
	"slices"
	"testing"

	"github.com/twmb/franz-go/pkg/kgo"
)

func TestRecordsWithoutAKeyGoToAllPartitionsInLongRuns(t *testing.T) {
	const partitions, records = 3, 400
	p := newPartitioner().ForTopic("t")

	var chosen []int
	for range records {
		chosen = append(chosen, p.Partition(&kgo.Record{Partition: ByKey, Value: make([]byte, 1000)}, partitions))
	}

	runs := slices.Compact(chosen)
	if used := slices.Compact(slices.Sorted(slices.Values(runs))); len(runs) > 7 || len(used) != partitions {
		t.Errorf("the records went to the partitions %v", runs)
	}
}
