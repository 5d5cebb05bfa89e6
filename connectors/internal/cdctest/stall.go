package cdctest

import (
	"context"
	"sync"
)

// stall holds up a task as a worker does whose disk is full.
type stall struct {
	records      int // after which it begins
	begun, ended chan struct{}
}

// StallAfter makes the connector take no more batches once it has so many records. It returns a channel that is closed
// then, and the function that ends the stall.
func (c *Connector) StallAfter(records int) (begun <-chan struct{}, end func()) {
	s := &stall{records: records, begun: make(chan struct{}), ended: make(chan struct{})}
	c.update(func() { c.stall = s })
	return s.begun, sync.OnceFunc(func() { close(s.ended) })
}

func (c *Connector) awaitEndOfStall(ctx context.Context) {
	var due *stall
	c.mu.Lock()
	if c.stall != nil && len(c.records) >= c.stall.records {
		due, c.stall = c.stall, nil
	}
	c.mu.Unlock()
	if due == nil {
		return
	}

	close(due.begun)
	select {
	case <-due.ended:
	case <-ctx.Done():
	}
}
