package localfile

import (
	"errors"
	"io"
	"os"
	"path/filepath"
	"testing"
)

func TestAFailedReplacementLeavesOnlyTheOldFile(t *testing.T) {
	path := filepath.Join(t.TempDir(), "new folder", "file")
	if err := WriteDurably(path, []byte("old")); err != nil {
		t.Fatal(err)
	}

	err := Replace(path, func(w io.Writer) error {
		_, _ = io.WriteString(w, "half")
		return io.ErrShortWrite
	})

	content, _ := os.ReadFile(path)
	entries, _ := os.ReadDir(filepath.Dir(path))
	if !errors.Is(err, io.ErrShortWrite) || string(content) != "old" || len(entries) != 1 {
		t.Fatalf("got the error %v, the content %q and the files %v", err, content, entries)
	}
	if info, _ := entries[0].Info(); info.Mode().Perm() != 0o600 {
		t.Errorf("the mode is %v", info.Mode())
	}
}

func TestALockLastsUntilItsFileIsClosed(t *testing.T) {
	folder := t.TempDir()
	first, _ := os.Open(folder)
	second, _ := os.Open(folder)
	defer second.Close()
	if err := Lock(first); err != nil {
		t.Fatal(err)
	}

	whileOpen := TryLock(second)
	first.Close()

	if afterwards := TryLock(second); whileOpen == nil || afterwards != nil {
		t.Errorf("the second lock gives %v, and then %v", whileOpen, afterwards)
	}
}
