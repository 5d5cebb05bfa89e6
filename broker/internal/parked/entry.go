package parked

import (
	"encoding/base64"
	"encoding/binary"
	"errors"
	"fmt"
	"math"

	"github.com/penstockio/penstock/broker/internal/index"
	"github.com/penstockio/penstock/broker/topic"
)

// State is the state of a message. The numbers are stored.
type State uint8

// The states. Each says what the time of a message means in it.
const (
	Blocked    State = 1 // was due then, but its topic is closed for writing
	Delayed    State = 2 // is published then
	Orphaned   State = 3 // was to be checked then, but no producer could be asked
	Undecided  State = 4 // is checked then
	Abandoned  State = 5 // is dropped then
	Committed  State = 6 // the decision is forgotten then
	RolledBack State = 7 // the same
	Recalled   State = 8 // the same
)

var stateNames = [...]string{
	Blocked:    "blocked",
	Delayed:    "delayed",
	Orphaned:   "orphaned",
	Undecided:  "undecided",
	Abandoned:  "abandoned",
	Committed:  "committed",
	RolledBack: "rolled back",
	Recalled:   "recalled",
}

func (s State) String() string { return stateNames[s] }

// isDecision reports whether only a decision is left of the message.
func (s State) isDecision() bool { return s >= Committed }

// isOpenTransaction reports whether the message waits for a commit or a rollback.
func (s State) isOpenTransaction() bool { return s == Orphaned || s == Undecided || s == Abandoned }

// waitsForTopic reports whether the message waits for a change of its topic, instead of for its time.
func (s State) waitsForTopic() bool { return s == Blocked || s == Orphaned }

// Handle names a parked message. Clients get it as the recall handle or as the transaction id.
type Handle struct {
	id int64 // the offset at which the message was first stored in the hidden queue

	// nonce is random, so that nobody can guess a handle, and none fits a message that has got the same id after a restore.
	nonce uint64
}

const (
	handleVersion = 1
	handleSize    = 1 + 8 + 8
)

// HandleLength is the length of a handle's text.
const HandleLength = (handleSize*8 + 5) / 6

// ErrMalformedHandle is returned by ParseHandle.
var ErrMalformedHandle = errors.New("it is no recall handle or transaction id of this broker")

func (h Handle) String() string {
	b := binary.BigEndian.AppendUint64([]byte{handleVersion}, uint64(h.id))
	return base64.RawURLEncoding.EncodeToString(binary.BigEndian.AppendUint64(b, h.nonce))
}

// ParseHandle parses what String returns.
func ParseHandle(text string) (Handle, error) {
	if len(text) != HandleLength {
		return Handle{}, ErrMalformedHandle
	}
	b, err := base64.RawURLEncoding.DecodeString(text)
	if err != nil || len(b) != handleSize || b[0] != handleVersion {
		return Handle{}, ErrMalformedHandle
	}
	return Handle{int64(binary.BigEndian.Uint64(b[1:])), binary.BigEndian.Uint64(b[9:])}, nil
}

// entry is all that the index has of a message.
type entry struct {
	Handle
	state     State
	time      int64 // Unix ms; see State
	topic     topic.ID
	partition int32
	offset    int64  // in the hidden queue
	size      int64  // of the batch there; 0 in a decision
	checks    int    // how often producers were asked
	sender    Sender // of a transactional message
}

// isCommitted reports whether the entry is a transactional message that only waits to be published. A delayed one has no sender.
func (e entry) isCommitted() bool { return e.state <= Delayed && e.sender != 0 }

// with returns the entry in another state.
func (e entry) with(state State, time int64) entry {
	e.state, e.time = state, time
	return e
}

// decided returns what is kept of the entry until a time, after a decision.
func (e entry) decided(decision State, until int64) entry {
	return entry{Handle: e.Handle, state: decision, time: until, topic: e.topic}
}

// entryFixedSize is the size of the fields before the uvarints: state, nonce and topic.
const entryFixedSize = 1 + 8 + len(topic.ID{})

func (e *entry) appendTo(b []byte) []byte {
	b = append(b, byte(e.state))
	b = binary.BigEndian.AppendUint64(b, e.nonce)
	b = append(b, e.topic[:]...)
	for _, n := range [...]int64{e.id, e.time, int64(e.partition), e.offset, e.size, int64(e.checks), int64(e.sender)} {
		b = binary.AppendUvarint(b, uint64(n))
	}
	return b
}

func decodeEntry(b []byte) (entry, error) {
	if len(b) < entryFixedSize || State(b[0]) < Blocked || State(b[0]) > Recalled {
		return entry{}, fmt.Errorf("%.64x is no entry of a parked message", b)
	}

	var numbers [7]int64
	rest := b[entryFixedSize:]
	for i := range numbers {
		n, size := binary.Uvarint(rest)
		if size <= 0 {
			return entry{}, fmt.Errorf("the entry %.128x of a parked message is cut off", b)
		}
		numbers[i], rest = int64(n), rest[size:]
	}

	return entry{
		Handle:    Handle{id: numbers[0], nonce: binary.BigEndian.Uint64(b[1:])},
		state:     State(b[0]),
		time:      numbers[1],
		topic:     topic.ID(b[9:entryFixedSize]),
		partition: int32(numbers[2]),
		offset:    numbers[3],
		size:      numbers[4],
		checks:    int(numbers[5]),
		sender:    Sender(numbers[6]),
	}, nil
}

// The second byte of a key. The value of every key is the whole entry.
const (
	keyByOffset   = 'o' // a message
	keyOfMoved    = 'i' // by its id: a message that was moved, so that its offset is no longer its id
	keyOfDecision = 'e' // by its id
	keyOfSchedule = 's' // every entry
)

func numberKey(kind byte, n int64) []byte {
	key := append(make([]byte, 0, 10), byte(index.PrefixParked), kind)
	return binary.BigEndian.AppendUint64(key, uint64(n))
}

// keys returns all keys of the entry.
func (e *entry) keys() [][]byte {
	scheduled := e.schedule().key(e.place())
	switch {
	case e.state.isDecision():
		return [][]byte{scheduled, numberKey(keyOfDecision, e.id)}
	case e.offset == e.id:
		return [][]byte{scheduled, numberKey(keyByOffset, e.offset)}
	}
	return [][]byte{scheduled, numberKey(keyByOffset, e.offset), numberKey(keyOfMoved, e.id)}
}

// schedule is a list of entries in the order of their times.
type schedule struct {
	state State    // Committed stands for all decisions
	topic topic.ID // only in the states that wait for their topic
}

func (e *entry) schedule() schedule {
	if e.state.waitsForTopic() {
		return schedule{e.state, e.topic}
	}
	return schedule{state: min(e.state, Committed)}
}

// statePrefix returns what the keys of all schedules of a state begin with.
func statePrefix(s State) []byte {
	return append(make([]byte, 0, 35), byte(index.PrefixParked), keyOfSchedule, byte(s))
}

func (s schedule) key(p place) []byte {
	key := statePrefix(s.state)
	if s.state.waitsForTopic() {
		key = append(key, s.topic[:]...)
	}
	key = binary.BigEndian.AppendUint64(key, uint64(p.time))
	return binary.BigEndian.AppendUint64(key, uint64(p.id))
}

// place is a place in a schedule.
type place struct{ time, id int64 }

// never is later than all times of entries, and leaves room for additions.
const never = math.MaxInt64 / 2

func (e *entry) place() place { return place{e.time, e.id} }

func (p place) isBefore(other place) bool {
	return p.time < other.time || p.time == other.time && p.id < other.id
}
