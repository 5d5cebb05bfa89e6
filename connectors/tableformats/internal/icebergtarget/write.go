package icebergtarget

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"

	"github.com/apache/iceberg-go"
	"golang.org/x/sync/errgroup"

	"github.com/penstockio/penstock/connect-api/replica"
	"github.com/penstockio/penstock/connect-api/table"
	"github.com/penstockio/penstock/connectors/tableformats/internal/keyindex"
	"github.com/penstockio/penstock/connectors/tableformats/internal/rows"
	"github.com/penstockio/penstock/connectors/tableformats/internal/tables"
	"github.com/penstockio/penstock/connectors/tableformats/internal/targetrows"
)

// changes are the batches of a step, as rows with all columns.
type changes struct {
	added    []rows.Row
	replaced map[string]*patch // the keys whose rows go; the patch is nil unless one takes values from them
}

// newChanges returns empty changes with room for some batches.
func newChanges(batches []*replica.Batch) *changes {
	var all, replacing int
	for _, b := range batches {
		if all += len(b.Rows); b.Op != replica.Append {
			replacing += len(b.Rows)
		}
	}
	return &changes{added: make([]rows.Row, 0, all), replaced: make(map[string]*patch, replacing)}
}

// patch is a row that lacks some values.
type patch struct {
	index   int    // in added
	isGiven []bool // by column
}

// Write adds data files, and deletes the rows that they replace.
func (t *Target) Write(ctx context.Context, s *replica.Step, batches []*replica.Batch) error {
	return t.commitRows(ctx, s, func(c *commit) error {
		switch {
		case s.Table.IsStaged && c.table.Head() == nil && (len(batches) > 0 || t.isFirstLoss(c.table)):
			return errNoStaging
		case !s.Table.IsStaged && t.isFirstDamage(c.table):
			return errLostPartitionColumn
		case len(batches) == 0:
			return nil
		}

		layout, err := layoutOf(c.table, s.Table)
		if err != nil {
			return err
		}
		key, err := keyOf(layout, s.Table)
		if err != nil {
			return err
		}

		ch := newChanges(batches)
		for _, b := range batches {
			if err := ch.add(s.Table, key, b); err != nil {
				return table.Reject(err)
			}
		}
		replaced, err := c.findReplaced(ctx, layout, key, ch)
		if err != nil {
			return err
		}

		var deleting errgroup.Group
		var deletes tables.Change
		deleting.Go(func() error { return c.tx.WriteDeletes(ctx, c.table, replaced, &deletes) })
		err = cmp.Or(c.addRows(ctx, layout, ch.added), deleting.Wait())
		c.Added, c.Removed = append(c.Added, deletes.Added...), deletes.Removed
		return err
	})
}

// errLostPartitionColumn is for a table that an earlier release has left unreadable. A load repairs it.
var errLostPartitionColumn = fmt.Errorf("%w: it is partitioned by a column that it no longer has", replica.ErrNeedsLoad)

// isFirstDamage reports whether a table lacks a partition column, and that is yet to be reported. Later steps without rows must
// succeed, since they store that the table needs a load.
func (t *Target) isFirstDamage(version *tables.Table) bool {
	if tables.HasSources(version.Spec(), version.Schema()) {
		return false
	}
	_, isReported := t.damaged.LoadOrStore(version.Name, true)
	return !isReported
}

func keyOf(layout *rows.Layout, t *replica.Table) (*rows.Projection, error) {
	var ids []int
	for _, i := range t.Key {
		ids = append(ids, layout.IDs()[i])
	}
	return layout.Project(ids)
}

func (ch *changes) add(t *replica.Table, key *rows.Projection, b *replica.Batch) (err error) {
	const chunkBytes = 1 << 20
	converter, isGiven := targetrows.ConverterOf(t.Columns, b)

	var memory, row rows.Row
	for _, encoded := range b.Rows {
		if row, err = converter.Append(row[:0], encoded); err != nil {
			return err
		}

		switch b.Op {
		case replica.Append:
		case replica.Patch:
			ch.replaced[string(key.Apply(nil, row))] = &patch{len(ch.added), isGiven}
		default:
			ch.replaced[string(key.Apply(nil, row))] = nil
		}
		if b.Op != replica.Delete {
			if len(memory)+len(row) > cap(memory) {
				memory = make(rows.Row, 0, max(min(chunkBytes, len(row)*len(b.Rows)), len(row)))
			}
			memory = append(memory, row...)
			ch.added = append(ch.added, memory[len(memory)-len(row):])
		}
	}
	return nil
}

// findReplaced returns the positions of the rows with the keys of changes, and completes the patches from them.
func (c *commit) findReplaced(
	ctx context.Context, layout *rows.Layout, key *rows.Projection, ch *changes,
) (map[*tables.File][]uint32, error) {
	if len(ch.replaced) == 0 {
		return nil, nil
	}

	deleted, patches := map[*tables.File][]uint32{}, map[*tables.File]map[uint32]*patch{}
	found := func(key string, at keyindex.Place) {
		deleted[at.File] = append(deleted[at.File], at.Position)
		if p := ch.replaced[key]; p != nil {
			if patches[at.File] == nil {
				patches[at.File] = map[uint32]*patch{}
			}
			patches[at.File][at.Position] = p
		}
	}
	keys := slices.Collect(maps.Keys(ch.replaced))
	if err := c.fetchUnindexed(ctx, key, keys); err != nil {
		return nil, err
	}
	err := c.withIndex(ctx, key, func(indexed *keyindex.Table[*tables.File]) error {
		return keyindex.Find(ctx, c.indexes, indexed, keys, found)
	})
	if err != nil {
		return nil, err
	}

	for file := range c.table.ReadAhead(slices.Collect(maps.Keys(patches))) {
		byPosition := patches[file]
		err := c.table.Read(ctx, file, layout, func(position uint32, older rows.Row) error {
			if p := byPosition[position]; p != nil {
				ch.added[p.index] = ch.added[p.index].Complete(older, p.isGiven)
			}
			return nil
		})
		if err != nil {
			return nil, err
		}
	}
	return deleted, nil
}

// fetchUnindexed puts the small files that a lookup of some keys reads into the cache. The index serves one table at a time, so all
// other tables would wait for these requests.
func (c *commit) fetchUnindexed(ctx context.Context, key *rows.Projection, keys []string) error {
	if !c.table.IsInBucket() {
		return nil
	}

	var lacking []*tables.File
	err := c.withIndex(ctx, key, func(indexed *keyindex.Table[*tables.File]) (err error) {
		lacking, err = keyindex.FilesToRead(c.indexes, indexed, keys)
		return err
	})
	c.table.FetchFirst(lacking)
	return err
}

// withIndex calls use while c.indexes is open, and no other commit uses it.
func (c *commit) withIndex(ctx context.Context, key *rows.Projection, use func(*keyindex.Table[*tables.File]) error) error {
	contents, err := c.table.Contents(ctx)
	if err != nil {
		return err
	}

	c.indexing.Lock()
	defer c.indexing.Unlock()
	if c.indexes == nil {
		if c.indexes, err = keyindex.Open(c.options.IndexFolder, c.options.Connector); err != nil {
			return fmt.Errorf("opening the index of keys: %w. Set iceberg.index.dir to a folder that can be written", err)
		}
	}

	err = use(keyindex.IcebergTable(c.table, contents, key.Layout))
	if c.indexes.IsDamaged() {
		err = errors.Join(errors.New("the index of keys is damaged, and will be built again"), err, c.closeIndexes())
	}
	return err
}

func (c *commit) deletePositions(ctx context.Context, byFile map[*tables.File][]uint32) error {
	return c.tx.WriteDeletes(ctx, c.table, byFile, c.Change)
}

// tableForRows returns the table as new data files are written to it, and sets the spec of the commit.
func (c *commit) tableForRows() (*tables.Table, error) {
	if c.Spec == nil {
		c.Spec = new(c.table.BranchSpec())
	}
	if !tables.HasSources(*c.Spec, c.table.Schema()) {
		return nil, errLostPartitionColumn
	}
	return c.table.WithSpec(c.Spec), nil
}

func (c *commit) addRows(ctx context.Context, layout *rows.Layout, all []rows.Row) error {
	into, err := c.tableForRows()
	if err != nil {
		return err
	}
	files, err := c.tx.WriteRows(ctx, into, c.Spec.ID(), iceberg.EntryContentData, layout, all)
	c.Added = append(c.Added, files...)
	return err
}
