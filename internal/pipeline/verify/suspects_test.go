package verify

import (
	"slices"
	"strconv"
	"strings"
	"testing"

	"github.com/penstockio/penstock/connect-api/tablescan"
	"github.com/penstockio/penstock/internal/pipeline/requests/reads"
)

// rangeWithMissingRows returns a range whose target has none of the source's rows, and the keys of those in ascending order.
func rangeWithMissingRows(t *testing.T, rows int, padding string) (r *scannedRange, keys []tablescan.Tuple) {
	r = newScannedRange(tablescan.AllRows())
	t.Cleanup(r.close)

	for i := range rows {
		key := tablescan.TupleOf([]byte(strconv.Itoa(i)), []byte(padding))
		if err := r.source.add([]byte(key), 1); err != nil {
			t.Fatal(err)
		}
		keys = append(keys, key)
	}
	return r, keys
}

func keysOfBatches(t *testing.T, r *scannedRange) (keys []tablescan.Tuple) {
	err := r.forBatches(anySuspect, func(batch []suspect) error {
		if len(batch) > reads.MaxValues {
			t.Errorf("a batch has %d keys", len(batch))
		}
		keys = append(keys, keysOf(batch)...)
		return nil
	})
	if err != nil {
		t.Fatal(err)
	}
	return keys
}

func TestSuspectsAreRepairedInTheOrderOfTheirKeys(t *testing.T) {
	r, want := rangeWithMissingRows(t, 2*reads.MaxValues+1, "")

	first, second := keysOfBatches(t, r), keysOfBatches(t, r)

	if !slices.Equal(first, want) || !slices.Equal(second, want) {
		t.Errorf("two passes have given %d and %d keys, which are not the %d in their order", len(first), len(second), len(want))
	}
}

func TestSuspectsThatDoNotFitIntoMemoryAreSortedInGroups(t *testing.T) {
	const keyBytes = 4000
	r, want := rangeWithMissingRows(t, maxSortedBytes/keyBytes*3/2, strings.Repeat("x", keyBytes))

	got := keysOfBatches(t, r)

	groups := 1
	for i := 1; i < len(got); i++ {
		if got[i] < got[i-1] {
			groups++
		}
	}
	slices.Sort(got)
	if groups != 2 || r.suspects != nil || !slices.Equal(got, want) {
		t.Errorf("%d of %d keys came in %d groups, and the range keeps %d", len(got), len(want), groups, len(r.suspects))
	}
}
