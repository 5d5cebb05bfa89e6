package main

import (
	"fmt"
	"os"
	"strconv"
	"syscall"
	"time"

	"github.com/penstockio/penstock/internal/test/testenv"
)

// benchTasks measures three workers with many idle tasks as they start, lose a worker and gain a replacement.
func benchTasks(opts options, arms []*arm) error {
	results := newTable(fmt.Sprintf("%d connectors of %d tasks on 3 workers", opts.connectors, opts.tasks),
		"start s", "its CPU s", "beyond session s", "its CPU s", "one back s", "idle CPU % of a core", "resident MB")
	for range opts.rounds {
		for _, a := range arms {
			v, err := measureTasks(opts, a)
			if err != nil {
				return fmt.Errorf("%s: %w", a.name, err)
			}
			results.add(a.name, v)
		}
	}

	results.print()
	return nil
}

// measureTasks performs one run and returns its results in the order of the columns in benchTasks.
func measureTasks(opts options, a *arm) ([]float64, error) {
	dir := testenv.TempDir("psconnect")
	defer os.RemoveAll(dir)

	broker, addr, err := startBroker(dir)
	if err != nil {
		return nil, err
	}
	defer broker.stop()

	g := a.group(dir, addr)
	defer func() { g.stop() }()

	// The group counts as balanced when each worker runs a third of the tasks, with a tolerance of one task per
	// connector.
	total := opts.connectors * opts.tasks
	minPerWorker := total/3 - opts.connectors

	// Create the connectors, then stop the workers. This step is not measured.
	if err := g.startThreeWorkers(); err != nil {
		return nil, err
	}

	for i := range opts.connectors {
		cfg := map[string]string{
			"connector.class": g.source,
			"topic":           "t",
			"tasks.max":       strconv.Itoa(opts.tasks),
			"partitions":      strconv.Itoa(opts.tasks),
			"idle":            "true",
		}
		if err := g.workers[0].createConnector("idle-"+strconv.Itoa(i), cfg); err != nil {
			return nil, err
		}
	}

	if _, err := g.waitForTasks(total, 0); err != nil {
		return nil, err
	}
	g.stop()

	// Measure startup: all workers start together and load the existing connectors.
	start := time.Now()
	for range 3 {
		if _, err := g.start(); err != nil {
			return nil, err
		}
	}

	if err := g.workers[0].waitReady(); err != nil {
		return nil, err
	}

	if _, err := g.waitForTasks(total, minPerWorker); err != nil {
		return nil, err
	}
	startup, startupCPU := time.Since(start), g.cpu()

	// Let the workers settle, then measure their idle CPU time and memory.
	time.Sleep(5 * time.Second)
	cpuBefore, idleStart := g.cpu(), time.Now()
	time.Sleep(5 * time.Second)
	idlePercent := 100 * (g.cpu() - cpuBefore).Seconds() / time.Since(idleStart).Seconds()
	resident := g.residentMB()

	// Measure failover, excluding the session timeout. The killed worker may or may not be the leader.
	victim := g.workers[2]
	g.remove(victim)
	cpuBefore, start = g.cpu(), time.Now()
	victim.signal(syscall.SIGKILL)
	if _, err := g.waitForTasks(total, 0); err != nil {
		return nil, err
	}
	failover, failoverCPU := time.Since(start)-sessionTimeout, g.cpu()-cpuBefore

	// Measure how long a replacement worker takes to start and receive its share of the tasks.
	start = time.Now()
	if _, err := g.start(); err != nil {
		return nil, err
	}

	if _, err := g.waitForTasks(total, minPerWorker); err != nil {
		return nil, err
	}
	replacement := time.Since(start)

	return []float64{
		startup.Seconds(),
		startupCPU.Seconds(),
		failover.Seconds(),
		failoverCPU.Seconds(),
		replacement.Seconds(),
		idlePercent,
		resident,
	}, nil
}

// startThreeWorkers starts three workers and waits until they are ready.
func (g *group) startThreeWorkers() error {
	for range 3 {
		if _, err := g.start(); err != nil {
			return err
		}
	}

	for _, w := range g.workers {
		if err := w.waitReady(); err != nil {
			return err
		}
	}
	return nil
}

// tasksTimeout is how long a group may take to get all its tasks running.
const tasksTimeout = 10 * time.Minute

// waitForTasks waits until the group's current workers run total tasks, and each runs at least minPerWorker. It
// returns the number of running tasks by worker ID.
func (g *group) waitForTasks(total, minPerWorker int) (map[string]int, error) {
	var byWorker map[string]int
	var err error
	for deadline := time.Now().Add(tasksTimeout); time.Now().Before(deadline); time.Sleep(50 * time.Millisecond) {
		if byWorker, err = g.workers[0].runningTasks(); err != nil {
			continue
		}

		n, least := 0, total
		for _, w := range g.workers {
			n += byWorker[w.restAddr]
			least = min(least, byWorker[w.restAddr])
		}
		if n == total && least >= minPerWorker {
			return byWorker, nil
		}
	}

	return nil, fmt.Errorf("%d tasks do not run within %v, but on the workers %v; %w", total, tasksTimeout, byWorker, err)
}
