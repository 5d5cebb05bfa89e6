package history

import (
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"

	"github.com/penstockio/penstock/connect-api/replica"
)

// Target is a [replica.Target] for the mode history.
type Target struct {
	format
	root string
}

// The engine finds these interfaces at run time, so it would silently do without one whose methods no longer match.
var _ interface {
	replica.Loader
	replica.RangeCommitter
	replica.Spooler
} = (*Target)(nil)

// New returns the target for a folder.
func New(root string, o Options) *Target { return &Target{format{o}, root} }

func (t *Target) folder(name replica.Name) string {
	return filepath.Join(t.root, name.Namespace, name.Table)
}

// Inspect takes an empty folder for none.
func (t *Target) Inspect(_ context.Context, name replica.Name) (exists bool, state replica.State, err error) {
	folder := t.folder(name)
	if state, err = readState(folder, name); err != nil || state.Revision != 0 {
		return true, state, err
	}

	entries, err := os.ReadDir(folder)
	if errors.Is(err, os.ErrNotExist) {
		err = nil
	}
	return len(entries) > 0, state, err
}

// Create makes the folder under another name, with a file that has the columns and no rows.
func (t *Target) Create(_ context.Context, s *replica.Step) error {
	folder := t.folder(s.Table.Name)
	unfinished := filepath.Join(filepath.Dir(folder), ".new-"+s.Table.Name.Hash())
	if err := errors.Join(os.RemoveAll(unfinished), os.MkdirAll(unfinished, folderMode)); err != nil {
		return err
	}
	if err := t.writeFile(unfinished, s, nil); err != nil {
		return err
	}
	if err := writeState(unfinished, s, nil); err != nil {
		return err
	}
	return moveFolder(unfinished, folder)
}

// Write writes one file, if there are rows.
func (t *Target) Write(_ context.Context, s *replica.Step, batches []*replica.Batch) error {
	return t.step(s.Table.Name, s, func(folder string) error {
		if len(batches) == 0 {
			return nil
		}
		return t.writeFile(folder, s, batches)
	})
}

// Alter adds columns, with a file that has no rows.
func (t *Target) Alter(_ context.Context, s *replica.Step) error {
	return t.step(s.Table.Name, s, func(folder string) error {
		if err := checkOnlyAdds(s); err != nil {
			return err
		}
		return t.writeFile(folder, s, nil)
	})
}

// Rename moves the folder, which by then has a state for each name.
func (t *Target) Rename(_ context.Context, s *replica.Step) error {
	from, to := t.folder(s.From.Name), t.folder(s.Table.Name)
	err := t.step(s.From.Name, s, func(string) error { return os.MkdirAll(filepath.Dir(to), folderMode) })
	if err == nil {
		err = moveFolder(from, to)
	}
	if err != nil {
		return err
	}
	return os.Remove(statePath(to, s.From.Name))
}

// step checks the revision of a table, runs a change in its folder, and stores the state for the table of the step.
func (t *Target) step(name replica.Name, s *replica.Step, change func(folder string) error) error {
	return t.stepWith(nil, name, s, change)
}

// stepWith is like step, and also commits some files of a load.
func (t *Target) stepWith(loaded []string, name replica.Name, s *replica.Step, change func(folder string) error) error {
	folder := t.folder(name)
	unlock, err := lock(folder)
	if errors.Is(err, os.ErrNotExist) {
		return fmt.Errorf("%w, or somebody has removed its folder", replica.ErrConflict)
	} else if err != nil {
		return err
	}
	defer unlock()

	switch stored, err := readState(folder, name); {
	case err != nil:
		return err
	case stored.Revision != s.State.Revision-1:
		return replica.ErrConflict
	}

	if err := os.Remove(dataPath(folder, s.State.Revision)); err != nil && !errors.Is(err, os.ErrNotExist) {
		return err
	}
	if err := change(folder); err != nil {
		return err
	}
	return writeState(folder, s, loaded)
}

// Stage is only called to adopt a folder, whose files could not be told from ours.
func (t *Target) Stage(_ context.Context, s *replica.Step) error {
	return cannotAdopt(t.folder(s.Table.Name))
}
