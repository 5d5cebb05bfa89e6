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

func TestOpenPartitionsPlaceKeysAsASmallerTopicWould(t *testing.T) {
	open := NewOpenPartitions(map[string]string{WritePartitionsSetting: "3"})
	smaller := kgo.StickyKeyPartitioner(nil).ForTopic("t")

	for key := range byte(100) {
		record := &kgo.Record{Key: []byte{key}, Partition: ByKey}
		open.Place(record)

		if want := smaller.Partition(record, 3); int(record.Partition) != want {
			t.Errorf("key %d is in partition %d, want %d", key, record.Partition, want)
		}
	}

	named := &kgo.Record{Partition: 7}
	if open.Place(named); named.Partition != 7 {
		t.Errorf("a record for partition 7 went to %d", named.Partition)
	}
}
