package tableread

import (
	"bytes"
	"math"
	"testing"

	connectapi "github.com/penstockio/penstock/connect-api"
	"github.com/penstockio/penstock/internal/pipeline/streamformat"
)

func TestStoredKeysSortLikeTheirIntegersAndKeepTheirOriginals(t *testing.T) {
	var last []byte
	for _, n := range []int64{math.MinInt64, -129, -1, 0, 63, 64, 255, 256, math.MaxInt64} {
		key := streamformat.Change{Row: connectapi.AppendInt(nil, n), Originals: []byte("original")}
		stored := (&Hasher{beginsWithInteger: true}).StoredKey(&key)

		deleted := DeleteOf(stored)
		if bytes.Compare(stored, last) <= 0 || !bytes.Equal(deleted.Row, key.Row) || string(deleted.Originals) != "original" {
			t.Errorf("%d is stored as %x after %x, and deleted as %+v", n, stored, last, deleted)
		}
		last = stored
	}
}
