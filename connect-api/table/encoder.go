package table

import (
	"context"

	connectapi "github.com/penstockio/penstock/connect-api"
)

// Encoder is a [Target] that is made for throughput. It encodes rows as they come, while the batch before is being written.
//
// That is only the short way. Whenever a [Transaction] can't take a row or fails, it is dropped, and its changes go through Apply.
type Encoder interface {
	// Begin returns an empty transaction for a table that was described, or nil. It sends nothing to the system.
	// Begin, and the encoding in a transaction, may run at the same time as any other method.
	Begin(table string) Transaction
}

// Transaction is the encoded changes of one table, in their order. Unlike a [Batch] it may have a key several times.
type Transaction interface {
	// Prepare returns the function that adds rows for a batch which has none yet, or nil if the transaction can't take such rows.
	// That function does not keep a row. If it returns an error, it has added nothing, and the record fails.
	Prepare(b *Batch) func(row []connectapi.Value) error

	// Commit makes the changes durable. If it returns an error marked with [Reject], it has appended nothing.
	Commit(ctx context.Context) error
}

// encoding passes the changes of a buffer to a transaction.
type encoding struct {
	Transaction
	table         string
	rows, deletes int64

	adders map[*layout]func([]connectapi.Value) error
	last   *layout
	add    func([]connectapi.Value) error // that of last
	row    []connectapi.Value
}

// beginEncoding returns nil if the target has no transaction for the table.
func (w *targetWriter) beginEncoding(table string) *encoding {
	if w.encoder == nil {
		return nil
	}

	transaction := w.encoder.Begin(table)
	if transaction == nil {
		return nil
	}
	return &encoding{Transaction: transaction, table: table, adders: map[*layout]func([]connectapi.Value) error{}}
}

// prepare reports whether rows of a layout can be added next. The encoding may be nil.
func (e *encoding) prepare(l *layout) bool {
	if e == nil {
		return false
	}

	if l != e.last {
		if e.adders[l] == nil && len(e.adders) < maxCachedSchemas {
			e.adders[l] = e.Prepare(newBatch(e.table, l))
		}
		e.last, e.add = l, e.adders[l]
	}
	return e.add != nil
}

// encode adds a change with the layout that was prepared last. values are those of its key and its row.
func (e *encoding) encode(values []connectapi.Value) error {
	e.row = e.row[:0]
	for i := range e.last.columns {
		e.row = append(e.row, values[e.last.columns[i].index])
	}
	if err := e.add(e.row); err != nil {
		return err
	}

	if e.last.op == Delete {
		e.deletes++
	} else {
		e.rows++
	}
	return nil
}
