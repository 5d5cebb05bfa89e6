package logtables

import (
	"context"
	"slices"

	"github.com/RoaringBitmap/roaring/v2"

	"github.com/penstockio/penstock/connectors/tableformats/internal/rows"
)

// application is one attempt to apply changes.
type application struct {
	*Edit
	contents *Contents
	changes  *Changes

	isWritten []bool           // by the index of a change
	completed map[int]rows.Row // the rows of changes that lack some values, with those of the rows that they replace
}

// Apply changes the rows of contents. The changes have its columns, and may be applied again by another attempt.
func (e *Edit) Apply(ctx context.Context, c *Contents, changes *Changes) error {
	byFile, err := e.find(ctx, c, changes)
	if err != nil {
		return err
	}

	a := application{e, c, changes, make([]bool, changes.Len()), map[int]rows.Row{}}
	changed := slices.DeleteFunc(inOrder(c.Files), func(f *File) bool { return byFile[f] == nil })
	err = e.table.eachFile(ctx, changed, func(f *File) error {
		if e.AllowsVectors && c == &e.Contents && isMostlyAlive(f, len(byFile[f])) {
			return a.markDeleted(ctx, f, byFile[f])
		}
		return a.replaceRows(ctx, f, byFile[f])
	})
	if err != nil {
		return err
	}
	return a.addOtherRows(ctx)
}

// isMostlyAlive reports whether a file keeps more than half of its rows when some more are deleted.
func isMostlyAlive(f *File, deleted int) bool {
	if f.Deleted != nil {
		deleted += int(f.Deleted.GetCardinality())
	}
	return 2*int64(deleted) < f.Rows
}

// replaceRows rewrites a file with its changes.
func (a *application) replaceRows(ctx context.Context, f *File, found hits) error {
	return a.rewrite(ctx, a.contents, f, a.contents.Columns, func(position uint32, row rows.Row) rows.Row {
		i, isHit := found.next(position)
		switch {
		case !isHit:
			return row
		case a.isWritten[i]: // the table had the key twice
			return nil
		}
		a.isWritten[i] = true
		return a.changes.rowOver(i, row)
	})
}

// markDeleted adds rows to the deletion vector of a file, and completes their changes from them.
func (a *application) markDeleted(ctx context.Context, f *File, found hits) error {
	marked, needsValues := *f, false
	if marked.Deleted = roaring.New(); f.Deleted != nil {
		marked.Deleted.Or(f.Deleted)
	}
	for _, h := range found {
		marked.Deleted.Add(h.position)
		needsValues = needsValues || a.changes.givenAt(int(h.change)) != nil
	}
	if a.Files[f.Path] = &marked; !needsValues {
		return nil
	}

	return a.table.read(ctx, f, a.Columns.Layout(), func(position uint32, older rows.Row) error {
		if i, isHit := found.next(position); isHit && a.changes.givenAt(i) != nil {
			a.completed[i] = a.changes.rowOver(i, older)
		}
		return nil
	})
}

// addOtherRows writes the rows that have not taken the place of an older one.
func (a *application) addOtherRows(ctx context.Context) error {
	w := a.NewWriter(a.contents)
	defer w.Close()

	for i, isWritten := range a.isWritten {
		row, isCompleted := a.completed[i]
		if !isCompleted {
			row = a.changes.rowAt(i)
		}
		if row == nil || isWritten {
			continue
		}
		if err := w.Add(ctx, row); err != nil {
			return err
		}
	}
	return w.Flush(ctx)
}
