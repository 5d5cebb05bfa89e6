package amqp

import (
	"crypto/sha256"

	"github.com/penstockio/penstock/broker/commitlog"
	"github.com/penstockio/penstock/broker/internal/amqp/wire"
	"github.com/penstockio/penstock/broker/internal/index"
	"github.com/penstockio/penstock/broker/internal/statemachine"
	"github.com/penstockio/penstock/broker/internal/store"
	"github.com/penstockio/penstock/broker/topic"
)

const stateVersion = 1

// State holds the stored definitions. A broker needs it even without a listener, since its log may have such records.
type State struct {
	statemachine.OptionalKeys
	db *index.DB
}

// NewState registers the state with a store, which must not have been started.
func NewState(st store.API) *State {
	s := new(State)
	s.Keys = statemachine.Keys{FormatVersion: stateVersion, Prefixes: []index.Prefix{index.PrefixAMQP}}
	st.Register(s, index.PrefixAMQP, commitlog.KindAMQP)
	return s
}

// Load implements store.StateMachine.
func (s *State) Load(db *index.DB) error {
	s.db = db
	return nil
}

// Apply implements store.StateMachine.
func (s *State) Apply(f commitlog.Frame, b *index.Batch) error { return s.ApplyChanges(f.Payload, b) }

// definitions returns all exchanges, then all queues, and then all bindings.
func (s *State) definitions() (all []definition, err error) {
	err = s.Each(s.db, func(_, value []byte) error {
		d, err := decodeDefinition(value)
		all = append(all, d)
		return err
	})
	return all, err
}

// definition is what a client has declared. The name of a binding is that of its source exchange.
type definition struct {
	address
	isDurable, isAutoDelete bool
	arguments               wire.Table
	user                    string // against whose share of the memory it counts; empty for a super user

	// Of an exchange.
	exchangeType string
	isInternal   bool

	// Of a queue.
	topicID     topic.ID
	isExclusive bool

	// Of a binding.
	destination address
	routingKey  string
}

func (d *definition) encode() []byte {
	e := wire.Encoder{}.Octet(byte(d.kind)).ShortString(d.vhost).ShortString(d.name).
		Bits(d.isDurable, d.isAutoDelete, d.isInternal, d.isExclusive).Table(d.arguments).LongString(d.user)

	switch d.kind {
	case kindExchange:
		return e.ShortString(d.exchangeType)
	case kindQueue:
		return e.ShortString(string(d.topicID[:]))
	}
	return e.Octet(byte(d.destination.kind)).ShortString(d.destination.name).ShortString(d.routingKey)
}

func decodeDefinition(value []byte) (d definition, err error) {
	in := wire.NewDecoder(value)
	d.address = address{kind(in.Octet()), in.ShortString(), in.ShortString()}
	in.Bits(&d.isDurable, &d.isAutoDelete, &d.isInternal, &d.isExclusive)
	d.arguments, d.user = in.Table(), in.LongString()

	switch d.kind {
	case kindExchange:
		d.exchangeType = in.ShortString()
	case kindQueue:
		copy(d.topicID[:], in.ShortString())
	default:
		d.destination, d.routingKey = d.sibling(kind(in.Octet()), in.ShortString()), in.ShortString()
	}
	return d, in.End()
}

// key returns the key in the index, which has a hash of the fields that identify the definition.
func (d *definition) key() string {
	identity := definition{address: d.address}
	if d.kind == kindBinding {
		identity.destination, identity.routingKey, identity.arguments = d.destination, d.routingKey, d.arguments
	}
	sum := sha256.Sum256(identity.encode())
	return string(append([]byte{byte(index.PrefixAMQP), byte(d.kind)}, sum[:]...))
}

// memory returns about how many bytes the definition takes in the topology.
func (d *definition) memory() int64 { return int64(768 + 96*len(d.arguments) + len(d.encode())) }

func (d *definition) creation() store.Entry {
	payload := statemachine.AppendSet([]byte{stateVersion}, []byte(d.key()), d.encode())
	return store.Entry{Kind: commitlog.KindAMQP, Payload: payload}
}

func (d *definition) deletion() store.Entry {
	payload := statemachine.AppendDelete([]byte{stateVersion}, []byte(d.key()))
	return store.Entry{Kind: commitlog.KindAMQP, Payload: payload, FreesSpace: true}
}
