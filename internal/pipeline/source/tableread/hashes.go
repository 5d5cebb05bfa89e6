package tableread

import (
	"encoding/binary"
	"encoding/json"
	"errors"

	"github.com/cespare/xxhash/v2"

	connectapi "github.com/penstockio/penstock/connect-api"
	"github.com/penstockio/penstock/connect-api/columns"
	"github.com/penstockio/penstock/connect-api/sourcedb"
	"github.com/penstockio/penstock/connect-api/tablestream"
	"github.com/penstockio/penstock/internal/pipeline/load"
	"github.com/penstockio/penstock/internal/pipeline/streamformat"
)

// Polling is the part of a [RangeSpec] for a polled table, whose readers also send the hashes of its rows.
type Polling struct {
	BlocksWriters bool `json:"blocks_writers,omitempty"` // a rate limit must not prolong a read
}

// DigestOf returns the value of Columns for a definition. That of a polled table differs, so that a reader of an earlier
// release refuses the spec instead of sending rows without hashes.
func (s *RangeSpec) DigestOf(d *tablestream.Definition) string {
	if s.Polling != nil {
		return "hashed " + DigestOfRows(d)
	}
	return DigestOfRows(d)
}

// Content is a digest of rows that does not depend on their order.
type Content struct {
	Rows int64  `json:"rows"`
	Sum  uint64 `json:"sum"`
}

// Hasher makes the stored keys and the hashes of a polled table's rows, for both its loads and its comparisons.
type Hasher struct {
	Content Content // of all rows so far, if the table has no key

	hasKey, beginsWithInteger bool
	joined, storedKey         []byte // reused
}

// NewHasher returns a hasher for the rows of a definition.
func NewHasher(d *tablestream.Definition) Hasher {
	if len(d.Key) == 0 {
		return Hasher{}
	}
	first := d.Columns[d.Key[0]].Schema
	isInteger := first.Type() == connectapi.TypeInt32 || first.Type() == connectapi.TypeInt64
	return Hasher{hasKey: true, beginsWithInteger: isInteger && !first.Optional()}
}

// HasKey reports whether the table has a key.
func (h *Hasher) HasKey() bool { return h.hasKey }

// Hash returns the hash of a replicated row.
func (h *Hasher) Hash(row []byte, originals tablestream.Originals) uint64 {
	if len(originals) > 0 {
		h.joined = append(append(h.joined[:0], row...), originals...)
		row = h.joined
	}

	hash := xxhash.Sum64(row)
	if !h.hasKey {
		h.Content = Content{h.Content.Rows + 1, h.Content.Sum + hash}
	}
	return hash
}

const orderBytes, hashBytes = 8, 8

// StoredKey returns a key as the store has it, which is valid until the next call. Encoded integers do not sort like
// their values, so it begins with the first one in a form that does. A read in the order of the key then reads the
// store from front to back.
func (h *Hasher) StoredKey(key *streamformat.Change) []byte {
	var order int64
	if h.beginsWithInteger {
		order, _ = binary.Varint(key.Row)
	}
	h.storedKey = binary.BigEndian.AppendUint64(h.storedKey[:0], uint64(order)^1<<63)
	h.storedKey = append(connectapi.AppendBytes(h.storedKey, key.Row), key.Originals...)
	return h.storedKey
}

// DeleteOf returns the change that deletes the row with a stored key.
func DeleteOf(stored []byte) streamformat.Change {
	in := connectapi.NewReader(stored[orderBytes:])
	key := in.Bytes()
	return streamformat.Change{Op: streamformat.Delete, Row: key, Originals: stored[len(stored)-in.Len():]}
}

// AppendEntry appends a row to the entries of [load.Hashes].
func AppendEntry(dst, storedKey []byte, hash uint64) []byte {
	return connectapi.AppendBytes(binary.BigEndian.AppendUint64(dst, hash), storedKey)
}

// EachEntry calls visit with the rows that AppendEntry has appended.
func EachEntry(entries []byte, visit func(storedKey []byte, hash uint64)) error {
	for len(entries) > 0 {
		in := connectapi.NewReader(entries[min(hashBytes, len(entries)):])
		key := in.Bytes()
		if in.Err() != nil || len(key) < orderBytes {
			return errors.New("the hashes of a range are malformed")
		}
		visit(key, binary.BigEndian.Uint64(entries))
		entries = in.Rest()
	}
	return nil
}

// rangeHasher hashes the rows that one source table has in a range. A nil hasher does nothing.
type rangeHasher struct {
	Hasher
	read   *rangeRead
	member *Member

	// These are reused.
	key streamformat.Change
	row []byte
}

// adapt removes from a request what a polled table can't use. Native rows can't be hashed, and only exact
// vectors have the bytes of encoded rows.
func (p *Polling) adapt(request *load.ReadRequest) {
	if p == nil {
		return
	}
	request.Offer.Native, request.Offer.Columns = tablestream.NativeFormat{}, request.Offer.Columns && request.Offer.Exact
	if p.BlocksWriters {
		request.RowsPerSecond = 0 // the scheduler pauses after the range
	}
}

// beginHashes is called before the first row of each source table.
func (r *rangeRead) beginHashes(m *rangeMember) {
	if r.spec.Polling != nil {
		r.hasher, r.out.Hashes.Table = &rangeHasher{Hasher: NewHasher(r.definition), read: r, member: &m.Member}, m.Name
		r.hashers = append(r.hashers, r.hasher)
	}
}

// endHashes follows the transaction of a complete read. Only a range without a key has several tables, so the entries
// that are left belong to the first one.
func (r *rangeRead) endHashes() error {
	for _, h := range r.hashers {
		summary, _ := json.Marshal(h.Content) // numbers always can be
		if err := r.out.EndHashes(h.member.Name, summary); err != nil {
			return err
		}
	}
	return nil
}

// addRow hashes the replicated row that was made of a source's row.
func (h *rangeHasher) addRow(source *sourcedb.Row, replicated []byte, originals tablestream.Originals) (err error) {
	if h == nil {
		return nil
	}

	if p := h.member.Projection; h.hasKey {
		h.key.Originals = h.read.settings.KeyOriginalsOf(h.key.Originals, p, source)
		if h.key.Row, err = p.AppendKey(h.key.Row[:0], source); err != nil {
			return err
		}
	}
	return h.add(h.Hash(replicated, originals))
}

// addColumns hashes the rows in exact vectors, which have no originals.
func (h *rangeHasher) addColumns(b *columns.Batch) (err error) {
	if h == nil {
		return nil
	}

	schemas, starts := h.member.Projection.Schemas(), make([]int, len(b.Vectors)+1)
	for row := range b.Rows {
		encoded := h.row[:0]
		for i, schema := range schemas {
			if encoded, err = b.Vectors[i].AppendFieldAt(encoded, row, schema); err != nil {
				return err
			}
			starts[i+1] = len(encoded)
		}

		h.row, h.key.Row, h.key.Originals = encoded, h.key.Row[:0], nil
		for _, i := range h.read.definition.Key {
			h.key.Row = append(h.key.Row, h.row[starts[i]:starts[i+1]]...)
		}
		if err := h.add(h.Hash(h.row, nil)); err != nil {
			return err
		}
	}
	return nil
}

func (h *rangeHasher) add(hash uint64) error {
	if !h.hasKey {
		return nil
	}
	out := h.read.out
	out.Hashes.Entries = AppendEntry(out.Hashes.Entries, h.StoredKey(&h.key), hash)
	return out.AddHash()
}
