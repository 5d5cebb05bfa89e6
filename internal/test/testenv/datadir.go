package testenv

import (
	"crypto/sha256"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
)

// dataDirArgs returns the arguments that make MySQL or MariaDB keep its files below dir. Servers can't share a folder
// for temporary tables, since each deletes all of them when it starts.
func dataDirArgs(dir string) []string {
	return []string{"--datadir=" + filepath.Join(dir, "data"), "--tmpdir=" + filepath.Join(dir, "tmp")}
}

// createDataDir fills dir with the files of a new MySQL or MariaDB server. Initialising them takes seconds, so they are
// copied from a template in the cache. cacheKey must change whenever initialise would create other files.
func createDataDir(dir, cacheKey string, initialise func(dirArgs []string) *exec.Cmd) error {
	template := filepath.Join(Cache(), "datadirs", fmt.Sprintf("%.8x", sha256.Sum256([]byte(cacheKey))))
	if !fileExists(template) {
		if err := createTemplate(template, initialise); err != nil {
			return err
		}
	}
	return os.CopyFS(dir, os.DirFS(template))
}

// createTemplate creates the folder template atomically. Several processes may call it at the same time.
func createTemplate(template string, initialise func(dirArgs []string) *exec.Cmd) error {
	if err := os.MkdirAll(filepath.Dir(template), 0o755); err != nil {
		return err
	}
	dir, err := os.MkdirTemp(filepath.Dir(template), "incomplete")
	if err != nil {
		return err
	}
	defer func() { _ = os.RemoveAll(dir) }()

	if err := os.Mkdir(filepath.Join(dir, "tmp"), 0o755); err != nil {
		return err
	}
	if out, err := initialise(dataDirArgs(dir)).CombinedOutput(); err != nil {
		return fmt.Errorf("%w\n%s", err, out)
	}

	if err := os.Rename(dir, template); err != nil && !fileExists(template) {
		return err
	}
	return nil
}
