package replica_test

import (
	"context"
	"flag"
	"fmt"
	"math/rand/v2"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/penstockio/penstock/connect-api/replica"
	"github.com/penstockio/penstock/connect-api/replica/replicatest"
	"github.com/penstockio/penstock/internal/test/tier"
)

var seeds = flag.Uint64("seeds", seedCount(6, 12), "how many seeds the model runs with in each mode")

func TestReplicasEqualTheirSources(t *testing.T) {
	tier.In(t, tier.Quick, tier.Chaos)
	for _, mode := range []string{replica.Mirror, replica.SoftDelete, replica.History} {
		for seed := range *seeds {
			t.Run(fmt.Sprint(mode, "/", seed), func(t *testing.T) {
				m := newMemory(seed%2 == 0)
				m.refusesRenames = seed%3 == 0
				if !m.traits.HasAtomicWrites {
					m.losses = rand.New(rand.NewPCG(seed, 1))
				}
				if seed%4 == 1 {
					m.traits.BatchBytes = 300
				}

				open := func(*testing.T) replica.Target { return m }
				replicatest.Run(t, seed, replicatest.System{Open: open, Read: m.read, Mode: mode})
			})
		}
	}
}

func TestReplicasWithSpoolsEqualTheirSources(t *testing.T) {
	tier.In(t, tier.Quick, tier.Chaos)
	for _, mode := range []string{replica.Mirror, replica.SoftDelete, replica.History} {
		for seed := range *seeds {
			t.Run(fmt.Sprint(mode, "/", seed), func(t *testing.T) {
				m := newMemory(true)
				open := func(*testing.T) replica.Target { return spoolingMemory{m} }
				replicatest.Run(t, seed, replicatest.System{Open: open, Read: m.read, Mode: mode})
			})
		}
	}
}

//tier:slowrace It takes a minute with the race detector.
func TestReplicasLoadedInRangesEqualTheirSources(t *testing.T) {
	tier.In(t, tier.Quick, tier.Chaos)
	for kind, newLoader := range map[string]func(*memory) replica.Target{
		"by key":   func(m *memory) replica.Target { return loadingMemory{m} },
		"recorded": func(m *memory) replica.Target { return loadingMemory{m} },
		"indexed":  func(m *memory) replica.Target { return indexingMemory{loadingMemory{m}} },
		"receipts": func(m *memory) replica.Target { return &committingMemory{spoolingMemory: spoolingMemory{m}} },
	} {
		for _, mode := range []string{replica.Mirror, replica.SoftDelete, replica.History} {
			for seed := range *seeds / 2 {
				t.Run(fmt.Sprint(kind, "/", mode, "/", seed), func(t *testing.T) {
					synctest.Test(t, func(t *testing.T) {
						m := newMemory(kind != "by key")
						m.refusesRenames = seed%3 == 0
						if !m.traits.HasAtomicWrites {
							m.losses = rand.New(rand.NewPCG(seed, 1))
						}
						if seed%2 == 1 {
							m.delay = randomDelays(seed)
						}

						target := newLoader(m)
						replicatest.Run(t, seed, replicatest.System{
							Open:  func(*testing.T) replica.Target { return target },
							Read:  m.read,
							Pause: func() { time.Sleep(70 * time.Millisecond) },
							Mode:  mode,
						})
					})
				})
			}
		}
	}
}

//tier:slowrace It takes a minute with the race detector.
func TestOutagesLoseNoChangeOrMarkTheirGaps(t *testing.T) {
	tier.In(t, tier.Full, tier.Chaos)
	for kind, newTarget := range map[string]func(*memory) replica.Target{
		"blocks":   func(m *memory) replica.Target { return m },
		"by key":   func(m *memory) replica.Target { return loadingMemory{m} },
		"indexed":  func(m *memory) replica.Target { return indexingMemory{loadingMemory{m}} },
		"receipts": func(m *memory) replica.Target { return &committingMemory{spoolingMemory: spoolingMemory{m}} },
	} {
		for _, mode := range []string{replica.Mirror, replica.SoftDelete, replica.History} {
			for seed := range *seeds / 2 {
				t.Run(fmt.Sprint(kind, "/", mode, "/", seed), func(t *testing.T) {
					synctest.Test(t, func(t *testing.T) {
						m := newMemory(kind != "by key")
						m.refusesRenames = seed%5 < 2

						target := newTarget(m)
						replicatest.Run(t, seed, replicatest.System{
							Open:    func(*testing.T) replica.Target { return target },
							Read:    m.read,
							ReadAll: m.readAll,
							Pause:   func() { time.Sleep(70 * time.Millisecond) },
							Mode:    mode,
						})
					})
				})
			}
		}
	}
}

// randomDelays returns a function that is at times so slow that its step goes on in the background.
func randomDelays(seed uint64) func(context.Context) error {
	var mu sync.Mutex
	random := rand.New(rand.NewPCG(seed, 2))

	return func(ctx context.Context) error {
		mu.Lock()
		delay := []time.Duration{0, 0, 201 * time.Millisecond, 903 * time.Millisecond}[random.IntN(4)]
		mu.Unlock()

		select {
		case <-time.After(delay):
			return nil
		case <-ctx.Done():
			return ctx.Err()
		}
	}
}

// seedCount returns how many seeds a model has by default. make chaos runs many.
func seedCount(inCI, many uint64) uint64 {
	if tier.IsLong() {
		return many
	}
	return inCI
}
