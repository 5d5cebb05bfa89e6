package control

import (
	"reflect"

	connectapi "github.com/penstockio/penstock/connect-api"
	"github.com/penstockio/penstock/connect-api/tablestream"
	"github.com/penstockio/penstock/internal/pipeline/load"
	"github.com/penstockio/penstock/internal/pipeline/streamformat"
)

// maxScopeLoads is how many loads may leave a table with the same need. The next one has all rows.
const maxScopeLoads = 3

// followNeed returns the scope that a table in need of a load should get, or nil for all rows. A new need is no sign that the
// last load has failed, so it gets no backoff.
func (t *tableState) followNeed(sink connectapi.TableStatus) *tablestream.Scope {
	p, _ := load.ProgressOf(sink.Loads, "")
	if p.Need == nil {
		return nil
	}

	if t.need != sink.Loads {
		t.need, t.loads, t.loadDelay, t.hasFailed = sink.Loads, 0, 0, false
	}
	if t.loads >= maxScopeLoads {
		return nil
	}
	return p.Need.Scope
}

// addScope plans a load of a scope. Targets with the same need share it.
func (p *plan) addScope(key Key, scope *tablestream.Scope, reason string) {
	for i, signal := range p.scoped {
		if signal.Topics[0] == key.Topic && reflect.DeepEqual(signal.Scope, scope) {
			p.scoped[i].Targets = append(signal.Targets, key.Target)
			return
		}
	}
	p.scoped = append(p.scoped, streamformat.Signal{
		Action:  streamformat.ActionLoad,
		Topics:  []string{key.Topic},
		Targets: []string{key.Target},
		Reason:  shortReason(reason),
		Scope:   scope,
	})
}
