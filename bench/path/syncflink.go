package main

import (
	"errors"
	"flag"
	"fmt"
	"strings"
	"time"

	"github.com/penstockio/penstock/internal/test/testenv"
)

var (
	lakeWriters  = flag.String("writers", "penstock,flink", "the writers that the section sync-flink measures")
	turnoverRate = flag.Int("rate", 10_000, "the updates of a second in the section sync-flink")
)

// flinkSection compares Penstock with Iceberg's sink for Flink on a table that grows old. The writers run one after the
// other, each with a new MySQL server that gets the same changes. A writer that fails does not keep the other from running.
func flinkSection(rows, _ int) error {
	rows = flagOr("rows", rows, 2_000_000)
	if err := prepareLakeSection(); err != nil {
		return err
	}
	var servers cleanups
	testenv.OnStop(servers.run)
	store, err := startLakeStore(&servers)
	if err != nil {
		return err
	}

	fmt.Printf("\n%d rows from MySQL into Iceberg on MinIO, with a REST catalog and %v for each request: "+
		"each row is updated %d times at %d updates a second, and then once more in a backlog\n",
		rows, storeDelay, turnovers, *turnoverRate)
	fmt.Printf("Flink has a parallelism of %d and a heap of %s, and compacts after %d commits. Scans are not delayed\n",
		*flinkParallelism, *flinkHeap, *flinkRewrites)
	scanner := &lakeScanner{store: store}
	var finished []*turnoverRun
	for name := range strings.SplitSeq(*lakeWriters, ",") {
		r := &turnoverRun{name: name, rows: rows}
		if runErr := r.run(store, scanner); runErr != nil {
			r.printf("has failed: %v", runErr)
			err = errors.Join(err, fmt.Errorf("%s: %w", name, runErr))
			continue
		}
		finished = append(finished, r)
	}

	if len(finished) > 0 {
		printTurnovers(finished)
	}
	return err
}

// printTurnovers prints a column for each writer.
func printTurnovers(runs []*turnoverRun) {
	line := func(title string, cell func(*turnoverRun) string) {
		fmt.Printf("  %-50s", title)
		for _, r := range runs {
			fmt.Printf(" %34s", cell(r))
		}
		fmt.Println()
	}
	number := func(title string, figure func(*turnoverRun) float64) {
		line(title, func(r *turnoverRun) string { return fmt.Sprintf("%.1f", figure(r)) })
	}
	costs := func(phase string, of func(*turnoverRun) turnoverPhase) {
		number(phase+": changes a second", func(r *turnoverRun) float64 { return of(r).rate() })
		number(phase+": µs of CPU for a change", func(r *turnoverRun) float64 { return of(r).cpuMicrosPerChange() })
		number(phase+": peak memory, MB", func(r *turnoverRun) float64 { return of(r).peakMB })
		number(phase+": writes and listings", func(r *turnoverRun) float64 { return float64(of(r).store.Writes()) })
		number(phase+": reads", func(r *turnoverRun) float64 { return float64(of(r).store.Reads()) })
		number(phase+": requests to the catalog", func(r *turnoverRun) float64 { return float64(of(r).toCatalog) })
		number(phase+": bytes written for a change", func(r *turnoverRun) float64 { return of(r).bytesPerChange() })
	}

	fmt.Println()
	line("", func(r *turnoverRun) string { return r.name })
	costs("steady", func(r *turnoverRun) turnoverPhase { return r.steady })
	number("steady: dollars a month", func(r *turnoverRun) float64 { return r.steady.dollars() })
	number("steady: median lag, seconds", func(r *turnoverRun) float64 { return r.steady.medianLag.Seconds() })
	number("steady: worst lag, seconds", func(r *turnoverRun) float64 { return r.steady.worstLag.Seconds() })
	number("steady: most files", func(r *turnoverRun) float64 { return float64(r.steady.mostFiles) })
	number("backlog: seconds, with up to 10 for a commit", func(r *turnoverRun) float64 { return r.backlog.elapsed.Seconds() })
	costs("backlog", func(r *turnoverRun) turnoverPhase { return r.backlog })

	line("scan of a fresh copy", func(r *turnoverRun) string { return r.freshScan.Round(time.Millisecond).String() })
	for i := range turnovers * samplesPerTurnover {
		title := fmt.Sprintf("scan after %.2f turnovers (target: 1.5 times)", float64(i+1)/samplesPerTurnover)
		line(title, func(r *turnoverRun) string { return r.samples[i].describe(r.freshScan) })
	}
}
