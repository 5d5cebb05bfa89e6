package history

import (
	"encoding/json"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"syscall"

	"github.com/penstockio/penstock/connect-api/replica"
	"github.com/penstockio/penstock/connectors/internal/filestore"
	"github.com/penstockio/penstock/internal/localfile"
)

const (
	folderMode     = 0o777 // the umask decides
	unfinishedName = ".unfinished"
)

func dataPath(folder string, revision int64) string {
	return filepath.Join(folder, fmt.Sprintf("%012d.parquet", revision))
}

func statePath(folder string, name replica.Name) string {
	return filepath.Join(folder, "_penstock_"+name.Hash()+".json")
}

// storedState is the content of a state's file.
type storedState struct {
	Revision int64           `json:"revision"`
	State    json.RawMessage `json:"state"`
	Loaded   []string        `json:"loaded,omitempty"` // the files in loadFolder that the step has committed
}

// readState returns the state of a table, and completes its step.
func readState(folder string, name replica.Name) (replica.State, error) {
	text, err := os.ReadFile(statePath(folder, name))
	if errors.Is(err, os.ErrNotExist) {
		return replica.State{}, nil
	}

	var stored storedState
	if err == nil {
		err = json.Unmarshal(text, &stored)
	}
	if err != nil {
		return replica.State{}, fmt.Errorf("reading %s: %w", statePath(folder, name), err)
	}
	return replica.State{Revision: stored.Revision, Data: stored.State}, moveLoaded(folder, stored)
}

// writeState commits a step, with the files of a load if it has any.
func writeState(folder string, step *replica.Step, loaded []string) error {
	s := storedState{Revision: step.State.Revision, State: step.State.Data, Loaded: loaded}
	if err := publish(statePath(folder, step.Table.Name), s); err != nil {
		return err
	}
	if err := moveLoaded(folder, s); err != nil {
		return err
	}

	if !step.AwaitsRanges {
		_ = os.RemoveAll(filepath.Join(folder, loadFolder)) // the next step tries again
	}
	return nil
}

// publish writes a state durably. Readers see all of it or nothing.
func publish(path string, s storedState) error {
	draft, err := filestore.NewDraft(filepath.Join(filepath.Dir(path), unfinishedName))
	if err != nil {
		return err
	}
	defer func() { _ = draft.Discard() }() // the next step replaces what is left

	if err := json.NewEncoder(draft).Encode(s); err != nil {
		return err
	}
	return draft.Publish(path, os.Rename)
}

// moveFolder renames a folder. It replaces an empty one.
func moveFolder(from, to string) error {
	err := syscall.Rename(from, to)
	switch {
	case errors.Is(err, syscall.ENOTEMPTY), errors.Is(err, syscall.EEXIST):
		return fmt.Errorf("%w, or somebody has created its folder", replica.ErrConflict)
	case err != nil:
		return fmt.Errorf("renaming %s to %s: %w", from, to, err)
	}
	return localfile.SyncFolder(filepath.Dir(to))
}

// lock keeps other tasks out of a folder.
func lock(path string) (unlock func(), err error) {
	folder, err := os.Open(path)
	if err != nil {
		return nil, err
	}
	if err := localfile.TryLock(folder); err != nil {
		return nil, errors.Join(fmt.Errorf("%w: %w", replica.ErrConflict, err), folder.Close())
	}
	return func() { _ = folder.Close() }, nil
}
