package eventbus

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"sync"
	"sync/atomic"

	"github.com/prometheus/client_golang/prometheus"

	"github.com/penstockio/penstock/internal/errs"
	"github.com/penstockio/penstock/internal/eventbus/pattern"
	"github.com/penstockio/penstock/internal/wait"
	"github.com/penstockio/penstock/rest/api"
)

// bus is what the config topic says about a bus. After compaction, its rules may come before its own record.
type bus struct {
	name    string
	record  atomic.Pointer[busRecord] // nil: it does not exist
	changed wait.Signal               // for its runner

	mu      sync.RWMutex
	rules   map[string]*rule
	matcher pattern.Matcher[*rule]
	queued  map[string]*target // the webhooks and sinks, by their queues
	replays map[string]*replayRecord

	unreadable []string // names of rules

	publisher publisher
	types     typeCache
}

// Apply takes a record of the config topic into the catalog. The key is without its prefix. One goroutine calls it.
func (s *Service) Apply(key string, value []byte) {
	name, _, _ := strings.Cut(key, "/")
	b, _ := s.lookUp(name)
	if b == nil {
		b = &bus{name: name, changed: wait.NewSignal()}
		b.rules, b.queued, b.replays = map[string]*rule{}, map[string]*target{}, map[string]*replayRecord{}
		s.mu.Lock()
		s.buses[name] = b
		s.mu.Unlock()
	}

	var err error
	if rule, isRule := strings.CutPrefix(key[len(name):], ruleKeyPart); isRule {
		err = b.applyRule(strings.Clone(rule), value)
	} else if replay, isReplay := strings.CutPrefix(key[len(name):], replayKeyPart); isReplay {
		err = b.applyReplay(replay, value)
	} else if key == name {
		err = s.applyBus(b, value)
	}
	if err != nil {
		s.cfg.Log.Error("a record of an event bus can't be used", "key", key, "error", err)
	}

	b.changed.Set()
	if b.record.Load() == nil && len(b.rules)+len(b.replays) == 0 {
		s.mu.Lock()
		delete(s.buses, name)
		s.mu.Unlock()
	}
}

func (s *Service) applyBus(b *bus, value []byte) (err error) {
	var record *busRecord
	if value != nil {
		record = &busRecord{}
		if err = decodeRecord(value, record, &record.header); err != nil {
			record = &busRecord{Bus: api.Bus{Name: b.name}, problem: err}
		}
		record.secrets = map[string]*secretCache{}
		for name := range record.Bus.Webhooks {
			record.secrets[name] = &secretCache{}
		}
	}

	b.record.Store(record)

	if record == nil {
		b.publisher.close()
		s.steps.DeletePartialMatch(prometheus.Labels{"bus": b.name})
	}

	s.assignment.Lock()
	defer s.assignment.Unlock()
	s.updateRunners()
	return err
}

// applyRule replaces a rule in one step (I3). One that can't be read stays, and holds up the router: otherwise its events
// would be lost.
func (b *bus) applyRule(name string, value []byte) error {
	var added *rule
	var parsed *pattern.Pattern
	var err error
	if value != nil {
		var record ruleRecord
		if err = decodeRecord(value, &record, &record.header); err == nil {
			added, parsed, err = compileRule(record)
		}
		if err != nil {
			added = &rule{}
		}
		added.name = name
	}

	b.mu.Lock()
	defer b.mu.Unlock()
	b.removeRule(name)
	if added == nil {
		return nil
	}

	b.rules[name] = added
	if err != nil {
		b.unreadable = append(b.unreadable, name)
		return err
	}
	if !added.isDisabled {
		added.entry = b.matcher.Add(parsed, added)
	}
	for _, t := range added.targets {
		if t.queue != "" {
			b.queued[t.queue] = t
		}
	}
	return nil
}

func (b *bus) removeRule(name string) {
	old := b.rules[name]
	if old == nil {
		return
	}

	delete(b.rules, name)
	b.unreadable = slices.DeleteFunc(b.unreadable, func(other string) bool { return other == name })
	if old.entry != nil {
		b.matcher.Remove(old.entry)
	}
	for _, t := range old.targets {
		delete(b.queued, t.queue)
	}
}

func (b *bus) applyReplay(name string, value []byte) error {
	b.mu.Lock()
	defer b.mu.Unlock()

	delete(b.replays, name)
	if value == nil {
		return nil
	}
	record := &replayRecord{}
	if err := decodeRecord(value, record, &record.header); err != nil {
		return err
	}
	b.replays[name] = record
	return nil
}

// problem returns why events can't be routed with what this worker has read.
func (b *bus) problem() error {
	b.mu.RLock()
	defer b.mu.RUnlock()

	if len(b.unreadable) > 0 {
		return fmt.Errorf("rule %s can't be read: upgrade this worker, or store or delete the rule", b.unreadable[0])
	}
	if record := b.record.Load(); record != nil {
		return record.problem
	}
	return nil
}

func (b *bus) rule(name string) *rule {
	b.mu.RLock()
	defer b.mu.RUnlock()
	return b.rules[name]
}

// targetOf returns the target that has a queue, or nil if it was removed.
func (b *bus) targetOf(queue string) *target {
	b.mu.RLock()
	defer b.mu.RUnlock()
	return b.queued[queue]
}

func (b *bus) match(event []byte, search *pattern.Search[*rule]) []pattern.Result[*rule] {
	b.mu.RLock()
	defer b.mu.RUnlock()
	return b.matcher.Match(event, search)
}

// lookUp returns a bus as this worker knows it. The record is nil if there is none.
func (s *Service) lookUp(name string) (*bus, *busRecord) {
	s.mu.RLock()
	defer s.mu.RUnlock()

	if b := s.buses[name]; b != nil {
		return b, b.record.Load()
	}
	return nil, nil
}

// find returns a bus with all that was stored before the call.
func (s *Service) find(ctx context.Context, name string) (*bus, *busRecord, error) {
	if err := s.host.CatchUp(ctx); err != nil {
		return nil, nil, err
	}
	b, record := s.lookUp(name)
	if record == nil {
		return nil, nil, NotFound(name)
	}
	return b, record, nil
}

// NotFound returns the error for a bus that does not exist, or that the caller may not see.
func NotFound(bus string) error { return errs.Errorf(errs.NotFound, "Bus %.100s not found", bus) }
