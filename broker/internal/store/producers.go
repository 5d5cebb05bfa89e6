package store

import (
	"errors"
	"fmt"

	"github.com/penstockio/penstock/broker/internal/index"
	"github.com/penstockio/penstock/broker/internal/queue"
)

// producerKey names an idempotent producer in a queue.
type producerKey struct {
	queue queue.ID
	id    int64
}

// producerChange is the state of a producer right after one of its batches, as the index must have it at that log
// position.
type producerChange struct {
	position int64 // of the batch's frame
	key      producerKey
	state    queue.Producer
}

// producerCache holds the newest states of idempotent producers, which may be ahead of the index. Those that
// are not in it are in the index.
type producerCache struct {
	index  *index.DB
	limit  int
	states map[producerKey]*cachedProducer
}

type cachedProducer struct {
	queue.Producer
	position int64 // of its last change: when that is applied, the index has the state, too
}

// get returns the state of a producer. One that is not known accepts any sequence.
func (c *producerCache) get(k producerKey) (*cachedProducer, error) {
	if state := c.states[k]; state != nil {
		return state, nil
	}

	value, err := c.index.Get(index.ProducerKey(uint32(k.queue), k.id))
	if errors.Is(err, index.ErrNotFound) {
		return &cachedProducer{}, nil
	}
	if err != nil {
		return nil, fmt.Errorf("reading the state of producer %d in queue %d: %w", k.id, k.queue, err)
	}
	state, err := queue.DecodeProducer(value)
	if err != nil {
		return nil, fmt.Errorf("reading the state of producer %d in queue %d: %w", k.id, k.queue, err)
	}
	return &cachedProducer{Producer: state}, nil
}

// put keeps a state that changed with the frame at a log position. applied is the position up to which the
// index holds everything.
func (c *producerCache) put(k producerKey, state *cachedProducer, position, applied int64) {
	state.position = position
	if _, ok := c.states[k]; !ok {
		c.makeRoom(applied)
	}
	c.states[k] = state
}

// makeRoom drops some of the states that the index has, too. The order of the map makes the choice random.
func (c *producerCache) makeRoom(applied int64) {
	if len(c.states) < c.limit {
		return
	}
	enough := c.limit - c.limit/16
	for k, state := range c.states {
		if state.position < applied {
			delete(c.states, k)
		}
		if len(c.states) < enough {
			return
		}
	}
}
