package cdc

import (
	"context"
	"fmt"
	"slices"
	"time"

	connectapi "github.com/penstockio/penstock/connect-api"
	"github.com/penstockio/penstock/connect-api/cdc/internal/cascades"
	"github.com/penstockio/penstock/connect-api/tablescan"
	"github.com/penstockio/penstock/connect-api/tablestream"
	"github.com/penstockio/penstock/internal/wait"
)

// CodeCascadeMissed is the code of the condition about a table whose cascades can't be repaired, since it has only histories.
const CodeCascadeMissed = "cascade-missed"

func (r cascadeTables) due(now time.Time) *cascades.Cascade {
	return r.cascades.Due(r, r.state.Barrier, now)
}

// offerDue wakes the session that waits for a cascade, if one is due.
func (r cascadeTables) offerDue(now time.Time) {
	if r.due(now) != nil {
		select {
		case r.cascades.ready <- struct{}{}:
		default:
		}
	}
}

// HasEnded implements [cascades.Taker].
func (s *scanSession) HasEnded() bool { return s.hasEnded.Load() }

// nextCascade may return nil, so that the caller learns soon when the task has ended.
func (s *scanSession) nextCascade(ctx context.Context) (*tablescan.Cascade, error) {
	r := s.replicator
	select {
	case <-r.cascades.ready:
	case <-time.After(time.Second):
		if outage := r.errands.outage.Load(); outage != nil {
			return nil, *outage
		}
		return nil, nil
	case <-ctx.Done():
		return nil, ctx.Err()
	}

	return onDriver(ctx, r, atEndOfLog, func(context.Context, Stream) (*tablescan.Cascade, error) {
		tables := cascadeTables{r}
		c := tables.due(time.Now())
		if c == nil {
			return nil, nil
		}
		c.Take(s)

		planned := tables.planForDocuments(c)
		if planned == nil {
			planned = r.cascades.Plan(tables, c)
		}
		planned.Loaded = slices.Clone(c.Loaded)
		return planned, nil
	})
}

func (s *scanSession) endCascade(ctx context.Context, o tablescan.Outcome) (isAwaited bool, _ error) {
	r := s.replicator
	return onDriver(ctx, r, atOnce, func(ctx context.Context, _ Stream) (bool, error) {
		if hasEnded, err := r.cascades.End(s, o, r.state.Barrier); !hasEnded {
			return err == nil, err
		}

		cascadeTables{r}.show(o.Missed)
		r.showTables()
		return false, r.driver.out.Flush(ctx)
	})
}

// show reports the cascades whose repair has failed, and the topics in which none is possible.
func (r cascadeTables) show(missed []string) {
	status := r.driver.status
	if err := r.cascades.Failure(); err == nil {
		status.Clear(tablestream.CodeCascadeFailed, connectapi.Subject{})
	} else {
		status.Set(connectapi.Condition{Code: tablestream.CodeCascadeFailed, Severity: connectapi.SeverityWarning, Message: err.Error()})
	}

	for _, topic := range missed {
		if s := r.streams[topic]; s != nil {
			status.Set(connectapi.Condition{
				Code:     CodeCascadeMissed,
				Subject:  connectapi.Subject{Topic: topic, Table: s.name.String()},
				Severity: connectapi.SeverityDataLoss,
				Message: fmt.Sprintf("a foreign key may have changed rows of table %s. The binlog does not say which, and they can only be "+
					"found in a target with current rows. Add such a target, resync the table, and acknowledge this", s.name),
			})
		}
	}
}

// awaitCascades returns an error if one that it waits for has failed.
func (s *scanSession) awaitCascades(ctx context.Context) error {
	const pause = 50 * time.Millisecond
	r, q := s.replicator, &s.replicator.cascades
	last, err := onStream(ctx, s, atEndOfLog, func(context.Context, Stream, *tableStream) (int64, error) {
		return q.Await(), nil
	})

	for isPending := true; err == nil && isPending; {
		isPending, err = onStream(ctx, s, atOnce, func(_ context.Context, _ Stream, stream *tableStream) (bool, error) {
			return q.IsPending(cascadeTables{r}, stream.route.Topic, last)
		})
		if isPending && !wait.Sleep(ctx, pause) {
			return ctx.Err()
		}
	}
	return err
}
