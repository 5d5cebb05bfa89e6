package streamformat

import (
	"slices"
	"strings"

	connectapi "github.com/penstockio/penstock/connect-api"
)

// Step is what a [RangeMark] says.
type Step string

// The steps of a load in ranges.
const (
	// StepBegin precedes the read of each range. A sink prepares a table for the rows, and keeps the later changes in the topic.
	StepBegin Step = "begin"

	// StepBeginScope is like StepBegin for a load of the rows in [Header.Scope].
	StepBeginScope Step = "begin-scope"

	// StepRanges says that writers have stored some ranges, or have prepared them for the sink's commit.
	StepRanges Step = "ranges"

	// StepReplay ends a round, since the changes that wait have become too many. The sink applies them to the ranges that it has.
	StepReplay Step = "replay"

	// StepResume follows all marks of earlier tasks of the source, if its new task goes on with their load.
	StepResume Step = "resume"

	// StepEnd follows the last range. When the sink has applied the changes up to here, its table equals the source.
	StepEnd Step = "end"
)

// The steps of a comparison, which is a resync that only sends the rows that differ. It has one target, whose table takes all changes
// meanwhile. Those rows come in records of the kind [Changes] with the comparison's generation.
const (
	// StepCompare resets the position of the table, as StepBegin does. A sink that can't be compared asks for a load instead.
	StepCompare Step = "compare"

	// StepCheck carries a barrier of the worker that compares.
	StepCheck Step = "check"

	// StepCompared follows the last row that has differed.
	StepCompared Step = "compared"
)

// IsBegin reports whether a load begins with the step.
func (s Step) IsBegin() bool { return s == StepBegin || s == StepBeginScope }

// RangeMark is a step of a load in ranges. Its record has the kind [Describe], and names the generation and the targets.
type RangeMark struct {
	Step  Step `json:"step"`
	Round int  `json:"round,omitempty"` // of StepReplay: the round that it ends, counted from 0

	Ranges   []int64            `json:"ranges,omitempty"`   // of StepRanges: their numbers, which count from 0
	Receipts map[string]Receipt `json:"receipts,omitempty"` // of StepRanges, by target

	Count int64 `json:"count,omitempty"` // of StepEnd: the number of all ranges
	Task  int64 `json:"task,omitempty"`  // of StepResume: a number that tells the task from all others

	// Snapshot is the position at which a table without a key was read. It is set in StepEnd, and only later changes are applied.
	Snapshot Position `json:"snapshot,omitzero"`
}

// Receipt is what a writer tells the sink about the ranges that it has written.
type Receipt struct {
	Data     []byte                 `json:"data,omitempty"` // what the target needs to commit them, such as the names of files
	Rows     int64                  `json:"rows,omitempty"`
	LastID   int64                  `json:"last_id,omitempty"`  // the highest _row_number that they may have
	Replaced []connectapi.Condition `json:"replaced,omitempty"` // for the values that the target can't hold

	// Originals names the columns of which some rows have a value in _originals. With LacksOriginals, the table does not have
	// that column yet, and the rows were not written.
	Originals      []string `json:"originals,omitempty"`
	LacksOriginals bool     `json:"lacks_originals,omitempty"`

	HasInvalidDates bool `json:"invalid_dates,omitempty"` // a value has [tablestream.LossOfDate]

	// Attempt tells the table that has the rows from one that the sink has created again for the same load. 0: unknown.
	Attempt int64 `json:"attempt,omitempty"`
}

// NamesTarget reports whether a list of targets, as in [Header.LoadsFor], includes a target.
func NamesTarget(list, target string) bool {
	return list == connectapi.AllTargets || list != "" && slices.Contains(strings.Split(list, ","), target)
}
