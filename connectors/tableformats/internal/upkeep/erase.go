package upkeep

import (
	"context"
	"errors"

	"github.com/penstockio/penstock/connectors/tableformats/internal/rows"
	"github.com/penstockio/penstock/connectors/tableformats/internal/tables"
)

// RewriteWithout replaces each data file that has a selected row by one without those rows. It is a compaction of
// these files, so the task of the table goes on meanwhile. If another compaction has replaced one of them first, it
// searches the new files.
func RewriteWithout(ctx context.Context, t *tables.Table, s tables.Selection) error {
	const maxRoundsInVain = 10
	isClean := map[string]bool{} // by the paths of data files

	for inVain := 0; inVain < maxRoundsInVain; {
		c, err := newCompactor(ctx, t, Routine)
		if err != nil {
			return err
		}
		hasAll, err := c.copyWithout(ctx, s, isClean)
		isCommitted := len(c.copies) == 0
		if err == nil && !isCommitted {
			isCommitted, err = c.commitErasure(ctx)
		}
		if c.tx.End(); err != nil || hasAll && isCommitted {
			return err
		}

		if !isCommitted {
			inVain++
		}
		if t, err = t.Reload(ctx); err != nil {
			return err
		}
	}
	return errors.New("other programs keep rewriting its files. Stop their compaction, and try again")
}

// copyWithout copies the files that have selected rows. It reports false if it has left some for another commit.
func (c *compactor) copyWithout(ctx context.Context, s tables.Selection, isClean map[string]bool) (hasAll bool, _ error) {
	var copiedRows int64
	for path, f := range c.contents.Data {
		if isClean[path] {
			continue
		}
		if copiedRows >= maxMovedRows {
			return false, nil
		}

		deleted := c.contents.Deleted(f)
		err := c.start.Read(ctx, f, s.Layout, func(position uint32, row rows.Row) error {
			if s.Selects(row, deleted.Contains(position)) {
				c.erased.In(path).Add(position)
			}
			return nil
		})
		if err != nil {
			return false, err
		}
		if isClean[path] = c.erased[path] == nil; isClean[path] {
			continue
		}

		copied, err := c.copyRows(ctx, []*tables.File{f})
		if err != nil {
			return false, err
		}
		c.copies = append(c.copies, copied)
		for _, file := range copied.files {
			isClean[file.FilePath()] = true
		}
		copiedRows += f.Count()
	}
	return true, nil
}

// commitErasure reports whether all copies have taken the places of their sources.
func (c *compactor) commitErasure(ctx context.Context) (isComplete bool, _ error) {
	err := c.tx.Commit(ctx, func(t *tables.Table) (*tables.Change, error) {
		change, err := c.plan(ctx, t)
		if isComplete = change != nil; !isComplete {
			return nil, err
		}

		change.ErasesRows = true
		for path := range c.erased {
			isComplete = isComplete && c.contents.Data[path] != nil
		}
		return change, nil
	})
	return isComplete, err
}
