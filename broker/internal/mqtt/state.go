package mqtt

import (
	"bytes"
	"encoding/binary"
	"errors"

	"github.com/penstockio/penstock/broker/commitlog"
	"github.com/penstockio/penstock/broker/internal/index"
	"github.com/penstockio/penstock/broker/internal/queue"
	"github.com/penstockio/penstock/broker/internal/statemachine"
	"github.com/penstockio/penstock/broker/internal/store"
)

// stateVersion is the version of the records, and of the keys and values.
const stateVersion = 1

// The kinds of keys: this byte follows the prefix. docs/internals/formats/mqtt.md describes them and their values.
const (
	keyClient     = 'c' // client id, 0, user: the record of a session
	keySession    = 's' // number of a session, and one of the three below
	keySubscriber = 'f' // filter, number of a session, name of a share: the text of a subscription
	keyGroup      = 'g' // the text of a shared subscription: the progress of its group
	keyDue        = 't' // time, and what follows keyClient; the time is 0 while the client is connected
	keyLinks      = 'l' // filter, last number: a chunk of links
	keyRetained   = 'r' // name: the message
	keyNumber     = 'n' // the last number that was given
	keyPosition   = 'd' // queue: the first offset that is not dispatched
	keyMapped     = 'm' // name of a topic that has been dispatched from

	ofProgress     = 'p'
	ofJobs         = 'r' // the retained messages that are still to be sent
	ofSubscription = 's' // text: its options
	ofReceived     = 'i' // the packet identifier of a QoS 2 message that is not released
)

// key is a key of the index. Its methods append to it.
type key []byte

func keyOf(kind byte) key { return append(make(key, 0, 48), byte(index.PrefixMQTT), kind) }

func (k key) byte(b byte) key       { return append(k, b) }
func (k key) text(s string) key     { return append(k, s...) }
func (k key) number(n uint64) key   { return binary.BigEndian.AppendUint64(k, n) }
func (k key) packet(id uint16) key  { return binary.BigEndian.AppendUint16(k, id) }
func (k key) numberAt(i int) uint64 { return binary.BigEndian.Uint64(k[keyStart+i:]) }

// keyStart is where a key goes on after its kind.
const keyStart = 2

// end returns the first key after all that begin with this one.
func (k key) end() key {
	end := bytes.Clone(k)
	for end[len(end)-1] == 0xff {
		end = end[:len(end)-1]
	}
	end[len(end)-1]++
	return end
}

// changes are the fields of a record.
type changes []byte

func (c *changes) set(k key, value []byte) {
	*c = statemachine.AppendSet(*c, k, value)
}

func (c *changes) delete(k key) { *c = statemachine.AppendDelete(*c, k) }

// State is the sessions, links and retained messages in the index. A broker needs it even without a listener, since its log may
// have records of them.
type State struct {
	statemachine.OptionalKeys
	db *index.DB
}

// NewState registers the state with a store, which must not have been started.
func NewState(st store.API) *State {
	s := new(State)
	s.Keys = statemachine.Keys{FormatVersion: stateVersion, Prefixes: []index.Prefix{index.PrefixMQTT}}
	st.Register(s, index.PrefixMQTT, commitlog.KindMQTT)
	return s
}

// Load implements store.StateMachine.
func (s *State) Load(db *index.DB) error {
	s.db = db
	return nil
}

// Apply implements store.StateMachine.
func (s *State) Apply(f commitlog.Frame, b *index.Batch) error { return s.ApplyChanges(f.Payload, b) }

// get returns the value of a key, or nil if there is none.
func (s *State) get(k key) ([]byte, error) {
	value, err := s.db.Get(k)
	if errors.Is(err, index.ErrNotFound) {
		return nil, nil
	}
	return value, err
}

// errStop ends a scan without an error.
var errStop = errors.New("stop the scan")

// scan calls f for the keys from one on and below another. Key and value are valid only during the call.
func (s *State) scan(from, to key, f func(k key, value []byte) error) error {
	it, err := s.db.Iter(from, to)
	if err != nil {
		return err
	}
	for ok := it.First(); ok && err == nil; ok = it.Next() {
		err = f(it.Key(), it.Value())
	}
	if errors.Is(err, errStop) {
		err = nil
	}
	return errors.Join(err, it.Close())
}

// scanAll is scan for the keys with a prefix.
func (s *State) scanAll(prefix key, f func(k key, value []byte) error) error {
	return s.scan(prefix, prefix.end(), f)
}

// value is the value of a key: uvarints, and strings after their lengths. Its methods append to it.
type value []byte

func (v value) numbers(all ...int64) value {
	for _, n := range all {
		v = binary.AppendUvarint(v, uint64(n))
	}
	return v
}

func (v value) bytes(b []byte) value { return append(v.numbers(int64(len(b))), b...) }

// valueReader reads a value. After an error it is at its end.
type valueReader struct {
	rest []byte
	err  error
}

var errBadValue = errors.New("a value of MQTT in the index is not valid")

func (r *valueReader) number() int64 {
	n, size := binary.Uvarint(r.rest)
	if size <= 0 {
		r.rest, r.err = nil, errBadValue
		return 0
	}
	r.rest = r.rest[size:]
	return int64(n)
}

// bytes returns a copy.
func (r *valueReader) bytes() []byte {
	size := r.number()
	if size < 0 || size > int64(len(r.rest)) {
		r.rest, r.err = nil, errBadValue
		return nil
	}
	b := append([]byte{}, r.rest[:size]...)
	r.rest = r.rest[size:]
	return b
}

func (r *valueReader) link() link { return link{r.number(), queue.ID(r.number()), r.number()} }

func (v value) link(l link) value { return v.numbers(l.number, int64(l.queue), l.offset) }

func flag(b bool) int64 {
	if b {
		return 1
	}
	return 0
}
