package main

import (
	"context"
	"errors"
	"flag"
	"fmt"
	"maps"
	"math/rand/v2"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/penstockio/penstock/bench/process"
	"github.com/penstockio/penstock/internal/access/localsocket"
)

var cpuWindow = flag.Duration("window", time.Minute, "for how long the sections sync-tenants and sync-steady measure CPU. "+
	"In sync-bucket it is the last part of -length that counts, by default all of it")

// settlingTime passes between the start of a pipeline and a measurement of its CPU.
const settlingTime = 8 * time.Second

// livePipeline is a pipeline between two new systems that is measured while it runs.
type livePipeline struct {
	syncRun
	from           string // the kind of the source
	source, target farSystem
	running        *exec.Cmd // nil until start
}

// withLivePipeline starts a source and a target of some kinds, and removes them after measure. Iceberg is in a folder.
func withLivePipeline(from, to string, measure func(*livePipeline) error) (err error) {
	p := &livePipeline{from: from}
	if p.syncRun, err = newSyncRunWith(from, strings.Replace(to, "postgres", "jdbc", 1)); err != nil {
		return err
	}
	defer os.RemoveAll(p.dir)

	if p.source, err = startFarSystem(from); err != nil {
		return err
	}
	defer p.source.stop()

	if to == "iceberg" {
		p.target = farSystem{url: p.urlOf(to), stop: func() {}}
	} else if p.target, err = startFarSystem(to); err != nil {
		return err
	}
	defer p.target.stop()

	err = measure(p)
	if p.running != nil {
		_, _ = p.running.Process.Signal(os.Interrupt), p.running.Wait()
	}
	return err
}

func (p *livePipeline) printOnce(name string) error {
	c, _, err := measureCommand(p.command("sync", p.source.url, p.target.url, "--once"), "")
	if err == nil {
		fmt.Printf("  %-28s %6.1f s %6.1f s of CPU %5.0f MB\n", name, c.seconds, c.cpuSeconds, c.togetherMB)
	}
	return err
}

// start starts penstock sync unless it runs, and waits until it has caught up.
func (p *livePipeline) start() (err error) {
	if p.running != nil {
		return nil
	}
	command := p.command("sync", p.source.url, p.target.url)
	if err := command.Start(); err != nil {
		return err
	}
	p.running = command

	for range 20 { // until the server has the pipeline
		time.Sleep(time.Second)
		if conn, dialErr := localsocket.Dial(context.Background(), p.dataDir()); dialErr != nil {
			err = dialErr
		} else {
			conn.Close()
			_, _, err = measureCommand(p.command("pipeline", "wait", filepath.Base(p.source.url)), "")
		}
		if err == nil {
			break
		}
	}
	return err
}

// printCPU prints the share of a core that our processes and the source's server take during some work.
func (p *livePipeline) printCPU(name string, work func() error) error {
	server, err := p.sourcePID()
	if err != nil {
		return err
	}
	stopOurs, stopSource := startCPUMeter(p.running.Process.Pid), startCPUMeter(server)
	if err := work(); err != nil {
		return err
	}
	ours, byProgram := stopOurs()
	ofSource, _ := stopSource()

	var parts []string
	for _, program := range slices.Sorted(maps.Keys(byProgram)) {
		parts = append(parts, fmt.Sprintf("%s %.1f", strings.TrimPrefix(program, "penstock-connector-"), byProgram[program]))
	}
	fmt.Printf("  %-28s %6.1f %% of a core (%s), and %.1f %% in the source\n", name, ours, strings.Join(parts, ", "), ofSource)
	return nil
}

func (p *livePipeline) sourcePID() (int, error) {
	query := "select current_setting('data_directory') || '/postmaster.pid'"
	if p.from == "mysql" {
		query = "select @@pid_file"
	}

	var path string
	if err := p.source.db.QueryRow(query).Scan(&path); err != nil {
		return 0, err
	}
	content, err := os.ReadFile(path)
	if err != nil {
		return 0, err
	}
	line, _, _ := strings.Cut(string(content), "\n")
	return strconv.Atoi(line)
}

// startCPUMeter measures a process and its descendants, in percent of a core. Those that end before stop do not count.
func startCPUMeter(root int) (stop func() (total float64, byProgram map[string]float64)) {
	began, before := time.Now(), map[int]time.Duration{}
	for _, pid := range append(descendants(root), root) {
		before[pid] = process.CPU(pid)
	}

	return func() (total float64, byProgram map[string]float64) {
		byProgram = map[string]float64{}
		for _, pid := range append(descendants(root), root) {
			program, _ := os.Readlink(fmt.Sprintf("/proc/%d/exe", pid))
			percent := 100 * max(process.CPU(pid)-before[pid], 0).Seconds() / time.Since(began).Seconds()
			total += percent
			byProgram[filepath.Base(program)] += percent
		}
		return total, byProgram
	}
}

// timeUpdate updates the first row of a table, and returns the time from that commit until the target shows it.
func (p *livePipeline) timeUpdate(table string) (time.Duration, error) {
	value := rand.Int32()
	if _, err := p.source.db.Exec(fmt.Sprintf("update %s set v = %d where id = 1", table, value)); err != nil {
		return 0, err
	}
	return p.awaitValue("select v from "+table+" where id = 1", value)
}

// awaitValue returns how long it takes until a query of the target has a result.
func (p *livePipeline) awaitValue(query string, want int32) (_ time.Duration, err error) {
	for began := time.Now(); time.Since(began) < 5*time.Minute; time.Sleep(2*time.Millisecond + time.Since(began)/100) {
		var got int32
		if err = p.target.db.QueryRow(query).Scan(&got); err == nil && got == want {
			return time.Since(began), nil
		}
	}
	return 0, errors.Join(fmt.Errorf("%s does not give %d", query, want), err)
}
