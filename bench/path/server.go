package main

import (
	"cmp"
	"context"
	"fmt"
	"maps"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/penstockio/penstock/bench/process"
	"github.com/penstockio/penstock/bench/stats"
	"github.com/penstockio/penstock/internal/test/testenv"
	"github.com/penstockio/penstock/rest/api"
)

// server is a `penstock server` with its data.
type server struct {
	dir     string
	bin     string
	broker  string // its address
	command *exec.Cmd
	client  *api.Client
}

func startServer(plugins ...string) (*server, error) {
	bin, err := programs(plugins...)
	if err != nil {
		return nil, err
	}

	s := &server{dir: testenv.TempDir("pspath"), bin: bin, broker: "127.0.0.1:" + strconv.Itoa(testenv.FreePort())}
	rest := "127.0.0.1:" + strconv.Itoa(testenv.FreePort())
	s.client = &api.Client{Base: "http://" + rest}
	s.command = exec.Command(filepath.Join(bin, "penstock"), "server", "--data-dir", filepath.Join(s.dir, "data"),
		"--broker-listen", s.broker, "--rest-listen", rest, "--log-level", "error")
	// Measurements end with a stop. On a slow machine, Iceberg's last commit takes longer than the default allows.
	s.command.Env = append(os.Environ(), "PENSTOCK_TASK_SHUTDOWN_GRACEFUL_TIMEOUT_MS=60000")
	s.command.Stderr = os.Stderr
	if err := s.command.Start(); err != nil {
		return nil, err
	}

	for deadline := time.Now().Add(time.Minute); ; time.Sleep(50 * time.Millisecond) {
		health, err := s.client.Health(context.Background())
		if err == nil && health.Status == "healthy" {
			return s, nil
		}
		if time.Now().After(deadline) {
			s.stop()
			return nil, fmt.Errorf("the server is not ready: %w", err)
		}
	}
}

func (s *server) stop() {
	_ = s.command.Process.Signal(os.Interrupt)
	_ = s.command.Wait()
}

// create creates a connector from the merged configurations. Later ones take precedence.
func (s *server) create(name string, configs ...map[string]string) error {
	config := map[string]string{}
	for _, c := range configs {
		maps.Copy(config, c)
	}
	_, err := s.client.Create(context.Background(), api.CreateRequest{Name: name, Config: config})
	return err
}

// logBytes returns the size of the records in the log of a stopped server, as they are stored.
func (s *server) logBytes() (int64, error) {
	penstock := filepath.Join(s.bin, "penstock")
	out, err := exec.Command(penstock, "log", "verify", "--data-dir", filepath.Join(s.dir, "data")).Output()
	if err != nil {
		return 0, err
	}
	_, rest, _ := strings.Cut(string(out), "record batches, ")
	size, _, _ := strings.Cut(rest, " ")
	return strconv.ParseInt(size, 10, 64)
}

// pluginCPU returns the total CPU time of the server's child processes that run a plugin. It fails if there is none.
func (s *server) pluginCPU(plugin string) (time.Duration, error) {
	pids := s.pluginProcesses(plugin)
	if len(pids) == 0 {
		return 0, fmt.Errorf("measuring CPU time: the server has no process of plugin %s", plugin)
	}

	var total time.Duration
	for _, pid := range pids {
		total += process.CPU(pid)
	}
	return total, nil
}

func (s *server) pluginProcesses(plugin string) []int {
	return slices.DeleteFunc(descendants(s.command.Process.Pid), func(pid int) bool {
		command, _ := os.ReadFile(fmt.Sprintf("/proc/%d/cmdline", pid)) // empty if the process has exited
		return !strings.Contains(string(command), "penstock-connector-"+plugin)
	})
}

// descendants returns the ids of a process's children, and of theirs. Linux lists them separately for each thread.
func descendants(parent int) []int {
	var pids []int
	files, _ := filepath.Glob(fmt.Sprintf("/proc/%d/task/*/children", parent))
	for _, file := range files {
		list, _ := os.ReadFile(file) // empty if the thread has exited
		for field := range strings.FieldsSeq(string(list)) {
			if pid, err := strconv.Atoi(field); err == nil {
				pids = append(append(pids, pid), descendants(pid)...)
			}
		}
	}
	return pids
}

// cpu returns the CPU time of the server together with the sink's plugin, and that of the MySQL source's plugin.
func (s *server) cpu(sinkPlugin string) (serverAndSink, source time.Duration, err error) {
	sink, err := s.pluginCPU(sinkPlugin)
	if err != nil {
		return 0, 0, err
	}

	source, err = s.pluginCPU("mysql")
	if err != nil {
		return 0, 0, err
	}

	return process.CPU(s.command.Process.Pid) + sink, source, nil
}

// result is a line of the output.
type result struct {
	name   string
	rows   int
	took   time.Duration
	cpu    time.Duration // of the server and the sink's plugin
	source time.Duration // CPU of the source's plugin
	stored int64         // bytes in the log

	leastCPU, mostCPU time.Duration // of several rounds
}

// typicalRound returns the first round, in order of CPU time, that reaches the median. It adds the range of all rounds.
func typicalRound(results []result) result {
	slices.SortFunc(results, func(a, b result) int { return cmp.Compare(a.cpu, b.cpu) })
	var cpu []float64
	for _, r := range results {
		cpu = append(cpu, float64(r.cpu))
	}
	i, _ := slices.BinarySearch(cpu, stats.Median(cpu))

	r := results[i]
	r.leastCPU, r.mostCPU = results[0].cpu, results[len(results)-1].cpu
	return r
}

func (r result) print() {
	perRow := func(d time.Duration) string {
		return fmt.Sprintf("%.1f µs", float64(d.Nanoseconds())/1000/float64(r.rows))
	}

	source, stored, spread := "", "", ""
	if r.leastCPU < r.mostCPU {
		spread = fmt.Sprintf("  (CPU from %s to %s)", perRow(r.leastCPU), perRow(r.mostCPU))
	}
	if r.source > 0 {
		source = perRow(r.source)
	}
	if r.stored > 0 {
		stored = fmt.Sprintf("%d MB", r.stored/1e6)
	}
	fmt.Printf("  %-34s %9.0f rows/s %10s %10s %8s%s\n",
		r.name, float64(r.rows)/r.took.Seconds(), perRow(r.cpu), source, stored, spread)
}

func printHead(title string) {
	fmt.Printf("\n%s\n  %-34s %16s %10s %9s %8s\n", title, "", "speed", "CPU a row", "source's", "log")
}
