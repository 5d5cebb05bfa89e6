// Package localfile locks local files, replaces them atomically, and syncs their folders. The broker has its own such
// functions, into which its tests inject faults.
package localfile

import (
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"syscall"
)

// Replace gives a file the content that write writes, and creates its folder if that is missing. Readers see either the old
// content or all of the new. Only the owner can read the file. The change may be lost if the machine crashes.
func Replace(path string, write func(io.Writer) error) error {
	return replace(path, func(draft *os.File) error { return write(draft) })
}

// Write is like [Replace] for content in memory.
func Write(path string, content []byte) error {
	return replace(path, func(draft *os.File) error {
		_, err := draft.Write(content)
		return err
	})
}

// WriteDurably is like [Write], but the new content survives a crash of the machine.
func WriteDurably(path string, content []byte) error {
	err := replace(path, func(draft *os.File) error {
		_, err := draft.Write(content)
		return errors.Join(err, draft.Sync())
	})
	if err != nil {
		return err
	}
	return SyncFolder(filepath.Dir(path))
}

func replace(path string, write func(draft *os.File) error) error {
	if err := os.MkdirAll(filepath.Dir(path), 0o700); err != nil {
		return err
	}
	draft, err := os.CreateTemp(filepath.Dir(path), "*.new")
	if err != nil {
		return err
	}
	defer os.Remove(draft.Name())

	if err := errors.Join(write(draft), draft.Close()); err != nil {
		return err
	}
	return os.Rename(draft.Name(), path)
}

// SyncFolder makes the names in a folder durable, if its file system can.
func SyncFolder(dir string) error {
	f, err := os.Open(dir)
	if err != nil {
		return fmt.Errorf("syncing folder: %w", err)
	}

	err = f.Sync()
	if errors.Is(err, errors.ErrUnsupported) || errors.Is(err, syscall.EINVAL) {
		err = nil // network file systems
	}
	if err = errors.Join(err, f.Close()); err != nil {
		return fmt.Errorf("syncing folder %s: %w", dir, err)
	}
	return nil
}

// Lock waits for the exclusive lock on an open file or folder. The lock ends when the file is closed or the process dies.
func Lock(f *os.File) error { return syscall.Flock(int(f.Fd()), syscall.LOCK_EX) }

// TryLock is like [Lock], but returns an error at once if somebody else has the lock.
func TryLock(f *os.File) error { return syscall.Flock(int(f.Fd()), syscall.LOCK_EX|syscall.LOCK_NB) }
