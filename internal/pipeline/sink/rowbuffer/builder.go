package rowbuffer

import (
	"slices"
	"strings"

	connectapi "github.com/penstockio/penstock/connect-api"
	"github.com/penstockio/penstock/connect-api/replica"
	"github.com/penstockio/penstock/connect-api/table"
	"github.com/penstockio/penstock/connect-api/tablestream"
	"github.com/penstockio/penstock/internal/pipeline/sink/tablestate"
	"github.com/penstockio/penstock/internal/pipeline/streamformat"
)

// Builder adds the records of a table stream to a buffer, as the rows that the table's mode makes of them.
type Builder struct {
	State   *tablestate.State // the builder moves its position, and counts rows and their numbers in it
	Encoder *Encoder
	Buffer  *Buffer
	Hidden  []int // the columns whose values must not be written
	Losses  Losses

	NotesUnchanged bool // the batches get [replica.Batch.Unchanged]

	Takes func(*streamformat.Change) bool // nil: the table takes all changes

	Report func(connectapi.Condition) // is called for the deletes that are lost
}

// truncated is the value of the column with RoleOp after which all earlier rows are gone.
const truncated streamformat.Op = 't'

// AddBlock adds the rows of a load to a table's buffer. An error means that they are malformed, or can't be written.
func (rb *Builder) AddBlock(r *streamformat.Record) error {
	enc := rb.Encoder
	mayOverlap := (r.MayOverlap || rb.State.MayOverlap) && len(enc.Shape.SourceKey) > 0
	for in := connectapi.NewReader(r.Data); in.Len() > 0; {
		err := rb.readLoadedRow(&in, r.HasOriginals)
		if err != nil {
			return err
		}

		switch {
		case rb.State.Mode == replica.History:
			err = rb.addEvent(streamformat.Read, r.Millis, nil)
		case mayOverlap:
			err = rb.add(replica.Upsert, nil)
		default:
			rb.identify()
			err = rb.addNew()
		}
		if err != nil {
			return err
		}

		rb.State.Rows++
		if enc.headColumns > 0 && len(rb.Buffer.entries) == 0 {
			if err := rb.addUsualRows(&in); err != nil {
				return err
			}
		}
	}
	return nil
}

// readLoadedRow begins a row with the next one of a block.
func (rb *Builder) readLoadedRow(in *connectapi.Reader, hasOriginals bool) error {
	enc := rb.Encoder
	if !hasOriginals {
		enc.copyRow(in)
		return in.Err()
	}

	enc.readRow(in)
	originals, err := tablestream.ReadOriginals(in, len(enc.byID))
	if err != nil {
		return err
	}
	return rb.takeOriginals(originals)
}

// addUsualRows adds the next rows of a load, as long as none has a value that must be replaced. It copies each straight into the
// buffer, which takes a fraction of the time. The row before them must have been such a row too: they take the values of the
// columns that replicas add from it, except for their numbers.
func (rb *Builder) addUsualRows(in *connectapi.Reader) error {
	enc, b := rb.Encoder, rb.Buffer
	firstOfTail, id := enc.headColumns, enc.indexOf(replica.RoleID)
	if id == firstOfTail {
		firstOfTail++
	} else if id != none {
		return nil
	}
	tail, err := enc.appendFrom(nil, firstOfTail)
	if err != nil {
		return err
	}

	rest := in.Rest()
	for len(rest) > 0 {
		data, after, isUsual := enc.whole.Append(b.data, rest)
		if !isUsual {
			break
		}
		if id != none {
			rb.State.LastID++
			data = connectapi.AppendInt(data, rb.State.LastID)
		}

		b.data, rest = append(data, tail...), after
		b.addLoaded()
		rb.State.Rows++
	}
	in.Advance(in.Len() - len(rest))
	return nil
}

// AddChanges adds the changes of a record that the table does not have yet. Its errors are those of AddBlock.
func (rb *Builder) AddChanges(r *streamformat.Record) error {
	for c, err := range r.All() {
		if err != nil {
			return err
		}
		if c.Position.Compare(rb.State.Position) <= 0 {
			continue
		}

		rb.State.Position, rb.State.MayOverlap = c.Position, true
		if rb.Takes != nil && !rb.Takes(c) {
			rb.noteInvalidDates(c.Originals)
			continue
		}
		if len(rb.Hidden) > 0 {
			c.Unavailable = slices.Compact(slices.Sorted(slices.Values(slices.Concat(c.Unavailable, rb.Hidden))))
		}
		rb.Buffer.Changes++
		add := rb.addChange
		if enc := rb.State.Load; enc != nil && c.Position.Compare(enc.Snapshot) <= 0 {
			add = rb.addEarlyChange
		}
		if err := add(c, r.Millis); err != nil {
			return err
		}
	}
	return nil
}

// addEarlyChange adds a change that has come between the start of a load and the position at which a table without a key was read.
// The loaded rows have its effect already, so it belongs to the past rows before the load. In a history it gets one of the numbers
// that were left free before the load's truncation. In the mode soft_delete, the load has marked all such rows as deleted.
func (rb *Builder) addEarlyChange(c *streamformat.Change, millis int64) error {
	s := rb.State
	if s.Mode == replica.History {
		lastID := s.LastID
		s.LastID = s.Load.EarlyID
		err := rb.addChange(c, millis)
		s.EditLoad(func(enc *tablestate.RangeLoad) { enc.EarlyID = s.LastID })
		s.LastID = lastID
		return err
	}
	if c.Op == streamformat.Delete {
		return nil
	}

	if err := rb.readChange(c); err != nil {
		return err
	}
	rb.identify()
	from := len(rb.Buffer.data)
	err := rb.encode(true)
	if err == nil {
		rb.Buffer.add(replica.Append, from, nil)
	}
	return err
}

// readChange makes the row of a change the present one.
func (rb *Builder) readChange(c *streamformat.Change) error {
	enc, in := rb.Encoder, connectapi.NewReader(c.Row)
	switch {
	case len(enc.Shape.SourceKey) > 0 && c.Op == streamformat.Delete:
		enc.readKey(&in)
	case len(c.Unavailable) > 0, len(c.Originals) > 0:
		enc.readRow(&in)
	default:
		enc.copyRow(&in)
	}
	if len(c.Originals) > 0 && in.Err() == nil {
		if err := rb.takeOriginals(c.Originals); err != nil {
			return err
		}
	}
	for _, column := range c.Unavailable {
		enc.values[column] = connectapi.Value{}
	}
	return in.Err()
}

func (rb *Builder) addChange(c *streamformat.Change, millis int64) error {
	if err := rb.readChange(c); err != nil {
		return err
	}

	switch hasKey, isDelete := len(rb.Encoder.Shape.SourceKey) > 0, c.Op == streamformat.Delete; {
	case rb.State.Mode == replica.History:
		return rb.addEvent(c.Op, millis, c.Unavailable)
	case hasKey && isDelete:
		return rb.addDelete()
	case isDelete:
		return rb.deleteEqualRow()
	case !hasKey:
		hash := string(rb.identify())
		rb.Buffer.inserted[hash] = append(rb.Buffer.inserted[hash], rb.State.LastID)
		return rb.add(replica.Append, nil)
	case len(c.Unavailable) > 0:
		return rb.addPatch(c.Unavailable)
	case len(c.Unchanged) > 0 && rb.NotesUnchanged:
		return rb.addUpdate(slices.Clone(c.Unchanged))
	}
	return rb.add(replica.Upsert, nil)
}

// addUpdate adds the present row as an upsert in which some columns are unchanged.
func (rb *Builder) addUpdate(unchanged []int) error {
	from := len(rb.Buffer.data)
	err := rb.encode(false)
	if err == nil {
		rb.Buffer.addEntry(entry{op: replica.Upsert, from: from, to: len(rb.Buffer.data), unchanged: unchanged})
	}
	return err
}

// identify gives the present row an id and a hash, if its table has no key. It returns the hash.
func (rb *Builder) identify() (hash []byte) {
	if len(rb.Encoder.Shape.SourceKey) > 0 {
		return nil
	}

	rb.State.LastID++
	rb.Encoder.setInt(replica.RoleID, rb.State.LastID)

	// Some tables without a key have no column for hashes, such as those of a one-off copy.
	if rb.Encoder.indexOf(replica.RoleHash) == none {
		return nil
	}

	hash = rb.Encoder.hash()
	rb.Encoder.set(replica.RoleHash, hash)
	return hash
}

// encode appends the present row to the buffer's data.
func (rb *Builder) encode(isDeleted bool) (err error) {
	enc := rb.Encoder
	if rb.State.Mode == replica.SoftDelete {
		enc.set(replica.RoleDeleted, connectapi.AppendBool(nil, isDeleted))
		enc.setInt(replica.RoleGeneration, rb.State.Generation)
	}
	enc.set(replica.RoleSyncedAt, rb.Buffer.Stamp)
	if rb.Buffer.data, err = enc.appendRow(rb.Buffer.data); err != nil || len(enc.lost) == 0 {
		return err
	}
	return rb.settleLosses()
}

func (rb *Builder) add(op replica.Op, missing []int) error {
	from := len(rb.Buffer.data)
	err := rb.encode(false)
	if err == nil {
		rb.Buffer.add(op, from, missing)
	}
	return err
}

// addNew adds the present row as one whose key is new, and that no change in the buffer will name.
func (rb *Builder) addNew() error {
	if len(rb.Buffer.entries) > 0 {
		return rb.add(replica.Append, nil)
	}

	err := rb.encode(false)
	if err == nil {
		rb.Buffer.addLoaded()
	}
	return err
}

// addDelete deletes the row with the key of the present one, or marks it.
func (rb *Builder) addDelete() error {
	from := len(rb.Buffer.data)
	switch err := rb.encode(true); {
	case err != nil:
		return err
	case rb.State.Mode == replica.SoftDelete:
		rb.Buffer.add(replica.Patch, from, rb.Encoder.allBut(replica.RoleDeleted, replica.RoleGeneration, replica.RoleSyncedAt))
	default:
		rb.Buffer.add(replica.Delete, from, nil)
	}
	return nil
}

// addEvent adds the present row to a history.
func (rb *Builder) addEvent(op streamformat.Op, millis int64, unavailable []int) error {
	enc := rb.Encoder
	rb.State.LastID++
	enc.setInt(replica.RoleID, rb.State.LastID)
	enc.op[0] = byte(op)
	enc.set(replica.RoleOp, enc.op[:])
	enc.setInt(replica.RoleTime, millis)

	if len(unavailable) > 0 {
		var names []string
		for _, column := range unavailable {
			names = append(names, enc.Columns[column].Name)
		}
		enc.set(replica.RoleUnavailable, []byte(strings.Join(names, ",")))
	}
	return rb.addNew()
}

// deleteEqualRow deletes one of the rows that equal the present one. If the buffer has none, findRows looks for it later.
func (rb *Builder) deleteEqualRow() error {
	b, hash := rb.Buffer, string(rb.Encoder.hash())
	b.DeletesRows = true

	ids := b.inserted[hash]
	if len(ids) == 0 && rb.State.IsWayBack && !rb.Encoder.IsStaged {
		return rb.deleteByValues()
	}
	if len(ids) == 0 {
		b.unfound[hash]++
		if len(rb.Encoder.originals)+len(rb.Encoder.lost) > 0 {
			b.fieldHashes[hash] = string(rb.Encoder.hashWith(nil))
		}
		return nil
	}
	b.inserted[hash] = ids[:len(ids)-1]
	return rb.deleteByID(ids[len(ids)-1])
}

func (rb *Builder) deleteByID(id int64) error {
	rb.Encoder.clearRow()
	rb.Encoder.setInt(replica.RoleID, id)
	return rb.addDelete()
}

// DeleteFound deletes the rows that the target has found for [Buffer.WantedHashes].
//
// A row that was written before its source sent originals has only its fields, and the hash of those. So if no row has the hash
// with the originals, a row with the hash of the fields is deleted. Otherwise an upgrade would resync the table.
func (rb *Builder) DeleteFound(found map[string][]int64) error {
	b := rb.Buffer
	var deleted []int64
	for hash, count := range b.unfound {
		ids := takeIDs(found, hash, count)
		deleted, b.unfound[hash] = append(deleted, ids...), count-len(ids)
	}
	for hash, count := range b.unfound {
		if fieldHash, hasOriginals := b.fieldHashes[hash]; hasOriginals {
			ids := takeIDs(found, fieldHash, count)
			ids = append(ids, takeIDs(b.inserted, fieldHash, count-len(ids))...)
			deleted, count = append(deleted, ids...), count-len(ids)
		}

		// The load of such a table reads its topic again, and would meet the same delete. So the loss is reported instead.
		if count > 0 && rb.State.IsOnlyCopy {
			rb.Report(connectapi.Condition{
				Code:     table.CodeDeletesLost,
				Subject:  connectapi.Subject{Table: rb.Encoder.Name.String()},
				Severity: connectapi.SeverityDataLoss,
				Message:  "table " + rb.Encoder.Name.String() + " has no key, and no row that equals one which its source has deleted",
				Count:    int64(count),
			})
		} else if count > 0 {
			rb.State.NeedLoad("the source has deleted a row that the target does not have")
		}
	}

	clear(b.unfound)
	clear(b.fieldHashes)
	for _, id := range deleted {
		if err := rb.deleteByID(id); err != nil {
			return err
		}
	}
	return nil
}

// takeIDs removes at most count of the ids with a hash, and returns them.
func takeIDs(byHash map[string][]int64, hash string, count int) []int64 {
	ids := byHash[hash]
	if count = min(count, len(ids)); count > 0 {
		byHash[hash] = ids[count:]
	}
	return ids[:count:count]
}

// deleteByValues buffers the deletion of one stored row that equals the present row.
func (rb *Builder) deleteByValues() error {
	// The row gets a number only so that the buffer can tell it from equal rows. The target finds it by its values.
	rb.identify()
	return rb.add(replica.DeleteEqual, nil)
}

// AddTruncation adds the row to a history after which all earlier rows are gone. mark is GapMark or empty.
func (rb *Builder) AddTruncation(r *streamformat.Record, mark string) error {
	rb.Encoder.clearRow()
	if mark != "" {
		rb.Encoder.set(replica.RoleUnavailable, []byte(mark))
	}
	return rb.addEvent(truncated, r.Millis, nil)
}

// AddVanished adds the delete of an encoded key for which the source has sent no change.
func (rb *Builder) AddVanished(key []byte, millis int64) error {
	return rb.addChange(&streamformat.Change{Op: streamformat.Delete, Row: key}, millis)
}
