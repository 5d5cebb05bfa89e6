package main

import (
	"context"
	"fmt"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/penstockio/penstock/bench/process"
	"github.com/penstockio/penstock/bench/stats"
)

// cpuOf returns the total CPU time that the processes have used.
func cpuOf(pids []int) (sum time.Duration) {
	for _, pid := range pids {
		sum += process.CPU(pid)
	}
	return sum
}

// cpu returns the CPU time used by the workers and their plugins. It excludes processes that have exited.
func (g *group) cpu() (sum time.Duration) {
	for _, w := range g.workers {
		sum += cpuOf(w.pids())
	}
	return sum
}

// residentMB returns the resident memory of the workers and their plugins. Shared pages are counted once for each process,
// which overstates Penstock's memory.
func (g *group) residentMB() (sum float64) {
	for _, w := range g.workers {
		for _, pid := range w.pids() {
			mb, _ := process.ResidentMB(pid) // A process that has exited counts as 0.
			sum += mb
		}
	}
	return sum
}

// waitForBroker waits up to a minute for the broker to answer a ping.
func waitForBroker(addr string) error {
	ctx, cancel := context.WithTimeout(context.Background(), 60*time.Second)
	defer cancel()

	cl, err := kgo.NewClient(kgo.SeedBrokers(addr), kgo.RequestRetries(0))
	if err != nil {
		return err
	}
	defer cl.Close()

	for {
		err := cl.Ping(ctx)
		if err == nil || ctx.Err() != nil {
			return err
		}
		time.Sleep(5 * time.Millisecond)
	}
}

// table holds the results of one benchmark for each system that is compared. A run adds one value to each column.
type table struct {
	title   string
	columns []string
	arms    []string
	runs    map[string][][]float64
}

func newTable(title string, columns ...string) *table {
	return &table{title: title, columns: columns, runs: map[string][][]float64{}}
}

func (t *table) add(arm string, values []float64) {
	if _, ok := t.runs[arm]; !ok {
		t.arms = append(t.arms, arm)
	}
	t.runs[arm] = append(t.runs[arm], values)
}

// values returns an arm's values in a column, one for each run.
func (t *table) values(arm string, column int) []float64 {
	var values []float64
	for _, run := range t.runs[arm] {
		values = append(values, run[column])
	}
	return values
}

// print prints each arm's medians. The number in parentheses is Penstock's median divided by the arm's.
func (t *table) print() {
	fmt.Printf("\n%s\n  %-16s", t.title, "")
	for _, c := range t.columns {
		fmt.Printf(" %28s", c+" (ours/it)")
	}
	fmt.Println()

	for _, a := range t.arms {
		fmt.Printf("  %-16s", a)
		for i := range t.columns {
			v, penstock := stats.Median(t.values(a, i)), stats.Median(t.values(penstockArm, i))
			fmt.Printf(" %28s", fmt.Sprintf("%.4g (%.3f)", v, penstock/v))
		}
		fmt.Println()
	}
}
