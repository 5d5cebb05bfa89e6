package tablestate

import (
	"slices"

	"github.com/penstockio/penstock/internal/pipeline/streamformat"
)

// Naming says whether the source still has a table under its name, and which names it has had. See sink/renames.go.
type Naming struct {
	IsDropped bool   `json:"dropped,omitempty"`
	MovedTo   string `json:"moved_to,omitempty"` // the topic of its new name, if it was renamed

	// NamedAt is the position at which the table has got its name, or has kept it despite a rename.
	NamedAt    streamformat.Position `json:"named_at,omitzero"`
	LeftTopics []LeftTopic           `json:"left_topics,omitempty"` // the oldest is first
}

// NoteDropped notes that the source no longer has the table under its name. movedTo is empty unless it was renamed.
func (n *Naming) NoteDropped(movedTo string) { n.IsDropped, n.MovedTo = true, movedTo }

// NoteReturned notes that the source has a table of this name again.
func (n *Naming) NoteReturned() { n.IsDropped, n.MovedTo = false, "" }

// LeftTopic is where a table has stopped in the topic of a name that it no longer has.
type LeftTopic struct {
	Topic   string `json:"topic"`
	History string `json:"history,omitempty"`
	Offset  int64  `json:"offset"` // of the next record; UnknownOffset if the table has passed the topic by
}

// maxLeftTopics bounds the former names that a table can return to.
const maxLeftTopics = 8

// LeftAt returns the offset at which the table has stopped in a history of a topic, or UnknownOffset. It also reports whether the
// table has had the name of that topic.
func (n *Naming) LeftAt(topic, history string) (offset int64, hasLeft bool) {
	i := slices.IndexFunc(n.LeftTopics, func(left LeftTopic) bool { return left.Topic == topic })
	if i < 0 || n.LeftTopics[i].History != history {
		return UnknownOffset, i >= 0
	}
	return n.LeftTopics[i].Offset, true
}

// NoteLeft remembers a name that the table no longer has.
func (n *Naming) NoteLeft(left LeftTopic) {
	others := slices.DeleteFunc(slices.Clone(n.LeftTopics), func(other LeftTopic) bool { return other.Topic == left.Topic })
	n.LeftTopics = append(others[max(len(others)+1-maxLeftTopics, 0):], left)
}

// MoveTo lets the table go on with a record in the topic of its new name. position is that of the record.
func (s *State) MoveTo(topic, history string, offset int64, position streamformat.Position) {
	s.NoteLeft(LeftTopic{s.Topic, s.HistoryID, s.Offset})
	s.Topic, s.HistoryID, s.Offset, s.Barrier, s.NamedAt = topic, history, offset, 0, position
	s.Staged, s.Rejoin = nil, Rejoin{}
	s.NoteReturned()
}

// IsPast reports whether the table has gone on under its present name after a position. No rename at that position will reach it.
func (s *State) IsPast(position streamformat.Position) bool {
	return s.Position.Compare(position) > 0 || s.NamedAt.Compare(position) > 0
}

// MissRename makes a table wait for a load, since it lacks changes around its rename.
func (s *State) MissRename(cause string) {
	if s.NeedLoad(cause); s.KeepsPastRows() {
		s.AddGap(cause)
	}
}
