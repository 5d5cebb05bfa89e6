package parked

import (
	"errors"

	"google.golang.org/protobuf/encoding/protowire"

	"github.com/penstockio/penstock/broker/commitlog"
	"github.com/penstockio/penstock/broker/internal/index"
	"github.com/penstockio/penstock/broker/internal/statemachine"
	"github.com/penstockio/penstock/broker/internal/store"
)

// docs/internals/formats/metadata.md describes the records, and docs/internals/formats/index.md the keys.
const recordVersion = 1

const (
	fieldRemoved  protowire.Number = 1
	fieldAdded    protowire.Number = 2
	fieldStaleKey protowire.Number = 3
)

// record is the payload of a commitlog.KindParked frame.
type record struct {
	removed, added []entry
	staleKeys      [][]byte // what is left of entries whose removal a repair of the log has taken out
}

// replace adds the change of one entry.
func (r *record) replace(old, changed entry) {
	r.removed, r.added = append(r.removed, old), append(r.added, changed)
}

func (r *record) isEmpty() bool { return len(r.removed)+len(r.added)+len(r.staleKeys) == 0 }

func (r *record) encode() []byte {
	var scratch [maxEntrySize]byte
	b := append(make([]byte, 0, 1+48*(len(r.removed)+len(r.added))), recordVersion)
	for i := range r.removed {
		b = statemachine.AppendBytes(b, fieldRemoved, r.removed[i].appendTo(scratch[:0]))
	}
	for i := range r.added {
		b = statemachine.AppendBytes(b, fieldAdded, r.added[i].appendTo(scratch[:0]))
	}
	for _, key := range r.staleKeys {
		b = statemachine.AppendBytes(b, fieldStaleKey, key)
	}
	return b
}

// maxEntrySize bounds the size of an encoded entry.
const maxEntrySize = 80

// stateMachine writes the records to the index. It keeps nothing in memory.
type stateMachine struct {
	statemachine.OptionalKeys
	coordinator *Coordinator
}

var _ store.StateMachine = stateMachine{}

func newStateMachine(c *Coordinator) stateMachine {
	keys := statemachine.Keys{FormatVersion: recordVersion, Prefixes: []index.Prefix{index.PrefixParked}}
	return stateMachine{statemachine.OptionalKeys{Keys: keys}, c}
}

// Load implements store.StateMachine.
func (m stateMachine) Load(db *index.DB) error {
	m.coordinator.index = db
	return nil
}

// Apply implements store.StateMachine.
func (stateMachine) Apply(f commitlog.Frame, b *index.Batch) error {
	return statemachine.DecodeRecord(f.Payload, recordVersion, func(field statemachine.Field) error {
		if field.Number == fieldStaleKey {
			return b.Delete(field.Bytes)
		}
		if field.Number != fieldRemoved && field.Number != fieldAdded {
			return nil
		}

		e, err := decodeEntry(field.Bytes)
		if err != nil {
			return err
		}
		for _, key := range e.keys() {
			if field.Number == fieldRemoved {
				err = errors.Join(err, b.Delete(key))
			} else {
				err = errors.Join(err, b.Set(key, field.Bytes))
			}
		}
		return err
	})
}

// get returns the entry under a key, and whether there is one.
func (c *Coordinator) get(key []byte) (entry, bool, error) {
	value, err := c.index.Get(key)
	if errors.Is(err, index.ErrNotFound) {
		return entry{}, false, nil
	}
	if err != nil {
		return entry{}, false, err
	}
	e, err := decodeEntry(value)
	return e, err == nil, err
}

// scan calls f for the entries from one key up to another, which is exclusive, until f returns false. The key is valid
// only during the call.
func (c *Coordinator) scan(from, to []byte, f func(key []byte, e entry) bool) error {
	it, err := c.index.Iter(from, to)
	if err != nil {
		return err
	}
	for ok := it.First(); ok; ok = it.Next() {
		e, err := decodeEntry(it.Value())
		if err != nil {
			return errors.Join(err, it.Close())
		}
		if !f(it.Key(), e) {
			break
		}
	}
	return it.Close()
}

// scanMessages is scan for the messages in the order of the hidden queue, from an offset on.
func (c *Coordinator) scanMessages(from int64, f func(e entry) bool) error {
	return c.scan(numberKey(keyByOffset, from), numberKey(keyByOffset, never), func(_ []byte, e entry) bool { return f(e) })
}
