package testenv

import (
	"context"
	"os"
	"os/exec"
	"path/filepath"
	"testing"
)

// JavaScript returns a command that runs a program with Node.js. It can use the packages that make deps has installed.
func JavaScript(ctx context.Context, t testing.TB, program string, args ...string) *exec.Cmd {
	t.Helper()
	node, err := Lookup("node")
	if err != nil {
		t.Fatal(err)
	}
	packages := filepath.Join(Cache(), "javascript", "node_modules")
	if !fileExists(packages) {
		t.Fatalf("there are no packages for JavaScript in %s: run make deps", packages)
	}

	cmd := exec.CommandContext(ctx, node, append([]string{program}, args...)...)
	cmd.Env = append(os.Environ(), "NODE_PATH="+packages)
	return cmd
}
