package trace

import (
	"cmp"
	"context"
	"errors"
	"slices"

	"github.com/penstockio/penstock/broker/batch"
	"github.com/penstockio/penstock/broker/internal/keyindex"
	"github.com/penstockio/penstock/broker/internal/queue"
	"github.com/penstockio/penstock/broker/topic"
)

// maxEvents bounds the events of a trace, on the side of the producers and on that of the groups.
const maxEvents = 500

// Subject is a message whose trace is wanted.
type Subject struct {
	Topic     topic.ID
	MessageID string

	Handle    string // if it is parked
	Partition int32
	Offset    int64 // -1 unless it is published

	IsVisibleGroup func(string) bool
}

// Read returns the newest events of a message, in their order: first those of the producers, then those of the groups. It
// reports whether older ones were left out.
func (r *Recorder) Read(ctx context.Context, s Subject) (events []Event, isCut bool, err error) {
	r.flush(ctx)
	if _, err := r.index.CatchUp(ctx, keyindex.Hidden(queue.Trace)); err != nil {
		return nil, false, err
	}

	events, err = r.readOfProducers(ctx, s)
	if err != nil || s.Offset < 0 {
		return events, len(events) >= maxEvents, err
	}

	ofGroups, err := r.find(ctx, offsetsKey(s.Topic, s.Partition, s.Offset), func(e *Event) bool {
		return e.First <= s.Offset && s.Offset <= e.Last && s.IsVisibleGroup(e.Group)
	})
	return append(events, ofGroups...), max(len(events), len(ofGroups)) >= maxEvents, err
}

// readOfProducers returns the sends of a message, and the checks and decisions of those that were parked. A producer that
// retries sends one id several times. Such sends are left out where they can be told apart.
func (r *Recorder) readOfProducers(ctx context.Context, s Subject) ([]Event, error) {
	sends, err := r.find(ctx, textKey(keyOfID, s.Topic, s.MessageID), func(e *Event) bool {
		if s.Handle != "" {
			return e.Handle == s.Handle
		}
		return s.Offset < 0 || e.Handle != "" || e.Partition == s.Partition && e.First == s.Offset
	})

	events := slices.Clone(sends)
	for _, send := range sends {
		if err == nil && send.Handle != "" && len(events) < maxEvents {
			var later []Event
			later, err = r.find(ctx, textKey(keyOfHandle, s.Topic, send.Handle), func(*Event) bool { return true })
			events = append(events, later...)
		}
	}
	slices.SortStableFunc(events, func(a, b Event) int { return cmp.Compare(a.Time, b.Time) })
	return events, err
}

// find returns the newest wanted events with a key, the oldest of them first.
func (r *Recorder) find(ctx context.Context, key []byte, isWanted func(*Event) bool) (events []Event, err error) {
	query := keyindex.All(queue.Trace, keyindex.Term{Kind: keyindex.Key, Text: key})
	searchErr := r.index.Search(ctx, query, func(_ int64, record *batch.Raw) bool {
		var e Event
		if e, err = decodeEvent(record.Value); err == nil && isWanted(&e) {
			events = append(events, e)
		}
		return err == nil && len(events) < maxEvents
	})

	slices.Reverse(events)
	return events, errors.Join(err, searchErr)
}
