package streamformat

import (
	"encoding/binary"

	connectapi "github.com/penstockio/penstock/connect-api"
)

// MinUnchangedBytes is the size from which a source names a value in [Change.Unchanged].
const MinUnchangedBytes = 1 << 10

// UnchangedColumns has the [Change.Unchanged] of some changes, in the order of their positions. It is part of a record's
// header. It may also have entries for the changes of other records.
type UnchangedColumns []byte

// Append adds the entry for a change, if that has unchanged columns.
func (u UnchangedColumns) Append(c *Change) UnchangedColumns {
	if len(c.Unchanged) == 0 {
		return u
	}

	for _, n := range c.Position {
		u = binary.AppendUvarint(u, n)
	}
	u = binary.AppendUvarint(u, uint64(len(c.Unchanged)))
	for _, column := range c.Unchanged {
		u = binary.AppendUvarint(u, uint64(column))
	}
	return u
}

// take sets the unchanged columns of a change, and removes all entries up to its position. A change whose entry is damaged
// gets none, so that its whole row is written.
func (u *UnchangedColumns) take(c *Change, columnCount int) {
	for in := connectapi.NewReader(*u); in.Len() > 0; {
		order := Position{in.Uvarint(), in.Uvarint(), in.Uvarint()}.Compare(c.Position)
		if order > 0 {
			break
		}

		c.Unchanged = c.Unchanged[:0]
		for count := in.Uvarint(); count > 0 && in.Err() == nil; count-- {
			if column := in.Uvarint(); column < uint64(columnCount) {
				c.Unchanged = append(c.Unchanged, int(column))
			}
		}
		if in.Err() != nil {
			*u = nil
			break
		}

		*u = in.Rest()
		if order == 0 {
			return
		}
	}
	c.Unchanged = c.Unchanged[:0]
}
