package source

import (
	"errors"
	"testing"

	connectapi "github.com/penstockio/penstock/connect-api"
)

func TestErrorOfARowNamesTheNearestPosition(t *testing.T) {
	marks := []connectapi.Mark{
		{RowsBefore: 1, Partition: "p", Offset: "a"},
		{RowsBefore: 2, Transaction: connectapi.CommitMark},
		{RowsBefore: 3, Partition: "p", Offset: "b"},
	}

	for index, want := range []string{
		"ends at offset a", "ends 1 record(s) before offset b", "ends at offset b", "is number 1 after offset b",
	} {
		got := rowPlace{marks, index}.addTo(errors.New("bad"))
		if got.Error() != "bad; the record "+want+" of source partition p" {
			t.Errorf("row %d: got %q, want %q", index, got, want)
		}
	}
}

func TestAnOffsetIsShownWithoutTheConnectorsNotes(t *testing.T) {
	offset := connectapi.NewOffset("file", "log.1", "pos", int64(1<<60+1), "penstock", `{"at":"log.1"}`)

	if got, want := readableOffset(offset), `{"file":"log.1","pos":1152921504606846977}`; got != want {
		t.Errorf("got %s, want %s", got, want)
	}
}
