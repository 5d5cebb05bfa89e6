package main

import (
	"os"
	"os/exec"
	"path/filepath"
	"runtime"
	"strconv"
	"strings"
)

// programsDir has the linked tests of each package.
const programsDir = "bin/test/packages"

// keepProgram makes go test keep the program that it links, and use it again while it is up to date. Go caches only
// compiled packages, and linking takes about as long as all quick tests do.
func (j job) keepProgram(cmd *exec.Cmd) {
	path, err := filepath.Abs(filepath.Join(programsDir, strings.ReplaceAll(j.folder, "/", "_")+".test"))
	if err == nil && !j.isPart && !j.pass.hasRace {
		cmd.Args = append(cmd.Args, "-o="+path, "-ldflags=-s -w")
	}
}

// tuneTools sets GOMAXPROCS and GOGC for the compiler and the linker, which saves CPU time while several jobs share the
// cores. The tests themselves run without these settings.
func tuneTools(cmd *exec.Cmd, jobsAtOnce int) {
	wrapper := "-exec=env"
	for name, value := range map[string]int{"GOGC": 300, "GOMAXPROCS": max(runtime.NumCPU()/jobsAtOnce, 1)} {
		if _, isSet := os.LookupEnv(name); !isSet {
			cmd.Env = append(cmd.Env, name+"="+strconv.Itoa(value))
			wrapper += " -u " + name
		}
	}
	cmd.Args = append(cmd.Args, wrapper)
}
