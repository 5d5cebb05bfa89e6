package tablestate

import (
	"slices"

	"github.com/penstockio/penstock/connect-api/tablestream"
)

// LeftTopic is where a table has stopped in the topic of a name that it no longer has.
type LeftTopic struct {
	Topic   string `json:"topic"`
	History string `json:"history,omitempty"`
	Offset  int64  `json:"offset"` // of the next record
}

// maxLeftTopics bounds the former names that a table can return to.
const maxLeftTopics = 8

// LeftAt returns where the table has stopped in a topic, and whether it has had the name of that topic.
func (s *State) LeftAt(topic string) (_ LeftTopic, hasLeft bool) {
	if i := slices.IndexFunc(s.LeftTopics, func(left LeftTopic) bool { return left.Topic == topic }); i >= 0 {
		return s.LeftTopics[i], true
	}
	return LeftTopic{}, false
}

// MoveTo lets the table go on with a record in the topic of its new name. position is that of the record.
func (s *State) MoveTo(topic, history string, offset int64, position tablestream.Position) {
	left := slices.DeleteFunc(slices.Clone(s.LeftTopics), func(left LeftTopic) bool { return left.Topic == topic })
	left = append(left, LeftTopic{s.Topic, s.History, s.Offset})
	s.LeftTopics = left[max(len(left)-maxLeftTopics, 0):]

	s.Topic, s.History, s.Offset, s.Barrier, s.NamedAt = topic, history, offset, 0, position
	s.IsDropped, s.MovedTo, s.Staged, s.Rejoin = false, "", nil, Rejoin{}
}

// IsPast reports whether the table has gone on under its present name after a position. No rename at that position will reach it.
func (s *State) IsPast(position tablestream.Position) bool {
	return s.Position.Compare(position) > 0 || s.NamedAt.Compare(position) > 0
}

// MissRename makes a table wait for a load, since it lacks changes around its rename.
func (s *State) MissRename(cause string) {
	if s.NeedLoad(cause); s.KeepsPastRows() {
		s.AddGap(cause)
	}
}
