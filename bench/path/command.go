package main

import (
	"bytes"
	"cmp"
	"fmt"
	"io/fs"
	"os/exec"
	"path/filepath"
	"slices"
	"syscall"
	"time"

	"github.com/penstockio/penstock/bench/process"
	"github.com/penstockio/penstock/bench/stats"
)

// cost is what a command has taken, together with the processes that it has started.
type cost struct {
	seconds, cpuSeconds float64
	residentMB          float64 // the peak of the sum
	togetherMB          float64 // the same, but the pages of a program that several processes run count once
	dataMB              float64 // the same without the pages of programs
	diskMB              float64 // the peak of its data directory
	columnsMB           float64 // what the columns of the source take in its Parquet files
}

// measureCommand runs a command from its start to its exit, and returns its output. dataDir may be empty.
func measureCommand(command *exec.Cmd, dataDir string) (c cost, output []byte, err error) {
	var stdout, stderr bytes.Buffer
	command.Stdout, command.Stderr = &stdout, &stderr
	syscall.Sync() // or it would wait for the writes of the command before it

	began := time.Now()
	if err := command.Start(); err != nil {
		return c, nil, err
	}
	ended := make(chan error)
	go func() { ended <- command.Wait() }()

	samples := time.NewTicker(100 * time.Millisecond)
	defer samples.Stop()
	for {
		select {
		case <-samples.C:
			pids := append(descendants(command.Process.Pid), command.Process.Pid)
			c.residentMB = max(c.residentMB, sumOfResidentMB(pids))
			c.togetherMB = max(c.togetherMB, process.ResidentTogetherMB(pids))
			c.dataMB = max(c.dataMB, process.ResidentDataMB(pids))
			c.diskMB = max(c.diskMB, allocatedMB(dataDir))

		case err := <-ended:
			if err != nil {
				return c, nil, fmt.Errorf("%s: %w: %s", filepath.Base(command.Path), err, stderr.Bytes()[max(0, stderr.Len()-2000):])
			}
			state := command.ProcessState // its times include those of the children that it has waited for
			c.seconds, c.cpuSeconds = time.Since(began).Seconds(), (state.UserTime() + state.SystemTime()).Seconds()
			return c, stdout.Bytes(), nil
		}
	}
}

func sumOfResidentMB(pids []int) (total float64) {
	for _, pid := range pids {
		mb, _ := process.ResidentMB(pid) // 0 if it has just ended
		total += mb
	}
	return total
}

// allocatedMB returns the disk space of the files in a folder. Those that vanish meanwhile do not count.
func allocatedMB(folder string) (total float64) {
	_ = filepath.WalkDir(folder, func(path string, _ fs.DirEntry, _ error) error {
		var stat syscall.Stat_t
		if syscall.Lstat(path, &stat) == nil {
			total += float64(stat.Blocks) * 512 / (1 << 20)
		}
		return nil
	})
	return total
}

// arm is one way to do the work of a comparison.
type arm struct {
	name string
	run  func() (cost, error)
}

// comparison is work that we and a peer do in alternating rounds.
type comparison struct {
	title      string
	count      int
	unit       string // of count, in the singular
	ours, peer arm
}

func (c comparison) run(rounds int) error {
	return race{title: c.title, count: c.count, unit: c.unit, ours: []arm{c.ours}, peers: []arm{c.peer}}.run(rounds)
}

// race is a comparison with several arms on each side.
type race struct {
	title       string
	count       int
	unit        string
	ours, peers []arm
	prepare     func() error  // is called before each round, unless it is nil
	onRatio     func(float64) // gets each of our rates, divided by that of the fastest peer, unless it is nil
}

// run prints the median of each figure, and the ratios of ours to those of the fastest peer.
func (r race) run(rounds int) error {
	fmt.Printf("\n%s, median of %d rounds\n", r.title, rounds)
	arms := slices.Concat(r.ours, r.peers)
	costs := make([][]cost, len(arms))
	for range rounds {
		if r.prepare != nil {
			if err := r.prepare(); err != nil {
				return err
			}
		}

		for i, a := range arms {
			measured, err := a.run()
			if err != nil {
				return fmt.Errorf("%s: %s: %w", r.title, a.name, err)
			}
			costs[i] = append(costs[i], measured)
		}
	}

	medians := make([]cost, len(arms))
	for i, a := range arms {
		medians[i] = medianCost(costs[i])
		medians[i].print(a.name, r.count, r.unit)
	}

	theirs := slices.MinFunc(medians[len(r.ours):], func(a, b cost) int { return cmp.Compare(a.seconds, b.seconds) })
	for i, ours := range medians[:len(r.ours)] {
		fmt.Printf("  %s, divided by the fastest peer: rate %.2f", arms[i].name, theirs.seconds/ours.seconds)
		if theirs.cpuSeconds > 0 { // a peer within a database has none of its own
			fmt.Printf(", CPU %.2f", ours.cpuSeconds/theirs.cpuSeconds)
		}
		fmt.Println()
		if r.onRatio != nil {
			r.onRatio(theirs.seconds / ours.seconds)
		}
	}
	return nil
}

func medianCost(costs []cost) cost {
	median := func(figure func(cost) float64) float64 {
		var values []float64
		for _, c := range costs {
			values = append(values, figure(c))
		}
		return stats.Median(values)
	}

	return cost{
		seconds:    median(func(c cost) float64 { return c.seconds }),
		cpuSeconds: median(func(c cost) float64 { return c.cpuSeconds }),
		residentMB: median(func(c cost) float64 { return c.residentMB }),
		togetherMB: median(func(c cost) float64 { return c.togetherMB }),
		dataMB:     median(func(c cost) float64 { return c.dataMB }),
		diskMB:     median(func(c cost) float64 { return c.diskMB }),
		columnsMB:  median(func(c cost) float64 { return c.columnsMB }),
	}
}

func (c cost) print(name string, count int, unit string) {
	fmt.Printf("  %-28s %6.1f s %9.0f %ss/s %9.2f µs of CPU a %[4]s", name, c.seconds, float64(count)/c.seconds, unit,
		c.cpuSeconds*1e6/float64(count))
	if c.residentMB > 0 {
		fmt.Printf(" %5.0f MB (%.0f with each program once)", c.residentMB, c.togetherMB)
	}
	if c.dataMB > 0 {
		fmt.Printf(" %5.0f MB without programs", c.dataMB)
	}
	if c.diskMB > 0 {
		fmt.Printf(" %5.0f MB on disk", c.diskMB)
	}
	if c.columnsMB > 0 {
		fmt.Printf(" %5.1f MB of columns", c.columnsMB)
	}
	fmt.Println()
}
