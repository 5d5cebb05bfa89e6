package storage

import (
	"context"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"path"

	connectapi "github.com/penstockio/penstock/connect-api"
)

// Store is where files are. It is safe for concurrent use.
type Store interface {
	// Check returns a ConfigError unless a folder can be listed.
	Check(ctx context.Context, folder string) error

	// List calls each with the files below a folder. It may leave out the folders for whose paths enters returns false.
	List(ctx context.Context, folder string, enters func(path string) bool, each func(Entry)) error

	// Stat returns fs.ErrNotExist if there is no such file.
	Stat(ctx context.Context, path string) (Entry, error)

	// Open returns a file whose reads end with ctx.
	Open(ctx context.Context, e Entry) (File, error)

	// Move and Write make the folders that they need.
	Move(ctx context.Context, e Entry, to string) error
	Write(ctx context.Context, path string, content []byte) error

	Remove(ctx context.Context, e Entry) error
	Close() error
}

// Entry is a file as it was listed.
type Entry struct {
	Path    string
	Size    int64
	Version string // changes with the content
	IsWhole bool   // it can't be half-written
}

// File is open for reading.
type File interface {
	io.ReaderAt
	io.Closer
}

// ErrChanged means that a file is no longer the one that was listed.
var ErrChanged = errors.New("the file has changed or is gone")

// CheckUnchanged returns [ErrChanged] if a file is not as it was listed.
func CheckUnchanged(ctx context.Context, s Store, e Entry) error {
	now, err := s.Stat(ctx, e.Path)
	if errors.Is(err, fs.ErrNotExist) || err == nil && now.Version != e.Version {
		return ErrChanged
	}
	return err
}

func entryOf(name string, info fs.FileInfo) Entry {
	return Entry{Path: name, Size: info.Size(), Version: fmt.Sprintf("%d-%d", info.Size(), info.ModTime().UnixNano())}
}

// tree is a store with folders.
type tree struct {
	readDir func(folder string) ([]fs.FileInfo, error)
	stat    func(name string) (fs.FileInfo, error)
	entryOf func(name string, info fs.FileInfo) Entry
}

// list follows links to files, but not those to folders, which can make a circle.
func (t tree) list(folder string, enters func(string) bool, each func(Entry)) error {
	infos, err := t.readDir(folder)
	if errors.Is(err, fs.ErrNotExist) {
		return connectapi.Retry(fmt.Errorf("folder %s is missing: %w", folder, err), 0)
	}
	if err != nil {
		return fmt.Errorf("listing folder %s: %w", folder, err)
	}

	for _, info := range infos {
		name := path.Join(folder, info.Name())
		if info.IsDir() && enters(name) {
			err = t.list(name, enters, each)
		} else if info.Mode()&fs.ModeSymlink != 0 {
			info, err = t.stat(name)
		}

		switch {
		case errors.Is(err, fs.ErrNotExist): // it was removed meanwhile
			err = nil
		case err != nil:
			return err
		case info.Mode().IsRegular():
			each(t.entryOf(name, info))
		}
	}
	return nil
}
