package partitioner

import (
	"fmt"
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kgo"
)

func TestPartitionIsThatOfKafkaProducers(t *testing.T) {
	kafka := kgo.StickyKeyPartitioner(nil).ForTopic("orders")
	for i := range 200 {
		key := fmt.Append(nil, strings.Repeat("é", i%7), i)
		if got, want := Of(key, 1000), kafka.Partition(&kgo.Record{Key: key}, 1000); int(got) != want {
			t.Errorf("key %s goes to partition %d, want %d", key, got, want)
		}
	}
}
