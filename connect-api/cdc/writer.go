package cdc

import (
	"cmp"
	"context"
	"strings"
	"uuid"

	connectapi "github.com/penstockio/penstock/connect-api"
	"github.com/penstockio/penstock/internal/pipeline/source/outbox"
)

// Writer makes records and hands them to the worker. It belongs to the driver's goroutine.
type Writer struct {
	settings  *Settings
	connector string
	routes    metadataRoutes
	context   []outbox.Header // that every event has
	isSkipped [256]bool       // by Operation

	splitsBeforeSkipping bool

	replicator  *Replicator // nil without replica.enabled
	box         *outbox.Outbox
	transaction transaction
	counts      logCounts
	window      *Window // the chunk of an incremental snapshot that waits for its fence; nil if there is none
}

func newWriter(s *Settings, o Options, log Log) *Writer {
	w := &Writer{
		settings:  s,
		connector: o.Connector,
		routes:    newMetadataRoutes(s),

		splitsBeforeSkipping: o.SplitsBeforeSkipping,
	}
	w.box = outbox.New(outbox.Options{
		Partition:         s.Partition(),
		MarksTransactions: strings.EqualFold(strings.TrimSpace(s.Raw["transaction.boundary"]), "connector"),
		Checkpoint:        func() outbox.Checkpoint { return outbox.Checkpoint(log.Checkpoint()) },
		Err:               s.Err,
		HeadersOf:         w.contextOf,
	})
	for _, operation := range s.SkippedOperations {
		if len(operation) == 1 {
			w.isSkipped[operation[0]] = true
		}
	}

	if s.SendsContext {
		w.context = []outbox.Header{
			contextHeader("connectorLogicalName", s.Prefix),
			contextHeader("taskId", "0"),
			contextHeader("connectorName", o.Connector),
			contextHeader("runId", uuid.New().String()),
		}
	}
	return w
}

func contextHeader(name, value string) outbox.Header {
	return outbox.Header{Name: "__debezium.context." + name, Value: connectapi.NewValue(connectapi.StringSchema, []byte(value))}
}

// Partition returns the only source partition of the connector.
func (s *Settings) Partition() connectapi.Partition {
	return connectapi.NewPartition(cmp.Or(s.PartitionField, "server"), s.Prefix)
}

// Add adds a record whose key and value are encoded. Nil is null.
func (w *Writer) Add(route *connectapi.Route, key, value []byte) {
	w.box.Add(route, key, value)
}

// Size returns the number of bytes that were added since the last flush.
func (w *Writer) Size() int {
	return w.box.Size()
}

// IsFull reports whether Flush must be called before more is added.
func (w *Writer) IsFull() bool {
	return w.box.IsFull()
}

// Flush hands the records to the worker, together with the checkpoint of the [Log]. It waits while the worker takes none.
// The driver flushes between transactions, and a stream must do so within one whenever the writer is full.
func (w *Writer) Flush(ctx context.Context) error {
	return w.box.Flush(ctx)
}

// FlushIfFull makes room for more records where the task could not resume.
func (w *Writer) FlushIfFull(ctx context.Context) error {
	return w.box.FlushIfFull(ctx)
}

func (w *Writer) contextOf(route *connectapi.Route) []outbox.Header {
	if route == w.routes.heartbeats || route == w.routes.transactions || route == w.routes.messages {
		return nil
	}
	return w.context
}
