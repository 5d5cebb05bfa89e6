package main

import (
	"fmt"
	"os"
	"time"

	"github.com/penstockio/penstock/bench/process"
)

// lakeMeter measures a lake together with the process that writes it.
type lakeMeter struct {
	lake   *bucketLake
	writer *watchedProcess
}

// bucketMark is a moment from which the figures of a run are counted.
type bucketMark struct {
	at         time.Time
	counts     lakeCounts
	visibility visibilityMark
	usage      usageMark
	benchCPU   time.Duration
}

// bucketFigures describe a run in the time since a mark.
type bucketFigures struct {
	lakeCounts
	visibilityFigures
	usage
	elapsed  time.Duration
	benchCPU time.Duration // of this program, for all runs
}

func (m lakeMeter) mark() bucketMark {
	return bucketMark{
		at:         time.Now(),
		counts:     m.lake.counts(),
		visibility: m.lake.visible.mark(),
		usage:      m.writer.mark(),
		benchCPU:   process.CPU(os.Getpid()),
	}
}

func (m lakeMeter) since(start bucketMark) bucketFigures {
	return bucketFigures{
		lakeCounts:        m.lake.counts().minus(start.counts),
		visibilityFigures: m.lake.visible.since(start.visibility),
		usage:             m.writer.since(start.usage),
		elapsed:           time.Since(start.at),
		benchCPU:          process.CPU(os.Getpid()) - start.benchCPU,
	}
}

func (f bucketFigures) dollars() float64 { return f.store.DollarsPerMonth(f.elapsed) }

func (f bucketFigures) percentOfCore(cpu time.Duration) float64 {
	return 100 * cpu.Seconds() / f.elapsed.Seconds()
}

func (f bucketFigures) corePercent() float64 { return f.percentOfCore(f.cpu) }

func (f bucketFigures) String() string {
	return fmt.Sprintf("$%.0f, %d+%d commits, %d writes, %d reads, lag %.0f and %.0f s, %.1f %% CPU, %.0f MB, %d files",
		f.dollars(), f.commits, f.allCommits-f.commits, f.store.Writes(), f.store.Reads(),
		f.medianLag.Seconds(), f.worstLag.Seconds(), f.corePercent(), f.peakMB, f.mostFiles)
}

// printProgress prints a line with the time and the name of a run.
func printProgress(name, format string, args ...any) {
	fmt.Printf("%s %-21s %s\n", time.Now().Format(time.TimeOnly), name, fmt.Sprintf(format, args...))
}
