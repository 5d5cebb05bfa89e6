// Command penstock-acceptance runs the acceptance suite for people who do not use Go. Shell commands in a YAML file take
// the place of a test's functions; docs/connectors/writing-connectors.md describes the file.
//
// It is not a command of penstock, because package testing takes over the flags and the exit of its process.
//
// # The file
//
// It has an entry for each connector, with these fields. In configurations and commands, $DIR is a new folder.
//
//   - connector and config are the class, and a valid configuration. Its data or its target must be empty at first.
//   - produce is a source's shell command that adds a record for each line of its input. The line is the record's value.
//   - read is a sink's shell command that prints the values in the target, one on each line.
//   - wrong is optional. It is one setting with a value that the connector must refuse.
//   - env is optional. It is a list of KEY=VALUE for the plugin.
package main

import (
	"flag"
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"testing"
)

func main() {
	testing.Init()
	_ = flag.Set("test.v", "true") // Init has defined it
	flag.Usage = func() {
		fmt.Fprintln(os.Stderr, "Usage: penstock-acceptance [-test.run CONNECTOR] PLUGIN SUITES.yaml\n"+
			"Tests a plugin by using it as a worker does. See docs/connectors/writing-connectors.md.")
	}
	flag.Parse()
	if flag.NArg() != 2 {
		flag.Usage()
		os.Exit(2)
	}

	tests, err := loadTests(flag.Arg(0), flag.Arg(1))
	if err != nil {
		fmt.Fprintln(os.Stderr, "penstock-acceptance:", err)
		os.Exit(2)
	}
	testing.Main(regexp.MatchString, tests, nil, nil)
}

// loadTests returns a test of the plugin for each suite in a file.
func loadTests(plugin, file string) (tests []testing.InternalTest, err error) {
	if plugin, err = filepath.Abs(plugin); err != nil {
		return nil, err
	}
	suites, err := readSuites(file)
	if err != nil {
		return nil, fmt.Errorf("reading the suites in %s: %w", file, err)
	}

	for _, s := range suites {
		tests = append(tests, testing.InternalTest{Name: s.Connector, F: func(t *testing.T) { s.run(t, plugin) }})
	}
	return tests, nil
}
