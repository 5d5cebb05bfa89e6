package sharegroup

import (
	"errors"
	"fmt"
	"sync"
	"unsafe"

	"github.com/twmb/franz-go/pkg/kerr"
)

// A group counts for the first user who uses it after the broker's start. One user's groups may take half of
// Config.MaxMemory, and those of all users seven eighths. The rest is for super users. Only growth is refused.

// The memory that each thing takes, besides its strings.
const (
	groupCost            = 512
	settingCost          = 256
	memberCost           = 512
	subscriptionCost     = 64
	sessionCost          = 1024
	sessionPartitionCost = 96
	partitionCost        = 512
	runCost              = 2 * int64(unsafe.Sizeof(run{})) // lists grow by doubling
)

// ErrLimit is wrapped by errors about limits of share groups.
var ErrLimit = errors.New("a limit of share groups is reached")

func groupMemory(id string) int64 { return groupCost + int64(len(id)) }

func settingsMemory(own map[string]string) (n int64) {
	for _, value := range own {
		n += settingCost + 5*int64(len(value)) // a list of durations is larger when it is parsed
	}
	return n
}

// memoryUse has how many bytes the groups take. It is safe for concurrent use.
type memoryUse struct {
	mu     sync.Mutex
	total  int64
	byUser map[string]int64
}

// add changes what a user's groups take. It returns the new amount, and that of all groups.
func (m *memoryUse) add(user string, n int64) (ofUser, total int64) {
	m.mu.Lock()
	defer m.mu.Unlock()

	m.total += n
	if m.byUser[user] += n; m.byUser[user] == 0 {
		delete(m.byUser, user)
	}
	return m.byUser[user], m.total
}

// countMemory notes that the group takes more memory, or less.
func (g *group) countMemory(n int64) {
	if n != 0 {
		g.memory += n
		g.coordinator.memory.add(g.owner, n)
	}
}

// claim makes the group count for a user, unless it counts for one already.
func (g *group) claim(user string) {
	if g.owner == "" && user != "" {
		g.coordinator.memory.add("", -g.memory)
		g.coordinator.memory.add(user, g.memory)
		g.owner = user
	}
}

// checkMemory returns an error if the group can't take that many bytes more.
func (g *group) checkMemory(added int64) error {
	limit := g.coordinator.cfg.MaxMemory
	if added <= 0 {
		return nil
	}

	var problem string
	switch ofUser, total := g.coordinator.memory.add(g.owner, 0); {
	case total+added > limit:
		problem = "all share groups would take more than"
	case g.owner != "" && total+added > limit-limit/8:
		problem = "only super users may take the last eighth of"
	case g.owner != "" && ofUser+added > limit/2:
		problem = "the share groups of user " + g.owner + " would take more than half of"
	default:
		return nil
	}
	return fmt.Errorf("%w: group %q can't grow, since %s group.share.memory.max.bytes=%d: %w",
		ErrLimit, g.id, problem, limit, kerr.GroupMaxSizeReached)
}

// takeMemory is checkMemory and countMemory.
func (g *group) takeMemory(n int64) error {
	if err := g.checkMemory(n); err != nil {
		return err
	}
	g.countMemory(n)
	return nil
}
