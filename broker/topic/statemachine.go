package topic

import (
	"encoding/binary"
	"fmt"

	"github.com/penstockio/penstock/broker/commitlog"
	"github.com/penstockio/penstock/broker/internal/index"
	"github.com/penstockio/penstock/broker/internal/statemachine"
	"github.com/penstockio/penstock/broker/internal/store"
)

// stateMachine writes the metadata records of topics to the index. While the store starts, it also fills the registry
// with them.
type stateMachine struct {
	statemachine.Keys
	registry *Registry
}

var _ store.StateMachine = stateMachine{}

func newStateMachine(r *Registry) stateMachine {
	return stateMachine{
		Keys:     statemachine.Keys{FormatVersion: recordVersion, Prefixes: []index.Prefix{index.PrefixTopic}},
		registry: r,
	}
}

// The kinds of keys in the index: this byte follows the prefix. docs/internals/formats/index.md describes the keys and their
// values.
const (
	keyKindTopic       = 'n'
	keyKindNextQueueID = 'c'
)

var nextQueueIDKey = []byte{byte(index.PrefixTopic), keyKindNextQueueID}

func topicKey(r *Record) []byte {
	key := []byte{byte(index.PrefixTopic), keyKindTopic}
	key = append(key, r.Namespace...)
	key = append(key, 0)
	return append(key, r.Name...)
}

// Load implements store.StateMachine.
func (m stateMachine) Load(db *index.DB) error {
	r := m.registry
	r.mu.Lock()
	defer r.mu.Unlock()

	return m.Each(db, func(key, value []byte) error {
		if len(key) < 2 {
			return nil
		}
		switch key[1] {
		case keyKindNextQueueID:
			next, err := decodeNextQueueID(value)
			r.nextQueueID = max(r.nextQueueID, next)
			return err
		case keyKindTopic:
			rec, err := decodeRecord(value)
			if err != nil {
				return fmt.Errorf("reading key %q from the index: %w", key, err)
			}
			r.replayLocked(rec)
		}
		return nil
	})
}

// Apply implements store.StateMachine.
func (m stateMachine) Apply(f commitlog.Frame, b *index.Batch) error {
	rec, err := decodeRecord(f.Payload)
	if err != nil {
		return fmt.Errorf("applying the frame at %d: %w", f.Position, err)
	}

	r := m.registry
	r.mu.Lock()
	if !r.started {
		r.replayLocked(rec)
	}
	// The counter in the index must be above the queue ids of all topics, also of deleted ones. Otherwise ids would be
	// given a second time after a restart.
	r.raiseNextQueueIDLocked(rec)
	nextQueueID := r.nextQueueID
	r.mu.Unlock()

	// The queues of a very large topic are dropped after its deletion. In case the broker crashes before that, the
	// index keeps the record, which says which queues they are. It stays until a topic of the same name is created, and
	// each start drops the queues again, which does nothing if they are gone.
	if rec.IsDeleted && rec.isDeletedInOneAppend() {
		err = b.Delete(topicKey(rec))
	} else {
		err = b.Set(topicKey(rec), f.Payload)
	}
	if err != nil {
		return err
	}
	return b.Set(nextQueueIDKey, encodeNextQueueID(nextQueueID))
}

// replayLocked applies a record to the registry while the store starts. The caller holds mu.
func (r *Registry) replayLocked(rec *Record) {
	r.raiseNextQueueIDLocked(rec)
	if rec.IsDeleted {
		r.removeLocked(rec.ID)
		r.deletedQueues = append(r.deletedQueues, rec.queues()...)
		return
	}
	r.insertLocked(&Topic{Record: *rec, Config: r.defaults.resolve(rec.Settings)})
}

// encodeNextQueueID returns the version byte and the id in 8 bytes, big-endian.
func encodeNextQueueID(id uint64) []byte {
	return binary.BigEndian.AppendUint64([]byte{recordVersion}, id)
}

func decodeNextQueueID(value []byte) (uint64, error) {
	if len(value) != 1+8 {
		return 0, fmt.Errorf("reading the queue id counter from the index: %d bytes", len(value))
	}
	return binary.BigEndian.Uint64(value[1:]), nil
}
