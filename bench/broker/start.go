package main

import (
	"fmt"
	"os"
	"path/filepath"
	"strconv"
	"time"

	"github.com/penstockio/penstock/bench/process"
	"github.com/penstockio/penstock/internal/test/testenv"
)

// benchStart measures how long Penstock takes to become ready with a large log: after a clean stop, after kill -9,
// and with its index deleted. START_GB sets the size of the log; the default is 10.
func benchStart(_ options, _ *armSet) error {
	gb := 10
	if v := os.Getenv("START_GB"); v != "" {
		n, err := strconv.Atoi(v)
		if err != nil {
			return fmt.Errorf("START_GB=%q: %w", v, err)
		}
		gb = n
	}

	dir := testenv.TempDir("psstart")
	s, err := startPenstockIn(dir)
	if err != nil {
		return err
	}

	a := &arm{name: penstockArm, srv: s}
	topic := nextTopicName()
	if _, err := a.createTopic(topic, 3); err != nil {
		return err
	}

	for writtenMB := 0; writtenMB < gb<<10; writtenMB += fillMB {
		if _, err := fillTopic(a, topic, 3, 1000); err != nil {
			return err
		}
	}

	fmt.Printf("\nstart with %d GB of log\n", gb)
	s.stop()

	for _, scenario := range []string{"clean stop", "kill -9", "deleted index"} {
		if scenario == "deleted index" {
			if err := os.RemoveAll(filepath.Join(dir, "data", "index")); err != nil {
				return err
			}
			dropCaches()
		}

		start := time.Now()
		if s, err = startPenstockIn(dir); err != nil {
			return err
		}

		switch scenario {
		case "clean stop":
			fmt.Printf("  ready after a %s: %.0f ms\n", scenario, millisSince(start))

			// Prepare the next scenario by killing the broker right after more writes.
			a.srv = s
			if _, err := fillTopic(a, topic, 3, 1000); err != nil {
				return err
			}
			s.kill()

		case "deleted index":
			fmt.Printf("  ready with the index deleted and a cold disk: %.1f s, %.1f s of CPU, resident %.0f MB\n",
				millisSince(start)/1000, process.CPU(s.pid()).Seconds(), residentMB(s.pid()))
			s.stop()
		case "kill -9":
			fmt.Printf("  ready after a %s right behind %d MB of writes: %.0f ms, resident %.0f MB\n",
				scenario, fillMB, millisSince(start), residentMB(s.pid()))
			s.stop()
		}
	}

	return os.RemoveAll(dir)
}

func millisSince(start time.Time) float64 { return float64(time.Since(start).Microseconds()) / 1000 }
