package polling

import (
	"encoding/binary"
	"encoding/json"
	"time"

	"github.com/cespare/xxhash/v2"

	connectapi "github.com/penstockio/penstock/connect-api"
	"github.com/penstockio/penstock/connect-api/cdc"
	"github.com/penstockio/penstock/connect-api/internal/engine/source"
	"github.com/penstockio/penstock/connect-api/internal/engine/source/rules"
	"github.com/penstockio/penstock/connect-api/tablestream"
	"github.com/penstockio/penstock/internal/keyhash"
)

// progress is the note of a table in the store.
type progress struct {
	Version    string     `json:"version"` // of the feed; empty while the table is being loaded
	ComparedAt time.Time  `json:"compared_at"`
	Sequence   int64      `json:"sequence,omitempty"` // of the store, after the last comparison
	Mark       cursorMark `json:"cursor,omitzero"`
	Content    content    `json:"content,omitzero"` // of a table without a key

	// These are for the checks in cursorchecks.go.
	LookedBackAt time.Time `json:"looked_back_at,omitzero"`
	MissedAt     time.Time `json:"missed_at,omitzero"` // when the cursor last missed a row; zero while it works
}

// completeAsOf returns the start of the last round that has looked back, or has read all rows.
func (p progress) completeAsOf() time.Time {
	if p.LookedBackAt.After(p.ComparedAt) {
		return p.LookedBackAt
	}
	return p.ComparedAt
}

// content is a digest of rows that does not depend on their order.
type content struct {
	Rows      int64  `json:"rows"`
	Sum       uint64 `json:"sum"`
	IsInDoubt bool   `json:"doubt,omitempty"`
}

func (t *task) progressOf(id cdc.TableID) (p progress) {
	_ = json.Unmarshal(t.store.Note(storeName(id)), &p) // without a note, the table is resynced
	return p
}

func (p progress) saveIn(pass *keyhash.Pass) error {
	note, _ := json.Marshal(p) // texts and numbers always can be
	return ofStore(pass.SetNote(note))
}

// hasher makes the keys and the hashes of a table's rows.
type hasher struct {
	feed     *source.Feed
	firstKey *connectapi.Schema // nil if the table has no key
	content  content            // of all rows so far

	// These describe the last row.
	hashedRow
	key tablestream.Change
}

// hashedRow is a row with its entry in the store.
type hashedRow struct {
	row       tablestream.Change
	storedKey []byte
	hash      uint64
}

func newHasher(feed *source.Feed) *hasher {
	h := &hasher{feed: feed}
	if len(feed.Definition.Key) > 0 {
		h.firstKey = feed.Definition.KeySchema().Fields()[0].Schema
	}
	return h
}

func (h *hasher) hasKey() bool { return h.firstKey != nil }

// take hashes a row, and reports whether it has an entry in the store.
func (h *hasher) take(row *cdc.Row) (bool, error) {
	if isSent, err := h.feed.Project((*rules.Row)(row), &h.row, &h.key); !isSent || err != nil {
		return false, err
	}

	h.hash = xxhash.Sum64(append(h.row.Row, h.row.Originals...))
	if !h.hasKey() {
		h.content.Rows, h.content.Sum = h.content.Rows+1, h.content.Sum+h.hash
		return false, nil
	}
	h.storedKey = appendStoredKey(h.storedKey[:0], h.firstKey, &h.key)
	return true, nil
}

const orderBytes = 8

// appendStoredKey encodes a key for the store. Encoded integers do not sort like their values, so a key begins with the first
// one in a form that does. A read in the order of the key then reads the store from front to back.
func appendStoredKey(dst []byte, first *connectapi.Schema, key *tablestream.Change) []byte {
	var order int64
	if isInteger(first) && !first.Optional() {
		order, _ = binary.Varint(key.Row)
	}
	dst = binary.BigEndian.AppendUint64(dst, uint64(order)^1<<63)
	return append(connectapi.AppendBytes(dst, key.Row), key.Originals...)
}

func isInteger(s *connectapi.Schema) bool {
	return s.Type() == connectapi.TypeInt32 || s.Type() == connectapi.TypeInt64
}

// deleteOf returns the change that deletes the row with a stored key.
func deleteOf(stored []byte) tablestream.Change {
	in := connectapi.NewReader(stored[orderBytes:])
	key := in.Bytes()
	return tablestream.Change{Op: tablestream.Delete, Row: key, Originals: stored[len(stored)-in.Len():]}
}
