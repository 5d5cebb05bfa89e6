package storage

import (
	"context"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"path/filepath"
	"syscall"

	connectapi "github.com/penstockio/penstock/connect-api"
)

// Local is the file system of the worker.
type Local struct{}

// localEntryOf adds the inode, since a replaced file can have the same size and time.
func localEntryOf(name string, info fs.FileInfo) Entry {
	e := entryOf(name, info)
	if stat, ok := info.Sys().(*syscall.Stat_t); ok {
		e.Version += fmt.Sprint("-", stat.Ino)
	}
	return e
}

func readLocalDir(folder string) ([]fs.FileInfo, error) {
	dir, err := os.Open(folder)
	if err != nil {
		return nil, err
	}
	defer dir.Close()
	return dir.Readdir(0)
}

// Check implements [Store].
func (Local) Check(_ context.Context, folder string) error {
	if _, err := readLocalDir(folder); err != nil {
		return connectapi.ConfigErrorf("input.path", "%s must be a folder that can be read: %w", folder, err)
	}
	return nil
}

// List implements [Store].
func (Local) List(_ context.Context, folder string, enters func(string) bool, each func(Entry)) error {
	return tree{readLocalDir, os.Stat, localEntryOf}.list(folder, enters, each)
}

// Stat implements [Store].
func (Local) Stat(_ context.Context, path string) (Entry, error) {
	info, err := os.Stat(path)
	if err != nil {
		return Entry{}, err
	}
	return localEntryOf(path, info), nil
}

type localFile struct {
	*os.File
	ctx context.Context
}

func (f localFile) ReadAt(b []byte, offset int64) (int, error) {
	if err := f.ctx.Err(); err != nil {
		return 0, err
	}
	return f.File.ReadAt(b, offset)
}

// Open implements [Store].
func (Local) Open(ctx context.Context, e Entry) (File, error) {
	f, err := os.Open(e.Path)
	return localFile{f, ctx}, err
}

// Move implements [Store].
func (Local) Move(_ context.Context, e Entry, to string) error {
	if err := os.MkdirAll(filepath.Dir(to), 0o755); err != nil {
		return err
	}
	if err := os.Rename(e.Path, to); !errors.Is(err, syscall.EXDEV) {
		return err
	}

	if err := copyFile(e.Path, to); err != nil {
		return errors.Join(err, os.Remove(to))
	}
	return os.Remove(e.Path)
}

func copyFile(from, to string) error {
	in, err := os.Open(from)
	if err != nil {
		return err
	}
	defer in.Close()
	info, err := in.Stat()
	if err != nil {
		return err
	}

	out, err := os.OpenFile(to, os.O_WRONLY|os.O_CREATE|os.O_TRUNC, info.Mode().Perm())
	if err != nil {
		return err
	}
	_, err = io.Copy(out, in)
	return errors.Join(err, out.Sync(), out.Close())
}

// Write implements [Store].
func (Local) Write(_ context.Context, path string, content []byte) error {
	if err := os.MkdirAll(filepath.Dir(path), 0o755); err != nil {
		return err
	}
	return os.WriteFile(path, content, 0o644)
}

// Remove implements [Store].
func (Local) Remove(_ context.Context, e Entry) error { return os.Remove(e.Path) }

// Close implements [Store].
func (Local) Close() error { return nil }
