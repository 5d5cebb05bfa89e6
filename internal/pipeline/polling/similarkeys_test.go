package polling

import (
	"testing"

	connectapi "github.com/penstockio/penstock/connect-api"
	"github.com/penstockio/penstock/internal/pipeline/source/tableread"
	"github.com/penstockio/penstock/internal/pipeline/streamformat"
)

func TestKeysThatACollationMayConfuseHaveOneFingerprint(t *testing.T) {
	fingerprint := newFingerprinter([]connectapi.Field{{Schema: connectapi.Int64Schema}, {Schema: connectapi.StringSchema}})
	of := func(n int64, text string) uint64 {
		key := streamformat.Change{Row: connectapi.AppendBytes(connectapi.AppendInt(nil, n), []byte(text))}
		return fingerprint(new(tableread.Hasher).StoredKey(&key))
	}

	for a, b := range map[string]string{"a": "A", "José": "jose", "x": "x  ", "Straße": "STRASSE", "Я": "я"} {
		if of(1, a) != of(1, b) || of(1, a) == of(2, b) {
			t.Errorf("%q and %q should match exactly if the other column does", a, b)
		}
	}
	for a, b := range map[string]string{"a": "b", "1-23": "12-3", "東": "西"} {
		if of(1, a) == of(1, b) {
			t.Errorf("%q and %q match", a, b)
		}
	}
}
