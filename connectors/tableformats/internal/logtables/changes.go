package logtables

import (
	"bytes"
	"hash/maphash"
	"slices"

	"github.com/penstockio/penstock/connectors/tableformats/internal/rows"
)

// Changes are rows to add, and keys whose rows are replaced or deleted. The zero value has none.
//
// A batch has hundreds of thousands. They take no allocation each, and have no pointers for the garbage collector to follow.
type Changes struct {
	list   []change
	chunks [][]byte // the keys and rows
	given  [][]bool // by column, for the changes that lack some

	keys     int
	keyRange keyRange

	// slots is a hash table with linear probing of indexes in list, plus one. Its size is a power of two. It is nil while
	// nothing was looked up and the keys ascend, as those of new rows do.
	slots []int32
}

// change is where a key and a row are.
type change struct {
	chunk, key, row, end uint32 // without a row, the key is deleted
	hash                 uint32 // of the key
	given                int32  // an index, plus one; 0 if the row has all values
}

var hashSeed = maphash.MakeSeed()

func hashOf(key rows.Row) uint32 { return uint32(maphash.Bytes(hashSeed, key)) }

// Grow makes room for some more changes.
func (c *Changes) Grow(count int) { c.list = slices.Grow(c.list, count) }

// Len returns the number of changes.
func (c *Changes) Len() int { return len(c.list) }

// Append adds a row without looking for another with its key. It does not keep the row.
func (c *Changes) Append(row rows.Row) {
	c.list = append(c.list, c.keep(nil, row))
}

// Upsert adds or replaces a row. Unless isGiven is nil, the columns for which it is false keep their values.
func (c *Changes) Upsert(key, row rows.Row, isGiven []bool) {
	if isGiven != nil {
		switch earlier := c.indexOf(key); {
		case earlier < 0:
		case c.rowAt(earlier) == nil:
			isGiven = nil
		default:
			row, isGiven = row.Complete(c.rowAt(earlier), isGiven), either(isGiven, c.givenAt(earlier))
		}
	}

	to := c.keep(key, row)
	if isGiven != nil {
		if len(c.given) == 0 || !slices.Equal(c.given[len(c.given)-1], isGiven) {
			c.given = append(c.given, isGiven)
		}
		to.given = int32(len(c.given))
	}
	c.set(key, to)
}

// either returns the columns that one of two changes gives.
func either(a, b []bool) (isGiven []bool) {
	for i := range b {
		isGiven = append(isGiven, a[i] || b[i])
	}
	return isGiven
}

// Delete deletes the row with a key, if there is one.
func (c *Changes) Delete(key rows.Row) { c.set(key, c.keep(key, nil)) }

func (c *Changes) keep(key, row rows.Row) change {
	const maxChunkBytes = 1 << 20
	last, size := len(c.chunks)-1, len(key)+len(row)
	if last < 0 || len(c.chunks[last])+size > cap(c.chunks[last]) {
		capacity := 0
		if last >= 0 {
			capacity = min(maxChunkBytes, 2*cap(c.chunks[last]))
		}
		last, c.chunks = last+1, append(c.chunks, make([]byte, 0, max(capacity, size)))
	}

	start := len(c.chunks[last])
	c.chunks[last] = append(append(c.chunks[last], key...), row...)
	return change{chunk: uint32(last), key: uint32(start), row: uint32(start + len(key)), end: uint32(start + size)}
}

func (c *Changes) keyAt(index int) rows.Row {
	at := &c.list[index]
	return c.chunks[at.chunk][at.key:at.row]
}

// rowAt returns nil for a delete.
func (c *Changes) rowAt(index int) rows.Row {
	at := &c.list[index]
	if at.row == at.end {
		return nil
	}
	return c.chunks[at.chunk][at.row:at.end:at.end]
}

func (c *Changes) givenAt(index int) []bool {
	if given := c.list[index].given; given > 0 {
		return c.given[given-1]
	}
	return nil
}

// rowOver returns the row with which a change replaces an older one, or nil.
func (c *Changes) rowOver(index int, older rows.Row) rows.Row {
	if isGiven := c.givenAt(index); isGiven != nil {
		return c.rowAt(index).Complete(older, isGiven)
	}
	return c.rowAt(index)
}

// indexOf returns the index of a key's change, or -1.
func (c *Changes) indexOf(key rows.Row) int {
	if c.slots == nil {
		c.rehash()
	}
	return int(*c.slotOf(key, hashOf(key))) - 1
}

// slotOf returns the slot that a key has, or the empty one that it would get.
func (c *Changes) slotOf(key rows.Row, hash uint32) *int32 {
	for at := hash; ; at++ {
		slot := &c.slots[at&uint32(len(c.slots)-1)]
		if index := int(*slot) - 1; index < 0 || c.list[index].hash == hash && bytes.Equal(c.keyAt(index), key) {
			return slot
		}
	}
}

func (c *Changes) set(key rows.Row, to change) {
	if !c.ascendsTo(key) {
		if 2*c.keys >= len(c.slots) {
			c.rehash()
		}

		to.hash = hashOf(key)
		slot := c.slotOf(key, to.hash)
		if *slot > 0 {
			c.list[*slot-1] = to
			return
		}
		*slot = int32(len(c.list) + 1)
	}

	c.list, c.keys = append(c.list, to), c.keys+1
	c.keyRange.add(key.Field(0))
}

// ascendsTo reports whether a key is known to be new without a hash table.
func (c *Changes) ascendsTo(key rows.Row) bool {
	if c.slots != nil || c.keys < len(c.list) {
		return false
	}
	return c.keys == 0 || bytes.Compare(key, c.keyAt(c.keys-1)) > 0
}

// rehash makes a hash table that has room for more keys.
func (c *Changes) rehash() {
	size := 16
	for size <= 2*cap(c.list) {
		size *= 2
	}

	c.slots = make([]int32, size)
	for i := range c.list {
		if key := c.keyAt(i); len(key) > 0 {
			c.list[i].hash = hashOf(key)
			*c.slotOf(key, c.list[i].hash) = int32(i + 1)
		}
	}
}

// AppendKey appends the fields of a row that have some indexes.
func AppendKey(dst, row rows.Row, indexes []int) rows.Row {
	for _, i := range indexes {
		dst = dst.Append(row.Field(i))
	}
	return dst
}
