package testenv

import (
	"os"
	"os/exec"
	"path/filepath"
	"testing"

	"github.com/penstockio/penstock/internal/installation"
)

// CheckOut returns a folder with the tree of a release. It skips the test if the clone lacks that commit.
func CheckOut(t testing.TB, commit string) string {
	t.Helper()
	if exec.Command("git", "-C", Root(), "cat-file", "-e", commit).Run() != nil {
		t.Skipf("this clone lacks the commit %s", commit)
	}

	tree, archive := t.TempDir(), filepath.Join(t.TempDir(), "tree.tar")
	for _, cmd := range []*exec.Cmd{
		exec.Command("git", "-C", Root(), "archive", "-o", archive, commit),
		exec.Command("tar", "-C", tree, "-xf", archive),
	} {
		if output, err := cmd.CombinedOutput(); err != nil {
			t.Fatalf("%s: %v\n%s", cmd, err, output)
		}
	}
	return tree
}

// BuildRelease is like [Build] for the programs of a release. They are removed when the test ends.
func BuildRelease(t testing.TB, commit string, plugins ...string) string {
	t.Helper()
	tree, bin := CheckOut(t, commit), t.TempDir()
	folders := map[string]string{"penstock": "cmd/penstock"}
	for _, plugin := range plugins {
		folders["plugins/"+installation.FilePrefix+plugin] = MainFolderIn(tree, plugin)
	}

	for program, folder := range folders {
		if err := goBuild(filepath.Join(bin, program), filepath.Join(tree, folder)); err != nil {
			t.Fatal(err)
		}
	}
	return bin
}

// MainFolderIn returns the folder of a plugin's main package within the tree of any release.
func MainFolderIn(tree, plugin string) string {
	for _, folder := range []string{
		installation.MainFolder(plugin),
		"connectors/" + plugin + "/cmd/" + installation.FilePrefix + plugin, // the Iceberg plugin, up to 5984a026
	} {
		if _, err := os.Stat(filepath.Join(tree, folder)); err == nil {
			return folder
		}
	}
	return "connectors/" + plugin + "/plugin" // the first releases
}
