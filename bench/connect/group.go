package main

import (
	"bytes"
	"encoding/json"
	"fmt"
	"io"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"strconv"
	"strings"
	"syscall"
	"time"

	"github.com/penstockio/penstock/internal/test/testenv"
)

const (
	penstockArm = "penstock"
	controlArm  = "penstock (A/A)"
	javaArm     = "kafka connect"
)

// arm is one system under test.
type arm struct {
	name  string
	group func(dir, broker string) *group
}

// group is a cluster of workers of the same system.
type group struct {
	dir, broker   string
	workerCommand func(dir, broker string, port int) *exec.Cmd
	source, sink  string // connector classes
	workers       []*worker
}

// worker is a running worker.
type worker struct {
	*child
	restAddr string // host:port of the REST API, which is also the worker's ID in task statuses
}

// child is a process that the benchmark started.
type child struct {
	cmd     *exec.Cmd
	done    chan struct{} // closed when the process has exited
	logPath string
}

// spawn starts cmd and appends its output to logPath. The process is killed if the benchmark dies.
func spawn(cmd *exec.Cmd, logPath string) (*child, error) {
	f, err := os.OpenFile(logPath, os.O_CREATE|os.O_APPEND|os.O_WRONLY, 0o644)
	if err != nil {
		return nil, err
	}
	defer f.Close()

	cmd.Stdout, cmd.Stderr = f, f
	cmd.SysProcAttr = &syscall.SysProcAttr{Pdeathsig: syscall.SIGKILL}
	if err := cmd.Start(); err != nil {
		return nil, fmt.Errorf("starting %s: %w", cmd.Path, err)
	}

	c := &child{cmd: cmd, done: make(chan struct{}), logPath: logPath}
	go func() { _ = cmd.Wait(); close(c.done) }()
	return c, nil
}

func (c *child) pid() int { return c.cmd.Process.Pid }

func (c *child) signal(s syscall.Signal) { _ = c.cmd.Process.Signal(s) }

// stop asks the process to exit and waits for it. It kills the process after a minute.
func (c *child) stop() {
	c.signal(syscall.SIGTERM)

	select {
	case <-c.done:
	case <-time.After(60 * time.Second):
		_ = c.cmd.Process.Kill()
		<-c.done
	}
}

func binaryPath(name string) string { return filepath.Join(testenv.Root(), "bin", name) }

func startBroker(dir string) (*child, string, error) {
	addr := "127.0.0.1:" + strconv.Itoa(testenv.FreePort())
	bin := binaryPath("penstock")
	c, err := spawn(exec.Command(bin, "broker", "--data-dir", filepath.Join(dir, "data"),
		"--broker-listen", addr, "--log-level", "warn"), filepath.Join(dir, "broker.log"))
	if err != nil {
		return nil, "", err
	}

	return c, addr, waitForBroker(addr)
}

// sessionTimeout is the session.timeout.ms that the workers of both systems use.
const sessionTimeout = 10 * time.Second

func penstockGroup(dir, broker string) *group {
	return &group{
		dir:    dir,
		broker: broker,
		source: "checking-source",
		sink:   "checking-sink",
		workerCommand: func(dir, broker string, port int) *exec.Cmd {
			file := filepath.Join(dir, "worker.properties")
			_ = os.WriteFile(file, []byte(workerProperties()), 0o644)
			return exec.Command(binaryPath("penstock"), "worker", "--bootstrap-servers", broker,
				"--config", file, "--log-level", "warn",
				"--plugin-path", filepath.Join(testenv.Root(), "bin/checker"),
				"--rest-listen", "127.0.0.1:"+strconv.Itoa(port))
		},
	}
}

// workerProperties returns the configuration that Penstock's and Java's workers share.
func workerProperties() string {
	return fmt.Sprintf("session.timeout.ms=%d\n", sessionTimeout.Milliseconds()) +
		"scheduled.rebalance.max.delay.ms=0\n" +
		"offset.flush.interval.ms=1000\n"
}

func javaGroup(plugins string) func(dir, broker string) *group {
	lib := filepath.Join(testenv.Cache(), "kafka", "lib")
	return func(dir, broker string) *group {
		return &group{
			dir:    dir,
			broker: broker,
			source: "bench.TrivialSource",
			sink:   "bench.TrivialSink",
			workerCommand: func(dir, broker string, port int) *exec.Cmd {
				cmd := exec.Command("bash", filepath.Join(testenv.Root(), "internal/test/testenv/parts/kafka/start-connect.sh"),
					lib, dir, broker, strconv.Itoa(port), plugins)
				cmd.Env = append(os.Environ(), "CONNECT_EXTRA="+workerProperties()+"plugin.discovery=service_load")
				return cmd
			},
		}
	}
}

// compileJava builds the jar of the trivial Java connectors and returns the plugin path that contains it.
func compileJava() (string, error) {
	dir := testenv.TempDir("psjava")
	lib := filepath.Join(testenv.Cache(), "kafka", "lib", "*")
	files, err := filepath.Glob(filepath.Join(testenv.Root(), "bench/connect/java/*.java"))
	if err != nil {
		return "", err
	}

	classes, plugin := filepath.Join(dir, "classes"), filepath.Join(dir, "plugins", "bench")
	for name, class := range map[string]string{
		"source.SourceConnector": "bench.TrivialSource",
		"sink.SinkConnector":     "bench.TrivialSink",
	} {
		services := filepath.Join(classes, "META-INF/services")
		if err := os.MkdirAll(services, 0o755); err != nil {
			return "", err
		}
		if err := os.WriteFile(filepath.Join(services, "org.apache.kafka.connect."+name), []byte(class+"\n"), 0o644); err != nil {
			return "", err
		}
	}

	if err := os.MkdirAll(plugin, 0o755); err != nil {
		return "", err
	}

	for _, args := range [][]string{
		append([]string{"javac", "-nowarn", "-cp", lib, "-d", classes}, files...),
		{"jar", "--create", "--file", filepath.Join(plugin, "bench.jar"), "-C", classes, "."},
	} {
		if out, err := exec.Command(args[0], args[1:]...).CombinedOutput(); err != nil {
			return "", fmt.Errorf("%s (is it installed? make deps): %w\n%s", args[0], err, out)
		}
	}

	return filepath.Dir(plugin), nil
}

// start starts one more worker; it does not wait for it.
func (g *group) start() (*worker, error) {
	port := testenv.FreePort()
	dir := filepath.Join(g.dir, strconv.Itoa(port))
	if err := os.MkdirAll(dir, 0o755); err != nil {
		return nil, err
	}

	c, err := spawn(g.workerCommand(dir, g.broker, port), filepath.Join(dir, "log"))
	if err != nil {
		return nil, err
	}

	w := &worker{child: c, restAddr: "127.0.0.1:" + strconv.Itoa(port)}
	g.workers = append(g.workers, w)
	return w, nil
}

func (g *group) stop() {
	for _, w := range g.workers {
		w.signal(syscall.SIGTERM)
	}

	for _, w := range g.workers {
		w.stop()
	}
	g.workers = nil
}

// remove removes a worker from the list without stopping it.
func (g *group) remove(w *worker) {
	var remaining []*worker
	for _, x := range g.workers {
		if x != w {
			remaining = append(remaining, x)
		}
	}
	g.workers = remaining
}

// waitReady waits until the worker's REST API responds successfully.
func (w *worker) waitReady() error {
	deadline := time.Now().Add(2 * time.Minute)
	for {
		code, _, err := w.do("GET", "/connectors", nil)
		if err == nil && code == http.StatusOK {
			return nil
		}

		select {
		case <-w.done:
			return fmt.Errorf("the worker ended: see %s", w.logPath)
		default:
		}
		if time.Now().After(deadline) {
			return fmt.Errorf("the worker is not ready: %d %w: see %s", code, err, w.logPath)
		}
		time.Sleep(50 * time.Millisecond)
	}
}

var httpClient = &http.Client{Timeout: 90 * time.Second}

// do sends a REST request to the worker and returns the status code and body of the response.
func (w *worker) do(method, path string, body any) (int, []byte, error) {
	b, err := json.Marshal(body)
	if err != nil {
		return 0, nil, err
	}

	req, err := http.NewRequest(method, "http://"+w.restAddr+path, bytes.NewReader(b)) //nolint:noctx // the client has a timeout
	if err != nil {
		return 0, nil, err
	}

	req.Header.Set("Content-Type", "application/json")

	resp, err := httpClient.Do(req)
	if err != nil {
		return 0, nil, err
	}
	defer resp.Body.Close()

	b, err = io.ReadAll(resp.Body)
	return resp.StatusCode, b, err
}

// createConnector creates a connector. Requests can fail during a rebalance, so it retries for up to a minute,
// unless the configuration is rejected.
func (w *worker) createConnector(name string, cfg map[string]string) error {
	for deadline := time.Now().Add(time.Minute); ; {
		code, body, err := w.do("PUT", "/connectors/"+name+"/config", cfg)
		if err == nil && code < 300 {
			return nil
		}

		isRejected := err == nil && code == http.StatusBadRequest
		if time.Now().After(deadline) || isRejected {
			return fmt.Errorf("creating %s: %d %s %w", name, code, body, err)
		}
		time.Sleep(100 * time.Millisecond)
	}
}

// runningTasks returns the number of RUNNING tasks by worker ID, or an error if a task has failed. The result can
// include stale statuses from workers that have died.
func (w *worker) runningTasks() (map[string]int, error) {
	code, b, err := w.do("GET", "/connectors?expand=status", nil)
	if err != nil || code != http.StatusOK {
		return nil, fmt.Errorf("reading states: %d %s: %w", code, b, err)
	}

	var connectors map[string]struct {
		Status struct {
			Tasks []struct {
				State  string
				Worker string `json:"worker_id"`
				Trace  string
			}
		}
	}

	if err := json.Unmarshal(b, &connectors); err != nil {
		return nil, err
	}

	counts := map[string]int{}
	for name, c := range connectors {
		for _, t := range c.Status.Tasks {
			if t.State == "FAILED" {
				return nil, fmt.Errorf("a task of %s failed: %.300s", name, t.Trace)
			}
			if t.State == "RUNNING" {
				counts[t.Worker]++
			}
		}
	}
	return counts, nil
}

// pids returns the process IDs of the worker and its direct children, which are its plugins.
func (w *worker) pids() []int {
	out := []int{w.pid()}
	statFiles, _ := filepath.Glob("/proc/[0-9]*/stat")
	for _, statFile := range statFiles {
		b, err := os.ReadFile(statFile)
		if err != nil {
			continue
		}

		// The file has the form "pid (command) state ppid ...", and the command may contain spaces.
		f := strings.Fields(string(b[bytes.LastIndexByte(b, ')')+1:]))
		const ppidField = 1
		if len(f) > ppidField && f[ppidField] == strconv.Itoa(w.pid()) {
			if id, err := strconv.Atoi(filepath.Base(filepath.Dir(statFile))); err == nil {
				out = append(out, id)
			}
		}
	}
	return out
}
