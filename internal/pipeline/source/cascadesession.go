package source

import (
	"context"
	"fmt"
	"maps"
	"slices"
	"time"

	connectapi "github.com/penstockio/penstock/connect-api"
	"github.com/penstockio/penstock/internal/pipeline/load"
	"github.com/penstockio/penstock/internal/pipeline/requests/reads"
	"github.com/penstockio/penstock/internal/pipeline/source/cascades"
	"github.com/penstockio/penstock/internal/pipeline/streamformat"
	"github.com/penstockio/penstock/internal/wait"
)

// CodeCascadeMissed is the code of the condition about a table whose cascades can't be repaired, since it has only histories.
const CodeCascadeMissed = "cascade-missed"

func (cs *Cascades) due(now time.Time) *cascades.Cascade {
	return cs.Due(cs, cs.state.Barrier, now)
}

// offerDue wakes the session that waits for a cascade, if one is due.
func (cs *Cascades) offerDue(now time.Time) {
	if cs.due(now) != nil {
		cs.ready.Set()
	}
}

// HasEnded implements [cascades.Taker].
func (s *scanSession) HasEnded() bool { return s.hasEnded.Load() }

// nextCascade may return nil, so that the caller learns soon when the task has ended.
func (s *scanSession) nextCascade(ctx context.Context) (*reads.Cascade, error) {
	e := s.engine
	select {
	case <-e.Cascades.ready:
	case <-time.After(time.Second):
		if outage := e.requests.outage.Load(); outage != nil {
			return nil, *outage
		}
		return nil, nil
	case <-ctx.Done():
		return nil, ctx.Err()
	}

	return onTask(ctx, e, atEndOfLog, func(context.Context, Log) (*reads.Cascade, error) {
		c := e.Cascades.due(time.Now())
		if c == nil {
			return nil, nil
		}

		repair := e.Cascades.repairOfDocuments(c)
		if repair == nil {
			repair = e.Cascades.RepairOf(e.Cascades, c)
		}
		repair.Loaded, repair.MayMoveRows, repair.IsOvertaken = slices.Clone(c.Loaded), c.MayMoveRows(), c.IsOvertaken
		repair.Loading, repair.Unchecked = e.Cascades.Take(e.Cascades, c, s), c.Unchecked()
		return repair, nil
	})
}

func (s *scanSession) endCascade(ctx context.Context, o reads.Outcome) (isAwaited bool, _ error) {
	e := s.engine
	return onTask(ctx, e, atOnce, func(ctx context.Context, _ Log) (bool, error) {
		hasEnded, err := e.Cascades.End(e.Cascades, s, o, e.state.Barrier) // first, since the loads below need no verification
		for _, topic := range slices.Sorted(maps.Keys(o.Reloads)) {
			const reason = "a foreign key may have changed its rows while targets were loaded"
			e.loads.Request([]string{topic}, load.Request{Targets: o.Reloads[topic], Reason: reason})
		}
		if !hasEnded {
			return err == nil, err
		}

		e.Cascades.show(o.Missed)
		e.Statuses.Publish()
		return false, e.outbox.Flush(ctx)
	})
}

// show reports the cascades whose repair has failed, and the topics in which none is possible.
func (cs *Cascades) show(missed []string) {
	status := cs.status
	if err := cs.Failure(); err == nil {
		status.Clear(streamformat.CodeCascadeFailed, connectapi.Subject{})
	} else {
		status.Set(connectapi.Condition{Code: streamformat.CodeCascadeFailed, Severity: connectapi.SeverityWarning, Message: err.Error()})
	}

	for _, topic := range missed {
		if s := cs.streams.byTopic[topic]; s != nil {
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
	q := s.engine.Cascades
	last, err := onStream(ctx, s, atEndOfLog, func(context.Context, Log, *tableStream) (int64, error) {
		return q.Await(), nil
	})

	for isPending := true; err == nil && isPending; {
		isPending, err = onStream(ctx, s, atOnce, func(_ context.Context, _ Log, stream *tableStream) (bool, error) {
			return q.IsPending(q, stream.route.Topic, last)
		})
		if isPending && !wait.Sleep(ctx, pause) {
			return ctx.Err()
		}
	}
	return err
}
