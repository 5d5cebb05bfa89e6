package main

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"io"
	"maps"
	"os"
	"os/exec"
	"slices"
	"strings"
	"testing"
	"time"

	"go.yaml.in/yaml/v4"

	"github.com/penstockio/penstock/connect-api/acceptance"
	"github.com/penstockio/penstock/internal/format/textfile"
)

const commandTimeout = time.Minute

// suite describes how to test one connector.
type suite struct {
	Connector string            `yaml:"connector"`
	Env       []string          `yaml:"env"` // KEY=VALUE, for the plugin
	Config    map[string]string `yaml:"config"`
	Wrong     map[string]string `yaml:"wrong"`   // one key, with a value that must be refused
	Produce   string            `yaml:"produce"` // of a source: adds a record to its data for each line of stdin
	Read      string            `yaml:"read"`    // of a sink: prints the values in its target, one on each line

	dir string // $DIR: a new folder for this suite
}

func readSuites(path string) (suites []suite, err error) {
	text, err := textfile.ReadFile(path)
	if err != nil {
		return nil, err
	}

	decoder := yaml.NewDecoder(bytes.NewReader(text))
	decoder.KnownFields(true)
	if err := decoder.Decode(&suites); err != nil && err != io.EOF {
		return nil, err
	}
	if len(suites) == 0 {
		return nil, errors.New("there are none: add an entry for each connector")
	}

	for i, s := range suites {
		switch {
		case s.Connector == "":
			return nil, fmt.Errorf(`entry %d needs "connector", the name of a class`, i+1)
		case (s.Produce == "") == (s.Read == ""):
			return nil, fmt.Errorf(`%s needs either "produce", if it is a source, or "read", if it is a sink`, s.Connector)
		case len(s.Wrong) > 1:
			return nil, fmt.Errorf(`"wrong" of %s must have only one key`, s.Connector)
		}
	}
	return suites, nil
}

func (s suite) run(t *testing.T, plugin string) {
	s.dir = t.TempDir()
	wrong, wrongKey := s.wrongConfig()

	if s.Produce != "" {
		acceptance.Run(t, acceptance.Source{
			Binary:    plugin,
			Env:       s.Env,
			Connector: s.Connector,
			Config:    s.expand(s.Config),
			Wrong:     wrong,
			WrongKey:  wrongKey,
			Produce:   s.produce,
			Want:      acceptance.RecordText,
		})
		return
	}
	acceptance.Run(t, acceptance.Sink{
		Binary:    plugin,
		Env:       s.Env,
		Connector: s.Connector,
		Config:    s.expand(s.Config),
		Wrong:     wrong,
		WrongKey:  wrongKey,
		Check:     s.check,
	})
}

// wrongConfig returns the whole configuration with the wrong value in it, or nil if the suite has no such value.
func (s suite) wrongConfig() (config map[string]string, key string) {
	if len(s.Wrong) == 0 {
		return nil, ""
	}
	config = s.expand(s.Config)
	maps.Copy(config, s.expand(s.Wrong))
	return config, slices.Collect(maps.Keys(s.Wrong))[0]
}

// expand returns a copy of a configuration in which $DIR is replaced.
func (s suite) expand(config map[string]string) map[string]string {
	expanded := map[string]string{}
	for key, value := range config {
		expanded[key] = strings.ReplaceAll(value, "$DIR", s.dir)
	}
	return expanded
}

func (s suite) produce(t *testing.T, from, n int) {
	var lines strings.Builder
	for i := range n {
		fmt.Fprintln(&lines, acceptance.RecordText(from+i))
	}
	s.runShell(t, s.Produce, lines.String())
}

func (s suite) check(t *testing.T, n int) {
	lines := strings.Split(s.runShell(t, s.Read, ""), "\n")
	for i := range n {
		if want := acceptance.RecordText(i); !slices.Contains(lines, want) {
			t.Fatalf("the plugin has reported %q as durable, but %q prints no such line", want, s.Read)
		}
	}
}

// runShell runs a script, and returns what it prints.
func (s suite) runShell(t *testing.T, script, input string) string {
	ctx, cancel := context.WithTimeout(t.Context(), commandTimeout)
	defer cancel()
	command := exec.CommandContext(ctx, "sh", "-c", script)
	command.Env = append(os.Environ(), "DIR="+s.dir)
	command.Stdin, command.Stderr = strings.NewReader(input), t.Output()
	command.WaitDelay = 5 * time.Second // for children of the shell that keep its output open

	output, err := command.Output()
	if err != nil {
		t.Fatalf("running %q: %v", script, err)
	}
	return string(output)
}
