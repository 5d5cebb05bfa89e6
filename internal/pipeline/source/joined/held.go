package joined

import (
	"maps"
	"slices"

	"github.com/penstockio/penstock/connect-api/sourcedb"
	"github.com/penstockio/penstock/connect-api/tablestream"
	"github.com/penstockio/penstock/internal/pipeline/source/documents"
	"github.com/penstockio/penstock/internal/pipeline/source/rules"
)

// After an edit, documents follow no changes until a snapshot has defined their tables. Their load makes up for that. But a search
// index serves its old documents during the load, and would lack those changes for as long as that takes. So they are held in
// memory, and followed as soon as that is possible. No target depends on this, so whatever does not fit is dropped.

const maxHeldBytes = 16 << 20

// heldChanges are those that documents could not follow yet.
type heldChanges struct {
	changes []documents.Change
	bytes   int
	columns map[tablestream.Name]string // a digest for each table of the changes
}

// hold keeps a change for documents that targets may have.
func (s *Set) hold(d *Document, c documents.Change) {
	const changeOverhead = 256
	h := &d.held
	if !d.wasSent || d.IsHalted() || h.bytes > maxHeldBytes || !d.Spec.Uses(c.Table) {
		return
	}
	if h.columns[c.Table] == "" {
		s.reviewHeld(d)
	}

	clone := func(r *sourcedb.Row) *sourcedb.Row {
		if r == nil {
			return nil
		}
		h.bytes += len(r.Data) + 8*len(r.Ends) + len(r.Originals)
		return &sourcedb.Row{
			Data:        slices.Clone(r.Data),
			Ends:        slices.Clone(r.Ends),
			Unavailable: slices.Clone(r.Unavailable),
			Originals:   slices.Clone(r.Originals),
		}
	}
	c.Before, c.After = clone(c.Before), clone(c.After)
	h.changes, h.bytes = append(h.changes, c), h.bytes+changeOverhead
}

// reviewHeld notes the columns that the tables have now, and drops the changes of those that have had others.
func (s *Set) reviewHeld(d *Document) {
	columns := map[tablestream.Name]string{}
	for _, m := range s.Host.Members(d.Spec) {
		columns[m.Table.Name] = rules.Digest(m.Table.Columns)
	}

	if h := &d.held; !maps.Equal(h.columns, columns) {
		h.changes = slices.DeleteFunc(h.changes, func(c documents.Change) bool { return h.columns[c.Table] != columns[c.Table] })
		h.columns = columns
	}
}

// releaseHeld queues the held changes of documents that follow again.
func (s *Set) releaseHeld(d *Document) {
	if d.held.columns == nil || !d.isFollowing() {
		return
	}

	s.reviewHeld(d)
	for _, c := range d.held.changes {
		_ = d.Queue.Note(c) // the load covers a change that can't be followed
	}
	d.held = heldChanges{}
}
