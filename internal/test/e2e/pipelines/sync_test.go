package pipelines

import (
	"bytes"
	"cmp"
	"context"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"sync"
	"syscall"
	"testing"
	"time"

	"github.com/penstockio/penstock/internal/test/testenv"
)

//tier:split Its tests run one after another, and often wait.

// pipeline is a data directory, and the arguments with which penstock sync runs in it.
type pipeline struct {
	t       *testing.T
	program string
	folder  string
	args    []string
	targets []*target

	variables []string // are added to the environment
	stateURL  string   // "": the data directory is in the folder

	// mayHaveGaps is for a test whose statements can leave gaps in a history, as the swap of a table does. If nothing else fails
	// sync --once or wait, the gaps are acknowledged, and the command is repeated.
	mayHaveGaps bool

	running *exec.Cmd
	output  *output
}

// output is what the processes have printed. Each write is announced.
type output struct {
	mu      sync.Mutex
	text    bytes.Buffer
	written chan struct{}
}

func (o *output) Write(b []byte) (int, error) {
	select {
	case o.written <- struct{}{}:
	default:
	}

	o.mu.Lock()
	defer o.mu.Unlock()
	return o.text.Write(b)
}

func (o *output) String() string {
	o.mu.Lock()
	defer o.mu.Unlock()
	return o.text.String()
}

// newPipeline returns a pipeline from a database into new targets of some kinds.
func newPipeline(db *database, kinds ...string) *pipeline {
	db.t.Helper()
	var targets []*target
	for _, kind := range kinds {
		targets = append(targets, newTarget(db.t, kind))
	}
	return newPipelineOf(db.t, db.url, db.either(mySQL, postgres), targets...)
}

// newPipelineOf returns a pipeline from the source that a plugin reads at a URL.
func newPipelineOf(t *testing.T, url, plugin string, targets ...*target) *pipeline {
	t.Helper()
	p := &pipeline{t: t, folder: t.TempDir(), args: []string{url}, output: &output{written: make(chan struct{})}}
	plugins := []string{plugin}
	for _, target := range targets {
		p.targets, p.args, plugins = append(p.targets, target), append(p.args, target.url), append(plugins, target.plugin)
	}

	bin, err := testenv.Build(plugins...)
	must(t, err)
	p.program = filepath.Join(bin, "penstock")
	must(t, os.Mkdir(filepath.Join(p.folder, "plugins"), 0o755))
	for _, plugin := range slices.Compact(slices.Sorted(slices.Values(plugins))) {
		name := filepath.Join("plugins", "penstock-connector-"+plugin)
		must(t, os.Link(filepath.Join(bin, name), filepath.Join(p.folder, name)))
	}

	t.Cleanup(func() {
		p.kill()
		if text := p.output.String(); t.Failed() {
			t.Logf("the output ends with:\n%s", text[max(0, len(text)-6000):])
		}
	})
	return p
}

// useFile has the pipeline run with a file, in which SOURCE, TARGET0 and so on stand for the URLs.
func (p *pipeline) useFile(db *database, text string) {
	text = strings.ReplaceAll(text, "SOURCE", db.url)
	for i, target := range p.targets {
		text = strings.ReplaceAll(text, "TARGET"+strconv.Itoa(i), target.url)
	}
	path := filepath.Join(p.folder, "pipeline.yaml")
	must(p.t, os.WriteFile(path, []byte(text), 0o600))
	p.args = []string{"-f", path}
}

func (p *pipeline) command(ctx context.Context, args ...string) *exec.Cmd {
	cmd := exec.CommandContext(ctx, p.program, append(args, "--data-dir", cmp.Or(p.stateURL, filepath.Join(p.folder, "state")))...)
	cmd.Env = append(os.Environ(), "PENSTOCK_PLUGIN_PATH="+filepath.Join(p.folder, "plugins"), "XDG_CACHE_HOME="+p.folder)
	cmd.Env = append(cmd.Env, p.variables...)
	cmd.SysProcAttr = &syscall.SysProcAttr{Pdeathsig: syscall.SIGKILL}
	cmd.WaitDelay = time.Second
	return cmd
}

// run runs a command to its end, and returns its exit code and what it has printed.
func (p *pipeline) run(args ...string) (code int, printed string) {
	p.t.Helper()
	code, printed = p.runExactly(args...)
	if name := nameIfOnlyGaps(printed); p.mayHaveGaps && code == 1 && name != "" && !slices.Contains(args, "verify") {
		p.expectOf("acknowledge "+name, 0, "acknowledged")
		code, repeated := p.runExactly(args...)
		return code, printed + repeated
	}
	return code, printed
}

// runExactly is like run, but never acknowledges anything.
func (p *pipeline) runExactly(args ...string) (code int, printed string) {
	p.t.Helper()
	ctx, cancel := context.WithTimeout(p.t.Context(), 4*time.Minute)
	defer cancel()

	text, err := p.command(ctx, args...).CombinedOutput()
	fmt.Fprintf(p.output, "$ penstock %s\n%s", args[0], text)
	if exit, hasExited := errors.AsType[*exec.ExitError](err); hasExited && ctx.Err() == nil {
		return exit.ExitCode(), string(text)
	}
	must(p.t, err)
	return 0, string(text)
}

func (p *pipeline) tryOnce() (code int, printed string) {
	p.t.Helper()
	p.kill()
	return p.run(slices.Concat([]string{"sync"}, p.args, []string{"--once"})...)
}

// once brings the targets up to date.
func (p *pipeline) once() {
	p.t.Helper()
	if code, _ := p.tryOnce(); code != 0 {
		p.t.Fatalf("sync --once has exited with %d", code)
	}
}

// start runs the pipeline until kill is called.
func (p *pipeline) start() {
	p.t.Helper()
	fmt.Fprintln(p.output, "$ penstock sync &")
	ports := []string{"--rest-listen", fmt.Sprint("127.0.0.1:", testenv.FreePort()), "--broker-listen", fmt.Sprint("127.0.0.1:", testenv.FreePort())}
	p.running = p.command(context.Background(), slices.Concat([]string{"sync"}, p.args, ports)...)
	p.running.Stdout, p.running.Stderr = p.output, p.output
	must(p.t, p.running.Start())
}

func (p *pipeline) kill() {
	if p.running != nil {
		_ = p.running.Process.Kill()
		_ = p.running.Wait()
		p.running = nil
	}
}

// plugins returns the processes of the running pipeline's plugins.
func (p *pipeline) plugins() []int { return pluginsOf(p.running.Process.Pid) }

func pluginsOf(parent int) (pids []int) {
	lists, _ := filepath.Glob(fmt.Sprintf("/proc/%d/task/*/children", parent))
	for _, list := range lists {
		text, _ := os.ReadFile(list)
		for field := range strings.FieldsSeq(string(text)) {
			if program, _ := os.Readlink("/proc/" + field + "/exe"); strings.Contains(program, "penstock-connector-") {
				pid, _ := strconv.Atoi(field)
				pids = append(pids, pid)
			}
		}
	}
	slices.Sort(pids)
	return pids
}

// letWork gives the running pipeline time until it prints something, but at most so long.
func (p *pipeline) letWork(limit time.Duration) {
	select {
	case <-p.output.written:
	case <-time.After(limit):
	}
}
