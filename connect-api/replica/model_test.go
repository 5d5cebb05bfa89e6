package replica_test

import (
	"flag"
	"fmt"
	"math/rand/v2"
	"testing"

	"github.com/penstockio/penstock/connect-api/replica"
	"github.com/penstockio/penstock/connect-api/replica/replicatest"
)

var seeds = flag.Uint64("seeds", 12, "how many seeds the model runs with in each mode")

func TestReplicasEqualTheirSources(t *testing.T) {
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
