package worker

import (
	"context"
	"encoding/json"
	"fmt"

	"github.com/penstockio/penstock/internal/wait"
	"github.com/penstockio/penstock/worker/topics"
)

// lastSchemaID is the schema registry's LastIDStore. It keeps the id in the offset topic, as the source offset of a
// connector that does not exist. Workers of Kafka Connect that take the topic over ignore that.
type lastSchemaID struct {
	connector string

	opened  chan struct{} // closed when offsets is set
	offsets *topics.Offsets

	raising wait.Mutex
	known   int // the stored id is at least this one; guarded by raising
}

// lastSchemaIDOffset is the value of the record.
type lastSchemaIDOffset struct {
	LastID int32 `json:"last_id"`
}

func newLastSchemaID(schemaTopic string) *lastSchemaID {
	return &lastSchemaID{
		connector: "__penstock-schema-registry-" + schemaTopic,
		opened:    make(chan struct{}),
		raising:   wait.NewMutex(),
	}
}

// open is called once, when the offset topic was read. Load and Raise wait for it.
func (l *lastSchemaID) open(offsets *topics.Offsets) {
	l.offsets = offsets
	close(l.opened)
}

// Load returns the stored id, or 0 if there is none.
func (l *lastSchemaID) Load(ctx context.Context) (int, error) {
	select {
	case <-l.opened:
	case <-ctx.Done():
		return 0, fmt.Errorf("waiting for the worker to start: %w", ctx.Err())
	}

	stored, err := l.offsets.Committed(ctx, l.connector)
	if err != nil || len(stored) == 0 {
		return 0, err
	}
	var offset lastSchemaIDOffset
	if err := json.Unmarshal(stored[0].Offset, &offset); err != nil {
		return 0, fmt.Errorf("reading the offset of %s: %w", l.connector, err)
	}
	return int(offset.LastID), nil
}

// Raise stores an id unless a higher one is stored. If two workers do that at the same moment, the lower id can win
// until the next call.
func (l *lastSchemaID) Raise(ctx context.Context, id int) error {
	if err := l.raising.Lock(ctx); err != nil {
		return err
	}
	defer l.raising.Unlock()
	if id <= l.known {
		return nil
	}

	stored, err := l.Load(ctx)
	if err != nil {
		return err
	}
	if id > stored {
		offset := topics.SourceOffset{Partition: []byte(`{}`), Offset: fmt.Appendf(nil, `{"last_id":%d}`, id)}
		if err := l.offsets.Write(ctx, l.connector, offset); err != nil {
			return err
		}
	}
	l.known = max(id, stored)
	return nil
}
