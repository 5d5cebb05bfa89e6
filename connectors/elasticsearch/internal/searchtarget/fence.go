package searchtarget

import (
	"context"
	"crypto/rand"
	"encoding/hex"
	"errors"
	"fmt"
	"regexp"

	"github.com/penstockio/penstock/connect-api/replica"
)

// The revision of a table's state fences only the write of that state, and not the documents before it. A task that was frozen,
// or whose request was delayed, could overwrite the documents of its successor, or bring deleted ones back.
//
// So a task writes through an alias of its own. Before its first write it removes those of earlier tasks, and the server then
// refuses their requests (I8). It also stores the state again unchanged, so that a step which an earlier task has begun can't end.
// That task's documents may be overwritten by older ones now, and so must not count as written.

var writerAlias = regexp.MustCompile(regexp.QuoteMeta(infix) + "w[0-9a-f]{10}$")

func newWriterAlias(table string) string {
	var suffix [5]byte
	_, _ = rand.Read(suffix[:]) // it never fails
	return table + infix + "w" + hex.EncodeToString(suffix[:])
}

// fence has the aliases through which this task writes a table. It is valid until another task stores a state, a step fails, or
// a step may have replaced an index.
type fence struct {
	revision int64             // of the last step
	writers  map[string]string // by the alias of the table or of its staging table
}

// writeStep is like step for a change that only writes documents of the step's table. It has to send them to the alias that
// writer returns.
func (t *Target) writeStep(ctx context.Context, s *replica.Step, change func(writer func() (string, error)) error) error {
	name, alias := s.Table.Name.Table, aliasOf(s.Table)
	last, _ := t.fences.LoadAndDelete(name)
	f, isKnown := last.(fence)
	if !isKnown || f.revision != s.State.Revision-1 {
		f = fence{writers: map[string]string{}}
	}

	hadWriter := f.writers[alias] != ""
	err := t.step(ctx, s, func(claimed *slot) error {
		return change(func() (_ string, err error) {
			if f.writers[alias] == "" {
				f.writers[alias], err = t.takeOver(ctx, claimed, alias)
			}
			return f.writers[alias], err
		})
	})

	_, isRefusal := errors.AsType[*replica.RefusalError](err)
	switch {
	case err == nil:
		t.fences.Store(name, fence{s.State.Revision, f.writers})
	case isRefusal: // the server has responded to all requests
		t.fences.Store(name, fence{s.State.Revision - 1, f.writers})
	case f.writers[alias] == alias || !errors.Is(err, errNoIndex):
	case !hadWriter && f.writers[alias] != "":
		return fmt.Errorf("%w, or somebody has deleted its index", replica.ErrConflict)
	case hadWriter: // the index may only have lost the alias, so the step tries to get a new one
		return t.writeStep(ctx, s, change)
	}
	return err
}

// takeOver makes this task the only one that can write the index of an alias, and returns the alias for that.
func (t *Target) takeOver(ctx context.Context, claimed *slot, alias string) (string, error) {
	found, err := t.resolve(ctx, alias)
	if err != nil {
		return "", err
	}
	index := found.own()
	if index == "" || len(found) > 1 {
		return alias, nil // the server refuses the write, and says why
	}

	// Only a pattern also removes the alias of a task that takes the index over at the same time.
	writer := newWriterAlias(claimed.table)
	actions := []aliasAction{removeAlias(index, claimed.table+infix+"w*")}
	for other := range found[index].Aliases {
		if writerAlias.MatchString(other) { // it may have the table's former name
			actions = append(actions, removeAlias(index, other))
		}
	}
	actions = append(actions, addAlias(index, writer, map[string]any{"is_hidden": true}))
	if err := t.changeAliases(ctx, claimed.table, actions...); err != nil || claimed.SeqNo == nil {
		return writer, err
	}
	return writer, t.store(ctx, claimed, replica.State{Revision: claimed.Record.Revision, Data: claimed.Record.State})
}
