package tablestate

import (
	"cmp"
	"hash/crc32"
	"slices"

	connectapi "github.com/penstockio/penstock/connect-api"
	"github.com/penstockio/penstock/connect-api/tablestream"
)

// Trace is what a table needs to find its place in a topic that was restored from a backup. A release that erases these members
// only causes a resync after a restore.
type Trace struct {
	Run   int64  `json:"run,omitempty"`   // the ID of the tablestream.Run of the last record
	Rules string `json:"rules,omitempty"` // of that run

	// RestoredRun is the first run after the last restore.
	RestoredRun int64 `json:"restored_run,omitempty"`

	// LastChange is the checksum of the last change or truncation. It fits no record if something else has set the Position.
	LastChange uint32 `json:"last_change,omitempty"`

	Rejoin Rejoin `json:"rejoin,omitzero"`
}

// Rejoin is set while a table skips the records of a restored topic. Its Offset then counts in this History. The state keeps the
// former history meanwhile, so that an earlier release resyncs the table.
type Rejoin struct {
	History string `json:"history"`
	HasMet  bool   `json:"met,omitempty"` // the topic has repeated the table's last change, or begins after that
}

// TopicHistory returns the history in which the Offset counts.
func (s *State) TopicHistory() string { return cmp.Or(s.Rejoin.History, s.History) }

// EndRejoin notes that the table has found its place in the restored topic, or has given that up.
func (s *State) EndRejoin() { s.History, s.Rejoin = s.TopicHistory(), Rejoin{} }

// NoteLastChange sets LastChange, if a record has what the table's Position names.
func (s *State) NoteLastChange(r *tablestream.Record) {
	if sum, isFound := checksumAt(r, s.Position); isFound {
		s.LastChange = sum
	}
}

// IsLastChangeIn reports whether a record repeats the table's last change: the same row, at the same place of the same log.
func (s *State) IsLastChangeIn(r *tablestream.Record) bool {
	sum, isFound := checksumAt(r, s.Position)
	return isFound && sum == s.LastChange
}

func checksumAt(r *tablestream.Record, p tablestream.Position) (_ uint32, isFound bool) {
	sumOf := func(c *tablestream.Change) uint32 {
		sum := crc32.ChecksumIEEE(tablestream.AppendChange([]byte(r.Run.Log), &tablestream.Change{Op: c.Op, Position: p}))
		return crc32.Update(sum, crc32.IEEETable, c.Row)
	}

	switch r.Kind {
	case tablestream.Truncate:
		return sumOf(&tablestream.Change{}), r.Position == p
	case tablestream.Changes:
		for c, err := range r.All() {
			if err == nil && c.Position == p {
				return sumOf(c), true
			}
		}
	}
	return 0, false
}

// IsWhereRunBegins reports whether a record is the first one after a restore, and the table has exactly the changes before it.
//
// The table has all records of the backup if it has come at least as far in the topic, unless an earlier restore has led it away
// from those. No record was sent between the backup and this one if the run follows one that the table knows.
func (s *State) IsWhereRunBegins(origin connectapi.Origin, r *tablestream.Record) bool {
	from := r.Resumes
	if from == nil || from.After == 0 || s.Rejoin != (Rejoin{}) {
		return false
	}

	hasBackup := origin.Offset <= s.Offset && s.RestoredRun <= from.After
	isAhead := slices.Compare(s.Position[:2], from.Position[:2]) > 0 // between transactions, the last number is a time
	return hasBackup && from.After <= s.Run && !isAhead
}
