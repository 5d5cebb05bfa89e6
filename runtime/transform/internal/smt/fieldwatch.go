package smt

import (
	"fmt"
	"maps"
	"slices"
	"strings"
	"sync"
	"sync/atomic"

	connectapi "github.com/penstockio/penstock/connect-api"
	"github.com/penstockio/penstock/runtime/budget"
)

// fieldWatch notices that the fields which a transform names are not there. Kafka's transforms accept that in silence, so a
// mask with a wrong name sends what it should hide.
//
// One transform often gets the records of many tables. So a field counts as missing only if no record has had it, or if
// the records of a schema's name had it and no longer do.
type fieldWatch struct {
	key     string // that lists the fields
	names   []string
	account *budget.Account

	hasSeenAll atomic.Bool

	mu         sync.Mutex
	hasRecords bool
	seen       map[string]bool
	had        map[fieldOfSchema]bool // false: it has been lost since
}

type fieldOfSchema struct{ schema, field string }

const (
	maxWatchedFields = 10_000
	watchedFieldSize = 64 // bytes, without the name of the schema
)

// Watch makes the editor warn if some of the fields that a key lists are missing.
func (e *Editor) Watch(key string, names []string) *Editor {
	if len(names) > 0 {
		e.watch = &fieldWatch{key: key, names: names, account: e.account, seen: map[string]bool{}, had: map[fieldOfSchema]bool{}}
	}
	return e
}

func (w *fieldWatch) seeStruct(s *connectapi.Schema) {
	if w == nil || s.Type() != connectapi.TypeStruct {
		return
	}
	w.mu.Lock()
	defer w.mu.Unlock()

	w.hasRecords = true
	for _, name := range w.names {
		isThere := slices.ContainsFunc(s.Fields(), func(f connectapi.Field) bool { return f.Name == name })
		w.seen[name] = w.seen[name] || isThere

		key := fieldOfSchema{s.Name(), name}
		if _, isKnown := w.had[key]; isKnown || isThere && s.Name() != "" && len(w.had) < maxWatchedFields {
			if !isKnown {
				w.account.Add(budget.Tasks, watchedFieldSize+len(key.schema))
			}
			w.had[key] = isThere
		}
	}
}

func (w *fieldWatch) seeObject(o Object) {
	if w == nil || w.hasSeenAll.Load() {
		return
	}
	w.mu.Lock()
	defer w.mu.Unlock()

	w.hasRecords = true
	hasSeenAll := true
	for _, name := range w.names {
		if _, isThere := o.Lookup(name); isThere {
			w.seen[name] = true
		}
		hasSeenAll = hasSeenAll && w.seen[name]
	}
	w.hasSeenAll.Store(hasSeenAll)
}

// Warning says which of the watched fields are missing, and is "" if none is. It is safe for concurrent use.
func (e *Editor) Warning() string {
	w := e.watch
	if w == nil {
		return ""
	}
	w.mu.Lock()
	defer w.mu.Unlock()

	unseen := slices.DeleteFunc(slices.Clone(w.names), func(name string) bool { return w.seen[name] })
	if w.hasRecords && len(unseen) > 0 {
		return fmt.Sprintf("%s has had no effect on %s: no record so far has had such a field at its top. Nested fields are "+
			"not looked at, so a change event needs ExtractNewRecordState first", w.key, strings.Join(unseen, ", "))
	}

	lost := slices.DeleteFunc(slices.Collect(maps.Keys(w.had)), func(f fieldOfSchema) bool { return w.had[f] })
	if len(lost) == 0 {
		return ""
	}
	first := slices.MinFunc(lost, func(a, b fieldOfSchema) int { return strings.Compare(a.schema+a.field, b.schema+b.field) })
	return fmt.Sprintf("%s names %s, which the records of %s no longer have. If it was renamed, add its new name",
		w.key, first.field, first.schema)
}
