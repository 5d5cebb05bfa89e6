package main

import (
	"cmp"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"time"
)

// costsFile shows where the time of the last run went.
const costsFile = "bin/test-costs"

// A cost is what a job took, with its compiler, its linker and the servers that it has waited for.
type cost struct {
	job       job
	cpu, wall time.Duration
}

// costOf returns the cost of a job. The state is nil if the job has not started.
func costOf(j job, state *os.ProcessState, wall time.Duration) cost {
	if state == nil {
		return cost{job: j}
	}
	return cost{job: j, cpu: state.UserTime() + state.SystemTime(), wall: wall}
}

// writeCosts lists the jobs in costsFile, the most expensive first.
func writeCosts(costs []cost) error {
	slices.SortFunc(costs, func(a, b cost) int { return cmp.Compare(b.cpu, a.cpu) })

	text := []byte("  CPU s  wall s  job\n")
	for _, c := range costs {
		text = fmt.Appendf(text, "%7.1f %7.1f  %s %s\n", c.cpu.Seconds(), c.wall.Seconds(), c.job.pass.name, c.job.folder)
	}

	if err := os.MkdirAll(filepath.Dir(costsFile), 0o755); err != nil {
		return err
	}
	return os.WriteFile(costsFile, text, 0o644)
}
