package main

import (
	"os"
	"os/exec"
	"path/filepath"
	"testing"

	"github.com/penstockio/penstock/internal/test/testenv"
	"github.com/penstockio/penstock/internal/test/tier"
)

func TestPythonExample(t *testing.T) {
	tier.In(t, tier.Full)
	const example = "../../../examples/plugin-python/"
	python, err := testenv.Python("grpc_tools", "grpc_health")
	if err != nil {
		t.Fatal(err)
	}
	plugin := filepath.Join(t.TempDir(), "plugin")
	if output, err := exec.Command(python, example+"build.py", plugin).CombinedOutput(); err != nil {
		t.Fatalf("building the plugin: %v\n%s", err, output)
	}

	tests, err := loadTests(plugin, example+"acceptance.yaml")
	if err != nil {
		t.Fatal(err)
	}

	for _, test := range tests {
		t.Run(test.Name, func(t *testing.T) {
			t.Parallel()
			test.F(t)
		})
	}
}

func TestWrongSuitesAreRefused(t *testing.T) {
	for _, text := range []string{
		"",
		"- {read: cat}",
		"- {connector: a}",
		"- {connector: a, read: cat, produce: cat}",
		"- {connector: a, read: cat, unknown: 1}",
		"- {connector: a, read: cat, wrong: {a: 1, b: 2}}",
	} {
		file := filepath.Join(t.TempDir(), "suites.yaml")
		os.WriteFile(file, []byte(text), 0o600)

		if _, err := readSuites(file); err == nil {
			t.Errorf("%q is accepted", text)
		}
	}
}
