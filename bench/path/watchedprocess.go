package main

import (
	"context"
	"fmt"
	"maps"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"sync"
	"syscall"
	"time"

	"github.com/penstockio/penstock/bench/process"
	"github.com/penstockio/penstock/internal/wait"
)

// watchedProcess is a running program whose CPU time and memory are sampled, together with those of its descendants.
type watchedProcess struct {
	command *exec.Cmd
	log     string
	done    chan struct{} // is closed when the process has exited

	mu       sync.Mutex
	usages   map[int]processUsage // by process id; those that have exited keep their last sample
	memoryMB []float64
}

type processUsage struct {
	program string
	cpu     time.Duration
}

// usageMark is a moment from which usage is counted. Its zero value is the start of the process.
type usageMark struct {
	usages  map[int]processUsage
	samples int
}

// usage describes the time since a mark.
type usage struct {
	cpu          time.Duration
	cpuByProgram map[string]time.Duration
	peakMB       float64 // the pages of a program that several processes run count once
}

// startWatched starts a command, with its output in the file log of a folder. The caller has to stop it.
func startWatched(command *exec.Cmd, dir string) (*watchedProcess, error) {
	p := &watchedProcess{
		command: command,
		log:     filepath.Join(dir, "log"),
		done:    make(chan struct{}),
		usages:  map[int]processUsage{},
	}
	log, err := os.OpenFile(p.log, os.O_CREATE|os.O_WRONLY|os.O_APPEND, 0o600)
	if err != nil {
		return nil, err
	}
	defer log.Close() // the process has its own descriptor

	command.Stdout, command.Stderr = log, log
	if err := command.Start(); err != nil {
		return nil, err
	}

	running, exited := context.WithCancel(context.Background())
	go func() {
		_ = command.Wait()
		exited()
		close(p.done)
	}()
	go func() {
		for wait.Sleep(running, time.Second) {
			p.sample()
		}
	}()
	return p, nil
}

func (p *watchedProcess) pids() []int {
	return append(descendants(p.command.Process.Pid), p.command.Process.Pid)
}

func (p *watchedProcess) sample() {
	p.mu.Lock()
	defer p.mu.Unlock()

	pids := p.pids()
	p.memoryMB = append(p.memoryMB, process.ResidentTogetherMB(pids))
	for _, pid := range pids {
		if u := (processUsage{programOf(pid), process.CPU(pid)}); u.program != "" && u.cpu > 0 {
			p.usages[pid] = u
		}
	}
}

func (p *watchedProcess) mark() usageMark {
	p.sample()

	p.mu.Lock()
	defer p.mu.Unlock()
	return usageMark{usages: maps.Clone(p.usages), samples: len(p.memoryMB) - 1}
}

func (p *watchedProcess) since(m usageMark) usage {
	p.sample()

	p.mu.Lock()
	defer p.mu.Unlock()
	u := usage{cpuByProgram: map[string]time.Duration{}, peakMB: slices.Max(p.memoryMB[m.samples:])}
	for pid, now := range p.usages {
		cpu := now.cpu - m.usages[pid].cpu
		u.cpu += cpu
		u.cpuByProgram[now.program] += cpu
	}
	return u
}

// checkRunning returns an error with the end of the output if the process has exited.
func (p *watchedProcess) checkRunning() error {
	if !wait.IsClosed(p.done) {
		return nil
	}
	return fmt.Errorf("%s has ended with %v: %s", filepath.Base(p.command.Path), p.command.ProcessState, p.tail())
}

var javaStackFrame = regexp.MustCompile(`(?m)^\s+at .*\n`)

// tail returns the end of the output, without Java's stack traces.
func (p *watchedProcess) tail() []byte {
	log, _ := os.ReadFile(p.log) // it only explains an error
	log = javaStackFrame.ReplaceAll(log, nil)
	return log[max(0, len(log)-3000):]
}

// stop ends the process, by force if it takes more than a minute.
func (p *watchedProcess) stop() {
	_ = p.command.Process.Signal(syscall.SIGTERM)
	select {
	case <-p.done:
	case <-time.After(time.Minute):
		_ = p.command.Process.Kill()
		<-p.done
	}
}
