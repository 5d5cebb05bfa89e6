package testenv

import (
	"errors"
	"fmt"
	"io"
	"os"
	"os/exec"
	"path/filepath"
	"sync"

	"github.com/penstockio/penstock/internal/localfile"
	"github.com/penstockio/penstock/internal/test/tier"
)

// built remembers what Build has built in this process.
var built struct {
	sync.Mutex
	dir string
	err error
	has map[string]bool
}

// Checker is the plugin of internal/test/e2e/checker, with the connectors checking-source and checking-sink.
const Checker = "checker"

// Build provides penstock and the named plugins, such as file or mysql, in a folder of this test process. It returns
// that folder, which has penstock and plugins/. The binaries are static, as they are when they are released.
func Build(plugins ...string) (string, error) {
	built.Lock()
	defer built.Unlock()
	if built.dir == "" {
		built.dir, built.has = TempDir("psbin"), map[string]bool{}
		built.err = provide(filepath.Join(built.dir, "penstock"), "cmd/penstock")
	}
	if built.err != nil {
		return "", built.err
	}

	for _, p := range plugins {
		if built.has[p] {
			continue
		}
		pkg := MainFolderIn(Root(), p)
		if p == Checker {
			pkg = "internal/test/e2e/checker"
		}
		if err := provide(filepath.Join(built.dir, "plugins", "penstock-connector-"+p), pkg); err != nil {
			return "", err
		}
		built.has[p] = true
	}
	return built.dir, nil
}

// provide copies the program of a folder of the project to a path. All test processes share the linked programs in
// bin/test, since linking one takes seconds. They get copies, since the go command touches a program that is up to date,
// and a server takes a touched plugin for a new one.
func provide(path, folder string) error {
	shared := filepath.Join(Root(), "bin", "test", filepath.Base(path))
	if err := errors.Join(os.MkdirAll(filepath.Dir(shared), 0o755), os.MkdirAll(filepath.Dir(path), 0o755)); err != nil {
		return err
	}

	// The lock file has the last run of a suite in which the program was built.
	lock, err := os.OpenFile(shared+".lock", os.O_CREATE|os.O_RDWR, 0o644)
	if err != nil {
		return err
	}
	defer lock.Close()
	if err := localfile.Lock(lock); err != nil {
		return fmt.Errorf("locking %s: %w", lock.Name(), err)
	}

	run := os.Getenv(tier.RunVariable)
	if last, _ := io.ReadAll(lock); run == "" || string(last) != run {
		if err := goBuild(shared, filepath.Join(Root(), folder)); err != nil {
			return err
		}
		if err := os.WriteFile(lock.Name(), []byte(run), 0o644); err != nil {
			return err
		}
	}

	// A file that this process had open for writing could be inherited by a child, and then not be executed.
	if output, err := exec.Command("cp", shared, path).CombinedOutput(); err != nil {
		return fmt.Errorf("copying %s: %w: %s", shared, err, output)
	}
	return nil
}

// goBuild builds the program in a folder, which may belong to a module of its own.
func goBuild(out, folder string) error {
	cmd := exec.Command("go", "build", "-trimpath", "-tags=nomsgpack", "-buildvcs=false", "-ldflags=-w", "-o", out, ".")
	cmd.Dir = folder
	cmd.Env = append(os.Environ(), "CGO_ENABLED=0")
	if output, err := cmd.CombinedOutput(); err != nil {
		return fmt.Errorf("building %s: %w\n%s", folder, err, output)
	}
	return nil
}
