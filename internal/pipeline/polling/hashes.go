package polling

import (
	"encoding/json"
	"time"

	"github.com/penstockio/penstock/connect-api/sourcedb"
	"github.com/penstockio/penstock/internal/pipeline/keyhash"
	"github.com/penstockio/penstock/internal/pipeline/source"
	"github.com/penstockio/penstock/internal/pipeline/source/tableread"
	"github.com/penstockio/penstock/internal/pipeline/streamformat"
)

// progress is the note of a table in the store.
type progress struct {
	Version    string     `json:"version"` // of the feed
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

// content describes the rows that the targets have.
type content struct {
	tableread.Content
	IsInDoubt bool `json:"doubt,omitempty"`
}

func (p progress) saveIn(pass *keyhash.Pass) error {
	note, _ := json.Marshal(p) // texts and numbers always can be
	return ofStore(pass.SetNote(note))
}

// hasher makes the keys and the hashes of a table's rows.
type hasher struct {
	tableread.Hasher
	feed *source.Feed

	// These describe the last row.
	hashedRow
	key streamformat.Change
}

// hashedRow is a row with its entry in the store.
type hashedRow struct {
	row       streamformat.Change
	storedKey []byte
	hash      uint64
}

func newHasher(feed *source.Feed) *hasher {
	return &hasher{Hasher: tableread.NewHasher(feed.Definition), feed: feed}
}

// take hashes a row, and reports whether it has an entry in the store.
func (h *hasher) take(row *sourcedb.Row) (bool, error) {
	if isSent, err := h.feed.Project(row, &h.row, &h.key); !isSent || err != nil {
		return false, err
	}

	if h.hash = h.Hash(h.row.Row, h.row.Originals); h.HasKey() {
		h.storedKey = h.StoredKey(&h.key)
	}
	return h.HasKey(), nil
}
