package objects

import (
	"context"
	"crypto/rand"
	"errors"
	"io/fs"
	"os"
	"path/filepath"
	"strings"
)

// unfinishedPrefix begins the name of a local file that is not published. Readers of both formats skip such names.
const unfinishedPrefix = ".penstock-"

// IsUnfinished reports whether a file is an upload that is going on, or that a killed process has left.
func (e Entry) IsUnfinished() bool { return strings.HasPrefix(e.Name, unfinishedPrefix) }

// Local is the [Store] for an absolute path. Its file system must have hard links.
type Local string

func (l Local) pathOf(path string) string { return filepath.Join(string(l), path) }

// Nearest returns the folder itself, or if that is missing, the one in which it would be made.
func (l Local) Nearest() Local {
	parent := Local(filepath.Dir(string(l)))
	if _, err := os.Stat(string(l)); errors.Is(err, fs.ErrNotExist) && parent != l {
		return parent.Nearest()
	}
	return l
}

// URL implements [Store].
func (l Local) URL() string { return string(l) }

// Sub implements [Store].
func (l Local) Sub(path string) Store { return Local(l.pathOf(path)) }

// Read implements [Store].
func (l Local) Read(_ context.Context, path string) ([]byte, error) {
	return os.ReadFile(l.pathOf(path))
}

// Open implements [Store].
func (l Local) Open(_ context.Context, path string) (Reader, error) { return os.Open(l.pathOf(path)) }

// Create implements [Store].
func (l Local) Create(path string) (Upload, error) {
	folder := filepath.Dir(l.pathOf(path))
	if err := makeFolder(folder); err != nil {
		return nil, err
	}
	file, err := os.Create(filepath.Join(folder, unfinishedPrefix+rand.Text()))
	if err != nil {
		return nil, err
	}
	return &localUpload{File: file, path: l.pathOf(path)}, nil
}

// Move implements [Store].
func (l Local) Move(_ context.Context, from, to string) error {
	if err := os.Rename(l.pathOf(from), l.pathOf(to)); err != nil {
		if _, missing := os.Stat(l.pathOf(to)); missing != nil {
			return err
		}
	}
	return syncFolder(filepath.Dir(l.pathOf(to)))
}

// List implements [Store].
func (l Local) List(_ context.Context, folder, after string) (files []Entry, _ error) {
	entries, err := os.ReadDir(l.pathOf(folder))
	for _, e := range entries {
		if e.IsDir() || e.Name() <= after {
			continue
		}
		if info, err := e.Info(); err == nil { // it may be gone by now
			files = append(files, Entry{e.Name(), info.ModTime()})
		}
	}
	return files, unlessMissing(err)
}

// Remove implements [Store].
func (l Local) Remove(_ context.Context, path string) error {
	return unlessMissing(os.Remove(l.pathOf(path)))
}

// RemoveEmpty implements [Store].
func (l Local) RemoveEmpty() {
	entries, _ := os.ReadDir(string(l))
	for _, e := range entries {
		if e.IsDir() {
			l.Sub(e.Name()).RemoveEmpty()
		}
	}
	os.Remove(string(l))
}

func unlessMissing(err error) error {
	if errors.Is(err, fs.ErrNotExist) {
		return nil
	}
	return err
}

// makeFolder creates a folder and those around it, and makes them durable.
func makeFolder(path string) error {
	if _, err := os.Stat(path); !errors.Is(err, fs.ErrNotExist) {
		return err
	}
	if err := errors.Join(makeFolder(filepath.Dir(path)), os.MkdirAll(path, 0o777)); err != nil {
		return err
	}
	return syncFolder(filepath.Dir(path))
}

func syncFolder(path string) error {
	folder, err := os.Open(path)
	if err != nil {
		return err
	}
	return errors.Join(folder.Sync(), folder.Close())
}

type localUpload struct {
	*os.File
	path string
}

func (u *localUpload) Publish(context.Context) error    { return u.publish(os.Rename) }
func (u *localUpload) PublishNew(context.Context) error { return u.publish(os.Link) }

func (u *localUpload) publish(name func(from, to string) error) error {
	if err := u.Sync(); err != nil {
		return err
	}
	if err := name(u.Name(), u.path); err != nil {
		return err
	}
	return syncFolder(filepath.Dir(u.path))
}

func (u *localUpload) Close() {
	_ = u.File.Close()
	os.Remove(u.Name())
}
