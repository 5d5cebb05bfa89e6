// Command connect compares Penstock's workers with those of Apache Kafka Connect. Both run trivial connectors
// against a Penstock broker.
//
// The tasks section measures how long many tasks take to start, and to move when a worker is killed. The source and
// sink sections measure records per second, CPU time per record and memory, including plugin processes.
//
// Each system under test is called an arm. The arms take turns in every round, and the medians over the rounds are
// printed. Penstock runs twice per round; the difference between the two runs (the A/A control) shows the noise.
package main

import (
	"flag"
	"fmt"
	"os"
	"strings"
	"time"

	"github.com/penstockio/penstock/internal/test/testenv"
)

// options holds the command-line flags.
type options struct {
	rounds     int
	section    string
	armFilter  string
	warmUp     time.Duration
	window     time.Duration
	connectors int
	tasks      int
	size       int
}

// sizes returns the record sizes, in bytes, for the source and sink sections.
func (opts options) sizes() []int {
	if opts.size > 0 {
		return []int{opts.size}
	}

	return []int{100, 1000}
}

func main() {
	var opts options
	flag.IntVar(&opts.rounds, "rounds", 2, "rounds; medians are printed")
	flag.StringVar(&opts.section, "only", "", "only this section: tasks, source or sink")
	flag.StringVar(&opts.armFilter, "arms", "", "only arms whose name contains this, to profile one")
	flag.DurationVar(&opts.warmUp, "warm", 12*time.Second, "how long a flow runs before it is measured (Java compiles)")
	flag.DurationVar(&opts.window, "window", 6*time.Second, "how long it is measured")
	flag.IntVar(&opts.connectors, "connectors", 10, "connectors of the tasks section")
	flag.IntVar(&opts.tasks, "tasks", 100, "tasks of each")
	flag.IntVar(&opts.size, "size", 0, "only records of so many bytes (source, sink)")
	flag.Parse()

	err := run(opts)
	testenv.StopAll()
	if err != nil {
		fmt.Fprintln(os.Stderr, "connect:", err)
		os.Exit(1)
	}
}

func run(opts options) error {
	pluginPath, err := compileJava()
	if err != nil {
		return err
	}

	arms := []*arm{
		{name: penstockArm, group: penstockGroup},
		{name: javaArm, group: javaGroup(pluginPath)},
		{name: controlArm, group: penstockGroup},
	}
	if opts.armFilter != "" {
		kept := arms[:0]
		for _, a := range arms {
			if strings.Contains(a.name, opts.armFilter) {
				kept = append(kept, a)
			}
		}
		arms = kept
	}

	for _, s := range []struct {
		name string
		run  func(options, []*arm) error
	}{{"tasks", benchTasks}, {"source", benchSource}, {"sink", benchSink}} {
		if opts.section == "" || opts.section == s.name {
			if err := s.run(opts, arms); err != nil {
				return fmt.Errorf("%s: %w", s.name, err)
			}
		}
	}
	return nil
}
