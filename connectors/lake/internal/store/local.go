package store

import (
	"context"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"path/filepath"
	"strings"

	connectapi "github.com/penstockio/penstock/connect-api"
	"github.com/penstockio/penstock/connectors/internal/filestore"
	"github.com/penstockio/penstock/internal/localfile"
	"github.com/penstockio/penstock/internal/objstore"
)

const (
	// UnfinishedFolder has the files that are being written. It is in the lake, so that publishing is one link.
	UnfinishedFolder = ".unfinished"

	// maxDurableFolders bounds the folders that a Local remembers.
	maxDurableFolders = 1 << 14
)

// Local keeps the lake in a folder. It belongs to one task.
type Local struct {
	root           string
	key            string          // of the configuration; errors name it
	durableFolders map[string]bool // their entries in the folders above them are known to be durable
	hasRoot        bool            // when it was last looked for
}

// NewLocal returns the store in a folder. Errors name the setting with the key.
func NewLocal(root, key string) *Local { return &Local{root: root, key: key} }

// Root returns the folder.
func (s *Local) Root() string { return s.root }

// Exists reports whether the folder was there at the last call of WasRemoved.
func (s *Local) Exists() bool { return s.hasRoot }

// Check writes a file in the folder. If that does not exist yet, it writes one where the folder would be made.
func (s *Local) Check(_ context.Context, options CheckOptions) error {
	dir := string(filestore.Local(s.root).Nearest())
	if info, err := os.Stat(dir); err != nil {
		return connectapi.ConfigErrorf(s.key, "looking for the folder: %w", err)
	} else if !info.IsDir() {
		return connectapi.ConfigErrorf(s.key, "%s is not a folder", dir)
	}

	f, err := os.CreateTemp(dir, ".penstock-check-*")
	if err != nil {
		return connectapi.ConfigErrorf(s.key, "writing in folder %s: %w", dir, err)
	}

	var warning error
	if options.NeedsLabels && SetLabel(f, "check") != nil {
		warning = &connectapi.ConfigWarning{
			Key: s.key,
			Text: fmt.Sprintf("the file system of %s has no extended attributes, "+
				"so a record can be in two files after a crash. ParquetFormat does not need them", dir),
		}
	}
	return errors.Join(warning, f.Close(), os.Remove(f.Name()))
}

// WasRemoved reports whether the folder of the lake has disappeared since the last call.
func (s *Local) WasRemoved() bool {
	_, err := os.Stat(s.root)
	isRemoved := s.hasRoot && errors.Is(err, fs.ErrNotExist)
	s.hasRoot = err == nil
	return isRemoved
}

func (s *Local) Create(tempPrefix string) (Upload, error) {
	dir := filepath.Join(s.root, UnfinishedFolder)
	if err := filestore.MakeFolders(dir, 0o755); err != nil {
		return nil, err
	}
	s.hasRoot = true

	f, err := os.CreateTemp(dir, tempPrefix+"*.tmp")
	if err != nil {
		return nil, fmt.Errorf("beginning a file: %w", err)
	}
	u := &localUpload{store: s, Draft: filestore.Draft{File: f}}
	if err := f.Chmod(0o644); err != nil {
		return nil, errors.Join(fmt.Errorf("beginning a file: %w", err), u.Discard())
	}
	return u, nil
}

// Open opens a file, and makes its name durable. The caller will take its rows for durable, but the task that published
// it may have been killed before it synced the folder.
func (s *Local) Open(_ context.Context, path string) (File, error) {
	path = filepath.Join(s.root, filepath.FromSlash(path))
	f, err := os.Open(path)
	if err != nil {
		return nil, err
	}

	dir := filepath.Dir(path)
	if err := errors.Join(s.makeDurableFolder(dir), localfile.SyncFolder(dir)); err != nil {
		return nil, errors.Join(err, f.Close())
	}

	info, err := f.Stat()
	if err != nil {
		return nil, errors.Join(err, f.Close())
	}
	return &localFile{File: f, size: info.Size()}, nil
}

type localFile struct {
	*os.File
	size int64
}

func (f *localFile) Size() int64   { return f.size }
func (f *localFile) Label() string { return ReadLabel(f.File) }

func (s *Local) List(_ context.Context, prefix, _ string, each func(path string)) (err error) {
	folder := prefix[:strings.LastIndexByte(prefix, '/')+1]
	dir, err := os.Open(filepath.Join(s.root, filepath.FromSlash(folder)))
	if errors.Is(err, fs.ErrNotExist) {
		return nil
	}
	if err != nil {
		return err
	}
	defer func() { err = errors.Join(err, dir.Close()) }()

	const namesAtOnce = 1024
	for {
		names, err := dir.Readdirnames(namesAtOnce)
		for _, name := range names {
			if strings.HasPrefix(name, prefix[len(folder):]) {
				each(folder + name)
			}
		}

		if errors.Is(err, io.EOF) {
			return nil
		}
		if err != nil {
			return err
		}
	}
}

func (s *Local) RemoveUnfinished(tempPrefixes map[string]bool) error {
	dir := filepath.Join(s.root, UnfinishedFolder)
	entries, err := os.ReadDir(dir)
	if errors.Is(err, fs.ErrNotExist) {
		return nil
	}
	if err != nil {
		return fmt.Errorf("looking for unfinished files: %w", err)
	}

	var errs []error
	for _, entry := range entries {
		name := entry.Name()
		if prefix := name[:strings.LastIndexByte(name, '+')+1]; tempPrefixes[prefix] {
			errs = append(errs, objstore.UnlessMissing(os.Remove(filepath.Join(dir, name))))
		}
	}
	return errors.Join(errs...)
}

// makeDurableFolder makes a folder of the lake, and syncs those above it. It also syncs them if the folder exists, because
// the task that made it may have been killed too early.
func (s *Local) makeDurableFolder(dir string) error {
	if _, err := os.Stat(dir); err == nil && s.durableFolders[dir] {
		return nil
	}

	parent := filepath.Dir(dir)
	if dir != s.root && parent != dir {
		if err := s.makeDurableFolder(parent); err != nil {
			return err
		}
	}
	if err := filestore.MakeFolders(dir, 0o755); err != nil {
		return err
	}
	if err := localfile.SyncFolder(parent); err != nil {
		return err
	}

	if s.durableFolders == nil || len(s.durableFolders) >= maxDurableFolders {
		s.durableFolders = map[string]bool{}
	}
	s.durableFolders[dir] = true
	return nil
}

type localUpload struct {
	filestore.Draft
	store *Local
}

func (u *localUpload) Publish(_ context.Context, path string, label string) error {
	// Validation warns of a file system without labels.
	if err := SetLabel(u.File, label); err != nil && !errors.Is(err, errors.ErrUnsupported) {
		return fmt.Errorf("setting an extended attribute of file %s: %w", u.Name(), err)
	}

	path = filepath.Join(u.store.root, filepath.FromSlash(path))
	if err := u.store.makeDurableFolder(filepath.Dir(path)); err != nil {
		return err
	}
	return u.Draft.Publish(path, linkNew)
}

// linkNew gives a file a new name. It returns fs.ErrExist if another file has that.
func linkNew(from, to string) error {
	linkErr := os.Link(from, to)
	if linkErr == nil || errors.Is(linkErr, fs.ErrExist) {
		return linkErr
	}

	renameErr := renameNew(from, to) // for file systems without hard links
	if renameErr == nil || errors.Is(renameErr, fs.ErrExist) {
		return renameErr
	}
	return fmt.Errorf("publishing file %s: %w", to, errors.Join(linkErr, renameErr))
}
