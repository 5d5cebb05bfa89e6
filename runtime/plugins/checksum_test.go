//go:build unix

package plugins

import (
	"path/filepath"
	"strings"
	"syscall"
	"testing"
)

func TestNamedPipeAsChecksumIsRefusedAtOnce(t *testing.T) {
	plugin := filepath.Join(t.TempDir(), "plugin")
	if err := syscall.Mkfifo(plugin+checksumSuffix, 0o600); err != nil {
		t.Fatal(err)
	}

	err := verifyChecksum(plugin)

	if err == nil || !strings.Contains(err.Error(), "not a regular file") {
		t.Errorf("got %v", err)
	}
}
