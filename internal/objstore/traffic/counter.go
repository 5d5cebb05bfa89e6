package traffic

import (
	"context"
	"sync"
)

// Usage is a number of requests, with the bytes of their bodies.
type Usage struct {
	Writes  int64 // includes listings and copies, which have the price of a write
	Reads   int64
	Deletes int64 // most stores do not charge for these

	BytesWritten, BytesRead int64
}

// Plus returns the sum of two usages.
func (u Usage) Plus(other Usage) Usage {
	return Usage{
		Writes:       u.Writes + other.Writes,
		Reads:        u.Reads + other.Reads,
		Deletes:      u.Deletes + other.Deletes,
		BytesWritten: u.BytesWritten + other.BytesWritten,
		BytesRead:    u.BytesRead + other.BytesRead,
	}
}

// Since returns what has been added to an earlier usage.
func (u Usage) Since(earlier Usage) Usage {
	return Usage{
		Writes:       u.Writes - earlier.Writes,
		Reads:        u.Reads - earlier.Reads,
		Deletes:      u.Deletes - earlier.Deletes,
		BytesWritten: u.BytesWritten - earlier.BytesWritten,
		BytesRead:    u.BytesRead - earlier.BytesRead,
	}
}

// Counter sums usages up. The zero value is ready, and it is safe for concurrent use.
type Counter struct {
	mu    sync.Mutex
	usage Usage
}

// Usage returns the sum so far. It is zero for a nil counter.
func (c *Counter) Usage() Usage {
	if c == nil {
		return Usage{}
	}

	c.mu.Lock()
	defer c.mu.Unlock()
	return c.usage
}

// Add adds a usage to the counter, and to that of the context.
func (c *Counter) Add(ctx context.Context, u Usage) {
	c.add(u)
	if ofCaller, exists := ctx.Value(counterKey{}).(*Counter); exists {
		ofCaller.add(u)
	}
}

func (c *Counter) add(u Usage) {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.usage = c.usage.Plus(u)
}

type counterKey struct{}

// WithCounter returns a context whose requests are also added to a counter. That takes the place of one which ctx has.
func WithCounter(ctx context.Context, c *Counter) context.Context {
	return context.WithValue(ctx, counterKey{}, c)
}
