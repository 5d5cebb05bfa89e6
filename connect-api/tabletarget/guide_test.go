package tabletarget_test

import (
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"github.com/penstockio/penstock/internal/test/tier"
)

func TestTheTargetOfTheGuidePassesItsTest(t *testing.T) {
	tier.In(t, tier.Full)
	guide, err := os.ReadFile("../../docs/targets/writing-targets.md")
	if err != nil {
		t.Fatal(err)
	}

	// The files are outside the module, so they can only import what the plugins of users can.
	dir, blocks := t.TempDir(), strings.Split(string(guide), "```")
	args := []string{"test", "-trimpath", "-vet=off"}
	for name, block := range map[string]string{"main.go": blocks[1], "main_test.go": blocks[len(blocks)-2]} {
		args = append(args, filepath.Join(dir, name))
		if err := os.WriteFile(filepath.Join(dir, name), []byte(strings.TrimPrefix(block, "go")), 0o600); err != nil {
			t.Fatal(err)
		}
	}

	if printed, err := exec.CommandContext(t.Context(), "go", args...).CombinedOutput(); err != nil {
		t.Errorf("%v:\n%s", err, printed)
	}
}
