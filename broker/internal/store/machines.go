package store

import (
	"github.com/penstockio/penstock/broker/commitlog"
	"github.com/penstockio/penstock/broker/internal/index"
	"github.com/penstockio/penstock/broker/internal/statemachine"
	"github.com/penstockio/penstock/broker/internal/store/snapshot"
)

// stateMachines holds the state machines that were registered.
type stateMachines struct {
	byKind map[commitlog.Kind]StateMachine // by the metadata records that they apply
	owners []machineOwner
}

// machineOwner is a state machine with the prefix of its keys in the index.
type machineOwner struct {
	prefix  index.Prefix
	machine StateMachine
}

// Register adds a state machine before the store starts, see [API].
func (s *Store) Register(m StateMachine, p index.Prefix, kinds ...commitlog.Kind) {
	for _, k := range kinds {
		s.machines.byKind[k] = m
	}
	s.machines.owners = append(s.machines.owners, machineOwner{p, m})
}

// snapshotOwners returns everything that a snapshot holds: the state of the queues, and that of the registered
// machines.
func (m *stateMachines) snapshotOwners() []snapshot.Owner {
	owners := []snapshot.Owner{{Prefix: index.PrefixHead, StateMachine: queueKeys}}
	for _, o := range m.owners {
		owners = append(owners, snapshot.Owner{Prefix: o.prefix, StateMachine: o.machine})
	}
	return owners
}

// queueKeys writes the state of the queues into snapshots, all of it in the section that index.PrefixHead names.
// Batches and segment usage are not part of it: they follow from the record batches that are still in the logs.
var queueKeys = statemachine.Keys{
	FormatVersion: 1,
	Prefixes: []index.Prefix{
		index.PrefixHead,
		index.PrefixProducer,
		index.PrefixEpoch,
		index.PrefixAborted,
		index.PrefixOpen,
	},
}
