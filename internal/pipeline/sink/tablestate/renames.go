package tablestate

import (
	"slices"

	"github.com/penstockio/penstock/internal/pipeline/streamformat"
)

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
func (s *State) LeftAt(topic, history string) (offset int64, hasLeft bool) {
	i := slices.IndexFunc(s.LeftTopics, func(left LeftTopic) bool { return left.Topic == topic })
	if i < 0 || s.LeftTopics[i].History != history {
		return UnknownOffset, i >= 0
	}
	return s.LeftTopics[i].Offset, true
}

// NoteLeft remembers a name that the table no longer has.
func (s *State) NoteLeft(left LeftTopic) {
	others := slices.DeleteFunc(slices.Clone(s.LeftTopics), func(other LeftTopic) bool { return other.Topic == left.Topic })
	s.LeftTopics = append(others[max(len(others)+1-maxLeftTopics, 0):], left)
}

// MoveTo lets the table go on with a record in the topic of its new name. position is that of the record.
func (s *State) MoveTo(topic, history string, offset int64, position streamformat.Position) {
	s.NoteLeft(LeftTopic{s.Topic, s.History, s.Offset})
	s.Topic, s.History, s.Offset, s.Barrier, s.NamedAt = topic, history, offset, 0, position
	s.IsDropped, s.MovedTo, s.Staged, s.Rejoin = false, "", nil, Rejoin{}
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
