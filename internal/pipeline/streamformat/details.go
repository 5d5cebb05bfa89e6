package streamformat

import (
	"encoding/binary"

	connectapi "github.com/penstockio/penstock/connect-api"
)

// A replica only needs the new row of a change. A change event also has the old row, the transaction and the exact operation.
// These details are in the header of a record, which the sink of a replica ignores.

// FirstLoadReason is the reason of a table's first load. A source that sends details gives it only to the tables that it has
// found at its first start.
const FirstLoadReason = "the table is new"

// Detail is what a change event needs besides its [Change].
type Detail struct {
	Position Position // of the change

	// Op is the operation of the event. An update without a key is a delete and an insert, which both have Update here.
	Op Op

	Millis      int64  // when the change was committed
	Transaction []byte // its id in the source, or empty
	Before      []byte // the old row after the rules, or empty
}

// Details are encoded details, in the order of their positions. A record may lack some, and have those of other changes.
type Details []byte

// Append adds a detail.
func (d Details) Append(added *Detail) Details {
	for _, n := range added.Position {
		d = binary.AppendUvarint(d, n)
	}
	d = connectapi.AppendInt(append(d, byte(added.Op)), added.Millis)
	return connectapi.AppendBytes(connectapi.AppendBytes(d, added.Transaction), added.Before)
}

// Take returns the detail of the change at a position, and whether there is one. It removes all details up to that position.
func (d *Details) Take(at Position) (_ Detail, isFound bool) {
	for in := connectapi.NewReader(*d); in.Len() > 0; {
		next := Detail{Position: Position{in.Uvarint(), in.Uvarint(), in.Uvarint()}}
		next.Op, next.Millis, next.Transaction, next.Before = Op(in.Uvarint()), in.Int(), in.Bytes(), in.Bytes()
		if in.Err() != nil || next.Position.Compare(at) > 0 {
			break
		}
		if *d = in.Rest(); next.Position == at {
			return next, true
		}
	}
	return Detail{}, false
}
