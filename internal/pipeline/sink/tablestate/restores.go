package tablestate

import (
	"cmp"
	"hash/crc32"
	"slices"

	connectapi "github.com/penstockio/penstock/connect-api"
	"github.com/penstockio/penstock/connect-api/tablestream"
	"github.com/penstockio/penstock/internal/pipeline/streamformat"
)

// Trace is what a table needs to find its place in a topic that was restored from a backup. A state without
// a trace is resynced after a restore, and does not notice that the backup has other rules.
type Trace struct {
	Run   int64  `json:"run,omitempty"`   // the ID of the streamformat.Run of the last record
	Rules string `json:"rules,omitempty"` // of that run

	// RestoredRun is the first run after the last restore.
	RestoredRun int64 `json:"restored_run,omitempty"`

	// LastChange is the checksum of the last change or truncation that the table has taken, including its position. A load, an
	// Invalid or a Drop moves the table's Position and leaves the checksum, so no record matches until the next change.
	LastChange       uint32 `json:"last_change,omitempty"`
	LastChangeMillis int64  `json:"last_change_ms,omitempty"` // when it was committed

	// AlteredAt is at or after the position of the table's last schema change. A schema change does not move the table's Position.
	AlteredAt streamformat.Position `json:"altered_at,omitzero"`

	// Fills is the checksum of the fills in the last definition that the table has followed.
	Fills uint32 `json:"fills,omitempty"`

	Rejoin Rejoin `json:"rejoin,omitzero"`
}

// Rejoin is set while a table skips the records of a restored topic. Its Offset then counts in this History. State.History stays
// the last history in which the table has found its place, so a rename or a successor does not rely on the unproven one.
type Rejoin struct {
	History string `json:"history"`
	HasMet  bool   `json:"met,omitempty"` // the topic has repeated the table's last change, or begins after that

	// HasShape says that the topic has repeated the table's columns, or begins after its last change and its last schema change.
	HasShape bool `json:"shape,omitempty"`
}

// IsRejoining reports whether the table is searching for its place in a restored topic.
func (s *State) IsRejoining() bool { return s.Rejoin != Rejoin{} }

// IsOffsetReused reports whether a record is new although the table has passed its offset, since a later run has made it. The
// topic was then restored without the broker's knowledge, as from an older copy of a bucket or a snapshot of a disk.
func (s *State) IsOffsetReused(offset int64, r *streamformat.Record) bool {
	return offset < s.Offset && s.Run != 0 && r.Run.ID > max(s.Run, s.RestoredRun) && !s.IsRejoining()
}

// RejoinAt returns what is proven when the table gets its first record of a restored topic.
func (s *State) RejoinAt(origin connectapi.Origin, r *streamformat.Record) Rejoin {
	if !s.isWhereRunBegins(origin, r) {
		return Rejoin{History: origin.History}
	}

	// A schema change at the run's own position may have come before or after the backup.
	mayBeAltered := slices.Compare(s.AlteredAt[:2], r.Resumes.Position[:2]) >= 0
	return Rejoin{History: origin.History, HasMet: true, HasShape: !mayBeAltered}
}

// NoteRepeat adds to the Rejoin what a record of the restored topic proves.
func (s *State) NoteRepeat(r *streamformat.Record) {
	if s.isLastChangeIn(r) || s.IsDropped && r.Kind == streamformat.Drop {
		s.Rejoin.HasMet = true
	}
	if s.Live == nil || s.Live.IsFor(r.Definition) && s.Fills == checksumOfFills(r.Definition) {
		s.Rejoin.HasShape = true
	}
}

// TopicHistory returns the history in which the Offset counts.
func (s *State) TopicHistory() string { return cmp.Or(s.Rejoin.History, s.HistoryID) }

// EndRejoin notes that the table has found its place in the restored topic, or has given that up.
func (s *State) EndRejoin() { s.HistoryID, s.Rejoin = s.TopicHistory(), Rejoin{} }

// NoteRun keeps the run of a record that the table has taken.
func (s *State) NoteRun(r *streamformat.Record) {
	if r.Run.ID == 0 {
		return
	}

	// An earlier release has stored this state, and has not noted when it last altered the table. So that may have been as late
	// as this record.
	if s.Run == 0 {
		s.NoteAlteration(r)
	}
	s.Run, s.Rules = r.Run.ID, r.Run.Rules
}

// PassRun is called before a step may store an Offset beyond a record that is not yet taken. That record must not count as new
// when it is read again.
func (s *State) PassRun(r *streamformat.Record) {
	if s.Run != 0 {
		s.Run = max(s.Run, r.Run.ID)
	}
}

// NoteAlteration is called before the table follows a record with other columns.
func (s *State) NoteAlteration(r *streamformat.Record) {
	s.AlteredAt, _ = r.LastPosition() // an error is ignored, since the table fails when it applies a damaged record
}

// NoteFills is called when the table has followed a definition.
func (s *State) NoteFills(d *tablestream.Definition) { s.Fills = checksumOfFills(d) }

func checksumOfFills(d *tablestream.Definition) (sum uint32) {
	for i := range d.Columns {
		if c := &d.Columns[i]; c.Fill != "" {
			sum = crc32.Update(sum, crc32.IEEETable, append(connectapi.AppendString(nil, c.ID), c.Fill...))
		}
	}
	return sum
}

// NoteLastChange is called when the table has taken a record of changes, of which c is the last.
func (s *State) NoteLastChange(r *streamformat.Record, c *streamformat.Change) {
	s.LastChange, s.LastChangeMillis = checksumOf(r.Run, c), r.Millis+r.SpanMillis
}

// NoteTruncation is like NoteLastChange for a record of the kind Truncate.
func (s *State) NoteTruncation(r *streamformat.Record) {
	s.LastChange, s.LastChangeMillis = checksumOfTruncation(r), r.Millis
}

// isLastChangeIn reports whether a record repeats the table's last change: the same row, at the same place of the same log.
// A restored database may make the same change at the same place again, but only later.
func (s *State) isLastChangeIn(r *streamformat.Record) bool {
	if r.Millis+min(r.SpanMillis, 0) > s.LastChangeMillis {
		return false
	}

	switch r.Kind {
	case streamformat.Truncate:
		return r.Position == s.Position && checksumOfTruncation(r) == s.LastChange
	case streamformat.Changes:
		for c, err := range r.All() {
			if err == nil && c.Position == s.Position && checksumOf(r.Run, c) == s.LastChange {
				return true
			}
		}
	}
	return false
}

func checksumOf(run streamformat.Run, c *streamformat.Change) uint32 {
	sum := crc32.ChecksumIEEE(streamformat.AppendChange([]byte(run.Log), &streamformat.Change{Op: c.Op, Position: c.Position}))
	return crc32.Update(sum, crc32.IEEETable, c.Row)
}

func checksumOfTruncation(r *streamformat.Record) uint32 {
	return checksumOf(r.Run, &streamformat.Change{Position: r.Position})
}

// isWhereRunBegins reports whether a record is the first one after a restore, and the table has had no change since the backup. It
// says nothing about schema changes.
//
// Three things must hold. The table has all records of the backup: it has come at least as far in the topic, and no earlier restore
// has led it away from those records. The record's run directly follows a run that the table knows, so no other run has sent
// records since the backup. And the table's position is not after the position at which the run begins.
func (s *State) isWhereRunBegins(origin connectapi.Origin, r *streamformat.Record) bool {
	from := r.Resumes
	if from == nil || from.After == 0 || s.IsRejoining() {
		return false
	}

	hasBackup := origin.Offset <= s.Offset && s.RestoredRun <= from.After
	isAhead := slices.Compare(s.Position[:2], from.Position[:2]) > 0 // only transactions are compared; between them, the third number is a time
	return hasBackup && from.After <= s.Run && !isAhead
}
