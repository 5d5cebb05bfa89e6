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

// tally adds up what the groups have of something. It is safe for concurrent use.
type tally struct {
	mu     sync.Mutex
	total  int64
	byUser map[string]int64
}

// add changes what a user's groups have. It returns the new amount, and that of all groups.
func (m *tally) add(user string, n int64) (ofUser, total int64) {
	m.mu.Lock()
	defer m.mu.Unlock()

	if n == 0 {
		return m.byUser[user], m.total
	}
	if m.byUser == nil {
		m.byUser = map[string]int64{}
	}
	m.total += n
	if m.byUser[user] += n; m.byUser[user] == 0 {
		delete(m.byUser, user)
	}
	return m.byUser[user], m.total
}

// giveTo makes an amount count for a user that has counted for nobody.
func (m *tally) giveTo(user string, n int64) {
	m.add("", -n)
	m.add(user, n)
}

// fullGroupsOfUser is how many times the delayed messages and the dead letters of one group a user may have in all.
const fullGroupsOfUser = 4

// room returns how many more delayed messages or dead letters the group may have. It has so many now.
func (g *group) room(all *tally, has, limit int64) int64 {
	if g.owner == "" {
		return limit - has
	}
	ofUser, _ := all.add(g.owner, 0)
	return min(limit-has, fullGroupsOfUser*limit-ofUser)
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
		g.coordinator.memory.giveTo(user, g.memory)
		g.coordinator.delayed.giveTo(user, g.delayed)
		g.coordinator.deadLetters.giveTo(user, g.deadLetters)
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
