package sink

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/penstockio/penstock/connect-api/replica"
	"github.com/penstockio/penstock/connect-api/tablescan"
	"github.com/penstockio/penstock/internal/pipeline/dbobjects"
	"github.com/penstockio/penstock/internal/pipeline/requests"
	"github.com/penstockio/penstock/internal/pipeline/requests/cutovers"
	"github.com/penstockio/penstock/internal/pipeline/streamformat"
)

// ownTables are all tables that belong to the sink.
type ownTables struct {
	replica.OwnTables
	absent []*replica.Table // tables that have a state, but do not exist or were never written
}

// handleObjects is the [dbobjects.Handler].
func (s *scanSession) handleObjects(ctx context.Context, r dbobjects.Request) (dbobjects.Response, error) {
	finisher := s.target.CutoverTarget
	keeper := s.target.ObjectKeeper
	if finisher == nil || keeper == nil {
		return dbobjects.Response{}, errors.New("only a SQL database has views, routines and triggers")
	}
	return keeper.HandleObjects(ctx, r, func() (replica.OwnTables, error) {
		own, err := s.listOwn(ctx, finisher)
		return own.OwnTables, err
	})
}

// openCutover returns what each request of a cutover works with.
func (s *scanSession) openCutover(ctx context.Context) (_ replica.CutoverTarget, own ownTables, err error) {
	// A copy from several servers hands over the merged tables, and not each server's part. So it needs a session that sees
	// whole tables.
	if s.shared != nil {
		cfg := s.cfg
		cfg.Servers = nil
		s = newParts(cfg, s.wholeTables()).newSession()
	}

	finisher := s.target.CutoverTarget
	if finisher == nil || s.cfg.Mode != replica.Mirror {
		return nil, own, fmt.Errorf("%w: only a mirror in a SQL database can be cut over", tablescan.ErrUnsupported)
	}
	own, err = s.listOwn(ctx, finisher)
	return finisher, own, err
}

func (s *scanSession) validate(ctx context.Context, _ requests.None) (result cutovers.Gaps, _ error) {
	finisher, own, err := s.openCutover(ctx)
	if err == nil {
		result.Gaps, err = finisher.Validate(ctx, own.Current)
	}
	return result, err
}

func (s *scanSession) setSequences(ctx context.Context, r cutovers.Sequences) (none requests.None, _ error) {
	finisher, own, err := s.openCutover(ctx)
	if err != nil {
		return none, err
	}
	own.findSources(r.Sequences)
	return none, finisher.SetSequences(ctx, own.Current, r.Sequences)
}

func (s *scanSession) addDeferred(ctx context.Context, _ requests.None) (result cutovers.Gaps, _ error) {
	finisher, own, err := s.openCutover(ctx)
	if err != nil {
		return result, err
	}
	if result.Gaps, err = finisher.AddDeferred(ctx, own.Current); err != nil {
		return result, err
	}

	refused, err := finisher.Tidy(ctx, own.OwnTables)
	result.Gaps = append(result.Gaps, refused...)
	return result, err
}

func (s *scanSession) handOver(ctx context.Context, _ requests.None) (none requests.None, _ error) {
	finisher, own, err := s.openCutover(ctx)
	if err != nil {
		return none, err
	}
	return none, finisher.HandOver(ctx, slices.Concat(own.Current, own.Dropped, own.absent))
}

func (s *scanSession) listOwn(ctx context.Context, finisher replica.CutoverTarget) (ownTables, error) {
	var own ownTables
	own.Topics = map[replica.Name]string{}
	names, err := finisher.ListTables(ctx)
	if err != nil {
		return own, err
	}

	found, err := s.catalog.calls.inspectAll(ctx, names)
	if err != nil {
		return own, fmt.Errorf("reading the states of the tables: %w", err)
	}

	for i, name := range names {
		t, err := s.catalog.tableOf(name, found[i])
		switch {
		case err != nil:
			return own, fmt.Errorf("table %s: %w", name, err)
		case t.state.Owner != s.cfg.Owner:
		case !t.exists || t.state.Live == nil:
			own.absent = append(own.absent, &replica.Table{Name: name})
		default:
			l, err := t.newEncoder(name, t.state.Live, false)
			if err != nil {
				return own, err
			}
			if own.Topics[name] = t.state.Topic; t.state.IsDropped {
				own.Dropped = append(own.Dropped, l.Table)
			} else {
				own.Current = append(own.Current, l.Table)
			}
		}
	}
	return own, nil
}

// findSources sets the source's name in each table that has one of some sequences. A table's state does not have that name, so
// tables and sequences are matched by their topics.
func (own ownTables) findSources(sequences []tablescan.Sequence) {
	if len(own.Current) == 0 {
		return
	}

	prefix, _, _ := strings.Cut(own.Topics[own.Current[0].Name], ".table.")
	byTopic := map[string]replica.Name{}
	for _, sequence := range sequences {
		byTopic[streamformat.TopicOf(prefix, sequence.Table)] = sequence.Table
	}
	for _, t := range own.Current {
		t.Source = byTopic[own.Topics[t.Name]]
	}
}
