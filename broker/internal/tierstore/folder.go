package tierstore

import (
	"bufio"
	"context"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"path/filepath"
	"strings"
	"sync"

	"github.com/penstockio/penstock/broker/disk"
)

// tempPrefix begins the names of files that are being written.
const tempPrefix = ".new-"

// Folder keeps each object in a file. The folder must exist: one that is missing may be on a disk that is not mounted.
type Folder struct {
	Path string

	cleanup sync.Once
}

// URL implements Store.
func (f *Folder) URL() string { return "file://" + f.Path }

// Close implements Store.
func (f *Folder) Close() {}

// Create implements Store. The file gets its name by a hard link, which unlike a rename replaces nothing.
func (f *Folder) Create(ctx context.Context, name string, content [][]byte) error {
	if err := ctx.Err(); err != nil {
		return err
	}
	f.cleanup.Do(f.removeUnfinished)

	temp, err := os.CreateTemp(f.Path, tempPrefix)
	if err != nil {
		return f.explain(err)
	}
	defer os.Remove(temp.Name())

	w := bufio.NewWriterSize(temp, 256<<10)
	for _, piece := range content {
		_, _ = w.Write(piece) // Flush returns the error
	}
	if err := errors.Join(w.Flush(), temp.Sync(), temp.Close()); err != nil {
		return err
	}
	if err := os.Link(temp.Name(), filepath.Join(f.Path, name)); err != nil {
		return err
	}
	return disk.OS{}.SyncDir(f.Path)
}

// removeUnfinished removes the files that killed processes were writing. What it fails to remove only takes space.
func (f *Folder) removeUnfinished() {
	names, _ := disk.OS{}.List(f.Path)
	for _, name := range names {
		if strings.HasPrefix(name, tempPrefix) {
			_ = os.Remove(filepath.Join(f.Path, name))
		}
	}
}

// ReadAt implements Store.
func (f *Folder) ReadAt(ctx context.Context, name string, b []byte, offset int64) error {
	if err := ctx.Err(); err != nil {
		return err
	}
	file, err := os.Open(filepath.Join(f.Path, name))
	if err != nil {
		return f.explain(err)
	}
	defer file.Close()

	if _, err = file.ReadAt(b, offset); errors.Is(err, io.EOF) {
		return ErrTooShort
	}
	return err
}

// List implements Store.
func (f *Folder) List(context.Context) (map[string]int64, error) {
	entries, err := os.ReadDir(f.Path)
	if err != nil {
		return nil, f.explain(err)
	}

	sizes := map[string]int64{}
	for _, entry := range entries {
		info, err := entry.Info()
		switch {
		case errors.Is(err, fs.ErrNotExist): // deleted meanwhile
		case err != nil:
			return nil, err
		case info.Mode().IsRegular() && !strings.HasPrefix(entry.Name(), tempPrefix):
			sizes[entry.Name()] = info.Size()
		}
	}
	return sizes, nil
}

// Delete implements Store.
func (f *Folder) Delete(_ context.Context, name string) error {
	if err := f.explain(os.Remove(filepath.Join(f.Path, name))); !errors.Is(err, fs.ErrNotExist) {
		return err
	}
	return nil
}

// explain tells a missing folder from a missing object (invariant 4).
func (f *Folder) explain(err error) error {
	if !errors.Is(err, fs.ErrNotExist) {
		return err
	}
	if _, err := os.Stat(f.Path); err != nil {
		return fmt.Errorf("the folder %s is not there: create or mount it", f.Path)
	}
	return err
}

// KeepsVersions implements [Store].
func (*Folder) KeepsVersions() bool { return false }
