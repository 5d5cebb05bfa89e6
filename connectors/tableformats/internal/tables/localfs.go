package tables

import (
	"cmp"
	"context"
	"errors"
	iofs "io/fs"
	"net/url"
	"os"
	"path/filepath"
	"regexp"
	"strings"

	iceio "github.com/apache/iceberg-go/io"

	"github.com/penstockio/penstock/connectors/internal/filestore"
	"github.com/penstockio/penstock/internal/localfile"
)

// The library's local file system does not sync, so a power cut could leave a commit that names empty files (I2).
func init() {
	for _, scheme := range []string{"", "file"} {
		iceio.Unregister(scheme)
		iceio.Register(scheme, func(context.Context, *url.URL, map[string]string) (iceio.IO, error) {
			return syncedFS{}, nil
		})
	}
}

// syncedFS is a local file system whose files are durable when they are closed.
type syncedFS struct {
	iceio.LocalFS
}

func (fs syncedFS) Create(ctx context.Context, name string) (iceio.FileWriter, error) {
	if err := fs.MkdirAll(ctx, filepath.Dir(LocalFolder(name))); err != nil {
		return nil, err
	}
	file, err := fs.LocalFS.Create(ctx, name)
	if err != nil {
		return nil, err
	}
	return syncedFile{file.(*os.File)}, nil
}

// MkdirAll makes the folders that it creates durable.
func (fs syncedFS) MkdirAll(_ context.Context, name string) error {
	return filestore.MakeFolders(cmp.Or(LocalFolder(name), name), 0o755)
}

// WalkDir leaves out the files that another program removes meanwhile.
func (fs syncedFS) WalkDir(ctx context.Context, root string, visit iofs.WalkDirFunc) error {
	return fs.LocalFS.WalkDir(ctx, root, func(path string, entry iofs.DirEntry, err error) error {
		if err = visit(path, entry, err); errors.Is(err, iofs.ErrNotExist) && entry != nil && !entry.IsDir() {
			return nil
		}
		return err
	})
}

// WriteFile also works after ctx has ended, since the hint has to follow a commit that has succeeded.
func (fs syncedFS) WriteFile(ctx context.Context, name string, content []byte) error {
	file, err := fs.Create(context.WithoutCancel(ctx), name)
	if err != nil {
		return err
	}

	_, err = file.Write(content)
	return errors.Join(err, file.Close())
}

// RenameNoReplace is how a catalog in a folder commits.
func (fs syncedFS) RenameNoReplace(ctx context.Context, from, to string) error {
	if strings.HasSuffix(to, claimSuffix) {
		return fs.claim(ctx, from, to)
	}

	defer take(from)()
	if err := fs.LocalFS.RenameNoReplace(ctx, from, to); err != nil {
		return err
	}
	return localfile.SyncFolder(filepath.Dir(LocalFolder(to)))
}

type syncedFile struct {
	*os.File
}

func (f syncedFile) Close() error {
	if err := errors.Join(f.Sync(), f.File.Close()); err != nil || temporaryName.MatchString(filepath.Base(f.Name())) {
		return err
	}
	return localfile.SyncFolder(filepath.Dir(f.Name()))
}

// temporaryName matches the files that a catalog in a folder renames at once, so that their first names need not be durable.
var temporaryName = regexp.MustCompile(`^[0-9a-f-]{36}(\.metadata\.json|-version-hint\.temp)$`)
