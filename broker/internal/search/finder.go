package search

import (
	"context"
	"errors"
	"fmt"
	"strconv"
	"strings"
	"time"

	"golang.org/x/sync/semaphore"

	"github.com/penstockio/penstock/broker/internal/keyindex"
	"github.com/penstockio/penstock/broker/internal/parked"
	"github.com/penstockio/penstock/broker/internal/store"
	"github.com/penstockio/penstock/broker/internal/trace"
	"github.com/penstockio/penstock/broker/topic"
	"github.com/penstockio/penstock/internal/brokerinfo/messages"
)

const (
	maxSearches = 2 // at once
	maxTime     = 15 * time.Second
)

// Backend holds the parts of the broker that have messages.
type Backend struct {
	Store  store.API
	Topics *topic.Registry
	Index  *keyindex.Index
	Parked *parked.Coordinator
	Traces *trace.Recorder
}

// Finder finds messages. It is safe for concurrent use once the parts of its backend have started.
type Finder struct {
	backend  Backend
	searches *semaphore.Weighted
	open     context.Context // ends with Close
	close    context.CancelFunc
}

var _ messages.Finder = (*Finder)(nil)

// New returns a finder.
func New(b Backend) *Finder {
	f := &Finder{backend: b, searches: semaphore.NewWeighted(maxSearches)}
	f.open, f.close = context.WithCancel(context.Background())
	return f
}

// Close ends all searches, and refuses further ones.
func (f *Finder) Close() {
	f.close()
	_ = f.searches.Acquire(context.Background(), maxSearches) // it fails only with its context
	f.searches.Release(maxSearches)
}

// run runs a search when it is its turn, and gives it a deadline.
func (f *Finder) run(ctx context.Context, search func(context.Context) error) error {
	ctx, cancel := context.WithTimeout(ctx, maxTime)
	defer cancel()
	defer context.AfterFunc(f.open, cancel)()

	if f.searches.Acquire(ctx, 1) != nil {
		return messages.Errorf(messages.Unavailable, "The broker is busy with other searches: try again")
	}
	defer f.searches.Release(1)

	err := f.open.Err()
	if err == nil {
		err = search(ctx)
	}
	switch {
	case err != nil && f.open.Err() != nil:
		return messages.Errorf(messages.Unavailable, "The broker is shutting down")
	case errors.Is(err, context.DeadlineExceeded):
		return messages.Errorf(messages.Unavailable,
			"The search has taken more than %v: name a partition or a shorter time, or lower the limit", maxTime)
	case errors.Is(err, store.ErrStorage):
		return messages.Errorf(messages.Unavailable, "%v", err)
	}
	return err
}

// inTopic is run for a search in a topic.
func (f *Finder) inTopic(ctx context.Context, name string, search func(context.Context, *topic.Topic) error) error {
	t := f.backend.Topics.Get(name)
	if t == nil {
		return messages.Errorf(messages.NotFound, "There is no topic %.250s", name)
	}
	return f.run(ctx, func(ctx context.Context) error { return search(ctx, t) })
}

// Show implements [messages.Finder].
func (f *Finder) Show(
	ctx context.Context, topicName, location string, isVisibleGroup func(string) bool,
) (details messages.Details, err error) {
	err = f.inTopic(ctx, topicName, func(ctx context.Context, t *topic.Topic) error {
		m, err := f.at(ctx, t, location)
		if err != nil {
			return err
		}

		subject := trace.Subject{Topic: t.ID, MessageID: m.ID, Offset: -1, IsVisibleGroup: isVisibleGroup}
		if m.State == messages.Published {
			subject.Partition, subject.Offset, _ = parseLocation(location)
		} else {
			subject.Handle = m.Location
		}
		events, isCut, err := f.backend.Traces.Read(ctx, subject)
		details = messages.Details{Message: *m, IsTraced: t.Config.IsTraced, Trace: viewOfEvents(events), IsTraceCut: isCut}
		return err
	})
	return details, err
}

func formatLocation(partition int32, offset int64) string {
	return fmt.Sprintf("%d:%d", partition, offset)
}

func parseLocation(location string) (partition int32, offset int64, ok bool) {
	before, after, _ := strings.Cut(location, ":")
	p, partitionErr := strconv.ParseUint(before, 10, 31)
	o, offsetErr := strconv.ParseUint(after, 10, 62)
	return int32(p), int64(o), partitionErr == nil && offsetErr == nil
}

// at returns the whole message at a location.
func (f *Finder) at(ctx context.Context, t *topic.Topic, location string) (m *messages.Message, err error) {
	if partition, offset, ok := parseLocation(location); ok {
		m, err = f.atOffset(ctx, t, partition, offset, whole)
	} else if handle, malformed := parked.ParseHandle(location); malformed == nil {
		var waiting *parked.Message
		if waiting, err = f.backend.Parked.Get(t, handle); waiting != nil {
			m = viewOfParked(waiting, whole)
		}
	} else {
		return nil, messages.Errorf(messages.Invalid,
			"%.100q is no location of a message: want partition:offset, or the handle of a parked message", location)
	}

	if m == nil && err == nil {
		err = messages.Errorf(messages.NotFound, "Topic %s has no message at %s. A parked one may have been published: "+
			"search for its id", t.Name, location)
	}
	return m, err
}

// parkedStates has the first and the last state of package parked for each one that users see.
var parkedStates = map[string][2]parked.State{
	"":                 {parked.Blocked, parked.Abandoned},
	messages.Delayed:   {parked.Blocked, parked.Delayed},
	messages.Undecided: {parked.Orphaned, parked.Undecided},
	messages.Abandoned: {parked.Abandoned, parked.Abandoned},
}

// Parked implements [messages.Finder].
func (f *Finder) Parked(ctx context.Context, q messages.Query, isVisibleTopic func(string) bool) (messages.Page, error) {
	page := messages.Page{Items: []messages.Message{}}
	states, isKnown := parkedStates[q.State]
	if !isKnown {
		return page, messages.Errorf(messages.Invalid, "The state must be delayed, undecided or abandoned, not %.50q", q.State)
	}

	listing := parked.Listing{
		First:    states[0],
		Last:     states[1],
		IsWanted: func(t *topic.Topic) bool { return isVisibleTopic(t.Name) },
		Cursor:   q.Cursor,
		Limit:    q.Limit,
	}
	err := f.run(ctx, func(context.Context) (err error) {
		page.Next, err = f.backend.Parked.List(listing, func(m *parked.Message) {
			page.Items = append(page.Items, *viewOfParked(m, brief))
		})
		return err
	})
	if errors.Is(err, parked.ErrMalformedCursor) {
		err = errCursor
	}
	return page, err
}

var decisions = map[messages.Decision]parked.State{
	messages.Commit:   parked.Committed,
	messages.Rollback: parked.RolledBack,
	messages.Recall:   parked.Recalled,
}

// Decide implements [messages.Finder].
func (f *Finder) Decide(ctx context.Context, topicName, location string, d messages.Decision, user string) error {
	if _, _, isPublished := parseLocation(location); isPublished {
		return messages.Errorf(messages.Conflict, "Can't %s the message at %s: it is published", d, location)
	}
	handle, err := parked.ParseHandle(location)
	if err != nil {
		return messages.Errorf(messages.Invalid, "%.100q is not the handle of a parked message", location)
	}

	return f.inTopic(ctx, topicName, func(_ context.Context, t *topic.Topic) error {
		isNew, err := f.backend.Parked.Decide(t, handle, decisions[d])
		switch {
		case errors.Is(err, parked.ErrUnknown):
			return messages.Errorf(messages.NotFound,
				"No message %s waits in topic %s: it was published or dropped", handle, t.Name)
		case errors.Is(err, parked.ErrConflict):
			return messages.Errorf(messages.Conflict, "Can't %s %s: %v", d, handle, err)
		case isNew:
			f.backend.Traces.Note(t, trace.Event{Kind: trace.KindOf(decisions[d]), Handle: handle.String(), User: user})
		}
		return err
	})
}
