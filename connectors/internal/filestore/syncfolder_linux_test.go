package filestore

import (
	"path/filepath"
	"syscall"
	"testing"

	"github.com/penstockio/penstock/internal/localfile"
)

// Linux responds to the sync of a pipe with EINVAL, as it does for a folder in a file system that can't sync those.
func TestAFolderThatCannotBeSyncedIsAccepted(t *testing.T) {
	path := filepath.Join(t.TempDir(), "pipe")
	if err := syscall.Mkfifo(path, 0o600); err != nil {
		t.Fatal(err)
	}
	writer, err := syscall.Open(path, syscall.O_RDWR|syscall.O_CLOEXEC, 0) // without one, a reader would wait
	if err != nil {
		t.Fatal(err)
	}
	defer func() { _ = syscall.Close(writer) }()

	if err := localfile.SyncFolder(path); err != nil {
		t.Error(err)
	}
}
