package fullschema

import (
	"context"
	"fmt"

	"github.com/penstockio/penstock/connect-api/replica"
	"github.com/penstockio/penstock/connectors/jdbc/internal/batches"
	"github.com/penstockio/penstock/connectors/jdbc/internal/sqltarget/store"
)

// ATTACH PARTITION turns a table with a replica of its own into a part of another table, and DETACH PARTITION does the reverse.
// In a target with the full schema, both want the same name. The source resyncs both tables in any order, so whichever comes
// first takes the name from the other. It does so only if the other table is a replica of the same pipeline.

// TakeNameOfPartition renames the partition that has the name of a new replica. The resync of its table removes it.
func (m *Manager) TakeNameOfPartition(ctx context.Context, tx *batches.Transaction, name replica.Name) error {
	if isOwn, err := m.IsOwnPartition(ctx, tx, name); !isOwn {
		return err
	}
	return tx.ExecAll(ctx, "ALTER TABLE "+m.DB.Dialect.QuoteTable(m.SQLName(name))+" RENAME TO "+store.NewIndexName())
}

// takeNameOfReplica drops the replica that has the name of a new partition, once its own stream has ended.
func (p partitioned) takeNameOfReplica(ctx context.Context, name replica.Name) error {
	former, err := p.SummaryOf(ctx, p.tx, name)
	if err != nil || former.Owner == "" || former.Owner != p.Owner {
		return err
	}
	if !former.IsDropped {
		return fmt.Errorf("%w: the replica %s has the name of one of its partitions", replica.ErrPending, name)
	}

	p.Cache.Layouts.Clear()
	staged := p.DB.Dialect.QuoteTable(p.OwnName("new", name))
	if err := p.tx.ExecAll(ctx, "DROP TABLE IF EXISTS "+p.quote(name)+", "+staged); err != nil {
		return err
	}
	if err := p.DeleteRecord(ctx, p.tx, name); err != nil {
		return err
	}
	return p.DeleteState(ctx, p.tx, name)
}
