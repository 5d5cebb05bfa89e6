//go:build unix

package plugins

import (
	"crypto/sha256"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"syscall"
	"testing"

	"github.com/penstockio/penstock/internal/format/textfile/textfiletest"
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

func TestChecksumsAndLaunchSettingsAreReadHoweverTheyWereSaved(t *testing.T) {
	for form, path := range textfiletest.Files(t, "plugin"+checksumSuffix, fmt.Sprintf("%X  plugin\n", sha256.Sum256(nil))) {
		plugin := strings.TrimSuffix(path, checksumSuffix)
		if err := errors.Join(os.WriteFile(plugin, nil, 0o600), verifyChecksum(plugin)); err != nil {
			t.Errorf("%s: %v", form, err)
		}
	}
	for form, path := range textfiletest.Files(t, "plugin.yaml", "args:\n- ä\n") {
		if got, err := readLaunchSettings(path); err != nil || !slices.Equal(got.Args, []string{"ä"}) {
			t.Errorf("%s: got %+v, %v", form, got, err)
		}
	}
}
