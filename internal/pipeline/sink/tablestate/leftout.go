package tablestate

import (
	"slices"

	"github.com/penstockio/penstock/connect-api/replica"
	"github.com/penstockio/penstock/connect-api/tablescan"
)

// LeftOut has the rows that a mirror lacks because its target has refused their values. Its slices are never changed, so a copy of
// a state is independent.
type LeftOut struct {
	Live   LeftOutRows `json:"live,omitempty"`
	Staged LeftOutRows `json:"staged,omitempty"`

	// AwaitedChanges is positive if the table has failed for refused rows. Another load would meet the same rows, so the table asks
	// for none until so many of AwaitedKeys have changed.
	AwaitedChanges int               `json:"awaited_changes,omitempty"`
	AwaitedKeys    []tablescan.Tuple `json:"awaited_keys,omitempty"`
}

// IsZero reports whether the table has no refused rows.
func (l LeftOut) IsZero() bool {
	return len(l.Live) == 0 && len(l.Staged) == 0 && l.AwaitedChanges == 0
}

// In returns the rows of the staging table, or those of the table that readers see.
func (l *LeftOut) In(isStaged bool) *LeftOutRows {
	if isStaged {
		return &l.Staged
	}
	return &l.Live
}

// LeftOutRow is one refused row.
type LeftOutRow struct {
	Key    tablescan.Tuple `json:"key"`
	Hash   string          `json:"hash,omitempty"` // of a row without a key, whose Key is its number
	ID     string          `json:"id"`             // in the target
	Reason string          `json:"reason"`

	// IsWanted says that the row may have changed, and that the source has to send all of it.
	IsWanted bool `json:"wanted,omitempty"`
}

// LeftOutRows are the refused rows of one table, the oldest first.
type LeftOutRows []LeftOutRow

// With returns the rows and some more, which replace those with the same keys.
func (rows LeftOutRows) With(more LeftOutRows) LeftOutRows {
	isReplaced := make(map[tablescan.Tuple]bool, len(more))
	for _, row := range more {
		isReplaced[row.Key] = true
	}
	kept := slices.DeleteFunc(slices.Clone(rows), func(row LeftOutRow) bool { return isReplaced[row.Key] })
	return append(kept, more...)
}

// Keys returns the keys of the rows.
func (rows LeftOutRows) Keys() (keys []tablescan.Tuple) {
	for _, row := range rows {
		keys = append(keys, row.Key)
	}
	return keys
}

// AreTooMany reports whether a table can't leave all these rows out. Very long keys count too, since the rows are part of each
// stored state, and of the receipts in the table's topic.
func (rows LeftOutRows) AreTooMany() bool {
	const maxKeyBytes = 200_000
	size := 0
	for _, row := range rows {
		size += len(row.Key) + len(row.ID)
	}
	return len(rows) > replica.MaxLeftOutRows || size > maxKeyBytes
}

// AwaitChanges makes a table that has failed ask for no load until half of some refused rows have changed. Without rows, only a
// user or another definition ends the wait.
func (s *State) AwaitChanges(refused LeftOutRows) {
	s.LeftOut.AwaitedChanges, s.LeftOut.AwaitedKeys = max(len(refused)/2, 1), refused.Keys()
}

// StopAwaiting lets the table ask for a load again.
func (s *State) StopAwaiting() { s.LeftOut.AwaitedChanges, s.LeftOut.AwaitedKeys = 0, nil }

// IsAwaitingChanges reports whether the table has failed for refused rows, and asks for no load.
func (s *State) IsAwaitingChanges() bool { return s.LeftOut.AwaitedChanges > 0 }

// MergeLeftOut is called when the staging table of a scope replaces the rows of that scope. The keys don't tell which of the earlier
// left-out rows were in it, so the source has to send those again.
func (s *State) MergeLeftOut() {
	earlier := slices.Clone(s.LeftOut.Live)
	for i := range earlier {
		earlier[i].IsWanted = true
	}
	s.LeftOut = LeftOut{Live: earlier.With(s.LeftOut.Staged)}
}
