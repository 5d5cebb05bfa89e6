package pipelines

import (
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"testing"

	"github.com/penstockio/penstock/internal/test/testenv"
	"github.com/penstockio/penstock/internal/test/tier"
)

// emulatorScript runs a program on the processor of AWS's Graviton2. Without G_SLICE, QEMU before version 8 can deadlock
// when a program with several threads forks.
const emulatorScript = `#!/bin/sh
export G_SLICE=always-malloc
exec '%s' -cpu neoverse-n1 '%s' "$@"
`

// buildForArm64 builds the server and the plugins mysql and iceberg as a release does, and returns their folder. The
// plugins are moved to its subfolder emulated, where the server does not find them by itself.
func buildForArm64(t *testing.T) string {
	bin := t.TempDir()
	build := exec.CommandContext(t.Context(), "make", "BIN="+bin, "build-server", "build-plugin-mysql", "build-iceberg")
	build.Dir = testenv.Root()
	build.Env = append(build.Environ(), "GOOS=linux", "GOARCH=arm64", "MAKEFLAGS=")
	if printed, err := build.CombinedOutput(); err != nil {
		t.Fatalf("building for arm64: %v\n%s", err, printed)
	}

	must(t, os.Rename(filepath.Join(bin, "plugins"), filepath.Join(bin, "emulated")))
	return bin
}

// emulate replaces the pipeline's program and all its plugins by scripts that run those of buildForArm64. So the kernel
// needs no binfmt handler. Without one, the server can't start itself as the guard of its plugins, and goes on without it.
func (p *pipeline) emulate(qemu, bin string) {
	wrap := func(script, program string) {
		must(p.t, os.WriteFile(script, fmt.Appendf(nil, emulatorScript, qemu, program), 0o755))
	}
	p.program = p.pathOf("penstock-arm64")
	wrap(p.program, filepath.Join(bin, "penstock"))

	plugins, err := filepath.Glob(p.pathOf("plugins/*"))
	must(p.t, err)
	for _, plugin := range plugins {
		must(p.t, os.Remove(plugin)) // it is a hard link to the program that other tests run
		wrap(plugin, filepath.Join(bin, "emulated", filepath.Base(plugin)))
	}
}

func TestTheProgramsForArm64WorkInAnEmulator(t *testing.T) {
	tier.In(t, tier.Oracle)
	qemu := testenv.Program(t, "qemu", "qemu-aarch64")
	bin := buildForArm64(t)

	t.Run("copy", func(t *testing.T) {
		db := newShop(t, mariaDB)
		p := newPipeline(db, iceberg)
		p.emulate(qemu, bin)

		p.copy(0, "Copied 4 tables")

		expectEqual(db, p.targets...)
	})

	t.Run("sync with a kill", func(t *testing.T) {
		db := newShop(t, mariaDB)
		p := newPipeline(db, iceberg)
		p.emulate(qemu, bin)

		followChangesThroughKill(db, p, ordinaryChanges)
	})
}
