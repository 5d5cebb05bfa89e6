package filestore

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"

	"github.com/penstockio/penstock/internal/localfile"
	"github.com/penstockio/penstock/internal/objstore"
)

// Draft is a local file under a name that readers skip.
type Draft struct {
	*os.File

	// syncErr is the error of a failed sync. That is never tried again, because the kernel may have dropped the pages.
	syncErr error
}

// NewDraft creates or empties a file. Its folder must exist.
func NewDraft(path string) (*Draft, error) {
	file, err := os.Create(path)
	if err != nil {
		return nil, err
	}
	return &Draft{File: file}, nil
}

// Publish makes the file durable, and gives it a path with a function such as os.Rename or os.Link. It may be called again after
// an error.
func (d *Draft) Publish(path string, name func(from, to string) error) error {
	if d.syncErr == nil {
		d.syncErr = d.Sync()
	}
	if d.syncErr != nil {
		return d.syncErr
	}
	if err := name(d.Name(), path); err != nil {
		return err
	}

	d.syncErr = localfile.SyncFolder(filepath.Dir(path))
	return d.syncErr
}

// Discard closes the file, and removes its first name. A published file stays.
func (d *Draft) Discard() error {
	return errors.Join(d.Close(), objstore.UnlessMissing(os.Remove(d.Name())))
}

// MakeFolders makes a folder and those above it. It syncs each folder in which it has made another.
func MakeFolders(dir string, mode fs.FileMode) error {
	if isFolder(dir) {
		return nil
	}

	parent := filepath.Dir(dir)
	if parent != dir {
		if err := MakeFolders(parent, mode); err != nil {
			return err
		}
	}

	if err := os.Mkdir(dir, mode); err != nil && !isFolder(dir) { // another task may have been faster
		return fmt.Errorf("making a folder: %w", err)
	}
	return localfile.SyncFolder(parent)
}

func isFolder(path string) bool {
	info, err := os.Stat(path)
	return err == nil && info.IsDir()
}
