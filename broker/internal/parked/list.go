package parked

import (
	"bytes"
	"encoding/base64"
	"errors"

	"github.com/penstockio/penstock/broker/batch"
	"github.com/penstockio/penstock/broker/topic"
)

// Message is a parked message.
type Message struct {
	Handle    Handle
	Topic     *topic.Topic
	Partition int32
	State     State
	Time      int64 // Unix ms; see State
	Checks    int
	Sender    Sender
	Record    batch.Raw
}

func (m *stored) message(t *topic.Topic) *Message {
	return &Message{
		Handle:    m.Handle,
		Topic:     t,
		Partition: m.partition,
		State:     m.state,
		Time:      m.time,
		Checks:    m.checks,
		Sender:    m.sender,
		Record:    m.record,
	}
}

// At returns the message of a topic that is at an offset of the hidden queue, or nil if none waits there.
func (c *Coordinator) At(t *topic.Topic, offset int64) (*Message, error) {
	e, exists, err := c.get(numberKey(keyByOffset, offset))
	if !exists || e.topic != t.ID {
		return nil, err
	}
	return c.copyOf(t, e)
}

// Get returns the message of a handle, or nil if it does not wait.
func (c *Coordinator) Get(t *topic.Topic, h Handle) (*Message, error) {
	e, err := c.find(t.ID, h)
	if errors.Is(err, ErrUnknown) || e.state.isDecision() {
		return nil, nil
	}
	if err != nil {
		return nil, err
	}
	return c.copyOf(t, e)
}

// copyOf reads the message of an entry that is not claimed. It returns nil if the message has left its place meanwhile.
func (c *Coordinator) copyOf(t *topic.Topic, e entry) (*Message, error) {
	messages, release, err := c.read([]entry{e})
	if err != nil {
		return nil, err
	}
	defer release()

	m := &messages[0]
	if errors.Is(m.err, errLost) {
		return nil, nil
	}
	if m.err != nil {
		return nil, m.err
	}
	m.record = m.record.Clone()
	return m.message(t), nil
}

// Listing selects parked messages.
type Listing struct {
	First, Last State // the states, in the order of their numbers
	IsWanted    func(*topic.Topic) bool
	Cursor      string // of the page before; empty for the first one
	Limit       int
}

// maxListed bounds how many entries one call of List looks at.
const maxListed = 500_000

// ErrMalformedCursor is returned by List.
var ErrMalformedCursor = errors.New("the cursor is not one of an earlier response")

// List calls f for messages, by state and then by time. It returns the cursor of the next page, which is empty at the end. A
// page may be short, or empty, although another one follows.
func (c *Coordinator) List(l Listing, f func(*Message)) (cursor string, err error) {
	from, err := base64.RawURLEncoding.DecodeString(l.Cursor)
	if err != nil {
		return "", ErrMalformedCursor
	}
	first, to := statePrefix(l.First), statePrefix(min(l.Last, Abandoned)+1)
	if bytes.Compare(from, first) < 0 {
		from = first
	}
	if bytes.Compare(from, to) >= 0 {
		return "", ErrMalformedCursor
	}

	wanted := map[topic.ID]*topic.Topic{}
	for key := range c.tally.counts() {
		if t := c.topics.GetByID(key.topic); t != nil && key.state >= l.First && key.state <= l.Last && l.IsWanted(t) {
			wanted[t.ID] = t
		}
	}
	if len(wanted) == 0 {
		return "", nil
	}

	var entries []entry
	seen := 0
	err = c.scan(from, to, func(key []byte, e entry) bool {
		if seen++; seen > maxListed || len(entries) == l.Limit && wanted[e.topic] != nil {
			cursor = base64.RawURLEncoding.EncodeToString(key)
			return false
		}
		if wanted[e.topic] != nil {
			entries = append(entries, e)
		}
		return true
	})

	for i := 0; i < len(entries) && err == nil; i++ {
		var m *Message
		if m, err = c.copyOf(wanted[entries[i].topic], entries[i]); m != nil {
			f(m)
		}
	}
	return cursor, err
}
