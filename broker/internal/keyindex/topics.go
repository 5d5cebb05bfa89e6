package keyindex

import (
	"fmt"
	"maps"
	"slices"
	"time"

	"google.golang.org/protobuf/encoding/protowire"

	"github.com/penstockio/penstock/broker/commitlog"
	"github.com/penstockio/penstock/broker/internal/index"
	"github.com/penstockio/penstock/broker/internal/statemachine"
	"github.com/penstockio/penstock/broker/internal/store"
	"github.com/penstockio/penstock/broker/topic"
)

const (
	fieldTopic protowire.Number = 1
	fieldSince protowire.Number = 2
)

// mark is the payload of a commitlog.KindIndexedTopic frame. It says that a topic has messages of RocketMQ clients.
type mark struct {
	topic topic.ID
	since int64 // no message is older, in Unix ms; 0: the mark is removed
}

func (m mark) entry() store.Entry {
	payload := statemachine.AppendBytes([]byte{formatVersion}, fieldTopic, m.topic[:])
	return store.Entry{
		Kind:    commitlog.KindIndexedTopic,
		Payload: statemachine.AppendNumberUnlessZero(payload, fieldSince, uint64(m.since)),
	}
}

func decodeMark(payload []byte) (m mark, err error) {
	err = statemachine.DecodeRecord(payload, formatVersion, func(f statemachine.Field) error {
		switch f.Number {
		case fieldTopic:
			copy(m.topic[:], f.Bytes)
		case fieldSince:
			m.since = int64(f.Value)
		}
		return nil
	})
	return m, err
}

// stateMachine writes the marks to the index.
type stateMachine struct {
	statemachine.OptionalKeys
	index *Index
}

func newStateMachine(x *Index) stateMachine {
	keys := statemachine.Keys{FormatVersion: formatVersion, Prefixes: []index.Prefix{index.PrefixIndexedTopic}}
	return stateMachine{statemachine.OptionalKeys{Keys: keys}, x}
}

// Load implements store.StateMachine.
func (m stateMachine) Load(db *index.DB) error {
	m.index.db = db
	return nil
}

// Apply implements store.StateMachine.
func (stateMachine) Apply(f commitlog.Frame, b *index.Batch) error {
	m, err := decodeMark(f.Payload)
	if err != nil {
		return err
	}
	key := append([]byte{byte(index.PrefixIndexedTopic)}, m.topic[:]...)
	if m.since == 0 {
		return b.Delete(key)
	}
	return b.Set(key, f.Payload)
}

func (x *Index) loadMarks() error {
	err := newStateMachine(x).Each(x.db, func(_, value []byte) error {
		m, err := decodeMark(value)
		x.since[m.topic] = m.since
		return err
	})
	if err != nil {
		return fmt.Errorf("reading which topics have a key index: %w", err)
	}
	return nil
}

// clockMargin is by how much the wall clock may be set back after a topic's first message.
const clockMargin = time.Hour

// Include must be called before the broker appends a message to a topic. Only the first call for a topic writes, and none
// waits for the disk.
func (x *Index) Include(t *topic.Topic) error {
	if _, isMarked := x.markOf(t.ID); isMarked {
		return nil
	}

	// The lock keeps the topic's other messages behind the mark, so it is durable whenever one of them is. Topics that have
	// their marks do not wait for it.
	x.marking.Lock()
	defer x.marking.Unlock()
	if _, isMarked := x.markOf(t.ID); isMarked {
		return nil
	}

	m := mark{t.ID, max(time.Now().Add(-clockMargin).UnixMilli(), 1)}
	if err := x.store.Append(store.Buffered, m.entry()).Wait(); err != nil {
		return err
	}

	x.mu.Lock()
	x.since[t.ID] = m.since
	x.mu.Unlock()
	x.hasNewWork.Set()
	return nil
}

func (x *Index) markOf(id topic.ID) (since int64, isMarked bool) {
	x.mu.RLock()
	defer x.mu.RUnlock()
	since, isMarked = x.since[id]
	return since, isMarked
}

func (x *Index) markedTopics() []topic.ID {
	x.mu.RLock()
	defer x.mu.RUnlock()
	return slices.Collect(maps.Keys(x.since))
}

// removeMarksOfDeleted removes the marks of topics that are gone.
func (x *Index) removeMarksOfDeleted() error {
	for _, id := range x.markedTopics() {
		if x.topics.GetByID(id) != nil {
			continue
		}
		if err := x.store.Append(store.Buffered, mark{topic: id}.entry()).Wait(); err != nil {
			return err
		}

		x.mu.Lock()
		delete(x.since, id)
		x.mu.Unlock()
	}
	return nil
}
