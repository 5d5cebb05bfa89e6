package sink

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/penstockio/penstock/internal/pipeline/namestyle"
	"github.com/penstockio/penstock/internal/pipeline/requests"
	"github.com/penstockio/penstock/internal/pipeline/requests/erasures"
	"github.com/penstockio/penstock/internal/pipeline/sink/erasure"
)

func (s *scanSession) handleErasures() {
	erasures.Survey.Handle(s.router, s.surveyKeys)
	erasures.Forget.Handle(s.router, s.forgetKeys)
	erasures.Expire.Handle(s.router, s.expireRows)
}

var errNotStreaming = errors.New("it is being loaded, or waits for a load")

// erasable returns a table for package erasure.
func (s *scanSession) erasable(ctx context.Context, t *storedTable, place erasures.Place) (*erasure.Table, error) {
	isArchived := t.state.Topic != place.Topic || place.IsAbandoned
	switch {
	case s.target.Scanner == nil:
		return nil, errors.New("its kind of target can't be read. Check it yourself")
	case t.state.Live == nil, !isArchived && (!isStreaming(&t.state) || t.state.IsComparing):
		return nil, errNotStreaming
	case s.shared != nil:
		return s.shared.Erasable(ctx, t.name, isArchived)
	}
	return t.forErasure(ctx, isArchived)
}

// forErasure returns a table that has columns for one call of package erasure.
func (t *storedTable) forErasure(ctx context.Context, isArchived bool) (*erasure.Table, error) {
	encoder, err := t.newEncoder(t.name, t.state.Live, false)
	if err != nil {
		return nil, err
	}
	if converter := t.target.Converter; converter != nil {
		if err := converter.NoteNormalForms(ctx, encoder.Table, encoder.Columns); err != nil {
			return nil, err
		}
	}
	return &erasure.Table{
		Table:      encoder.Table,
		Target:     t.target,
		Shape:      t.state.Live,
		Casts:      encoder.Casts,
		Names:      namestyle.Style(t.cfg.Names),
		Mode:       t.state.Mode,
		IsArchived: isArchived,
		LastNumber: t.state.LastID,
	}, nil
}

// tablesAt returns the table of a place with its archives, and what is left under its former name.
func (s *scanSession) tablesAt(ctx context.Context, place erasures.Place) ([]*storedTable, error) {
	tables, err := s.catalog.findWithArchives(ctx, place.Topic, place.Name)
	if err != nil || place.Former.Topic == "" || place.Former.Topic == place.Topic {
		return tables, err
	}

	former, err := s.catalog.findWithArchives(ctx, place.Former.Topic, place.Former.Name)
	isNameReused := len(former) > 0 && former[0].state.Topic != "" && former[0].state.MovedTo != place.Topic
	if isNameReused {
		return tables, nil
	}
	return append(tables, former...), err
}

func (s *scanSession) surveyKeys(ctx context.Context, place erasures.Place) (result erasures.Findings, _ error) {
	tables, err := s.tablesAt(ctx, place)
	for _, stored := range tables {
		var finding erasures.Finding
		if t, err := s.erasable(ctx, stored, place); err != nil {
			finding.Problem = err.Error()
		} else if finding, err = t.Survey(ctx, place); err != nil {
			return result, fmt.Errorf("reading table %s: %w", stored.name, err)
		}
		finding.Table = stored.name.String()
		result.Tables = append(result.Tables, finding)
	}
	return result, err
}

func (s *scanSession) forgetKeys(ctx context.Context, place erasures.Place) (none requests.None, _ error) {
	// Nothing can be erased in a target that can't be read. surveyKeys tells the user so.
	if s.target.Scanner == nil {
		return none, nil
	}

	tables, problems := s.tablesAt(ctx, place)
	for _, stored := range tables {
		t, err := s.erasable(ctx, stored, place)
		if err == nil {
			err = t.Forget(ctx, place)
		}
		if err != nil {
			problems = errors.Join(problems, fmt.Errorf("table %s: %w", stored.name, err))
		}
	}
	return none, problems
}

func (s *scanSession) expireRows(ctx context.Context, r erasures.Expiry) (result erasures.Findings, _ error) {
	tables, err := s.catalog.findWithArchives(ctx, r.Topic, r.Name)
	for _, stored := range tables {
		finding := erasures.Finding{Table: stored.name.String()}
		t, err := s.erasable(ctx, stored, erasures.Place{Stream: r.Stream})
		if err == nil {
			finding.Rows, err = t.Expire(ctx, time.UnixMilli(r.BeforeMillis))
		}

		if finding.IsLoading = errors.Is(err, errNotStreaming); err != nil {
			finding.Rows, finding.Problem = 0, err.Error()
		}
		result.Tables = append(result.Tables, finding)
	}
	return result, err
}
