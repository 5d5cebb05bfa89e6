package streamformat_test

import (
	"encoding/hex"
	"fmt"
	"os"
	"slices"
	"strings"
	"testing"

	"github.com/penstockio/penstock/internal/pipeline/streamformat"
)

func TestEachChangeGetsItsOwnUnchangedColumns(t *testing.T) {
	// The header has an entry for a change of an earlier record too, as after the source has split a record.
	var written streamformat.UnchangedColumns
	var data []byte
	for i, columns := range [][]int{{1}, nil, {0, 1}, nil, {1}} {
		c := &streamformat.Change{Op: streamformat.Update, Position: streamformat.Position{1, 2, uint64(i)}, Row: row(1, "a"), Unchanged: columns}
		if written = written.Append(c); i > 0 {
			data = streamformat.AppendChange(data, c)
		}
	}

	const stored = "\x01\x02\x00\x01\x01" + "\x01\x02\x02\x02\x00\x01" + "\x01\x02\x04\x01\x01"
	if string(written) != stored {
		t.Errorf("the header has %x, want %x", written, stored)
	}

	for name, c := range map[string]struct{ header, want string }{
		"whole":             {stored, "[][0 1][][1]"},
		"none":              {"", "[][][][]"},
		"cut off":           {stored[:10], "[][][][]"},
		"an unknown column": {"\x01\x02\x01\x01\x09", "[][][][]"},
	} {
		header := streamformat.Header{Kind: streamformat.Changes, Unchanged: []byte(c.header)}
		record, err := streamformat.Decode((&streamformat.Record{Header: header, Definition: definition(t), Data: data}).Append(nil), nil)
		if err != nil {
			t.Fatal(err)
		}

		var got string
		for change, err := range record.All() {
			if err != nil {
				t.Fatal(err)
			}
			got += fmt.Sprint(change.Unchanged)
		}
		if got != c.want {
			t.Errorf("%s: the changes have %s, want %s", name, got, c.want)
		}
	}
}

func TestStoredUnchangedColumnsAreRead(t *testing.T) {
	const path = "testdata/records-v1-unchanged.hex"

	text, err := os.ReadFile(path)
	if err != nil {
		t.Fatal(err)
	}
	value, _ := hex.DecodeString(strings.TrimSpace(string(text)))
	record, err := streamformat.Decode(value, nil)
	if err != nil {
		t.Fatal(err)
	}

	var unchanged []int
	for change, err := range record.All() {
		if err != nil || !slices.Equal(change.Row, row(1, "a")) {
			t.Fatalf("the change is %+v: %v", change, err)
		}
		unchanged = append(unchanged, change.Unchanged...)
	}
	if !slices.Equal(unchanged, []int{1}) {
		t.Errorf("the unchanged columns are %v", unchanged)
	}
}
