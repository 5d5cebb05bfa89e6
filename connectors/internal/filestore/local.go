package filestore

import (
	"context"
	"crypto/rand"
	"errors"
	"io/fs"
	"os"
	"path/filepath"
	"strings"

	"github.com/penstockio/penstock/internal/localfile"
	"github.com/penstockio/penstock/internal/objstore"
)

// unfinishedPrefix begins the name of a local file that is not published. Readers of lakes skip such names.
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
	if err := MakeFolders(folder, 0o777); err != nil {
		return nil, err
	}
	draft, err := NewDraft(filepath.Join(folder, unfinishedPrefix+rand.Text()))
	if err != nil {
		return nil, err
	}
	return localUpload{Draft: draft, path: l.pathOf(path)}, nil
}

// Move implements [Store].
func (l Local) Move(_ context.Context, from, to string) error {
	if err := os.Rename(l.pathOf(from), l.pathOf(to)); err != nil {
		if _, missing := os.Stat(l.pathOf(to)); missing != nil {
			return err
		}
	}
	return localfile.SyncFolder(filepath.Dir(l.pathOf(to)))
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
	return files, objstore.UnlessMissing(err)
}

// Remove implements [Store].
func (l Local) Remove(_ context.Context, path string) error {
	return objstore.UnlessMissing(os.Remove(l.pathOf(path)))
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

type localUpload struct {
	*Draft
	path string
}

func (u localUpload) Publish(context.Context) error    { return u.Draft.Publish(u.path, os.Rename) }
func (u localUpload) PublishNew(context.Context) error { return u.Draft.Publish(u.path, os.Link) }
func (u localUpload) Close()                           { _ = u.Discard() }
