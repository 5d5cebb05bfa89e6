package compat

import (
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/penstockio/penstock/internal/test/testenv"
	"github.com/penstockio/penstock/internal/test/tier"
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
	apidiff := findAPIDiff(t)

	for _, module := range goModules {
		current := module.exportData(t, apidiff, testenv.Root(), projectMoves)

		forEachRelease(t, module.baseline, func(t *testing.T, r release) {
			if isRecording() {
				writeCompressed(t, r.path(module.baseline), current)
			}

			report(t, module.baseline, compareAPIs(t, apidiff, readCompressed(t, r.path(module.baseline)), current))
		})
	}
}

// findAPIDiff returns the path of apidiff, and sets its environment.
func findAPIDiff(t *testing.T) string {
	// With the flags of the released binaries, the packages are already in the build cache.
	t.Setenv("CGO_ENABLED", "0")
	t.Setenv("GOFLAGS", os.Getenv("GOFLAGS")+" -trimpath -tags=nomsgpack")
	return strings.TrimSpace(run(t, filepath.Join(projectRoot, "tools"), "go", "tool", "-n", "apidiff"))
}

// compareAPIs returns the incompatible changes between the export data of two versions of a module.
func compareAPIs(t *testing.T, apidiff string, released, current []byte) []string {
	dir := t.TempDir()
	check(t, os.WriteFile(filepath.Join(dir, "released"), released, 0o644))
	check(t, os.WriteFile(filepath.Join(dir, "current"), current, 0o644))

	changes := run(t, dir, apidiff, "-m", "-incompatible", "released", "current")
	return slices.DeleteFunc(strings.Split(changes, "\n"), func(s string) bool { return s == "" || isOnlyTheAliasRawMessage(s) })
}

// isOnlyTheAliasRawMessage reports whether a change is none. The releases were recorded with Go 1.26, where json.RawMessage
// is a type of its own. Since Go 1.27 it is an alias, which apidiff takes for another type.
func isOnlyTheAliasRawMessage(change string) bool {
	const alias, declared = "encoding/json.RawMessage", "encoding/json/jsontext.Value"

	_, types, _ := strings.Cut(change, ": changed from ")
	was, is, _ := strings.Cut(types, " to ")
	return strings.Contains(was, alias) && was == strings.ReplaceAll(is, declared, alias)
}
