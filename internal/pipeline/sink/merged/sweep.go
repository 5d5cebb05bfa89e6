package merged

import (
	"context"
	"encoding/gob"
	"errors"
	"fmt"
	"io"
	"math"
	"os"
	"slices"
	"strconv"

	connectapi "github.com/penstockio/penstock/connect-api"
	"github.com/penstockio/penstock/connect-api/replica"
	"github.com/penstockio/penstock/connect-api/tablescan"
	"github.com/penstockio/penstock/internal/pipeline/spec/streamspec"
)

// A load overwrites the rows of a part in place. So the rows that a server no longer has are found by a scan, and are
// deleted by their keys. Other servers go on writing meanwhile. The keys wait in a file, since there may be any number of
// them, and since some targets take no write during a scan. The part's state stays as it is until the end, so an
// interrupted sweep is repeated.

// sweepBytes bounds the keys in one write.
const sweepBytes = 4 << 20

// canSweep reports whether mirrors have generations. Those of a copy do not, since the column would stay in its files.
func (e *environment) canSweep() bool { return e.real.Scanner != nil && e.cfg.Copy == "" }

// olderRows selects the rows of a server that have another generation.
type olderRows struct {
	server     string
	generation int64
	part       *replica.Table
	scope      *replica.Scope // in the part; nil: all rows
}

// sweep removes older rows, or marks them as deleted.
func (t *sharedTable) sweep(ctx context.Context, step *partStep, older olderRows) error {
	file, err := os.CreateTemp("", "penstock-keys-")
	if err != nil {
		return fmt.Errorf("making a file for the keys of deleted rows: %w. Set TMPDIR to a folder that can be written", err)
	}
	defer file.Close()
	os.Remove(file.Name())

	out := gob.NewEncoder(file)
	save := func(keys [][]byte) error { return out.Encode(keys) }
	if err := t.findOlderRows(ctx, older, save); err != nil {
		return fmt.Errorf("finding the rows that the server no longer has: %w", err)
	}

	for in := gob.NewDecoder(io.NewSectionReader(file, 0, math.MaxInt64)); ; {
		var keys [][]byte
		if err := in.Decode(&keys); errors.Is(err, io.EOF) {
			return t.checkSwept(ctx, older)
		} else if err != nil {
			return fmt.Errorf("reading the keys of deleted rows: %w", err)
		}
		if err := t.remove(ctx, step, keys); err != nil {
			return err
		}
	}
}

// checkSwept returns an error if deletes have missed their rows. It scans only a table whose key makes that possible.
func (t *sharedTable) checkSwept(ctx context.Context, older olderRows) error {
	whole, err := t.current()
	if err != nil || !slices.ContainsFunc(whole.Columns, hasSpellings) {
		return err
	}
	return t.findOlderRows(ctx, older, func([][]byte) error {
		return errUndeletable(whole, older)
	})
}

func errUndeletable(t *replica.Table, older olderRows) error {
	// The advice below would also make the user delete rows outside the scope. So all rows are resynced instead.
	if older.scope != nil {
		return fmt.Errorf("%w: a row can't be deleted by its key", replica.ErrNeedsLoad)
	}
	return &replica.BlockedError{Err: fmt.Errorf("a row can't be deleted by its key. In table %s, delete the rows of server %s "+
		"whose %s is not %d", t.Name, older.server, t.ColumnWith(replica.RoleGeneration).Name, older.generation)}
}

// findOlderRows passes on the encoded keys of the rows for sweep, some at a time.
func (t *sharedTable) findOlderRows(ctx context.Context, older olderRows, emit func([][]byte) error) error {
	whole, err := t.current()
	if err != nil {
		return err
	}
	if !t.canSweep() {
		return errors.New("the target's plugin can't read rows. Use the mode mirror or history")
	}

	columns := slices.DeleteFunc(slices.Clone(whole.Columns), func(c replica.Column) bool {
		return !c.IsKey && c.Source != streamspec.ShardColumn &&
			c.Role != replica.RoleGeneration && c.Role != replica.RoleDeleted
	})
	encoders := make([]keyEncoder, len(columns))
	for i, c := range columns {
		if c.IsKey {
			columns[i], encoders[i] = t.keyReading(c)
		}
	}

	generationAt := counterpart(columns, replica.Column{Role: replica.RoleGeneration})
	deletedAt := counterpart(columns, replica.Column{Role: replica.RoleDeleted})
	current, size := strconv.FormatInt(older.generation, 10), 0
	var keys [][]byte

	scan := partScan{server: older.server, whole: whole, part: older.part, columns: columns, scope: older.scope}
	err = t.scan(ctx, scan, func(row *tablescan.Row) error {
		if string(row.Text(generationAt)) == current || deletedAt >= 0 && string(row.Text(deletedAt)) == "true" {
			return nil
		}

		key, isValid := []byte{}, true
		for i, encode := range encoders {
			if encode != nil && isValid {
				key, isValid = encode(key, row.Text(i))
			}
		}
		if !isValid {
			return errUndeletable(whole, older)
		}

		if keys, size = append(keys, key), size+len(key); size < sweepBytes {
			return nil
		}
		defer func() { keys, size = keys[:0], 0 }()
		return emit(keys)
	})
	if err != nil || len(keys) == 0 {
		return err
	}
	return emit(keys)
}

// remove deletes the rows with some keys, or marks them. It does not store the step.
func (t *sharedTable) remove(ctx context.Context, step *partStep, keys [][]byte) error {
	t.stepping.Lock()
	defer t.stepping.Unlock()
	if err := t.prepare(ctx, step); err != nil {
		return err
	}

	s, op := t.stored.Load().clone(), replica.Delete
	if s.Mode == replica.SoftDelete {
		op = replica.Patch
		marks := connectapi.AppendBool(connectapi.AppendNotNull(nil), true)
		if s.tick(); s.Current().HasSyncedAt() {
			marks = connectapi.AppendBytes(connectapi.AppendNotNull(marks), s.Clock.Last.Text())
		}
		for i := range keys {
			keys[i] = append(keys[i], marks...)
		}
	}

	b, err := t.newBatch(s, op, func(c replica.Column) bool {
		return c.IsKey || op == replica.Patch && (c.Role == replica.RoleDeleted || c.Role == replica.RoleSyncedAt)
	})
	if err != nil {
		return err
	}
	b.Rows = keys
	return t.write(ctx, s, partStep{server: step.server, batches: []*replica.Batch{b}})
}
