package pipeline

import (
	"cmp"
	"reflect"
	"slices"
	"time"

	connectapi "github.com/penstockio/penstock/connect-api"
	"github.com/penstockio/penstock/connect-api/tablestream"
	"github.com/penstockio/penstock/internal/pipeline/load"
)

const (
	// maxScopeLoads is how many loads may leave a table with the same need. The next one has all rows.
	maxScopeLoads = 3

	// maxSharingWait is how long the load of a scope waits for other targets, so that the source reads it only once.
	maxSharingWait = 20 * time.Second
)

// followNeed returns the scope that a table in need of a load should get, or nil for all rows. A new need is no sign that the
// last load has failed, so it gets no backoff.
func (t *tableState) followNeed(sink connectapi.TableStatus, now time.Time) *tablestream.Scope {
	p, _ := load.ProgressOf(sink.Loads, "")
	if p.Need == nil {
		return nil
	}

	if t.need != sink.Loads {
		t.need, t.needSince, t.loads, t.loadDelay, t.hasFailed = sink.Loads, cmp.Or(t.needSince, now), 0, 0, false
	}
	if t.loads >= maxScopeLoads {
		return nil
	}
	return p.Need.Scope
}

// hasUndecidedTarget reports whether a target may be about to get a load of a table, and is not ready for that yet.
func (s State) hasUndecidedTarget(f Flow, source connectapi.TableStatus) bool {
	return slices.ContainsFunc(f.Targets, func(target Side) bool {
		sink, isReported := target.Tables[source.Topic]
		if isHalted(sink) || tablestream.NamesTarget(source.LoadsFor, target.Name) {
			return false
		}

		if !isReported { // the targets of a pipeline do not start at the same moment
			return target.Failure == "" && !target.IsUnreachable && f.Keeps(target, source)
		}
		if !target.IsRunning {
			return false
		}

		if !sink.NeedsLoad {
			return sink.Barrier < s.Barrier
		}
		awaited := s.tables[Key{target.Name, source.Topic}].awaited
		return awaited == 0 || sink.Barrier < awaited
	})
}

// addScope plans a load of a scope. Targets with the same need share it.
func (p *plan) addScope(key Key, scope *tablestream.Scope, reason string) {
	for i, signal := range p.scoped {
		if signal.Topics[0] == key.Topic && reflect.DeepEqual(signal.Scope, scope) {
			p.scoped[i].Targets = append(signal.Targets, key.Target)
			return
		}
	}
	p.scoped = append(p.scoped, tablestream.Signal{
		Action:  tablestream.ActionLoad,
		Topics:  []string{key.Topic},
		Targets: []string{key.Target},
		Reason:  shortReason(reason),
		Scope:   scope,
	})
}
