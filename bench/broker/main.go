// Command broker compares the bundled broker with Apache Kafka on the same machine and with the same clients. It
// measures throughput, broker CPU time per record, latency from produce to consume, memory and startup time, and how
// these change with the number of queues.
//
// Each system under test is called an arm. The arms take turns in every round, and the medians over the rounds are
// printed. Penstock runs twice per round; the difference between the two runs (the A/A control) shows the noise.
//
// Set KLITE to the path of a klite binary (github.com/klaudworks/klite) to add that broker to the comparison.
package main

import (
	"flag"
	"fmt"
	"os"
	"runtime"
	"strings"
	"time"

	"github.com/penstockio/penstock/internal/test/testenv"
)

// options holds the command-line flags.
type options struct {
	rounds        int
	window        time.Duration // how long a run is measured after its warm-up
	sectionFilter string
	titleFilter   string
	queueCounts   string // separated by commas
	plotFile      string
}

// includesSection reports whether the -only flag selects the named section.
func (opts options) includesSection(name string) bool {
	return opts.sectionFilter == "" || strings.Contains(name, opts.sectionFilter)
}

func main() {
	var opts options
	flag.IntVar(&opts.rounds, "rounds", 3, "rounds a line; medians are printed")
	flag.DurationVar(&opts.window, "window", 2500*time.Millisecond, "how long each run is measured")
	flag.StringVar(&opts.sectionFilter, "only", "",
		"only sections whose name contains this: produce, client, consume, latency, start, queues, tier")
	flag.StringVar(&opts.queueCounts, "queues", "10,1000,10000,100000,1000000", "the numbers of queues in section queues")
	flag.StringVar(&opts.plotFile, "plot", "", "write the plot of section queues into this SVG file")
	flag.StringVar(&opts.titleFilter, "lines", "", "only lines of throughput whose title contains this")
	floor := flag.String("floor", "", "internal: be the floor, listening at this address")
	armFilter := flag.String("arms", "", "only arms whose name contains this, to profile one")
	flag.Parse()

	if *floor != "" {
		runFloor(*floor, flag.Arg(0))
		return
	}

	runtime.GOMAXPROCS(max(2, runtime.NumCPU()))

	err := run(opts, *armFilter)
	testenv.StopAll()
	if err != nil {
		fmt.Fprintln(os.Stderr, "broker:", err)
		os.Exit(1)
	}
}

func run(opts options, armFilter string) error {
	arms, err := selectArms(armFilter)
	if err != nil {
		return err
	}
	defer arms.stop()

	for _, section := range []struct {
		name string
		run  func(options, *armSet) error
	}{
		{"produce", benchProduce},
		{"client", benchClient},
		{"consume", benchConsume},
		{"latency", benchLatency},
		{"start", benchStart},
		{"queues", benchQueues},
		{"tier", benchTier},
	} {
		if !opts.includesSection(section.name) {
			continue
		}
		if err := section.run(opts, arms); err != nil {
			return fmt.Errorf("%s: %w", section.name, err)
		}
	}
	return nil
}
