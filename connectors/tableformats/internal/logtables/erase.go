package logtables

import (
	"bytes"
	"context"
	"errors"
	"io/fs"
	"maps"
	"path"
	"slices"
	"strings"
	"time"

	"github.com/RoaringBitmap/roaring/v2"

	"github.com/penstockio/penstock/connectors/internal/filestore"
	"github.com/penstockio/penstock/connectors/tableformats/internal/rows"
	"github.com/penstockio/penstock/internal/wait"
)

// PurgeDelay is how long a purge leaves the earlier entries of a log after its own commit. A writer that is about to commit
// then finds its number taken and tries again. It could not tell otherwise whether its commit counts, see [NextEntry].
const PurgeDelay = 2 * time.Second

// missesPurgedFile reports whether the error of an edit is about a file that a later version has replaced. The edit
// can then begin again.
func (e *Edit) missesPurgedFile(ctx context.Context, err error) bool {
	lost, isLost := errors.AsType[lostFileError](err)
	if !isLost || e.base.Files[lost.path] == nil {
		return false
	}
	v, err := e.table.Load(ctx)
	return err == nil && v.Exists() && v.Files[lost.path] == nil
}

// Selection selects rows in data files. A row is dead if the newest version does not have it.
type Selection struct {
	Columns   Columns
	Selects   func(row rows.Row, isDead bool) bool
	IsOutside func(column int, low, high any) bool // see replica.Selection
}

// search returns the positions of the selected rows in a file of the newest version.
func (t *Table) search(ctx context.Context, f *File, s Selection) (*roaring.Bitmap, error) {
	found := roaring.New()
	return found, t.read(ctx, f, s.Columns.Layout(), func(position uint32, row rows.Row) error {
		if s.Selects(row, f.isDeleted(position)) {
			found.Add(position)
		}
		return nil
	})
}

// RewriteWithout replaces each file that has a selected row by one without those rows. Each file is written ahead of a
// commit of its own, since the task of the table would always overtake one long change.
func (t *Table) RewriteWithout(ctx context.Context, s Selection) error {
	isClean := map[string]bool{}
	for range maxAttempts {
		v, err := t.Load(ctx)
		if err != nil {
			return err
		}

		isComplete := true
		for _, f := range inOrder(v.Files) {
			if !isClean[f.Path] {
				if isClean[f.Path], err = t.rewriteFileWithout(ctx, f, s); err != nil {
					return err
				}
			}
			isComplete = isComplete && isClean[f.Path]
		}
		if isComplete {
			return nil
		}
	}
	return errors.New("its files change faster than they can be rewritten. Let the target commit less often, and try again")
}

// rewriteFileWithout reports false if another commit has changed the file first.
func (t *Table) rewriteFileWithout(ctx context.Context, f *File, s Selection) (isDone bool, _ error) {
	found, err := t.search(ctx, f, s)
	if err != nil || found.IsEmpty() {
		return true, err
	}
	ahead, err := t.Begin(ctx)
	if err != nil {
		return false, err
	}

	copied := Contents{Columns: ahead.Columns, Key: ahead.Key, Files: map[string]*File{}}
	err = ahead.rewrite(ctx, &copied, f, copied.Columns, func(position uint32, row rows.Row) rows.Row {
		if found.Contains(position) {
			return nil
		}
		return row
	})
	if err == nil {
		err = ahead.publish(ctx)
	}
	if err != nil {
		return false, err
	}

	committed, err := t.commit(ctx, func(e *Edit) error {
		if now := e.Files[f.Path]; now == nil || now.deletedRows() != f.deletedRows() {
			ahead.Discard(ctx)
			return ErrUnchanged
		}
		e.Continue(ahead)
		delete(e.Files, f.Path)
		maps.Copy(e.Files, copied.Files)
		return nil
	})
	return committed != nil, err
}

func (f *File) deletedRows() uint64 {
	if f.Deleted == nil {
		return 0
	}
	return f.Deleted.GetCardinality()
}

// listData returns the paths of the data files in the table's folder, and those of unfinished uploads.
func (t *Table) listData(ctx context.Context) (finished, unfinished []string, _ error) {
	for _, folder := range t.DataFolders() {
		entries, err := t.folder.List(ctx, folder, "")
		if err != nil {
			return nil, nil, err
		}
		for _, e := range entries {
			if e.IsUnfinished() {
				unfinished = append(unfinished, path.Join(folder, e.Name))
			} else if strings.HasSuffix(e.Name, ".parquet") {
				finished = append(finished, path.Join(folder, e.Name))
			}
		}
	}
	return finished, unfinished, nil
}

// hasDeadRows reports whether a file that the newest version does not have may have a selected row.
func (t *Table) hasDeadRows(ctx context.Context, path string, s Selection) (hasRows bool, _ error) {
	contents, err := t.folder.Read(ctx, path)
	if err != nil {
		return false, err
	}

	err = rows.ReadByName(ctx, bytes.NewReader(contents), s.Columns.Layout(), func(_ uint32, row rows.Row) error {
		hasRows = s.Selects(row, true) || hasRows // the selection notes each key that it sees
		return nil
	})
	return hasRows || err != nil, ctx.Err() // its columns may have had other types
}

// remains is what may be left of the selected rows outside of the newest version.
type remains struct {
	newest     *Version
	files      []string // of earlier versions and of failed commits
	unfinished []string // uploads, which can't be read

	needsHistoryDropped bool
}

func (t *Table) findRemains(ctx context.Context, s Selection) (r remains, err error) {
	var listed []string
	if listed, r.unfinished, err = t.listData(ctx); err != nil {
		return r, err
	}
	if r.newest, err = t.Load(ctx); err != nil {
		return r, err
	}

	isClean := map[string]bool{}
	for _, path := range listed {
		if r.newest.Files[path] != nil {
			continue
		}
		switch hasRows, err := t.hasDeadRows(ctx, path, s); {
		case errors.Is(err, fs.ErrNotExist):
		case err != nil:
			return r, err
		case hasRows:
			r.files = append(r.files, path)
		default:
			isClean[path] = true
		}
	}
	if len(r.files) > 0 {
		r.needsHistoryDropped = true
		return r, nil
	}

	var readErr error
	r.needsHistoryDropped, err = t.MayHaveBounds(ctx, s, func(path string) bool {
		if r.newest.Files[path] != nil || isClean[path] {
			return true
		}
		hasRows, err := t.hasDeadRows(ctx, path, s) // it is gone, or newer than the listing
		if !errors.Is(err, fs.ErrNotExist) {
			readErr = errors.Join(readErr, err)
		}
		return err == nil && !hasRows
	})
	return r, errors.Join(err, readErr)
}

// FindTraces returns how many files in the table's folder have a selected row, and the versions that would go with them.
func (t *Table) FindTraces(ctx context.Context, s Selection) (count int64, versions string, _ error) {
	r, err := t.findRemains(ctx, s)
	if err != nil {
		return 0, "", err
	}

	count = int64(len(r.files))
	for _, f := range r.newest.Files {
		if found, err := t.search(ctx, f, s); err != nil {
			return 0, "", err
		} else if !found.IsEmpty() {
			count++
		}
	}

	if count > 0 || r.needsHistoryDropped {
		versions, err = t.DescribeVersions(ctx)
	}
	return count, versions, err
}

// Purge removes what is left of the selected rows. If a file or a statistic may have one, all earlier versions go, since
// a log can only lose its beginning. Its own commit makes all others fail that were under way when it listed the files
// (I1, I2).
func (t *Table) Purge(ctx context.Context, s Selection) error {
	r, err := t.findRemains(ctx, s)
	if err != nil || !r.needsHistoryDropped && len(r.unfinished) == 0 {
		return err
	}
	v, err := t.commit(ctx, func(e *Edit) error {
		if e.Op = Compact; !e.Exists() || e.IsLoading() || e.LacksCommit {
			return errors.New("it is being loaded, or needs a load. Run the command again afterwards")
		}
		return nil
	})
	if err != nil {
		return err
	}

	if r.needsHistoryDropped {
		if !wait.Sleep(ctx, PurgeDelay) {
			return ctx.Err()
		}
		if err := t.DropHistory(ctx); err != nil {
			return err
		}
	}
	wasCommitted := func(path string) bool { return v.Files[path] != nil } // after the listing
	return filestore.RemoveEach(ctx, t.folder, slices.DeleteFunc(append(r.files, r.unfinished...), wasCommitted))
}

// IsAbandoned reports whether a file of a log is an upload that has begun before the commit of a purge.
func IsAbandoned(e filestore.Entry) bool {
	return e.IsUnfinished() && time.Since(e.Modified) > PurgeDelay
}
