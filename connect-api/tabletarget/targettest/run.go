// Package targettest checks a [tabletarget.Target].
//
// It first calls each method with awkward keys and values. It then runs the pipeline engine on the target in each mode, against the
// model of package replicatest, which changes rows and schemas at random, interrupts loads, and makes calls fail.
package targettest

import (
	"context"
	"encoding/json"
	"fmt"
	"testing"

	"github.com/penstockio/penstock/connect-api/replica"
	"github.com/penstockio/penstock/connect-api/replica/replicatest"
	"github.com/penstockio/penstock/connect-api/tabletarget"
)

// System is a target under test. It must be empty at first, and the test leaves its tables behind.
type System struct {
	// Open opens the target. Each call must reach the same tables.
	Open func(ctx context.Context) (tabletarget.Target, error)

	Traits tabletarget.Traits // those of the connector

	// Read returns all rows of a table as the system's own client sees them. It should not use the target's code.
	Read func(t *testing.T, table string) []tabletarget.Fields

	Seeds int // how often the model runs in each mode; 0: once
	Steps int // the changes of the source in each run; 0: 150
}

// Run runs the tests. It leaves out those that need an optional interface which the target lacks.
func Run(t *testing.T, system System) {
	target := system.open(t)
	defer func() { must(t, target.Close()) }()
	if !t.Run("methods", func(t *testing.T) { checkMethods(t, system, target) }) {
		return
	}

	modes := []string{replica.Mirror}
	if _, canRead := target.(tabletarget.Reader); canRead {
		modes = append(modes, replica.SoftDelete, replica.History)
	}
	for _, mode := range modes {
		for seed := range uint64(max(system.Seeds, 1)) {
			t.Run(fmt.Sprint(mode, "/", seed), func(t *testing.T) {
				replicatest.Run(t, seed, replicatest.System{
					Open:  func(t *testing.T) replica.Target { return tabletarget.Adapt(system.open(t), system.Traits) },
					Read:  system.readTexts,
					Mode:  mode,
					Steps: system.Steps,
				})
			})
		}
	}
}

func (s System) open(t *testing.T) tabletarget.Target {
	t.Helper()
	target, err := s.Open(t.Context())
	must(t, err)
	return target
}

func (s System) readTexts(t *testing.T, name string) (rows []replicatest.Row) {
	for _, fields := range s.Read(t, name) {
		rows = append(rows, textsOf(fields))
	}
	return rows
}

func textsOf(fields tabletarget.Fields) replicatest.Row {
	row := replicatest.Row{}
	for name, field := range fields {
		var text *string
		if err := json.Unmarshal(field, &text); err != nil {
			row[name] = string(field)
		} else if text != nil {
			row[name] = *text
		}
	}
	return row
}

func must(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}
