package main

import (
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"
)

// judge returns a line with a figure, and with its limit unless that is 0.
func judge(title string, value, limit float64) string {
	line := fmt.Sprintf("%-52s %9.1f", title, value)
	switch {
	case limit == 0:
		return line
	case value <= limit:
		return fmt.Sprintf("%s   target %g: reached", line, limit)
	}
	return fmt.Sprintf("%s   target %g: MISSED", line, limit)
}

// report prints the figures of the window. A figure for a commit is the total, with table maintenance, divided by the number
// of commits that have changes.
func (r *bucketRun) report(f bucketFigures) {
	limits := r.workload.limits
	lines := []string{
		fmt.Sprintf("\n%s, in %v:", r.name, f.elapsed.Round(time.Second)),
		judge("dollars a month", f.dollars(), limits.dollars),
		judge("writes and listings a minute", float64(f.store.Writes())/f.elapsed.Minutes(), 0),
		judge("CPU, % of a core", f.corePercent(), limits.corePercent),
		judge("peak memory, MB", f.peakMB, bucketMemoryLimitMB),
		judge("most files of a table or partition", float64(f.mostFiles), limits.files),
		judge("most files of a table or partition at the end", float64(f.lastFiles), 0),
		judge("commits with changes", float64(f.commits), 0),
		judge("other commits", float64(f.allCommits-f.commits), 0),
	}
	if !r.workload.isIdle() {
		commits := float64(f.commits)
		lines = append(lines,
			judge("changes made, a second", float64(f.made)/f.elapsed.Seconds(), 0),
			judge("median lag, seconds", f.medianLag.Seconds(), 0),
			judge("worst lag, seconds", f.worstLag.Seconds(), limits.lagSeconds),
			judge("writes and listings for a commit", float64(f.store.Writes())/commits, limits.writesPerCommit),
			judge("reads for a commit", float64(f.store.Reads())/commits, limits.readsPerCommit),
			judge("CPU for a commit, ms", 1000*f.cpu.Seconds()/commits, limits.cpuMillisPerCommit),
			judge("bytes written for a committed change", float64(f.store.BytesWritten)/float64(f.changes), limits.bytesPerChange),
		)
	}
	fmt.Println(strings.Join(append(lines, r.details(f)...), "\n  "))
}

// details returns lines that help to explain the figures.
func (r *bucketRun) details(f bucketFigures) []string {
	var programs []string
	for _, program := range slices.Sorted(maps.Keys(f.cpuByProgram)) {
		programs = append(programs, fmt.Sprintf("%s %.1f %%", program, f.percentOfCore(f.cpuByProgram[program])))
	}

	lines := []string{
		"requests: " + f.store.String(),
		fmt.Sprintf("%.1f MB written and %.1f MB read; MinIO has added %.1f ms to the delay of an average request",
			float64(f.store.BytesWritten)/1e6, float64(f.store.BytesRead)/1e6,
			1000*f.store.ServerTime.Seconds()/float64(max(f.store.Total(), 1))),
		fmt.Sprintf("CPU: %s; the benchmark itself %.1f %%", strings.Join(programs, ", "), f.percentOfCore(f.benchCPU)),
	}
	if r.hasCatalog {
		lines = append(lines, fmt.Sprintf("the catalog has got %d requests, and has made %d of the writes and %d of the reads",
			f.toCatalog, f.ofCatalog.Writes(), f.ofCatalog.Reads()))
	}
	if r.workload.hasLargeTable() {
		lines = append(lines, fmt.Sprintf("the table has %d rows", r.largeRows))
	}
	return lines
}
