package main

import (
	"errors"
	"flag"
	"os"
	"os/exec"
	"path/filepath"

	"github.com/penstockio/penstock/internal/test/testenv"
)

var binFolder = flag.String("bin", "", "a folder with penstock and its plugins, which the sections that run penstock sync "+
	"or penstock copy measure in the place of a new build")

// programs returns the folder with the penstock that is measured, and with some plugins.
func programs(plugins ...string) (string, error) {
	if *binFolder != "" {
		return filepath.Abs(*binFolder)
	}
	return testenv.Build(plugins...)
}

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
