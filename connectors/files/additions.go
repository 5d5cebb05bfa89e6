package files

import (
	"context"
	"crypto/sha256"
	"fmt"
	"slices"
	"sync/atomic"
	"time"

	connectapi "github.com/penstockio/penstock/connect-api"
	"github.com/penstockio/penstock/connect-api/backoff"
	"github.com/penstockio/penstock/connect-api/cdc"
	"github.com/penstockio/penstock/connect-api/sourcedb"
)

// If a table has only gained files, and they bring no other columns, their rows are sent as inserts, without a load.
//
// Files have no log that would repeat those inserts at the same positions. So after a crash, nobody could tell which of the rows
// the targets have. The task therefore first removes the digest from the table's note, and waits until that offset is stored. It
// stores the new digest together with the last row. A task that finds a table without a digest loads it again.

const (
	markBytes = 4

	// maxMarkedFiles limits the size of a note. A table with more files is loaded again whenever it gains one.
	maxMarkedFiles = 50_000
)

// addition is a table whose only change is new files.
type addition struct {
	next  *table
	added []inboxFile
}

// markOf returns a short hash of a file's version. Two files may have the same one, so only a digest proves anything.
func markOf(f inboxFile) [markBytes]byte {
	sum := sha256.Sum256(fmt.Appendf(nil, "%q %q%s", f.name, f.Version, describePart(f.part)))
	return [markBytes]byte(sum[:])
}

func marksOf(files []inboxFile) (marks []byte) {
	if len(files) > maxMarkedFiles {
		return nil
	}
	for _, f := range files {
		mark := markOf(f)
		marks = append(marks, mark[:]...)
	}
	return marks
}

// findAddition returns the addition that leads from a note to a table, or nil if the table has to be loaded again. It reads the
// new files once, so that one with an error pauses its table before the targets have any of its rows.
func (t *tables) findAddition(next *table, before note) *addition {
	isKnown := map[[markBytes]byte]bool{}
	for mark := range slices.Chunk(before.Marks[:len(before.Marks)/markBytes*markBytes], markBytes) {
		isKnown[[markBytes]byte(mark)] = true
	}

	a, old := &addition{next: next}, &table{id: next.id, schema: next.schema}
	for _, f := range next.files {
		if isKnown[markOf(f)] {
			old.files = append(old.files, f)
		} else {
			a.added = append(a.added, f)
		}
	}
	if len(old.files) == 0 || t.digestOf(old.files) != before.Digest || before.Revision < revision || !t.isStreaming(next.id) {
		return nil
	}

	// The load reports the errors, since it meets them too.
	if t.describe(next) != nil || !next.schema.Equal(before.Schema.Schema) || !old.readsLike(next) {
		return nil
	}
	if a.read(t.settings)(t.ctx, func(*sourcedb.Table, *sourcedb.Row) error { return nil }) != nil || t.checkKey(next) != nil {
		return nil
	}
	return a
}

// isStreaming reports whether the targets have a table, and take its changes.
func (t *tables) isStreaming(id sourcedb.TableID) bool {
	return t.replicas.Wants(id, 0) && !slices.ContainsFunc(t.replicas.Jobs(), func(job sourcedb.Job) bool { return job.Table == id })
}

// readsLike reports whether the files of a table have the same rows as part of a larger table that is described.
func (t *table) readsLike(larger *table) bool {
	var schemas []*connectapi.Schema
	for _, f := range t.files {
		schemas = append(schemas, larger.profiles[f.version()].schema)
	}
	return t.merge(schemas) == nil && t.inFiles.Equal(larger.inFiles)
}

// read returns the function that reads the new files.
func (a *addition) read(s *settings) sourcedb.ReadFunc {
	added := *a.next
	added.files = a.added
	return scan{s, &added}.readFiles
}

// sendAdditions sends the rows of new files. After an error the notes have no digests, so the tables are loaded again.
func (t *tables) sendAdditions(additions []*addition) error {
	if len(additions) == 0 {
		return nil
	}

	for _, a := range additions {
		_, n := t.known(a.next.id)
		n.Digest = ""
		t.replicas.Define(sourcedb.Version{ID: a.next.id, Note: n.String()})
	}
	if err := t.storeOffset(); err != nil {
		return err
	}

	for _, a := range additions {
		t.advance()
		rows, err := t.replicas.AddRows(t.ctx, a.read(t.settings))
		if t.advance(); t.ctx.Err() != nil {
			return t.ctx.Err()
		}
		if err != nil {
			if _, err := t.define(a.next); err != nil {
				return err
			}
			continue
		}

		t.use(a.next)
		t.replicas.Define(sourcedb.Version{ID: a.next.id, Note: a.next.note().String()})
		t.driver.Status().Log().Info("files are added", "table", a.next.id.String(), "rows", rows, "files", len(a.added))
	}
	return t.driver.Writer().Flush(t.ctx)
}

// storeOffset returns when the worker has stored the task's present state.
func (t *tables) storeOffset() error {
	t.advance()
	if err := t.driver.Writer().Flush(t.ctx); err != nil {
		return err
	}

	for t.stored.Load() < t.position {
		if err := backoff.Sleep(t.ctx, 10*time.Millisecond); err != nil {
			return err
		}
	}
	return nil
}

// tablesTask is the task of a pipeline's source. It notes which position is stored.
type tablesTask struct {
	*cdc.Driver
	stored *atomic.Int64
}

// Ack implements [connectapi.Acker].
func (t tablesTask) Ack(ctx context.Context, durable []connectapi.Position) error {
	for _, p := range durable {
		position, err := p.Offset.Int64("position")
		if err != nil {
			return err
		}
		t.stored.Store(position)
	}
	return t.Driver.Ack(ctx, durable)
}
