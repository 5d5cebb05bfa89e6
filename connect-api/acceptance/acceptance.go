package acceptance

import (
	"context"
	"os"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/penstockio/penstock/connect-api"
	"github.com/penstockio/penstock/connect-api/plugintest"
	"github.com/penstockio/penstock/internal/plugin/host"
)

// Suite is a [Source], a [QueueSource], a [Sink] or a [Table].
type Suite interface{ run(t *testing.T) }

// Run tests a connector.
func Run(t *testing.T, s Suite) {
	t.Helper()
	s.run(t)
}

const (
	recordsPerCase = 50
	caseTimeout    = 60 * time.Second
	stopTimeout    = 15 * time.Second
	retryTimeout   = 10 * time.Second // for transient errors of tasks, after which a worker would restart them
)

// connector is what the tests of sources and sinks need to know about a connector.
type connector struct {
	binary    string
	env       []string
	name      string
	config    map[string]string
	wrong     map[string]string // a wrong configuration; nil: none is tried
	wrongKey  string
	committed []connectapi.Position // of a source
}

func contextFor(t *testing.T, timeout time.Duration) context.Context {
	t.Helper()
	ctx, cancel := context.WithTimeout(context.Background(), timeout)
	t.Cleanup(cancel)
	return ctx
}

func (c *connector) start(t *testing.T) *host.Process {
	t.Helper()
	return plugintest.Start(t, host.Options{Path: c.binary, Env: c.env})
}

// taskConfig returns the configuration of the connector's only task.
func (c *connector) taskConfig(t *testing.T, p *host.Process) map[string]string {
	t.Helper()
	configs, err := p.Tasks(contextFor(t, caseTimeout), c.name, c.config, 1)
	if err != nil || len(configs) == 0 {
		t.Fatalf("tasks: %d, %v", len(configs), err)
	}
	return configs[0]
}

// description returns what the plugin says about the connector.
func (c *connector) description(t *testing.T, p *host.Process) host.Description {
	t.Helper()
	descriptions, err := p.Describe(contextFor(t, caseTimeout))
	if err != nil {
		t.Fatal(err)
	}
	for _, d := range descriptions.Connectors {
		if d.Name == c.name {
			return d
		}
	}
	t.Fatalf("the binary has no connector %q", c.name)
	return host.Description{}
}

// testDescription checks that the connector and its configuration keys are documented, and that its capabilities fit it.
func (c *connector) testDescription(t *testing.T, isSink bool) {
	d := c.description(t, c.start(t))

	if d.Sink != isSink {
		t.Errorf("the description of connector %s says that it is a sink: %v, want %v", c.name, d.Sink, isSink)
	}
	if d.Version == "" || d.Doc == "" {
		t.Errorf("connector %s has no version or no documentation", c.name)
	}
	for _, problem := range capabilityProblems(d) {
		t.Errorf("connector %s: %s", c.name, problem)
	}
	for _, key := range d.Config.Keys() {
		if key.Doc == "" {
			t.Errorf("connector %s: key %s has no documentation", c.name, key.Name)
		}
		if strings.Contains(strings.ToLower(key.Name), "password") && key.Type != connectapi.PasswordConfig {
			t.Errorf("connector %s: key %s is not of type PASSWORD", c.name, key.Name)
		}
	}
}

// testValidation checks that missing keys and a wrong value are found, and that the right configuration is accepted.
func (c *connector) testValidation(t *testing.T) {
	p := c.start(t)
	ctx := contextFor(t, caseTimeout)
	errorsByKey := func(config map[string]string) map[string][]string {
		validation, err := p.Validate(ctx, c.name, config)
		if err != nil {
			t.Fatalf("validating: %v", err)
		}
		errors := map[string][]string{}
		for _, f := range validation.Findings {
			if len(f.Errors) > 0 {
				errors[f.Key] = f.Errors
			}
		}
		return errors
	}

	errors := errorsByKey(map[string]string{})
	for _, key := range c.description(t, p).Config.Keys() {
		if key.Required && len(errors[key.Name]) == 0 {
			t.Errorf("no finding says that required key %s is missing", key.Name)
		}
	}
	if errors := errorsByKey(c.config); len(errors) > 0 {
		t.Errorf("the good configuration has findings: %v", errors)
	}
	if c.wrong != nil {
		if errors := errorsByKey(c.wrong); len(errors[c.wrongKey]) == 0 {
			t.Errorf("no finding about %s: %v", c.wrongKey, errors)
		}
	}
	c.taskConfig(t, p)
}

// stopProcess stops the plugin, and checks that no process of its group is left.
func stopProcess(t *testing.T, p *host.Process) {
	t.Helper()
	if err := p.Stop(contextFor(t, stopTimeout)); err != nil {
		t.Errorf("stopping: %v", err)
	}
	if err := syscall.Kill(-p.PID(), 0); err == nil {
		t.Errorf("processes of group %d are left", p.PID())
	}
}

// killProcess kills the plugin, and waits until that is noticed.
func killProcess(t *testing.T, p *host.Process) {
	t.Helper()
	process, err := os.FindProcess(p.PID())
	if err == nil {
		err = process.Kill()
	}
	if err != nil {
		t.Fatal(err)
	}
	select {
	case <-p.Done():
	case <-time.After(stopTimeout):
		t.Fatal("the end of a killed process was not noticed")
	}
}

// runCases runs test cases. Each continues where the one before has ended, so a failure ends the run.
func runCases(t *testing.T, cases []testCase) {
	for _, c := range cases {
		if !t.Run(c.name, c.run) {
			return
		}
	}
}

type testCase struct {
	name string
	run  func(*testing.T)
}
