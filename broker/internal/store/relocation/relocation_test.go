package relocation

import (
	"flag"
	"fmt"
	"os"
	"reflect"
	"slices"
	"strings"
	"testing"
)

var update = flag.Bool("update", false, "rewrite golden files")

func example() *Relocation {
	return &Relocation{
		Start:          4096,
		AsOf:           1 << 30,
		Replaced:       []OffsetRange{{7, 10, 20}, {8, 0, 5}},
		CompactedTo:    []QueueOffset{{7, 21}},
		DroppedMarkers: []QueueOffset{{7, 15}},
	}
}

func TestRecordsGolden(t *testing.T) {
	r := example()
	var got strings.Builder
	fmt.Fprintf(&got, "%-14s %x\n", "begin", r.EncodeBegin())
	fmt.Fprintf(&got, "%-14s %x\n", "commit", EncodeCommit(r.Start, 3))

	const path = "testdata/records.txt"
	if *update {
		if err := os.WriteFile(path, []byte(got.String()), 0o644); err != nil {
			t.Fatal(err)
		}
	}
	want, err := os.ReadFile(path)
	if err != nil || got.String() != string(want) {
		t.Fatalf("the format changed:\n%s\nwas:\n%s%v", got.String(), want, err)
	}

	decoded, err := DecodeBegin(r.EncodeBegin())
	if err != nil || !reflect.DeepEqual(decoded, r) {
		t.Fatalf("decoded %+v, want %+v: %v", decoded, r, err)
	}
	if number, batches, err := decodeCommit(EncodeCommit(r.Start, 3)); number != r.Start || batches != 3 || err != nil {
		t.Fatalf("decoded relocation %d with %d batches: %v", number, batches, err)
	}
}

func TestUnionMergesRangesThatOverlapOrTouch(t *testing.T) {
	got := Union([]OffsetRange{{2, 0, 5}, {1, 10, 20}, {1, 0, 3}, {1, 4, 8}, {1, 15, 30}})

	want := []OffsetRange{{1, 0, 8}, {1, 10, 30}, {2, 0, 5}}
	if !slices.Equal(got, want) {
		t.Fatalf("the union is %v, want %v", got, want)
	}
}

func FuzzRecords(f *testing.F) {
	f.Add(example().EncodeBegin())
	f.Add(EncodeCommit(4096, 3))
	f.Fuzz(func(t *testing.T, payload []byte) {
		if r, err := DecodeBegin(payload); err == nil {
			for _, x := range Union(r.Replaced) {
				if x.Last < x.First {
					t.Fatalf("the union has the range %+v", x)
				}
			}
			if again, err := DecodeBegin(r.EncodeBegin()); err != nil || !slices.Equal(again.Replaced, r.Replaced) {
				t.Fatalf("%+v became %+v: %v", r, again, err)
			}
		}
		_, _, _ = decodeCommit(payload)
	})
}
