package group

import (
	"fmt"
	"sync"
)

// A group counts for the first user who joins it or commits to it after the broker's start. One user's groups may take half of
// Config.MaxMemory, and those of all users seven eighths. The rest is for super users, and so for the workers.
// What a worker does for a connector counts for the connector's owner.

// userShares has how many bytes the groups of each user take. It is safe for concurrent use.
type userShares struct {
	mu     sync.Mutex
	byUser map[string]int64
}

// add changes what a user's groups take, and returns the new amount.
func (s *userShares) add(user string, n int64) int64 {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.byUser == nil {
		s.byUser = map[string]int64{}
	}

	total := s.byUser[user] + n
	if s.byUser[user] = total; total == 0 {
		delete(s.byUser, user)
	}
	return total
}

// claim makes the group count for a user, unless it counts for one already.
func (g *group) claim(user string) {
	if g.owner == "" && user != "" {
		g.owner = user
		g.coordinator.shares.add(user, g.memory())
	}
}

// countMemory changes the memory of all groups, and that of a group's owner.
func (c *Coordinator) countMemory(g *group, n int64) {
	c.usedMemory.Add(n)
	if g.owner != "" {
		c.shares.add(g.owner, n)
	}
}

// checkMemory returns an error that wraps kafkaErr if the group can't take that many bytes more.
func (g *group) checkMemory(added int64, kafkaErr error) error {
	c := g.coordinator
	limit, used := c.cfg.MaxMemory, c.usedMemory.Load()

	switch {
	case limit <= 0:
	case used+added > limit:
		return fmt.Errorf("%w: all groups take %d bytes and would take %d more, above group.memory.max.bytes=%d: %w",
			ErrLimit, used, added, limit, kafkaErr)
	case g.owner == "":
	case used+added > c.memoryOfUsers():
		return fmt.Errorf("%w: all groups take %d bytes, and the rest of group.memory.max.bytes=%d is kept for super users: %w",
			ErrLimit, used, limit, kafkaErr)
	case c.shares.add(g.owner, 0)+added > limit/2:
		return fmt.Errorf("%w: the groups of user %s would take more than half of group.memory.max.bytes=%d: %w",
			ErrLimit, g.owner, limit, kafkaErr)
	}
	return nil
}

func (c *Coordinator) memoryOfUsers() int64 { return c.cfg.MaxMemory - c.cfg.MaxMemory/8 }

// IsNearlyFull reports whether groups take so much memory that new ones may soon be refused.
func (c *Coordinator) IsNearlyFull() bool {
	return c.cfg.MaxMemory > 0 && c.usedMemory.Load() > c.cfg.MaxMemory-c.cfg.MaxMemory/5
}
