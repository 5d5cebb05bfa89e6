package tables

import (
	"context"
	"errors"
	"fmt"
	"sync"
	"time"

	"github.com/apache/iceberg-go"

	"github.com/penstockio/penstock/connect-api/backoff"
	"github.com/penstockio/penstock/connectors/tableformats/internal/rows"
	"github.com/penstockio/penstock/internal/objstore"
)

// maxAttempts bounds how often a commit is tried while others change the table.
const maxAttempts = 20

// Plan returns the change to make to a version of a table, or nil if there is nothing left to do. It must allow for a
// version in which an earlier attempt has taken effect.
type Plan func(t *Table) (*Change, error)

// Transaction commits a change to a table that others change, too.
type Transaction struct {
	table    *Table
	attempts []sentChange

	mu      sync.Mutex // files may be written in several goroutines
	written []iceberg.DataFile
}

// sentChange is an attempt that has taken effect, or still may.
type sentChange struct {
	*Attempt
	added []iceberg.DataFile
}

// Begin returns a transaction that begins with this version of the table.
func (t *Table) Begin() *Transaction {
	return &Transaction{table: t}
}

// keep notes files that were written for the transaction, so that they are removed if no commit names them.
func (tx *Transaction) keep(files ...iceberg.DataFile) {
	tx.mu.Lock()
	defer tx.mu.Unlock()
	tx.written = append(tx.written, files...)
}

// WriteRows writes one file for each partition that the rows have. Data files get the table's sort order.
func (tx *Transaction) WriteRows(
	ctx context.Context, t *Table, specID int, content iceberg.ManifestEntryContent, layout *rows.Layout, all []rows.Row,
) (files []iceberg.DataFile, err error) {
	spec := t.SpecByID(specID)
	if spec == nil {
		return nil, fmt.Errorf("the partition spec %d of table %s was removed, which is %w while it is written",
			specID, t.Name, ErrUnsupported)
	}
	if content == iceberg.EntryContentData && t.Order(layout) != nil {
		return tx.writeSorted(ctx, t, *spec, layout, all)
	}

	partitioner, err := rows.NewPartitioner(layout, *spec)
	if err != nil {
		return nil, fmt.Errorf("the partitions of table %s are %w: %w", t.Name, ErrUnsupported, err)
	}

	var planned []NewFile
	for _, group := range partitioner.Group(all) {
		planned = append(planned, NewFile{
			Content:   content,
			Partition: Partition{Spec: spec.ID(), Values: partitioner.Values(group[0])},
			Layout:    layout,
			Rows: func(yield func(rows.Row, error) bool) {
				for _, row := range group {
					if !yield(row, nil) {
						return
					}
				}
			},
		})
	}
	return tx.WriteAll(t, planned)
}

// WriteAll writes files, and uploads many of them at once.
func (tx *Transaction) WriteAll(t *Table, planned []NewFile) (files []iceberg.DataFile, _ error) {
	var u uploads
	for _, f := range planned {
		file, err := t.write(f, u.finish)
		if err != nil {
			_ = u.wait() // so that End finds the files
			return nil, err
		}
		tx.keep(file)
		files = append(files, file)
	}

	if err := u.wait(); err != nil {
		return nil, err
	}
	return files, nil
}

func (tx *Transaction) writeSorted(
	ctx context.Context, t *Table, spec iceberg.PartitionSpec, layout *rows.Layout, all []rows.Row,
) ([]iceberg.DataFile, error) {
	a, err := t.NewArranger(spec, layout)
	if err != nil {
		return nil, err
	}
	defer a.Close()

	for _, row := range all {
		if err := a.Add(ctx, row); err != nil {
			return nil, err
		}
	}
	return tx.Finish(ctx, a)
}

// WriteDeletes writes the files that delete rows of a version of a table, and adds them to a change.
func (tx *Transaction) WriteDeletes(ctx context.Context, t *Table, byFile map[*File][]uint32, change *Change) error {
	if !t.HasVectors() || len(byFile) == 0 {
		partitions, positions := map[string]Partition{}, map[string]Positions{}
		for file, found := range byFile {
			if positions[file.PartitionKey] == nil {
				partitions[file.PartitionKey], positions[file.PartitionKey] = PartitionOf(file), Positions{}
			}
			positions[file.PartitionKey].In(file.FilePath()).AddMany(found)
		}

		var planned []NewFile
		for key, partition := range partitions {
			planned = append(planned, PositionsFile(partition, positions[key]))
		}
		files, err := tx.WriteAll(t, planned)
		change.Added = append(change.Added, files...)
		return err
	}

	contents, err := t.Contents(ctx)
	if err != nil {
		return err
	}
	var vectors []Vector
	for file, found := range byFile {
		positions := contents.Deleted(file).Clone()
		positions.AddMany(found)
		vectors = append(vectors, Vector{file, positions})

		if earlier := contents.VectorOf(file); earlier != nil {
			change.Removed = append(change.Removed, earlier)
		}
	}

	files, err := tx.WriteVectors(ctx, t, vectors)
	change.Added = append(change.Added, files...)
	return err
}

// Commit commits what plan returns. If that fails and the table has changed, it asks for a new plan. It does that too if the plan
// fails for a version from the cache, since the error may hold only for that version or its credentials.
func (tx *Transaction) Commit(ctx context.Context, plan Plan) error {
	endTurn, err := tx.table.takeTurn(ctx)
	if err != nil {
		return err
	}
	defer endTurn()
	if tx.table.isOvertaken() {
		recent, err := tx.table.Recent(ctx)
		if err != nil {
			return err
		}
		tx.table = recent
	}

	delays := backoff.Backoff{First: 20 * time.Millisecond, Max: 200 * time.Millisecond}
	for number := 1; ; number++ {
		attempt, err := tx.try(ctx, plan)
		if err == nil || attempt == nil && !tx.table.isRemembered {
			return err
		}

		_ = delays.Wait(ctx) // if ctx has ended, Reload fails
		later, reloadErr := tx.table.Reload(ctx)
		if attempt != nil && (errors.Is(err, ErrNoSuchTable) || reloadErr == nil && attempt.IsRejected(later)) {
			tx.table.Remove(attempt.Written...)
			tx.attempts = tx.attempts[:len(tx.attempts)-1]
		}
		if errors.Is(reloadErr, ErrNoSuchTable) {
			return reloadErr
		} else if reloadErr != nil {
			return err
		}

		mayHaveExpired := tx.table.isRemembered && attempt == nil && errors.As(err, new(*objstore.Error))
		if later.isSameVersion(tx.table) && !mayHaveExpired || number == maxAttempts {
			return err
		}
		tx.table = later
	}
}

// try makes one attempt. That is nil unless something was sent to the catalog.
func (tx *Transaction) try(ctx context.Context, plan Plan) (*Attempt, error) {
	change, err := plan(tx.table)
	if change == nil || err != nil {
		return nil, err
	}

	attempt, err := tx.table.Commit(ctx, *change)
	if attempt != nil {
		tx.attempts = append(tx.attempts, sentChange{attempt, change.Added})
	}
	return attempt, err
}

// isSameVersion also compares the ids of the tables, since a table in a folder counts its versions like the one that it replaces.
func (t *Table) isSameVersion(other *Table) bool {
	return t.MetadataLocation() == other.MetadataLocation() && t.Metadata().TableUUID() == other.Metadata().TableUUID()
}

// End removes the files of the transaction that no commit can have named (I3).
func (tx *Transaction) End() {
	isNamed := map[string]bool{}
	for _, attempt := range tx.attempts {
		for _, f := range attempt.added {
			isNamed[f.FilePath()] = true
		}
	}

	var unnamed []string
	for _, f := range tx.written {
		if !isNamed[f.FilePath()] {
			unnamed = append(unnamed, f.FilePath())
		}
	}
	tx.table.Remove(unnamed...)
}
