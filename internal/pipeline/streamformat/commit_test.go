package streamformat_test

import (
	"encoding/hex"
	"os"
	"reflect"
	"strings"
	"testing"

	"github.com/penstockio/penstock/connect-api/tablestream"
	"github.com/penstockio/penstock/internal/pipeline/streamformat"
)

func TestAStoredCommitIsRead(t *testing.T) {
	const path = "testdata/commit-v1.hex"
	want := &streamformat.Commit{
		Number: 1_700_000_000_000_002, Previous: 41, Position: streamformat.Position{1, 1 << 63, 3}, Millis: 1_700_000_000_000,
		IsOpen: true, MayRepeat: true, HasStatements: true,
		Tables: []streamformat.CommittedTable{{Name: tablestream.Name{Namespace: "shop", Table: "orders"}, Position: streamformat.Position{1, 2, 3}}},
	}
	if *update {
		if err := os.WriteFile(path, append(hex.AppendEncode(nil, want.Append(nil)), '\n'), 0o644); err != nil {
			t.Fatal(err)
		}
	}

	text, err := os.ReadFile(path)
	if err != nil {
		t.Fatal(err)
	}
	value, _ := hex.DecodeString(strings.TrimSpace(string(text)))
	got, err := streamformat.DecodeCommit(value)

	if err != nil || !reflect.DeepEqual(got, want) || !streamformat.IsCommit(value) {
		t.Errorf("the commit is %+v, want %+v: %v", got, want, err)
	}
}

func TestACommitOfALaterVersionIsRefused(t *testing.T) {
	value := []byte("\x00PTC\x02{}")

	_, err := streamformat.DecodeCommit(value)

	if !streamformat.IsCommit(value) || err == nil || !strings.Contains(err.Error(), "Upgrade this plugin") {
		t.Errorf("the error is %v", err)
	}
}
