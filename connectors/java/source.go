package java

import (
	"context"
	"encoding/binary"
	"encoding/json"
	"errors"
	"fmt"
	"slices"
	"sync/atomic"

	connectapi "github.com/penstockio/penstock/connect-api"
)

// position is a source offset, or a mark between two rows.
type position struct {
	Rows        int             `json:"rows"` // that come before the mark
	Partition   json.RawMessage `json:"partition"`
	Offset      json.RawMessage `json:"offset"`
	Transaction string          `json:"transaction,omitempty"` // commit or abort; then there is no partition
}

// noPartition stands for records that have neither a source partition nor an offset. Nothing is stored for it, but the task
// is told when they are durable.
const noPartition = connectapi.Partition(`{"penstock":"no partition"}`)

func encodePositions(positions []connectapi.Position) (encoded []position) {
	for _, p := range positions {
		next := position{Partition: json.RawMessage(p.Partition)}
		if p.Offset != "" {
			next.Offset = json.RawMessage(p.Offset)
		}
		if p.Partition != noPartition {
			encoded = append(encoded, next)
		}
	}
	return encoded
}

// addTo adds the mark to a batch, behind the rows that it has.
func (p position) addTo(b *connectapi.Batch) error {
	hasPartition := string(p.Partition) != "null"
	switch {
	case p.Transaction == "commit":
		b.CommitTransaction()
		return nil
	case p.Transaction == "abort":
		b.AbortTransaction()
		return nil
	case !hasPartition && string(p.Offset) == "null":
		b.AckOnly(noPartition, connectapi.NewOffset())
		return nil
	case !hasPartition:
		p.Partition = json.RawMessage("{}")
	}

	partition, partitionErr := connectapi.CanonicalPartition(p.Partition)
	offset, offsetErr := connectapi.CanonicalOffset(p.Offset)
	if err := errors.Join(partitionErr, offsetErr); err != nil {
		return connectapi.DataError(fmt.Errorf("the connector's source offset can't be stored: %w", err))
	}
	b.Position(partition, offset)
	return nil
}

// sourceTask is a Java source task. It polls by itself, and Read takes what it has got so far.
type sourceTask struct {
	*unit
	directory *connectapi.Directory

	reading atomic.Pointer[context.Context] // of Read; it ends when the task is to stop
	rows    atomic.Int64                    // that Read has added
}

// trackingSourceTask is a sourceTask that has a method commitRecord.
type trackingSourceTask struct{ *sourceTask }

func (p *pool) openSource(
	ctx context.Context, cfg map[string]string, worker connectapi.SourceContext,
) (connectapi.SourceTask, error) {
	var committed []connectapi.Position
	for partition, offset := range worker.Committed() {
		committed = append(committed, connectapi.Position{Partition: partition, Offset: offset})
	}

	var result struct{ HasCommitRecord bool }
	start := request{Kind: "source", Config: cfg, Positions: encodePositions(committed), ExactlyOnce: mayBeExactlyOnce(worker)}
	u, err := p.start(ctx, start, &result, nil)
	if err != nil {
		return nil, err
	}

	task := &sourceTask{unit: u, directory: connectapi.NewDirectory()}
	if result.HasCommitRecord {
		return trackingSourceTask{task}, nil
	}
	return task, nil
}

// mayBeExactlyOnce reports whether the worker writes in transactions, or does not say so.
func mayBeExactlyOnce(worker connectapi.SourceContext) bool {
	telling, ok := worker.(interface{ IsExactlyOnce() bool })
	return !ok || telling.IsExactlyOnce()
}

func (t *sourceTask) Read(ctx context.Context, b *connectapi.Batch) error {
	t.reading.Store(&ctx)
	var result struct {
		announcements
		Count int // of rows
		Marks []position
	}
	// The call waits for records. If it returned without any, the worker would take a failing task for recovered.
	encoded, err := t.call(ctx, request{Call: "read"}, &result)
	if err != nil {
		return err
	}
	if err := result.addTo(t.directory); err != nil {
		return err
	}

	rows, added := connectapi.NewRows(encoded, 0, t.directory), 0
	defer func() { t.rows.Add(int64(added)) }()
	addRowsUpTo := func(count int) error {
		var row connectapi.RawRow
		for ; added < count; added++ {
			if !rows.Next(&row) {
				return fmt.Errorf("reading row %d of %d from Java: %w", added, result.Count, rows.Err())
			}
			if err := addRow(b, &row); err != nil {
				return err
			}
		}
		return nil
	}

	for _, mark := range result.Marks {
		if err := addRowsUpTo(mark.Rows); err != nil {
			return err
		}
		if err := mark.addTo(b); err != nil {
			return err
		}
	}
	return addRowsUpTo(result.Count) // a part of a poll may end without a mark
}

func addRow(b *connectapi.Batch, row *connectapi.RawRow) error {
	if row.Headers.Len() == 0 { // the usual case, which needs one copy less
		b.AppendEncoded(row.Route, row.Millis, row.Key.Encoded(), row.Value.Encoded(), connectapi.Headers{})
		return nil
	}

	added := b.Begin(row.Route, row.Time())
	added.Key.Encoded(row.Key.Encoded())
	added.Value.Encoded(row.Value.Encoded())
	for header := range row.Headers.All() {
		added.EncodedHeader(header.Name, header.Value)
	}
	return added.End()
}

// Ack calls the task's commit.
func (t *sourceTask) Ack(ctx context.Context, durable []connectapi.Position) error {
	r := request{Call: "commit", Positions: encodePositions(durable)}
	isStopping := (*t.reading.Load()).Err() != nil // there is nothing to acknowledge before the first Read
	if isStopping {
		r.LastRows = new(t.rows.Load()) // I5
	}

	_, err := t.call(ctx, r, nil)
	return err
}

func (t *sourceTask) Close(context.Context) error { return t.stop() }

// Produced calls the task's commitRecord for each row.
func (t trackingSourceTask) Produced(ctx context.Context, rows []connectapi.ProducedRow) error {
	r := request{Call: "produced", Topics: []string{""}, rows: make([]byte, 0, 16*len(rows))}
	for _, row := range rows {
		topic := slices.Index(r.Topics, row.Topic)
		if topic < 0 {
			topic, r.Topics = len(r.Topics), append(r.Topics, row.Topic)
		}

		r.rows = binary.AppendUvarint(r.rows, uint64(topic))
		if row.Topic != "" {
			r.rows = binary.AppendVarint(r.rows, int64(row.Partition))
			r.rows = binary.AppendVarint(r.rows, row.Offset)
			r.rows = binary.AppendVarint(r.rows, row.Millis)
		}
	}

	_, err := t.call(ctx, r, nil)
	return err
}
