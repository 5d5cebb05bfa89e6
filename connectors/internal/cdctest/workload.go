package cdctest

import (
	"fmt"
	"maps"
	"math/rand/v2"
	"slices"

	connectapi "github.com/penstockio/penstock/connect-api"
	"github.com/penstockio/penstock/internal/pipeline/streamformat"
)

// Workload makes random statements that both MySQL and PostgreSQL take, for tables with the integer columns id and v.
type Workload struct {
	random  *rand.Rand
	tables  []string
	columns [][]string // of each table, without id
	count   int        // of the statements so far
}

// NewWorkload returns a workload for tables that exist.
func NewWorkload(random *rand.Rand, tables ...string) *Workload {
	w := &Workload{random: random, tables: tables}
	for range tables {
		w.columns = append(w.columns, []string{"v"})
	}
	return w
}

// Tables returns the present names of the tables.
func (w *Workload) Tables() []string {
	return w.tables
}

// Next returns so many statements.
func (w *Workload) Next(count int) (statements []string) {
	for range count {
		w.count++
		statements = append(statements, w.next(w.random.IntN(len(w.tables))))
	}
	return statements
}

func (w *Workload) next(i int) string {
	table, columns, n := w.tables[i], w.columns[i], w.count
	j, fresh := w.random.IntN(len(columns)), fmt.Sprintf("c%d", n)
	column, some := columns[j], fmt.Sprintf("id %% 3 = %d", w.random.IntN(3))

	switch choice := w.random.IntN(30); {
	case choice == 0:
		w.columns[i] = append(columns, fresh)
		return fmt.Sprintf("ALTER TABLE %s ADD %s int", table, fresh)
	case choice == 1:
		w.columns[i] = append(columns, fresh)
		return fmt.Sprintf("ALTER TABLE %s ADD %s int DEFAULT %d", table, fresh, n)
	case choice == 2:
		columns[j] = fresh
		return fmt.Sprintf("ALTER TABLE %s RENAME COLUMN %s TO %s", table, column, fresh)
	case choice == 3 && len(columns) > 1:
		w.columns[i] = slices.Delete(columns, j, j+1)
		return fmt.Sprintf("ALTER TABLE %s DROP %s", table, column)
	case choice == 4:
		return fmt.Sprintf("ALTER TABLE %s DROP %s, ADD %[2]s int", table, column)
	case choice == 5:
		w.tables[i] = fmt.Sprintf("t%d", n)
		return fmt.Sprintf("ALTER TABLE %s RENAME TO %s", table, w.tables[i])
	case choice == 6:
		return "TRUNCATE " + table
	case choice < 9:
		return fmt.Sprintf("DELETE FROM %s WHERE %s", table, some)
	case choice < 11:
		return fmt.Sprintf("UPDATE %s SET id = -id WHERE %s", table, some)
	case choice < 18:
		return fmt.Sprintf("UPDATE %s SET %s = %d WHERE %s", table, column, n, some)
	}
	return fmt.Sprintf("INSERT INTO %s (id, %s) VALUES (%d, 1), (%d, 2), (%d, NULL)", table, column, 3*n, 3*n+1, 3*n+2)
}

// CutAfter keeps only so many records of a stopped task, and the positions that come no later.
func (c *Connector) CutAfter(records int) {
	c.update(func() {
		c.records = c.records[:records]
		c.positions = slices.DeleteFunc(c.positions, func(p Position) bool { return p.RecordsBefore > records })
	})
}

// Kill lets the task catch up, in every other round with a load of all tables. Then it stops the task, and takes back some of what
// that has sent since the last call, as if it had been killed there. Of the offsets it may take back more.
func (r *Tables) Kill(random *rand.Rand, round int) {
	c := r.connector
	c.t.Helper()
	if round%2 == 0 {
		r.Signal(streamformat.Signal{Action: streamformat.ActionLoad})
	}

	r.barrier++
	r.Signal(streamformat.Signal{Action: streamformat.ActionBarrier, Barrier: r.barrier})
	hasBarrier := func(s connectapi.TableStatus) bool { return s.Barrier == r.barrier }
	err := c.Await(func() bool { return slices.ContainsFunc(slices.Collect(maps.Values(c.Statuses())), hasBarrier) })
	if err != nil {
		c.t.Fatalf("waiting for a barrier: %v; the tables are %+v", err, c.Statuses())
	}

	c.Stop()
	c.CutAfter(r.read + random.IntN(len(c.Records())-r.read+1))
	c.update(func() {
		r.committed = max(len(c.positions)-random.IntN(4), r.committed)
		c.positions = c.positions[:r.committed]
	})
	r.Fold()
}
