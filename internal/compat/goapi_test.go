package compat

import (
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/penstockio/penstock/internal/testenv"
	"github.com/penstockio/penstock/internal/tier"
)

const topModule = "github.com/penstockio/penstock"

// goModule is a module whose packages others may import.
type goModule struct {
	dir      string // relative to the top of the tree
	baseline string
}

var goModules = []goModule{
	{dir: ".", baseline: "go-penstock.zip.zst"},
	{dir: "connectors/iceberg", baseline: "go-iceberg.zip.zst"},
}

func TestGoAPIIsCompatible(t *testing.T) {
	tier.In(t, tier.Full)
	testenv.NeedServers(t)

	// With the flags of the released binaries, the packages are already in the build cache.
	t.Setenv("CGO_ENABLED", "0")
	t.Setenv("GOFLAGS", os.Getenv("GOFLAGS")+" -trimpath -tags=nomsgpack")
	apidiff := strings.TrimSpace(run(t, filepath.Join(projectRoot, "tools"), "go", "tool", "-n", "apidiff"))

	for _, module := range goModules {
		current := module.exportData(t, apidiff)

		forEachRelease(t, module.baseline, func(t *testing.T, r release) {
			if isRecording() {
				writeCompressed(t, r.path(module.baseline), current)
			}

			dir := t.TempDir()
			check(t, os.WriteFile(filepath.Join(dir, "released"), readCompressed(t, r.path(module.baseline)), 0o644))
			check(t, os.WriteFile(filepath.Join(dir, "current"), current, 0o644))
			changes := run(t, dir, apidiff, "-m", "-incompatible", "released", "current")

			report(t, module.baseline, slices.DeleteFunc(strings.Split(changes, "\n"), func(s string) bool { return s == "" }))
		})
	}
}
