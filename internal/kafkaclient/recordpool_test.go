package kafkaclient

import (
	"testing"

	"github.com/twmb/franz-go/pkg/kgo"
)

func TestPoolReturnsSlicesWithEnoughRoom(t *testing.T) {
	pool := &RecordPool{}
	for _, wanted := range []int{17, 1000, 1024, 1025, maxPooledRecords} {
		for _, putBack := range []int{wanted - 1, wanted, wanted + wanted/2} {
			pool.PutRecords(make([]kgo.Record, putBack))
			if got := cap(pool.GetRecords(wanted)); got < wanted {
				t.Errorf("after %d records were put back, %d were wanted and %d fit", putBack, wanted, got)
			}
		}
	}
}

func TestPoolDoesNotKeepSmallAndLargeSlices(t *testing.T) {
	pool := &RecordPool{}
	for _, n := range []int{0, 1, 8, maxPooledRecords + 1} {
		pool.PutRecords(make([]kgo.Record, n))
		if got := pool.GetRecords(n); got != nil {
			t.Errorf("%d records were wanted, and the pool returned %d", n, cap(got))
		}
	}
}
