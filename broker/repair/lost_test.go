package repair

import (
	"slices"
	"testing"

	"github.com/penstockio/penstock/broker/internal/store/relocation"
)

func TestReplacedOffsetsAreNotLost(t *testing.T) {
	lost := []LostRange{{1, 10, 20}, {1, 30, 31}, {2, 0, 5}, {3, 0, 9}}
	replaced := []relocation.OffsetRange{
		{Queue: 1, First: 0, Last: 11},
		{Queue: 1, First: 14, Last: 15},
		{Queue: 1, First: 30, Last: 40},
		{Queue: 2, First: 3, Last: 9},
	}

	got := subtract(lost, replaced)

	want := []LostRange{{1, 12, 14}, {1, 16, 20}, {2, 0, 3}, {3, 0, 9}}
	if !slices.Equal(got, want) {
		t.Fatalf("lost are %v, want %v", got, want)
	}
}
