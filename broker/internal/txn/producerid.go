package txn

import (
	"context"
	"fmt"

	"github.com/penstockio/penstock/broker/commitlog"
	"github.com/penstockio/penstock/broker/internal/store"
)

// producerIDBlockSize is how many producer ids are reserved together in the log.
const producerIDBlockSize = 1000

// NewProducerID returns a producer id that nobody has had.
func (c *Coordinator) NewProducerID(ctx context.Context) (int64, error) {
	if err := c.producerIDLock.Lock(ctx); err != nil {
		return 0, fmt.Errorf("waiting for a producer id: %w", err)
	}
	defer c.producerIDLock.Unlock()

	c.mu.Lock()
	id, reservedUntil := c.nextProducerID, c.reservedUntil
	c.mu.Unlock()

	if id == reservedUntil {
		reservedUntil += producerIDBlockSize
		block := store.Entry{Kind: commitlog.KindProducer, Payload: encodeReservation(reservedUntil)}
		pending := c.store.Append(store.Durable, block)
		if err := pending.Wait(); err != nil {
			return 0, fmt.Errorf("reserving a block of producer ids: %w", err)
		}
	}

	c.mu.Lock()
	c.nextProducerID, c.reservedUntil = id+1, reservedUntil
	c.mu.Unlock()
	return id, nil
}
