package progress

import (
	"maps"
	"slices"

	connectapi "github.com/penstockio/penstock/connect-api"
	"github.com/penstockio/penstock/connectors/tableformats/internal/journal"
)

// Position is the offset up to which a topic partition was read, in one history of the topic.
type Position struct {
	Next    int64  `json:"next"` // the offset after the last record
	History string `json:"history,omitempty"`
}

// Covers reports whether a record was read before this position.
func (p Position) Covers(offset int64, history string) bool {
	return offset < p.Next && history == p.History
}

// maxEarlierHistories is how many former histories of a partition a table remembers.
const maxEarlierHistories = 8

// Mark is the position up to which a table has the records of a topic partition.
type Mark struct {
	Position
	Earlier []Position `json:"earlier,omitempty"` // of former histories, whose records the partition may still have
}

// Progress says which records a table has. It is a property of the table, and is also in the summary of each snapshot.
// docs/internals/formats/iceberg-state.md describes it.
type Progress struct {
	Version  int                       `json:"version"`
	Snapshot int64                     `json:"snapshot"`           // that has stored it
	Sequence int64                     `json:"sequence,omitempty"` // the sequence number of that snapshot
	Topics   map[string]map[int32]Mark `json:"topics"`

	// These are by topic:
	Keys        map[string]TurningPoint `json:"keys,omitempty"`
	Truncations map[string]TurningPoint `json:"truncations,omitempty"`
	StrayKeys   map[string]bool         `json:"strayKeys,omitempty"` // the keys of its records are not the id columns of their rows

	Journal journal.Link `json:"journal,omitzero"`

	IsRolledBack   bool     `json:"-"` // the table had more, and iceberg.tables.on-rollback is continue
	topicsOfOthers []string // from which other connectors have written into the table
}

// Of returns the position up to which the table has a partition.
func (p *Progress) Of(tp connectapi.TopicPartition) Position {
	return p.Topics[tp.Topic][tp.Partition].Position
}

// Covers reports whether the table has a record.
func (p *Progress) Covers(tp connectapi.TopicPartition, offset int64, history string) bool {
	m := p.Topics[tp.Topic][tp.Partition]
	if m.History == history || slices.ContainsFunc(m.Earlier, func(e Position) bool { return e.History == history }) {
		return m.Covers(offset, history) || slices.ContainsFunc(m.Earlier, func(e Position) bool { return e.Covers(offset, history) })
	}

	// The table has begun after a restore of the topic, so it has passed over the records from before that.
	isPassed := func(e Position) bool { return offset < e.Next && connectapi.IsEarlierHistory(history, e.History) }
	return isPassed(m.Position) || slices.ContainsFunc(m.Earlier, isPassed)
}

// AllTopics returns the topics of which the table has records, whichever connector has written them.
func (p *Progress) AllTopics() []string {
	return slices.AppendSeq(slices.Clone(p.topicsOfOthers), maps.Keys(p.Topics))
}

// HasOtherTopicThan reports whether the table has records from another topic.
func (p *Progress) HasOtherTopicThan(topic string) bool {
	return slices.ContainsFunc(p.AllTopics(), func(other string) bool { return other != topic })
}

// HasOtherThan reports whether the table has records from another topic or partition.
func (p *Progress) HasOtherThan(tp connectapi.TopicPartition) bool {
	for partition := range p.Topics[tp.Topic] {
		if partition != tp.Partition {
			return true
		}
	}
	return p.HasOtherTopicThan(tp.Topic)
}

// Set moves the position of a partition.
func (p *Progress) Set(tp connectapi.TopicPartition, to Position) {
	if p.Topics[tp.Topic] == nil {
		p.Topics[tp.Topic] = map[int32]Mark{}
	}

	m, exists := p.Topics[tp.Topic][tp.Partition]
	if exists && m.History != to.History {
		m.Earlier = append(m.Earlier[max(0, len(m.Earlier)-maxEarlierHistories+1):], m.Position)
	}
	m.Position = to
	p.Topics[tp.Topic][tp.Partition] = m
}

// TurningPoint is a record whose order matters to other partitions too: a truncation, or the first one with
// another key. It is noted in the table, since other tasks may have those partitions.
type TurningPoint struct {
	Partition int32  `json:"partition"`
	Time      int64  `json:"time"`          // of the record, in milliseconds
	Key       string `json:"key,omitempty"` // see rowops.DescribeKey
}

// IsOvertaking reports whether the record has overtaken those of a partition that begin at a time.
func (p TurningPoint) IsOvertaking(partition int32, firstTime int64) bool {
	return partition != p.Partition && firstTime <= p.Time
}

// Assignment is how far a task has read one of its topic partitions.
type Assignment struct {
	Start int64 // the offset that was committed when it was assigned; -1: none
	Position
}
