package versions

import (
	"slices"
	"strconv"
	"strings"

	"github.com/penstockio/penstock/connect-api/sourcedb"
	"github.com/penstockio/penstock/connect-api/tablestream"
	"github.com/penstockio/penstock/connectors/postgres/internal/server"
)

// Between two looks, a partition can be detached, attached with other bounds, written, and dropped. The targets then have rows
// outside the only bounds that a look has seen, and a resync of those bounds would leave them there. Such rows are stray.
//
// The WAL has none of those statements. But after each of them the server describes the partition again before its next change,
// and the task then reads the catalog. If that still shows the partition attached as the last look did, the change is within the
// known bounds. Otherwise the note says so, and the next resync covers all values that such a row can have.

// NoteWrite returns the note of a version after a transaction has written to a partition that the server has just described.
// isVisible says whether the catalog has seen that transaction.
func (c *Catalog) NoteWrite(v sourcedb.Version, partition, xid uint32, isVisible bool) string {
	note := NoteOf(v)
	if note.Partitions[partition] == "" { // no look has seen it, so no bounds are taken for granted
		if !c.mayHaveCreated(xid, partition) || slices.Contains(note.FilledAtBirth, partition) {
			return v.Note
		}
		note.FilledAtBirth = append(note.FilledAtBirth, partition)
		return note.String()
	}

	isWithinBounds := isVisible && c.hasStayedAttached(partition, note)
	for oid := range note.Partitions {
		if !c.hasStayedAttached(oid, note) && note.mayBeAncestor(oid, partition) {
			isWithinBounds = false
		}
	}
	if isWithinBounds {
		return v.Note
	}

	note.StrayWriter = xid // each such transaction changes the note, so that a look which has not seen it can't clear it
	return note.String()
}

// mayHaveCreated reports whether a transaction may have created a partition. It can then truncate that in place, which leaves no trace
// in the catalog or the stream. A subtransaction has a higher number than its transaction.
func (c *Catalog) mayHaveCreated(xid, partition uint32) bool {
	storage := c.Partitions[partition]
	if storage == nil {
		return true
	}
	attacher, err := strconv.ParseUint(storage.Attachment, 10, 32)
	return err != nil || int32(uint32(attacher)-xid) >= 0
}

// mayBeAncestor reports whether a partition may have had another one below it, which has then left the table with it.
func (n Note) mayBeAncestor(oid, of uint32) bool {
	if hasNoFile := strings.HasPrefix(n.Partitions[oid], "0 "); !hasNoFile {
		return false
	}
	outer, inner := n.BoundsOf(oid), n.BoundsOf(of)
	return outer.Column == "" || outer.Column != inner.Column || !inner.Values.Without(outer.Complement()).IsEmpty()
}

// hasStayedAttached reports whether a partition has not left its parent since a note.
func (c *Catalog) hasStayedAttached(oid uint32, before Note) bool {
	_, attachment, isKnown := strings.Cut(before.Partitions[oid], " ")
	return isKnown && c.Partitions[oid] != nil && c.Partitions[oid].Attachment == attachment
}

// strayRows returns where stray rows may be: at any value of a column that no partition has had to itself since a note. But a
// leaf that is published by itself is streamed while it is detached too, when it takes any row.
func (c *Catalog) strayRows(before Note, column string) *tablestream.Scope {
	if c.Leaves != nil || column == "" {
		return &tablestream.Scope{}
	}

	all := tablestream.Values{}.Complement()
	return &tablestream.Scope{Column: column, Values: c.valuesTakenBelow(c.Table, all, before, column).Complement()}
}

// valuesTakenBelow returns those values of a parent that have belonged to one of its leaves ever since a note. A default partition
// has none of these, since it gives values away to each new sibling.
func (c *Catalog) valuesTakenBelow(parent *server.Table, own tablestream.Values, before Note, column string) (taken tablestream.Values) {
	for _, partition := range partitionsOf(parent) {
		bound := c.Bounds[partition.OID]
		values, isKnown := valuesOf(bound)
		isExact := isKnown && !bound.IsComposite && c.idOf(bound.Column) == column
		if !isExact || !c.hasStayedAttached(partition.OID, before) {
			continue
		}

		if values = values.Without(own.Complement()); partition.IsPartitioned {
			values = c.valuesTakenBelow(partition, values, before, column)
		}
		taken = taken.Union(values)
	}
	return taken
}
