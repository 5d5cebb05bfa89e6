package batch

import (
	"bytes"
	"testing"
)

func TestEncodeWritesWhatBuilderDoes(t *testing.T) {
	const now = 1_700_000_000_000
	var records []Record
	var builder Builder
	for _, size := range []int{0, 1, 63, 64, 8191, 8192, 1 << 20} { // the lengths of varints change there
		value := make([]byte, size)
		records = append(records,
			Record{Time: now, Value: value},
			Record{Time: now, Key: value, Headers: []Header{{"null", nil}, {string(value), value}}})
	}
	for _, r := range records {
		builder.Add(r)
	}
	want, err := builder.Build()
	if err != nil {
		t.Fatal(err)
	}
	want.SetAppendTime(now)

	if got := Encode(bytes.Repeat([]byte{0xaa}, 100), now, records...); !bytes.Equal(got, want) {
		t.Errorf("the batch begins with %x, want %x", got[:100], want[:100])
	}
}
