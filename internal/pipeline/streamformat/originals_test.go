package streamformat_test

import (
	"encoding/hex"
	"fmt"
	"os"
	"slices"
	"strings"
	"testing"

	connectapi "github.com/penstockio/penstock/connect-api"
	"github.com/penstockio/penstock/connect-api/tablestream"
	"github.com/penstockio/penstock/internal/pipeline/streamformat"
)

func recordsWithOriginals(t *testing.T, o tablestream.Original) []streamformat.Record {
	originals := tablestream.Originals(nil).Append(o)
	changes := streamformat.AppendChange(nil, &streamformat.Change{Op: streamformat.Update, Row: row(1, "a"), Originals: originals})
	changes = streamformat.AppendChange(changes, &streamformat.Change{Op: streamformat.Update, Row: row(2, "b")})
	block := slices.Concat(connectapi.AppendBytes(row(1, "a"), originals), connectapi.AppendBytes(row(2, "b"), nil))

	return []streamformat.Record{
		{Header: streamformat.Header{Kind: streamformat.Changes, HasOriginals: true}, Definition: definition(t), Data: changes},
		{Header: streamformat.Header{Kind: streamformat.Block, Generation: 7, Rows: 2, HasOriginals: true}, Definition: definition(t), Data: block},
	}
}

func TestStoredOriginalsAreRead(t *testing.T) {
	const path = "testdata/records-v2.hex"
	original := tablestream.Original{Column: 1, Form: tablestream.MySQLText + "cp932", Loss: tablestream.LossOfText, Data: []byte{0x87}}

	text, err := os.ReadFile(path)
	lines := strings.Fields(string(text))
	if err != nil || len(lines) != 2 {
		t.Fatalf("%s has %d records: %v", path, len(lines), err)
	}

	for _, record := range recordsWithOriginals(t, original) {
		lines = append(lines, hex.EncodeToString(record.Append(nil)))
	}

	want := fmt.Sprint(row(1, "a"), []tablestream.Original{original}, row(2, "b"), []tablestream.Original(nil))
	for _, line := range lines {
		value, _ := hex.DecodeString(line)
		record, err := streamformat.Decode(value, nil)
		if err != nil {
			t.Fatal(err)
		}

		var got []any
		for c, err := range record.All() {
			if err != nil {
				t.Fatal(err)
			}
			got = append(got, c.Row, slices.Collect(c.Originals.All()))
		}
		if fmt.Sprint(got...) != want {
			t.Errorf("a record of the kind %s has %v, want %s", record.Kind, got, want)
		}
	}
}

func TestAnOriginalOfNoColumnIsRefused(t *testing.T) {
	for _, record := range recordsWithOriginals(t, tablestream.Original{Column: 2}) {
		for _, err := range record.All() {
			if err == nil {
				t.Errorf("a record of the kind %s is read", record.Kind)
			}
			break
		}
	}
}
