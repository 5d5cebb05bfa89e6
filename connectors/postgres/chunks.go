package postgres

import (
	"context"
	"fmt"
	"iter"
	"slices"

	"github.com/penstockio/penstock/connectors/internal/cdc"
	"github.com/penstockio/penstock/connectors/postgres/internal/server"
)

// chunk is a part of a table. The last one has no upper bound.
type chunk struct {
	*tablePlan
	cdc.Chunk
	err error // why its upper bound is not known
}

// readChunks reads and sends the rows of the tables.
func (t *task) readChunks(ctx context.Context, v *view, tables []*tablePlan) error {
	w := cdc.NewSnapshotWriter(t.out, t.status, cdc.SnapshotTask{
		State:    &t.offset.SnapshotState,
		Progress: t.estimateProgress(t.offset.ConsistentJobs),
		Position: t.offset.position.String(),
		Source:   t.snapshotSource,
		Flush:    t.flush,
	})
	plan := cdc.ChunkPlan[*chunk]{
		Chunks: t.divideTables(tables),
		OnRow:  func(c *chunk, row *cdc.Row) error { return w.AddRow(ctx, &c.Chunk, row) },
		OnEnd:  func(c *chunk) error { w.EndChunk(&c.Chunk); return nil },
	}

	for _, conn := range v.readers {
		r := chunkReader{t, conn}
		if t.settings.LockingMode == "shared" {
			if err := r.holdAll(ctx, tables); err != nil {
				return err
			}
		}
		plan.Readers = append(plan.Readers, r.read)
	}
	return w.Finish(ctx, cdc.ReadChunks(ctx, plan))
}

// divideTables yields the chunks of the tables. Any bounds are correct, so they need not come from the view.
func (t *task) divideTables(tables []*tablePlan) iter.Seq[*chunk] {
	return func(yield func(*chunk) bool) {
		for _, table := range tables {
			for after := table.job.After; ; {
				c := &chunk{tablePlan: table, Chunk: cdc.Chunk{Job: &table.job, Table: table.capture.events, After: after}}
				c.Last, c.err = t.boundAfter(table, after)
				if !yield(c) {
					return
				}
				if after = c.Last; after == nil {
					break
				}
			}
		}
	}
}

// boundAfter returns the end of the next chunk. If the server can't tell, the chunk is the rest of the table. Its reader
// then finds out whether something is wrong with that.
func (t *task) boundAfter(table *tablePlan, after cdc.Bound) (bound cdc.Bound, err error) {
	const attempts = 5
	if table.ownSelect != "" {
		return nil, nil
	}

	for range attempts {
		err = t.conn.ReadBriefly(func() (err error) {
			bound, err = table.chunker.NextBound(t.conn, server.Range{After: after}, table.chunkRows)
			return err
		})
		if server.Code(err) != server.CodeLockTimeout {
			break
		}
	}
	if err == nil || t.conn.IsBroken() {
		return bound, err
	}

	t.log.Warn("the rest of a table is read as one chunk", "table", table.job.Table.String(), "code", server.Code(err))
	return nil, nil
}

// chunkReader reads chunks over one session of a view.
type chunkReader struct {
	task *task
	conn *server.Conn
}

func (r chunkReader) read(ctx context.Context, c *chunk, each func(*cdc.Row) error) error {
	defer context.AfterFunc(ctx, r.conn.Abort)()

	if c.err != nil {
		return c.err
	}
	err := r.hold(c.tablePlan)
	if err == nil {
		err = r.selectRows(c, each)
	}
	if err != nil {
		return r.task.failure(c.job, err)
	}

	// An ALTER TABLE that waits for the snapshot would make all writers wait, so the table is released after each chunk.
	return r.conn.ReleaseLocks()
}

// hold locks a table against changes of its definition. It waits as long as that takes, and says so.
func (r chunkReader) hold(table *tablePlan) error {
	for hasWaited := false; ; hasWaited = true {
		err := table.chunker.Hold(r.conn, table.capture.names())
		if server.Code(err) != server.CodeLockTimeout {
			if hasWaited {
				r.task.status.SetWaiting("")
			}
			return err
		}

		if err := r.conn.ReleaseLocks(); err != nil {
			return err
		}
		r.task.status.SetWaiting(fmt.Sprintf("a lock that %s has on table %s", r.conn.LockHolders(table.table), table.job.Table))
	}
}

// holdAll locks the tables until the view is closed.
func (r chunkReader) holdAll(ctx context.Context, tables []*tablePlan) error {
	defer context.AfterFunc(ctx, r.conn.Abort)()

	for _, table := range tables {
		if err := r.hold(table); err != nil {
			return r.task.failure(table.job, err)
		}
		if err := r.conn.KeepLocks(); err != nil {
			return err
		}
	}
	return nil
}

func (r chunkReader) selectRows(c *chunk, each func(*cdc.Row) error) error {
	query, names := c.ownSelect, c.capture.names()

	var places []int
	findPlaces := func(selected []string) error {
		for _, name := range names {
			place := slices.Index(selected, name)
			if place < 0 && slices.Contains(c.Table.KeyNames, name) {
				return fmt.Errorf("the SELECT lacks the column %s, which is part of the key", name)
			}
			places = append(places, place)
		}
		return nil
	}
	if query == "" {
		query = c.chunker.Query(names, server.Range{After: c.After, Last: c.Last})
	}

	var row cdc.Row
	return r.conn.Select(query, findPlaces, func(texts [][]byte) error {
		err := c.capture.readRow(&row, texts, places)
		if err == nil {
			err = each(&row)
		}
		if err != nil {
			r.conn.Abort() // the rest of the result may be large
		}
		return err
	})
}
