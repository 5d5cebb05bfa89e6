package replica_test

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"math/rand/v2"
	"testing"
	"testing/synctest"
	"time"

	connectapi "github.com/penstockio/penstock/connect-api"
	"github.com/penstockio/penstock/connect-api/replica"
	"github.com/penstockio/penstock/connect-api/replica/replicatest"
	"github.com/penstockio/penstock/internal/test/tier"
)

// memoryTransaction changes the tables of a memory in place, and keeps what readers still see.
type memoryTransaction struct {
	memory *memory
	before map[replica.Name]savedTable
}

type savedTable struct {
	table, staged *memoryTable
	state         replica.State
}

func (m *memory) Begin(context.Context) (replica.Transaction, error) {
	m.mu.Lock()
	defer m.mu.Unlock()

	if m.transaction != nil {
		panic("a transaction is open")
	}
	m.transaction = &memoryTransaction{memory: m, before: map[replica.Name]savedTable{}}
	return m.transaction, nil
}

// lock is called before each step.
func (m *memory) lock(ctx context.Context, of *replica.Table) {
	name := of.Name
	saved, isLocked := m.committed(name)
	if replica.TransactionOf(ctx) == nil {
		if isLocked {
			panic("a step waits for a lock of the open transaction")
		}
		return
	}

	m.transaction.before[name] = saved
	if m.tables[name] == saved.table {
		m.tables[name] = saved.table.clone()
	}
	if of.IsStaged && m.staged[name] == saved.staged {
		m.staged[name] = saved.staged.clone()
	}
}

func (t *memoryTable) clone() *memoryTable {
	if t == nil {
		return nil
	}

	cloned := &memoryTable{columns: t.columns, rows: map[string]replicatest.Row{}, ranges: t.ranges}
	for key, row := range t.rows {
		cloned.rows[key] = maps.Clone(row)
	}
	return cloned
}

// committed returns what readers see of a table, and whether the open transaction has written it.
func (m *memory) committed(name replica.Name) (_ savedTable, isLocked bool) {
	if m.transaction != nil {
		if saved, isSaved := m.transaction.before[name]; isSaved {
			return saved, true
		}
	}
	return savedTable{m.tables[name], m.staged[name], m.states[name]}, false
}

// Commit fails at times, before or after its effect.
func (tx *memoryTransaction) Commit(context.Context) error {
	m := tx.memory
	fault := m.commitFaults.IntN(200)
	if fault%2 == 0 && fault < 10 {
		tx.Rollback()
	}

	m.mu.Lock()
	defer m.mu.Unlock()
	m.transaction = nil
	switch {
	case fault == 0:
		return errors.New("a deferred constraint refuses the commit")
	case fault < 10:
		return connectapi.Retry(errors.New("the commit has no response"), 0)
	}
	return nil
}

func (tx *memoryTransaction) Rollback() {
	m := tx.memory
	m.mu.Lock()
	defer m.mu.Unlock()

	for name, saved := range tx.before {
		m.tables[name], m.staged[name], m.states[name] = saved.table, saved.staged, saved.state
	}
	m.transaction = nil
}

func TestReadersSeeOnlyStatesThatTheSourceHasHad(t *testing.T) {
	tier.In(t, tier.Quick, tier.Chaos)
	for seed := range 2 * *seeds {
		t.Run(fmt.Sprint(seed), func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) { replicatest.Run(t, seed, transactionalMemory(seed)) })
		})
	}
}

func TestTheWayBackShowsWholeTransactionsThroughGapsAndResyncs(t *testing.T) {
	tier.In(t, tier.Quick, tier.Chaos)
	for seed := range *seeds / 2 {
		t.Run(fmt.Sprint(seed), func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				system := transactionalMemory(seed)
				system.Mode, system.IsWayBack = replica.Mirror, true

				replicatest.Run(t, seed, system)
			})
		})
	}
}

// With this seed, a table joins the others while it is behind, and its schema change then fails. Whether a reader looks before it has
// caught up depends on the jitter of the retry, which follows from the clock.
func TestATableThatFailsWhileItJoinsIsNotShownAsStreaming(t *testing.T) {
	const seed = 10
	for start := range time.Duration(30) {
		synctest.Test(t, func(t *testing.T) {
			time.Sleep(start)
			system := transactionalMemory(seed)
			system.Steps = 15

			replicatest.Run(t, seed, system)
		})
	}
}

// With this seed, a load begins within a transaction of the target, which is then rolled back.
func TestARollbackLosesNoChangeFromBeforeALoad(t *testing.T) {
	const seed = 41
	synctest.Test(t, func(t *testing.T) { replicatest.Run(t, seed, transactionalMemory(seed)) })
}

func transactionalMemory(seed uint64) replicatest.System {
	m := newMemory(true)
	m.commitFaults = rand.New(rand.NewPCG(seed, 3))
	m.traits.KeepsTransactions, m.traits.HasAtomicDDL = true, seed%3 > 0
	m.traits.BatchBytes = []int{0, 300, 0, 3000}[seed%4]
	if seed%2 == 1 {
		m.delay = randomDelays(seed)
	}

	var target replica.Target = indexingMemory{loadingMemory{m}}
	if seed%7 == 0 {
		target = m
	}
	modes := []string{replica.Mirror, replica.Mirror, replica.Mirror, replica.SoftDelete, replica.History}
	return replicatest.System{
		Open:  func(*testing.T) replica.Target { return target },
		Read:  m.read,
		Pause: func() { time.Sleep(70 * time.Millisecond) },
		Mode:  modes[seed%uint64(len(modes))],
	}
}
