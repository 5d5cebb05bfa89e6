package logsink_test

import (
	"fmt"
	"strings"
	"testing"

	"github.com/penstockio/penstock/connect-api/replica"
	"github.com/penstockio/penstock/connect-api/replica/replicatest"
	"github.com/penstockio/penstock/connectors/tableformats/delta"
	"github.com/penstockio/penstock/connectors/tableformats/internal/logsink"
	"github.com/penstockio/penstock/internal/test/testenv"
	"github.com/penstockio/penstock/internal/test/tier"
)

var modes = []string{replica.Mirror, replica.SoftDelete, replica.History}

func runModel(t *testing.T, v variant, mode string, seed uint64, read func(*lake, string) []map[string]string) {
	t.Run(fmt.Sprint(v.name, "-", mode, seed), func(t *testing.T) {
		t.Parallel()
		newLake(t, v).runModel(t, mode, seed, read)
	})
}

func (l *lake) runModel(t *testing.T, mode string, seed uint64, read func(*lake, string) []map[string]string) {
	layouts := replicatest.Layouts(seed)
	replicatest.Run(t, seed, replicatest.System{
		Mode:  mode,
		Steps: 100,
		Open: func(t *testing.T) replica.Target {
			target := &logsink.Replicas{Warehouse: l.warehouse()}
			if l.connector == "delta" {
				var err error
				target.Layouts, err = delta.Layouts(layouts())
				must(t, err)
			}
			return target
		},
		Read: func(_ *testing.T, name string) (all []replicatest.Row) {
			for _, row := range read(l, strings.Replace(name, ".", "/", 1)) {
				all = append(all, row)
			}
			return all
		},
	})
}

func TestReplicasEqualTheirSources(t *testing.T) {
	tier.In(t, tier.Full)
	runModel(t, plainDelta, replica.SoftDelete, 0, (*lake).read)
	runModel(t, deltaVectors, replica.Mirror, 0, (*lake).read)
	runModel(t, plainHudi, replica.Mirror, 0, (*lake).read)
}

func TestPythonReadsReplicasThatEqualTheirSources(t *testing.T) {
	tier.In(t, tier.Oracle)
	testenv.Need(t, "lake-readers")
	seed := testenv.Seed(t)
	for _, v := range variants {
		for i, mode := range modes {
			runModel(t, v, mode, seed+uint64(i), (*lake).readWithPython)
		}
	}
}

func TestReplicasInEachStoreEqualTheirSources(t *testing.T) {
	tier.In(t, tier.Oracle)
	testenv.ForEachObjectStore(t, func(t *testing.T, store testenv.ObjectStore) {
		l := newLake(t, deltaVectors, store.Settings, config{deltaVectors.locationKey: store.Location + "/tables"})
		l.openBucket()
		must(t, l.validate())

		l.runModel(t, replica.Mirror, testenv.Seed(t), (*lake).read)
	})
}
