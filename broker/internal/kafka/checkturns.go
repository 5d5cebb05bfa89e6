package kafka

import (
	"cmp"
	"runtime"
	"sync"

	"github.com/penstockio/penstock/broker/batch"
)

// userTurns limits how many requests of one user do something at a time. It is safe for concurrent use.
type userTurns struct {
	size int // how many turns a user has; 0: one for each CPU

	mu     sync.Mutex
	byUser map[string]chan struct{}
}

func (c *userTurns) of(user string) chan struct{} {
	const maxUsers = 10_000 // tokens can name any number

	c.mu.Lock()
	defer c.mu.Unlock()
	if c.byUser[user] == nil {
		if c.byUser == nil || len(c.byUser) >= maxUsers {
			c.byUser = map[string]chan struct{}{}
		}
		c.byUser[user] = make(chan struct{}, cmp.Or(c.size, runtime.GOMAXPROCS(0)))
	}
	return c.byUser[user]
}

// check is batch.Check in a user's turn. Decompressions wait in one queue for their memory, so without turns one user with
// many connections could make all others wait for seconds.
func (c *userTurns) check(user string, records []byte, rules batch.Rules) (batch.Batch, error) {
	turns := c.of(user)
	turns <- struct{}{}
	defer func() { <-turns }()
	return batch.Check(records, rules)
}
