package sink

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"sync"
	"time"

	"golang.org/x/sync/errgroup"

	"github.com/penstockio/penstock/connect-api/replica"
	"github.com/penstockio/penstock/internal/pipeline/follow"
	"github.com/penstockio/penstock/internal/pipeline/requests/tags"
	"github.com/penstockio/penstock/internal/pipeline/sink/tablestate"
	"github.com/penstockio/penstock/internal/pipeline/streamformat"
)

// A tag is made in two steps. First the task commits each table at the record with a moment, and the target notes the
// moment with that version. No table waits for another. When all have passed the moment, the worker names those
// versions in a session. If the task named them itself, a table that is behind could get a tag long after the worker
// has given it up.

func isStreaming(s *tablestate.State) bool { return s.Phase() == follow.Streaming && s.Live != nil }

// commitMoment commits the table if a record has a moment. It commits an unchanged table too. A tag expires by the age of its
// version, so a tag of an old version could expire at once.
func (w *tableWriter) commitMoment(ctx context.Context, r *streamformat.Record) error {
	if w.target.Tagger == nil || r.Moment == "" {
		return nil
	}
	if !isStreaming(&w.table.state) || streamformat.NamesTarget(r.LoadsFor, w.cfg.TargetName) {
		return nil
	}

	w.table.moment = r.Moment
	defer func() { w.table.moment = "" }()
	return w.flush(ctx)
}

// tagSession serves the requests of package tags.
type tagSession struct {
	*setup
	catalog *catalog
}

func (s *scanSession) handleTags() {
	if s.target.Tagger != nil {
		session := tagSession{setup: s.setup, catalog: s.catalog}
		tags.Find.Handle(s.router, session.find)
		tags.Set.Handle(s.router, session.set)
		tags.Remove.Handle(s.router, session.remove)
	}
}

func (s tagSession) find(ctx context.Context, r tags.Request) (tags.Tables, error) {
	names, _, err := s.namesOf(ctx, r.Tables)
	if err != nil {
		return tags.Tables{}, err
	}

	return s.filter(names, func(name replica.Name) (bool, error) {
		moments, err := s.target.Tagger.Tags(ctx, name)
		_, hasTag := moments[r.Tag]
		return hasTag, err
	})
}

func (s tagSession) set(ctx context.Context, r tags.Request) (tags.Tables, error) {
	names, missing, err := s.namesOf(ctx, r.Tables)
	if err != nil || len(missing) > 0 {
		return tags.Tables{Names: missing}, err
	}

	tag := replica.Tag{Name: r.Tag, Moment: r.Moment, Keep: time.Duration(r.KeepMillis) * time.Millisecond}
	result, err := s.filter(names, func(name replica.Name) (lacksVersion bool, err error) {
		if err = s.target.Tagger.SetTag(ctx, name, tag); errors.Is(err, replica.ErrNoVersion) {
			return true, nil
		}
		return false, err
	})

	if err == nil && len(names) > 0 {
		result.Warning, err = s.target.Tagger.TagWarning(ctx, names[0])
	}
	return result, err
}

func (s tagSession) remove(ctx context.Context, r tags.Request) (tags.Tables, error) {
	var names []replica.Name
	for _, table := range r.Tables {
		found, err := s.catalog.findWithArchives(ctx, table.Topic, table.Name)
		if err != nil {
			return tags.Tables{}, err
		}
		for _, t := range found {
			names = append(names, t.name)
		}
	}

	return s.filter(names, func(name replica.Name) (bool, error) {
		moments, err := s.target.Tagger.Tags(ctx, name)
		if moment, hasTag := moments[r.Tag]; !hasTag || r.Moment != "" && moment != r.Moment {
			return false, err
		}
		return true, s.target.Tagger.RemoveTag(ctx, name, r.Tag)
	})
}

// namesOf returns the names of some tables in the target, and the source's names of those that it lacks.
func (s tagSession) namesOf(ctx context.Context, tables []tags.Table) (names []replica.Name, missing []string, _ error) {
	for _, table := range tables {
		switch t, err := s.catalog.findOurs(ctx, table.Topic, table.Name); {
		case err != nil:
			return nil, nil, err
		case t == nil:
			missing = append(missing, table.Name.String())
		default:
			names = append(names, t.name)
		}
	}
	return names, missing, nil
}

// filter calls a function for several tables at once, and returns those for which it reports true.
func (s tagSession) filter(names []replica.Name, do func(replica.Name) (bool, error)) (result tags.Tables, _ error) {
	var mu sync.Mutex
	var group errgroup.Group
	group.SetLimit(max(s.traits.Concurrency, 1))
	for _, name := range names {
		group.Go(func() error {
			isListed, err := do(name)
			if err != nil {
				return fmt.Errorf("table %s: %w", name, err)
			}

			mu.Lock()
			defer mu.Unlock()
			if isListed {
				result.Names = append(result.Names, name.String())
			}
			return nil
		})
	}

	err := group.Wait()
	slices.Sort(result.Names)
	return result, err
}
