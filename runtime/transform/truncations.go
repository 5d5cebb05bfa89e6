package transform

import (
	"errors"
	"fmt"
	"slices"

	connectapi "github.com/penstockio/penstock/connect-api"
	"github.com/penstockio/penstock/internal/format/truncation"
)

// The event of a truncation has no row, so a transform that takes the rows out of events would lose it. The chain makes a marker
// of it instead (package truncation). A marker has to end in the topic that has the rows of its table. So it only passes the
// transforms that go by topics. All others would take it for a tombstone, and might drop it or fail.

// ErrSplitTruncation means that a transform chooses a topic for each row, so that a truncation belongs to none.
var ErrSplitTruncation = errors.New("it sends the rows of a table to several topics, so a truncation has no place. " +
	"To keep those rows, have the source skip truncations, as docs/connectors/deletes.md describes")

// DropTruncations makes the chain drop what would become a marker. It is for sinks that have no use for one, and must be called
// before the first record.
func (c *Chain) DropTruncations() { c.dropsTruncations = true }

// truncationRole is what a step does about truncations.
type truncationRole struct {
	takesRows bool // out of events, and keeps something of deletes
	splits    bool // it chooses a topic for each record
	getsMarks bool // it renames or drops whole topics
}

func (s *step) roleForTruncations() truncationRole {
	shape := s.shape()
	has := func(action connectapi.TopicAction) bool {
		return slices.ContainsFunc(shape.Topics, func(r connectapi.TopicRule) bool { return r.Action == action })
	}

	isUnwrapping := shape.Unwrapped != connectapi.NoRecords || shape.Markers != nil
	dropsTopics := shape.MayFilter && s.selection.topics != ""
	return truncationRole{
		takesRows: isUnwrapping && shape.DeletesDroppedBy.Transform == "",
		splits:    has(connectapi.SplitTopic) || has(connectapi.SplitTopicByTime),
		getsMarks: has(connectapi.RenameTopic) || has(connectapi.MakeMessages) || dropsTopics,
	}
}

// markTruncation replaces the event of a truncation by a marker.
func (c *Chain) markTruncation(r *Record) {
	table := connectapi.NewValue(connectapi.StringSchema, []byte(c.events.Table(r.Value)))
	r.Key, r.Value = connectapi.Value{}, connectapi.Value{}
	r.AddHeader(truncation.Header, table)
}

// routeMarker passes a marker through some steps.
func (c *Chain) routeMarker(steps []step, r *Record) (keep bool, err error) {
	if c.dropsTruncations {
		return false, nil
	}

	for i := range steps {
		if keep, err = steps[i].routeMarker(r); err != nil {
			return false, connectapi.DataError(fmt.Errorf("transform %s: %w", steps[i].alias, err))
		}
		if !keep {
			return false, nil
		}
	}
	return true, nil
}

func (s *step) routeMarker(r *Record) (keep bool, err error) {
	if s.selection.topics != "" { // any other predicate says nothing about the rows of the table
		if isTrue, err := s.predicate(r); err != nil || isTrue == s.isNegated {
			return true, err
		}
	}

	switch {
	case s.truncations.splits:
		return false, ErrSplitTruncation
	case s.truncations.getsMarks:
		return s.transform.Apply(r)
	}
	return true, nil
}
