package source

import (
	"bytes"
	"testing"

	"github.com/twmb/franz-go/pkg/kgo"
)

func TestEmptyValuesDoNotBecomeTombstones(t *testing.T) {
	memory := &recordMemory{rowsLeft: 1}

	if memory.keep([]byte{}) == nil || memory.keep(nil) != nil {
		t.Error("an empty value and null were mixed up")
	}
}

func TestRecordsKeepTheirContentWhileOtherBatchesAreReleased(t *testing.T) {
	content := func(batch, i int) []byte { return bytes.Repeat([]byte{byte(batch + i)}, i*37%20_000) }
	fill := func(batch, count int) (*recordMemory, []*kgo.Record) {
		memory := &recordMemory{rowsLeft: count}
		records := make([]*kgo.Record, count)
		for i := range records {
			r := memory.newRecord()
			if r.Value != nil || len(r.Headers) > 0 {
				t.Fatalf("a new record is not empty: %+v", r)
			}
			r.Value = memory.keep(content(batch, i))
			r.Headers = append(r.Headers, kgo.RecordHeader{Value: r.Value})
			records[i] = r
		}
		return memory, records
	}

	for _, count := range []int{1, 40, 6000} { // the last one needs more than maxChunks
		released, _ := fill(0, count)
		waiting, records := fill(1, count)
		released.release()
		fill(2, count)

		for i, r := range records {
			if !bytes.Equal(r.Value, content(1, i)) || !bytes.Equal(r.Headers[0].Value, r.Value) {
				t.Fatalf("record %d of %d was overwritten", i, count)
			}
		}
		if len(waiting.byteChunks) > maxChunks {
			t.Errorf("a batch holds %d chunks", len(waiting.byteChunks))
		}
	}
}
