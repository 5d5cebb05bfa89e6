package export

import (
	"cmp"
	"context"
	"crypto/rand"
	"fmt"
	"io"
	"io/fs"
	"os"
	"path/filepath"
	"strings"

	"github.com/penstockio/penstock/connectors/internal/buckets"
	"github.com/penstockio/penstock/connectors/internal/filestore"
	"github.com/penstockio/penstock/connectors/lake/internal/store"
	"github.com/penstockio/penstock/internal/objstore"
)

// label marks an exported file (I2). docs/internals/formats/polling.md describes it.
const label = "penstock-copy-v1"

// Place is a [Folder] or a [Bucket].
type Place interface {
	describe(file string) string

	// isOfCopy reports whether a file is as a copy has written it. It returns fs.ErrNotExist if there is none.
	isOfCopy(ctx context.Context, file string) (bool, error)

	// publish replaces a file at once by one with a label.
	publish(ctx context.Context, file, workFolder string, write func(io.Writer) error) error
}

// Folder is a local folder on the file system of the work folder. It need not exist.
type Folder string

func (f Folder) describe(file string) string { return filepath.Join(string(f), file) }

// labelPath returns the file that has the labels of another, on a file system without extended attributes.
func (f Folder) labelPath(file string) string { return f.describe("." + file + ".penstock") }

// labelOf includes the size and the time, since a label stays when somebody overwrites a local file.
func labelOf(info fs.FileInfo) string {
	return fmt.Sprintf("%s %d %d\n", label, info.Size(), info.ModTime().UnixMicro())
}

func (f Folder) isOfCopy(_ context.Context, file string) (bool, error) {
	info, err := os.Lstat(f.describe(file))
	if err != nil || !info.Mode().IsRegular() {
		return false, err
	}
	opened, err := os.Open(f.describe(file))
	if err != nil {
		return false, err
	}
	defer opened.Close()

	beside, _ := os.ReadFile(f.labelPath(file)) // most files have none
	return strings.Contains(store.ReadLabel(opened)+string(beside), labelOf(info)), nil
}

func (f Folder) publish(_ context.Context, file, workFolder string, write func(io.Writer) error) error {
	draft, err := filestore.NewDraft(filepath.Join(workFolder, rand.Text()))
	if err != nil {
		return err
	}
	defer func() { _ = draft.Discard() }() // or else it goes with the work folder

	// A network file system settles the file's time only with the sync.
	if err := cmp.Or(write(draft), draft.Sync(), filestore.MakeFolders(string(f), 0o777)); err != nil {
		return err
	}
	info, err := draft.Stat()
	if err != nil {
		return err
	}

	labels := labelOf(info)
	isLabeled := store.SetLabel(draft.File, labels) == nil
	if old, err := os.Stat(f.describe(file)); err == nil {
		labels += labelOf(old)             // the old file stays if the process is killed now
		_ = draft.Chmod(old.Mode().Perm()) // some file systems have no modes
	}
	if !isLabeled {
		if err := os.WriteFile(f.labelPath(file), []byte(labels), 0o666); err != nil {
			return err
		}
	}
	return draft.Publish(f.describe(file), os.Rename)
}

// partSize is that of the parts in which a large file is uploaded. A table is one file, so it may exceed any request.
const partSize = 64 << 20

// Bucket is the location of a connection.
type Bucket struct{ *buckets.Connection }

func (b Bucket) describe(file string) string { return b.Location.Join(file).String() }

func (b Bucket) isOfCopy(ctx context.Context, file string) (bool, error) {
	object, err := b.Stat(ctx, b.Location.Join(file).Path)
	return object.Label == label, b.Classify(err)
}

func (b Bucket) publish(ctx context.Context, file, workFolder string, write func(io.Writer) error) error {
	draft, err := filestore.NewDraft(filepath.Join(workFolder, rand.Text()))
	if err != nil {
		return err
	}
	defer func() { _ = draft.Discard() }() // or else it goes with the work folder

	if err := write(draft); err != nil {
		return err
	}
	info, err := draft.Stat()
	if err != nil {
		return err
	}
	content := io.NewSectionReader(draft, 0, info.Size())
	return b.Classify(b.Put(ctx, b.Location.Join(file).Path, content, objstore.PutOptions{Label: label, PartSize: partSize}))
}
