package tables

import (
	"context"
	"fmt"
	"time"

	"github.com/apache/iceberg-go"

	"github.com/penstockio/penstock/connect-api/backoff"
	"github.com/penstockio/penstock/connectors/iceberg/internal/rows"
)

// maxAttempts bounds how often a commit is tried while others change the table.
const maxAttempts = 20

// Plan returns the change to make to a version of a table, or nil if there is nothing left to do. It must allow for a
// version in which an earlier attempt has taken effect.
type Plan func(t *Table) (*Change, error)

// Transaction commits a change to a table that others change, too.
type Transaction struct {
	table    *Table
	written  []iceberg.DataFile
	attempts []sentChange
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

// Keep notes a file that was written for the transaction, so that it is removed if no commit names it. It passes on the
// results of [Table.Write].
func (tx *Transaction) Keep(f iceberg.DataFile, err error) (iceberg.DataFile, error) {
	if err == nil {
		tx.written = append(tx.written, f)
	}
	return f, err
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
	return tx.writeAll(t, planned)
}

// writeAll writes files, and uploads several of them at once.
func (tx *Transaction) writeAll(t *Table, planned []NewFile) (files []iceberg.DataFile, _ error) {
	var u uploads
	for _, f := range planned {
		file, err := tx.Keep(t.write(f, u.finish))
		if err != nil {
			_ = u.wait() // so that End finds the files
			return nil, err
		}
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

// Deletes are rows to delete from a version of a table.
type Deletes struct {
	ByFile   map[*File][]uint32
	Contents func(context.Context, *Table) (*Contents, error) // is called only if the earlier deletes are needed
}

// WriteDeletes writes the files that delete rows, and adds them to a change.
func (tx *Transaction) WriteDeletes(ctx context.Context, t *Table, deletes Deletes, change *Change) error {
	if !t.HasVectors() || len(deletes.ByFile) == 0 {
		files, err := tx.writePositions(t, deletes.ByFile)
		change.Added = append(change.Added, files...)
		return err
	}

	contents, err := deletes.Contents(ctx, t)
	if err != nil {
		return err
	}
	var vectors []Vector
	for file, found := range deletes.ByFile {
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

// writePositions writes one file of position deletes for each partition that the data files have.
func (tx *Transaction) writePositions(t *Table, byFile map[*File][]uint32) ([]iceberg.DataFile, error) {
	partitions, positions := map[string]Partition{}, map[string]Positions{}
	for file, found := range byFile {
		partition := PartitionOf(file)
		key := partition.Key()
		if positions[key] == nil {
			partitions[key], positions[key] = partition, Positions{}
		}
		positions[key].In(file.FilePath()).AddMany(found)
	}

	var planned []NewFile
	for key, partition := range partitions {
		planned = append(planned, positionsFile(partition, positions[key]))
	}
	return tx.writeAll(t, planned)
}

// Commit commits what plan returns. If that fails and the table has changed, it asks for a new plan.
func (tx *Transaction) Commit(ctx context.Context, plan Plan) error {
	delays := backoff.Backoff{First: 20 * time.Millisecond, Max: 200 * time.Millisecond}
	for number := 1; ; number++ {
		change, err := plan(tx.table)
		if change == nil || err != nil {
			return err
		}

		attempt, commitErr := tx.table.Commit(ctx, *change)
		if attempt != nil {
			tx.attempts = append(tx.attempts, sentChange{attempt, change.Added})
		}
		if commitErr == nil || attempt == nil {
			return commitErr
		}

		_ = delays.Wait(ctx) // if ctx has ended, Reload fails
		later, err := tx.table.Reload(ctx)
		if err != nil {
			return commitErr
		}
		if attempt.IsRejected(later) {
			tx.table.Remove(attempt.Written...)
			tx.attempts = tx.attempts[:len(tx.attempts)-1]
		}

		if later.MetadataLocation() == tx.table.MetadataLocation() || number == maxAttempts {
			return commitErr
		}
		tx.table = later
	}
}

// End removes the files of the transaction that no commit can have named (I3).
func (tx *Transaction) End() {
	isNamed := map[string]bool{}
	for _, attempt := range tx.attempts {
		for _, f := range attempt.added {
			isNamed[f.FilePath()] = true
		}
	}

	for _, f := range tx.written {
		if !isNamed[f.FilePath()] {
			tx.table.Remove(f.FilePath())
		}
	}
}
