//go:build !linux || !(amd64 || arm64)

package sandbox

import (
	"fmt"
	"os/exec"
	"runtime"
)

func launch(*exec.Cmd, Process, *Policy, *fileRules) error {
	return unavailable(fmt.Errorf("it runs on %s/%s", runtime.GOOS, runtime.GOARCH))
}
