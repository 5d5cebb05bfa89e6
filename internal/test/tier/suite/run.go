package main

import (
	"bufio"
	"context"
	"crypto/rand"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"os"
	"os/exec"
	"strconv"
	"strings"
	"sync"
	"syscall"
	"time"

	"golang.org/x/sync/errgroup"

	"github.com/penstockio/penstock/internal/test/tier"
)

// raceOptions keep the race detector from mapping its own memory again for each allocation above 32 KiB, which costs many
// page faults.
const raceOptions = "GORACE=atexit_sleep_ms=0 clear_shadow_mmap_threshold=33554432"

// runID is the value of [tier.RunVariable].
var runID = rand.Text()

// A report takes the events of all jobs.
type report struct {
	mu      sync.Mutex
	printer io.Writer // the input of gotestsum
	passed  *results
}

// run runs all jobs, also after one has failed. gotestsum prints the results, and lists failed and skipped tests at the end.
func (s suite) run(ctx context.Context, jobs []job, passed *results) error {
	format, timeout := "pkgname", "65m"
	if s.isLong {
		format, timeout = "testname", "8h" // the chaos tests of pipelines take hours on two cores
	}
	printer := exec.Command("tools/bin/gotestsum", "--format", format, "--raw-command", "--", "cat")
	printer.Stdout, printer.Stderr = os.Stdout, os.Stderr
	input, err := printer.StdinPipe()
	if err != nil {
		return err
	}
	if err := printer.Start(); err != nil {
		return err
	}

	r := &report{printer: input, passed: passed}
	failures, costs := make([]error, len(jobs)), make([]cost, len(jobs))
	var running errgroup.Group
	running.SetLimit(s.jobsAtOnce)
	for i, j := range jobs {
		running.Go(func() error {
			cmd, start := j.command(ctx, timeout, s.jobsAtOnce), time.Now()
			if err := r.collect(j, cmd); err != nil && ctx.Err() == nil {
				failures[i] = fmt.Errorf("%s (%s): %w", j.folder, j.pass.name, err)
			}
			costs[i] = costOf(j, cmd.ProcessState, time.Since(start))
			return nil
		})
	}
	_ = running.Wait() // the errors are in failures

	return errors.Join(errors.Join(failures...), ctx.Err(), input.Close(), printer.Wait(), writeCosts(costs))
}

// command returns the call of go test. Without the race detector it has the flags of the released binaries, so that tests
// which build those compile nothing twice. go vet is part of make lint.
func (j job) command(ctx context.Context, timeout string, jobsAtOnce int) *exec.Cmd {
	cmd := exec.CommandContext(ctx, "go", "test", "-json", "-vet=off", "-trimpath", "-tags=nomsgpack",
		"-parallel=4", "-timeout="+timeout,
		"-count="+strconv.Itoa(max(j.pass.count, 1)), "-run=^("+strings.Join(j.tests, "|")+")$")
	cmd.Dir, cmd.Stderr = j.folder, os.Stderr
	cmd.Env = append(os.Environ(), tier.Variable+"="+string(j.pass.tier), tier.RunVariable+"="+runID, "AWS_EC2_METADATA_DISABLED=true")

	// go test does not pass a signal on to the tests.
	cmd.SysProcAttr = &syscall.SysProcAttr{Setpgid: true}
	cmd.Cancel = func() error { return syscall.Kill(-cmd.Process.Pid, syscall.SIGINT) }

	if j.pass.hasRace {
		cmd.Args, cmd.Env = append(cmd.Args, "-race"), append(cmd.Env, "CGO_ENABLED=1", raceOptions)
	} else {
		cmd.Env = append(cmd.Env, "CGO_ENABLED=0")
	}

	j.keepProgram(cmd)
	tuneTools(cmd, jobsAtOnce)
	return cmd
}

// collect runs the command of a job, and takes its events.
func (r *report) collect(j job, cmd *exec.Cmd) error {
	output, err := cmd.StdoutPipe()
	if err != nil {
		return err
	}
	if err := cmd.Start(); err != nil {
		return err
	}

	err = r.copyEvents(j, output)
	_, _ = io.Copy(io.Discard, output) // after an error, so that go test can end
	return errors.Join(err, cmd.Wait())
}

// copyEvents hands the output of go test -json to the printer, and records each test that has passed as often as its
// pass asks for. A skipped test is not recorded, so that every later run reports it again.
func (r *report) copyEvents(j job, output io.Reader) error {
	passes := map[string]int{}
	lines := bufio.NewScanner(output)
	lines.Buffer(nil, 16<<20)
	for lines.Scan() {
		var event struct{ Action, Test string }
		if err := json.Unmarshal(lines.Bytes(), &event); err != nil {
			return fmt.Errorf("reading %.200q from go test: %w", lines.Text(), err)
		}

		isDone := false
		if event.Action == "pass" && event.Test != "" && !strings.Contains(event.Test, "/") {
			passes[event.Test]++
			isDone = passes[event.Test] >= j.pass.count
		}
		if err := r.add(lines.Text(), j.id(event.Test), isDone); err != nil {
			return err
		}
	}
	return lines.Err()
}

func (r *report) add(line string, id testID, isDone bool) error {
	r.mu.Lock()
	defer r.mu.Unlock()

	if _, err := fmt.Fprintln(r.printer, line); err != nil || !isDone {
		return err
	}
	return r.passed.add(id)
}
