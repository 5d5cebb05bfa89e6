package txn

import (
	"encoding/binary"
	"fmt"
	"math"

	"github.com/penstockio/penstock/broker/commitlog"
	"github.com/penstockio/penstock/broker/internal/index"
	"github.com/penstockio/penstock/broker/internal/statemachine"
	"github.com/penstockio/penstock/broker/internal/store"
)

// stateMachine writes the metadata records of producer ids and transactions to the index. While the store starts, it
// also fills the coordinator with them.
type stateMachine struct {
	statemachine.Keys
	coordinator *Coordinator

	// hasContinuations has the transactional ids with continuations in the index. Deleting a range of keys is too
	// costly to do for every transaction. Only Load and Apply use it, which never run at the same time.
	hasContinuations map[string]bool
}

var _ store.StateMachine = stateMachine{}

func newStateMachine(c *Coordinator) stateMachine {
	return stateMachine{
		Keys:        statemachine.Keys{FormatVersion: recordVersion, Prefixes: []index.Prefix{index.PrefixTxn}},
		coordinator: c,

		hasContinuations: map[string]bool{},
	}
}

// The kinds of keys in the index: this byte follows the prefix. The values are the payloads of the last metadata
// records.
const (
	keyKindReservation     = 'b'
	keyKindTransactionalID = 'i' // followed by the transactional id
	keyKindContinuation    = 'n' // see continuationKey; these sort after the records that they continue
)

var reservationKey = []byte{byte(index.PrefixTxn), keyKindReservation}

func transactionalIDKey(id string) []byte {
	return append([]byte{byte(index.PrefixTxn), keyKindTransactionalID}, id...)
}

// continuationKey returns the key of the continuation at a position of the log.
func continuationKey(id string, position int64) []byte {
	key := binary.BigEndian.AppendUint16([]byte{byte(index.PrefixTxn), keyKindContinuation}, uint16(len(id)))
	return binary.BigEndian.AppendUint64(append(key, id...), uint64(position))
}

// Load implements store.StateMachine.
func (m stateMachine) Load(db *index.DB) error {
	return m.Each(db, func(key, value []byte) error {
		kind := commitlog.KindTxn
		if key[1] == keyKindReservation {
			kind = commitlog.KindProducer
		}
		change, err := decodeChange(kind, value)
		if err != nil {
			return fmt.Errorf("reading key %q from the index: %w", key, err)
		}
		if key[1] == keyKindContinuation {
			m.hasContinuations[change.record.TransactionalID] = true
		}
		m.replay(change)
		return nil
	})
}

// Apply implements store.StateMachine.
func (m stateMachine) Apply(f commitlog.Frame, b *index.Batch) error {
	change, err := decodeChange(f.Kind, f.Payload)
	if err != nil {
		return fmt.Errorf("applying the frame at %d: %w", f.Position, err)
	}
	if !m.coordinator.isStarted() {
		m.replay(change)
	}

	if change.record == nil {
		return b.Set(reservationKey, f.Payload)
	}

	id := change.record.TransactionalID
	if change.record.isContinuation {
		m.hasContinuations[id] = true
		return b.Set(continuationKey(id, f.Position), f.Payload)
	}
	if m.hasContinuations[id] {
		delete(m.hasContinuations, id)
		if err := b.DeleteRange(continuationKey(id, 0), continuationKey(id, math.MaxInt64)); err != nil {
			return err
		}
	}

	if change.record.isDeleted {
		return b.Delete(transactionalIDKey(id))
	}
	return b.Set(transactionalIDKey(id), f.Payload)
}

// change is a decoded metadata record: that of a transactional id, or, if record is nil, a reservation of
// producer ids.
type change struct {
	record        *Record
	reservedUntil int64
}

func decodeChange(kind commitlog.Kind, payload []byte) (c change, err error) {
	if kind == commitlog.KindProducer {
		c.reservedUntil, err = decodeReservation(payload)
	} else {
		c.record, err = decodeRecord(payload)
	}
	return c, err
}

// replay applies a change to the coordinator while the store starts.
func (m stateMachine) replay(change change) {
	c := m.coordinator
	c.mu.Lock()
	defer c.mu.Unlock()

	switch {
	case change.record == nil:
		c.reservedUntil = max(c.reservedUntil, change.reservedUntil)
	case change.record.isDeleted:
		delete(c.transactions, change.record.TransactionalID)
	case change.record.isContinuation:
		var earlier Record // a repair of the log may have removed it
		if t := c.transactions[change.record.TransactionalID]; t != nil {
			earlier = t.record
		}
		c.transactions[change.record.TransactionalID] = newTransaction(earlier.continuedBy(*change.record))
	default:
		c.transactions[change.record.TransactionalID] = newTransaction(*change.record)
	}
}
