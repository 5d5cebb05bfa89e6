package main

import (
	"errors"
	"flag"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"sync"

	"github.com/penstockio/penstock/internal/test/testenv"
)

var binFolder = flag.String("bin", "", "a folder with penstock and its plugins, which are measured in the place of a new build")

// programs returns the folder with the penstock that is measured, and with some plugins.
func programs(plugins ...string) (string, error) {
	if *binFolder != "" {
		return copyOfBinFolder()
	}
	return testenv.Build(plugins...)
}

// copyOfBinFolder copies the programs of -bin, since some sections add and remove plugins.
var copyOfBinFolder = sync.OnceValues(func() (string, error) {
	folder := testenv.TempDir("psbin")
	copyAll := exec.Command("cp", "-RL", filepath.Join(*binFolder, "penstock"), filepath.Join(*binFolder, "plugins"), folder)
	if output, err := copyAll.CombinedOutput(); err != nil {
		return "", fmt.Errorf("copying the programs of -bin: %w: %s", err, output)
	}
	return folder, nil
})

// installPrograms replaces the built programs by copies. Linux may map a file that the linker has just written in huge pages. The
// processes then seem to need over 100 MB more than those of an installation.
func installPrograms(plugins ...string) error {
	if *binFolder != "" {
		return nil
	}
	bin, err := testenv.Build(plugins...)
	if err != nil {
		return err
	}

	linked := bin + ".linked"
	if err := os.Rename(bin, linked); err != nil {
		return err
	}
	return errors.Join(exec.Command("cp", "-r", linked, bin).Run(), os.RemoveAll(linked))
}
