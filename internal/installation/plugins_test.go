package installation

import (
	"os"
	"path/filepath"
	"strings"
	"testing"
)

// The released packages connectors/NAME/plugin stay, so each program is there twice.
func TestEachPluginHasACommandThatEqualsItsReleasedOne(t *testing.T) {
	codeOf := func(folder string) string {
		text, err := os.ReadFile(filepath.Join("../../connectors", folder, "main.go"))
		if err != nil {
			t.Fatal(err)
		}
		_, code, _ := strings.Cut(string(text), "package main")
		return code
	}
	if released, _ := filepath.Glob("../../connectors/*/plugin"); len(released) != len(Plugins) {
		t.Errorf("Plugins does not list all of %v", released)
	}

	for _, p := range Plugins {
		command := "cmd/" + FilePrefix + p.Name
		if p.Name == icebergName {
			command = "iceberg/" + command
		}
		if codeOf(command) != codeOf(p.Name+"/plugin") {
			t.Errorf("connectors/%s differs from connectors/%s/plugin", command, p.Name)
		}
	}
}

func TestTheCommandForAURLDependsOnItsRole(t *testing.T) {
	for _, c := range []struct{ role, scheme, want string }{
		{"source", "mysql", "penstock plugin install mysql"},
		{"sink", "mysql", "penstock plugin install jdbc"},
		{"source", "iceberg", ""},
	} {
		if got := CommandForScheme(c.role, c.scheme); got != c.want {
			t.Errorf("%s %s: got %q, want %q", c.role, c.scheme, got, c.want)
		}
	}
}

func TestAProgramInACloneNamesTheTargetOfMake(t *testing.T) {
	if got := commandIn("../../bin", "iceberg"); got != "make build-plugin-iceberg" {
		t.Errorf("the command is %q", got)
	}
}
