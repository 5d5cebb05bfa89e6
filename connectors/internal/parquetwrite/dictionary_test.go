package parquetwrite

import (
	"bytes"
	"math/rand/v2"
	"slices"
	"testing"
)

// The values have few letters, so many differ only in their last byte, or in the number of zeros at their end.
func TestADictionaryHasEachValueOnce(t *testing.T) {
	random, distinct := rand.New(rand.NewPCG(1, 0)), map[string]bool{}
	var values Values
	for range 20_000 {
		value := make([]byte, random.IntN(11))
		for i := range value {
			value[i] = 0xff * byte(random.IntN(2))
		}
		values.AppendBytes(value)
		distinct[string(value)] = true
	}
	values.Data = slices.Clip(values.Data)

	var d dictionary
	d.reset()
	got := d.valuesAt(d.appendIndexes(nil, &values))

	if !bytes.Equal(got.Data, values.Data) || !slices.Equal(got.Ends, values.Ends) {
		t.Error("the indexes refer to other values")
	}
	if d.entries.count() != len(distinct) {
		t.Errorf("the dictionary has %d entries, want %d", d.entries.count(), len(distinct))
	}
}
