package sink

import (
	"context"
	"encoding/binary"
	"errors"
	"fmt"
	"strconv"
	"testing"

	connectapi "github.com/penstockio/penstock/connect-api"
	"github.com/penstockio/penstock/connect-api/replica"
	"github.com/penstockio/penstock/connect-api/tablescan"
	"github.com/penstockio/penstock/connect-api/tablestream"
)

// longHistory has three rows for each of so many keys: a read, then a delete for every other key, and a new read for every third.
type longHistory int

func (keys longHistory) ScanScope(
	_ context.Context, _ *replica.Table, _ []replica.Column, _ *replica.Scope, emit func(*tablescan.Row) error,
) (err error) {
	var row tablescan.Row
	for id := 3*int(keys) - 1; id > 0 && err == nil; id-- {
		if round, key := id/int(keys), id%int(keys); key%(round+1) == 0 {
			row.Reset()
			for _, text := range []string{strconv.Itoa(id), "rdr"[round:][:1], strconv.Itoa(key)} {
				row.Add(append(row.Buffer(), text...))
			}
			err = emit(&row)
		}
	}
	return err
}

func TestVanishedKeysAreFoundBeyondWhatMemoryHolds(t *testing.T) {
	const keys = 180_000
	search := &vanishedKeySearch{
		Table: &replica.Table{Columns: []replica.Column{{}, {Role: replica.RoleID}, {Role: replica.RoleOp}}},
		Definition: &tablestream.Definition{
			Columns: []tablestream.Column{{Schema: tablestream.Schema{Schema: connectapi.Int64Schema}}},
			Key:     []int{0},
		},
		Scope:       &replica.Scope{Column: -1},
		LoadedAfter: 2*keys - 1,
		LastID:      3 * keys,
	}
	defer search.Close()

	found := 0
	err := errors.Join(search.Scan(t.Context(), longHistory(keys)), search.EachKey(func(encoded []byte) error {
		if key, _ := binary.Varint(encoded); key%2 == 0 || key%3 == 0 {
			return fmt.Errorf("the key %d has not vanished", key)
		}
		found++
		return nil
	}))

	if err != nil || found != keys/3 {
		t.Errorf("%d keys have vanished: %v", found, err)
	}
}
