package control

import (
	"slices"
	"time"

	connectapi "github.com/penstockio/penstock/connect-api"
	"github.com/penstockio/penstock/internal/pipeline/streamformat"
)

// What makes one target need a load, such as an edited rule or a dropped partition, usually makes the others need it too. But each
// sink finds that out at its own pace, and the source would read the table once for each. So a load waits until the other targets
// have reached the same barrier, which shows whether they need it.

// maxSharingWait returns how long a load waits for other targets that run, but are behind. A single run ends only with its last
// target, so it can wait longer. But with whole transactions, a target may be behind because it waits for another load itself.
func (f Flow) maxSharingWait() time.Duration {
	if f.RunsOnce && !slices.ContainsFunc(f.Targets, func(target Side) bool { return target.IsTransactional }) {
		return 2 * time.Minute
	}
	return 20 * time.Second
}

// hasUndecidedTarget reports whether a target may be about to get a load of a table, and is not ready for that yet. The barrier is
// the one at which another target has found that it needs the load. A target that is down or paused is not waited for.
func (s State) hasUndecidedTarget(f Flow, source connectapi.TableStatus, barrier int64) bool {
	return slices.ContainsFunc(f.Targets, func(target Side) bool {
		sink, isReported := target.Tables[source.Topic]
		if isHalted(sink) || target.IsUnreachable || target.IsPaused || streamformat.NamesTarget(source.LoadsFor, target.Name) {
			return false
		}

		if !isReported { // the targets of a pipeline do not start at the same moment
			return target.Failure == "" && f.Keeps(target, source)
		}
		if !target.IsRunning {
			return false
		}

		if !sink.NeedsLoad {
			return sink.Barrier < barrier
		}
		awaited := s.tables[Key{target.Name, source.Topic}].awaited
		return awaited == 0 || sink.Barrier < awaited
	})
}
