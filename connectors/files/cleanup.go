package files

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"path"
	"strings"
	"time"

	connectapi "github.com/penstockio/penstock/connect-api"
	"github.com/penstockio/penstock/connectors/files/internal/storage"
)

// cleansUp reports whether a file that is done leaves the folder.
func (s *settings) cleansUp(p progress) bool {
	if p.flaw != "" {
		return s.ErrorPath != ""
	}
	return s.Cleanup != "NONE"
}

// cleanUp moves or deletes a file whose records are durable, and forgets its offset.
func (t *task) cleanUp(ctx context.Context, f inboxFile, b *connectapi.Batch) error {
	err := storage.CheckUnchanged(ctx, t.store, f.Entry)
	switch flaw := t.states[f.name].flaw; {
	case err != nil:
	case flaw != "":
		err = t.move(ctx, f, t.ErrorPath, flaw)
	case t.Cleanup == "MOVE":
		err = t.move(ctx, f, t.FinishedPath, "")
	case t.Cleanup == "MOVEBYDATE":
		err = t.move(ctx, f, path.Join(t.FinishedPath, time.Now().UTC().Format(time.DateOnly)), "")
	default:
		err = t.store.Remove(ctx, f.Entry)
	}

	switch {
	case errors.Is(err, storage.ErrChanged):
		return nil
	case err != nil:
		return fmt.Errorf("moving or deleting file %s, whose records are sent: %w", f.Path, err)
	}
	t.forget(f.name, b)
	return nil
}

// move moves a file into a folder. A note, unless it is empty, is written beside it.
func (t *task) move(ctx context.Context, f inboxFile, folder, note string) error {
	if !fs.ValidPath(f.name) { // only an object can have such a name
		f.name = strings.ReplaceAll(f.name, "/", "_")
	}
	to := path.Join(folder, f.name)

	switch _, err := t.store.Stat(ctx, to); {
	case err == nil: // an earlier file had this name
		dir, base := path.Split(to)
		_, stem := t.FormatOf(base)
		to = dir + stem + time.Now().UTC().Format("-20060102T150405.000000") + base[len(stem):]
	case !errors.Is(err, fs.ErrNotExist):
		return err
	}

	if note != "" {
		if err := t.store.Write(ctx, to+".error", []byte(note+"\n")); err != nil {
			return err
		}
	}
	return t.store.Move(ctx, f.Entry, to)
}
