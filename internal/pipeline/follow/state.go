package follow

import "github.com/penstockio/penstock/internal/pipeline/streamformat"

// Phase is where a table stands in its loads.
type Phase uint8

// The phases. From Copying on, the table has a load. From Replaying on, the table that is loaded takes the records of the stream.
const (
	Streaming    Phase = iota // the table has all rows, and takes the changes
	AwaitingLoad              // the table lacks rows or changes, and has no load yet
	Copying                   // writers store the ranges of a load, while the changes wait in the stream
	Replaying                 // the loaded table takes the changes that have waited
	InBlocks                  // the rows of its load come in the stream, among the changes
	AwaitingSwap              // the loaded table is complete and takes the changes, but the consumer can't show it to readers yet
)

// State is how far a consumer has followed a table stream.
type State struct {
	Target    string // the name by which loads are addressed to the consumer
	MindsGaps bool   // the consumer needs each change, as a history does, and not only the rows that result

	Offset    int64                 // of the next record
	Position  streamformat.Position // in the source, of the last change
	Barrier   int64                 // the last barrier that the consumer has passed
	IsDropped bool

	Phase      Phase
	Generation int64 // of the last load
	Round      Round // zero unless the phase is Copying or Replaying

	// IsComparing is only set in the phase Streaming. The table may still have wrong rows. The source sends their corrections
	// as changes that carry the comparison's Generation.
	IsComparing bool
}

// Round is the part of a load in ranges between two replays.
type Round struct {
	Number int
	Start  int64                 // the offset of its first record
	From   streamformat.Position // the position before that record
	End    int64                 // the offset at which its replay ends; 0 before the replay
}

// BeginLoad begins the load of the record at an offset, in the place of any other.
func (s State) BeginLoad(offset int64, r *streamformat.Record) State {
	s.Phase, s.Round, s.IsComparing = InBlocks, Round{}, false
	s.Generation, s.Position, s.IsDropped = r.Generation, r.Position, false
	if r.Ranges != nil {
		s.Phase, s.Round = Copying, Round{Start: offset + 1, From: r.Position}
	}
	return s
}

// BeginReplay ends a round at an offset, and goes back to the position at which the round has begun.
func (s State) BeginReplay(offset int64) State {
	s.Phase, s.Round.End, s.Position = Replaying, offset, s.Round.From
	return s
}

// BeginRound ends a replay at an offset, and lets the writers store further ranges.
func (s State) BeginRound(offset int64) State {
	s.Phase, s.Round = Copying, Round{Number: s.Round.Number + 1, Start: offset + 1, From: s.Position}
	return s
}

// BeginComparison begins the comparison of a record, in the place of any load.
func (s State) BeginComparison(r *streamformat.Record) State {
	s.Phase, s.Round, s.IsComparing = Streaming, Round{}, true
	s.Generation, s.Position, s.IsDropped = r.Generation, r.Position, false
	return s
}

// EndLoad notes that the table has all rows.
func (s State) EndLoad() State {
	s.Phase, s.Round, s.IsComparing = Streaming, Round{}, false
	return s
}

// NeedLoad notes that the table lacks rows or changes. A load that is copying goes on. Its replay meets the same record again,
// and calls NeedLoad then.
func (s State) NeedLoad() State {
	if s.Phase == Copying {
		return s
	}
	return s.AbandonLoad()
}

// AbandonLoad gives up any load, and makes the table wait for another.
func (s State) AbandonLoad() State {
	s.Phase, s.Round, s.IsComparing = AwaitingLoad, Round{}, false
	return s
}
