package main

import (
	"fmt"

	"github.com/penstockio/penstock/bench/process"
	"github.com/penstockio/penstock/bench/stats"
)

// residentMB returns the resident memory of a process, or 0 if it has exited.
func residentMB(pid int) float64 {
	mb, _ := process.ResidentMB(pid)
	return mb
}

// sample is the result of one run.
type sample struct {
	rate     float64 // records per second
	cpu      float64 // broker CPU time per record, in µs
	rss      float64 // resident memory, in MB
	p50, p99 float64 // latency, in ms
}

// table collects the samples of one benchmark, grouped by arm.
type table struct {
	title   string
	arms    []string
	samples map[string][]sample
}

func newTable(title string) *table { return &table{title: title, samples: map[string][]sample{}} }

func (t *table) add(arm string, s sample) {
	if _, ok := t.samples[arm]; !ok {
		t.arms = append(t.arms, arm)
	}
	t.samples[arm] = append(t.samples[arm], s)
}

// values returns an arm's values in a column, one for each run.
func (t *table) values(arm string, c column) []float64 {
	var values []float64
	for _, s := range t.samples[arm] {
		values = append(values, c.value(s))
	}
	return values
}

// column describes how to print one field of a sample.
type column struct {
	name, format string
	value        func(sample) float64
}

var (
	rateColumn = column{"records/s", "%.0f", func(s sample) float64 { return s.rate }}
	cpuColumn  = column{"broker µs/record", "%.3f", func(s sample) float64 { return s.cpu }}
	rssColumn  = column{"resident MB", "%.0f", func(s sample) float64 { return s.rss }}
	p50Column  = column{"p50 ms", "%.2f", func(s sample) float64 { return s.p50 }}
	p99Column  = column{"p99 ms", "%.2f", func(s sample) float64 { return s.p99 }}
)

// print prints each arm's medians. The number in parentheses is Penstock's median divided by the arm's.
func (t *table) print(columns ...column) {
	if len(t.arms) == 0 {
		return
	}

	fmt.Printf("\n%s\n  %-18s", t.title, "")
	for _, c := range columns {
		fmt.Printf(" %24s", c.name+" (ours/it)")
	}
	fmt.Println()

	for _, name := range t.arms {
		fmt.Printf("  %-18s", name)
		for _, c := range columns {
			v, penstock := stats.Median(t.values(name, c)), stats.Median(t.values(penstockArm, c))
			fmt.Printf(" %24s", fmt.Sprintf(c.format+" (%.2f)", v, penstock/v))
		}
		fmt.Println()
	}
}
