package history

import (
	"context"
	"crypto/rand"
	"encoding/json"
	"errors"
	"fmt"
	"os"
	"path/filepath"

	"github.com/penstockio/penstock/connect-api/columns"
	"github.com/penstockio/penstock/connect-api/replica"
	"github.com/penstockio/penstock/connectors/lake/internal/encoding"
	"github.com/penstockio/penstock/internal/localfile"
)

// The writers of a load put their files into loadFolder, where readers don't look. A commit first stores a state that lists the
// files, and then moves them into the table's folder. Whoever reads that state finishes the moves, so a crash in between loses
// nothing, and readers never see a file that is not committed. The folder is removed with all that is left in it when the table
// takes no more ranges.

const (
	loadFolder    = ".load"
	receiptFormat = 1

	fileBytes = 128 << 20 // the size at which a file of a load ends
)

// receipt names the files of a writer. docs/internals/formats/replica-state.md describes it.
type receipt struct {
	Format int      `json:"format"`
	Files  []string `json:"files"` // in loadFolder
}

// rangeWriter writes files that span many ranges.
type rangeWriter struct {
	target *Target
	table  *replica.Table
	folder string

	open        *spool   // nil between files
	files       []string // the names of those that are complete
	isCommitted bool
}

// OpenRanges implements [replica.Loader]. Its writer needs no fence, since only the sink commits files.
func (t *Target) OpenRanges(_ context.Context, l *replica.Load) (replica.RangeWriter, error) {
	return &rangeWriter{target: t, table: l.Table, folder: filepath.Join(t.folder(l.Table.Name), loadFolder)}, nil
}

func (w *rangeWriter) Add(_ context.Context, _ int64, b *replica.Batch) error {
	return w.addToFile(func(file *encoding.BulkParquet) error { return file.Add(b.Rows) })
}

// AddColumns implements [replica.ColumnWriter].
func (w *rangeWriter) AddColumns(_ context.Context, _ int64, b *columns.Batch) error {
	return w.addToFile(func(file *encoding.BulkParquet) error { return file.AddColumns(b) })
}

func (w *rangeWriter) addToFile(add func(*encoding.BulkParquet) error) (err error) {
	if w.open == nil {
		if err := os.Mkdir(w.folder, folderMode); err != nil && !errors.Is(err, os.ErrExist) {
			return err
		}
		if w.open, err = w.target.openSpool(filepath.Join(w.folder, rand.Text()), w.table); err != nil {
			return err
		}
	}

	if err := add(w.open.encoder); err != nil || w.open.encoder.Size() < fileBytes {
		return err
	}
	return w.endFile()
}

func (w *rangeWriter) endFile() error {
	open := w.open
	if open == nil {
		return nil
	}

	w.open, w.files = nil, append(w.files, filepath.Base(open.file.Name()))
	return errors.Join(open.complete(), open.file.Close())
}

func (w *rangeWriter) EndRange(context.Context, int64) (wantsMore bool, err error) {
	return len(w.files) == 0 && (w.open == nil || w.open.encoder.Size() < fileBytes*3/4), nil
}

func (w *rangeWriter) Commit(context.Context) ([]byte, error) {
	if err := w.endFile(); err != nil || len(w.files) == 0 {
		return nil, err
	}
	if err := errors.Join(localfile.SyncFolder(w.folder), localfile.SyncFolder(filepath.Dir(w.folder))); err != nil {
		return nil, err
	}

	w.isCommitted = true
	return json.Marshal(receipt{Format: receiptFormat, Files: w.files})
}

func (w *rangeWriter) Close() {
	if w.open != nil {
		w.open.Close()
	}
	if !w.isCommitted {
		for _, name := range w.files {
			_ = os.Remove(filepath.Join(w.folder, name)) // or else it goes with its folder
		}
	}
}

// CommitRanges implements [replica.RangeCommitter]. The ranges of a history never replace rows.
func (t *Target) CommitRanges(_ context.Context, s *replica.Step, receipts [][]byte, _ bool) error {
	files, err := filesIn(receipts)
	if err != nil {
		return err
	}

	return t.stepWith(files, s.Table.Name, s, func(folder string) error {
		for _, name := range files {
			if _, err := os.Stat(loadedPath(folder, name)); errors.Is(err, os.ErrNotExist) {
				return errLostFile
			} else if err != nil {
				return err
			}
		}
		return nil
	})
}

var errLostFile = fmt.Errorf("%w: somebody has removed a file of its load", replica.ErrNeedsLoad)

// filesIn returns the files that some receipts name.
func filesIn(receipts [][]byte) (files []string, _ error) {
	for _, text := range receipts {
		r, err := replica.DecodeReceipt[receipt](text, receiptFormat)
		if err != nil {
			return nil, err
		}
		files = append(files, r.Files...)
	}
	return files, nil
}

// loadedName returns the name that a file gets from its index in a state.
func loadedName(revision int64, index int) string {
	return fmt.Sprintf("%012d-%04d.parquet", revision, index)
}

func loadedPath(folder, name string) string {
	return filepath.Join(folder, loadFolder, filepath.Base(name))
}

// moveLoaded shows readers the files that a state has committed, as far as that is not done.
func moveLoaded(folder string, s storedState) error {
	hasMoved := false
	for i, name := range s.Loaded {
		err := os.Rename(loadedPath(folder, name), filepath.Join(folder, loadedName(s.Revision, i)))
		if err != nil && !errors.Is(err, os.ErrNotExist) {
			return err
		}
		hasMoved = hasMoved || err == nil
	}

	if !hasMoved {
		return nil
	}
	return localfile.SyncFolder(folder)
}
