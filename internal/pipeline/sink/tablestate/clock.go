package tablestate

import "time"

// ResyncLead is how far the value of a staging table's rows is ahead. That leaves the old table room for millions of writes.
const ResyncLead = 10 * time.Second

// Stamp is a value of the column _synced_at, in microseconds since 1970. 0 stands for null.
type Stamp int64

// Text returns the stamp as it is encoded in a row, or nil for null.
func (s Stamp) Text() []byte {
	if s == 0 {
		return nil
	}
	return time.UnixMicro(int64(s)).UTC().AppendFormat(nil, time.RFC3339Nano)
}

// Next returns the lowest stamp above s. No stamp ends with a zero, which its text would leave out. So targets that store
// times as text sort them correctly.
func (s Stamp) Next() Stamp {
	if s++; s%10 == 0 {
		s++
	}
	return s
}

// Clock issues the stamps of a table. It follows the wall clock, but never goes back.
type Clock struct {
	Last   Stamp `json:"last,omitempty"`   // of the last write that readers can see
	Loaded Stamp `json:"loaded,omitempty"` // of the rows of the last load
}

// Tick returns a stamp above all earlier ones.
func (c *Clock) Tick(now time.Time) Stamp {
	c.Last = max(c.Last, c.Loaded, Stamp(now.UnixMicro())).Next()
	return c.Last
}

// NextStamp returns the stamp for the next write of changes.
func (s *State) NextStamp(now time.Time) Stamp {
	switch c := &s.Clock; {
	case s.IsStaging():
		// All rows of a staging table become visible at its swap, so its changes get the same stamp as its loaded rows.
		return c.Loaded
	case s.Staged != nil && s.TakesRanges():
		if c.Last = c.Last.Next(); c.Last.Next() >= c.Loaded {
			s.NeedLoad("the old table has used up its values of _synced_at, and waits for the end of its resync")
		}
		return c.Last
	}
	return s.Clock.Tick(now)
}

// RangeStamp returns the stamp for the rows of ranges. A load in place stays level with the writes between its rounds.
func (s *State) RangeStamp() Stamp {
	if s.Staged != nil || s.Clock.Loaded == 0 {
		return s.Clock.Loaded
	}
	return s.Clock.Last
}
