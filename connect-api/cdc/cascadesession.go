package cdc

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	connectapi "github.com/penstockio/penstock/connect-api"
	"github.com/penstockio/penstock/connect-api/tablescan"
	"github.com/penstockio/penstock/connect-api/tablestream"
	"github.com/penstockio/penstock/internal/wait"
)

// CodeCascadeMissed is the code of the condition about a table whose cascades can't be repaired, since it has only histories.
const CodeCascadeMissed = "cascade-missed"

const (
	// A cascade waits for more values until none has come for cascadeQuiet, or for at most cascadeLinger.
	cascadeQuiet, cascadeLinger = 300 * time.Millisecond, 5 * time.Second

	cascadeRetryPause = 5 * time.Second
)

// dueCascade returns the cascade that the worker should take now, or nil.
func (r *Replicator) dueCascade(now time.Time) (due *cascade) {
	q := &r.cascades
	for _, c := range slices.Backward(q.queue) {
		if c.taker != nil && c.taker.hasEnded.Load() {
			c.taker = nil
		}
		if c.taker != nil {
			return nil
		}

		isRipe := now.After(q.restUntil[c.Table]) && (now.Sub(c.notedAt) >= cascadeQuiet || now.Sub(c.queuedAt) >= cascadeLinger)
		isAwaited := c.barrier < r.state.Barrier || c.serial <= q.awaited
		if (isRipe || isAwaited) && now.Sub(c.failedAt) >= cascadeRetryPause && !r.awaitsLoad(c) {
			due = c
		}
	}
	return due
}

// awaitsLoad reports whether a cascade reaches a table that is being loaded into all its targets, so that none can be compared.
func (r *Replicator) awaitsLoad(c *cascade) bool {
	return r.ranges != nil && r.ranges.IsBusy() && slices.ContainsFunc(r.topicsReachedBy(c), r.ranges.IsLoadingEverywhere)
}

// offerCascade wakes the session that waits for one.
func (r *Replicator) offerCascade(now time.Time) {
	if r.dueCascade(now) != nil {
		select {
		case r.cascades.ready <- struct{}{}:
		default:
		}
	}
}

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
		c := r.dueCascade(time.Now())
		if c == nil {
			return nil, nil
		}
		c.taker, c.takenAt = s, time.Now()

		planned := r.planRepair(c)
		planned.Loaded = slices.Clone(c.Loaded)
		return planned, nil
	})
}

func (r *Replicator) planRepair(c *cascade) *tablescan.Cascade {
	if planned := r.planDocumentCascade(c); planned != nil {
		return planned
	}
	if links := r.cascades.linksOf(c); len(links) == 1 && slices.Equal(links[0].Columns, c.Columns) && links[0].Parent == c.Parent {
		return &tablescan.Cascade{Links: r.planCascade(c, links[0]), Values: slices.Clone(c.Values)}
	}
	return &tablescan.Cascade{Links: []tablescan.Link{{Whole: r.topicsReachedBy(c)}}}
}

func (r *Replicator) topicsReachedBy(c *cascade) []string {
	topics := r.appendTopic(nil, c.Table) // a parent is verified before its children, so that later cascades find those
	for _, l := range r.cascades.later(c) {
		topics = r.appendTopic(topics, l.Table)
	}
	return topics
}

func (s *scanSession) endCascade(ctx context.Context, o tablescan.Outcome) (isAwaited bool, _ error) {
	r, q := s.replicator, &s.replicator.cascades
	return onDriver(ctx, r, atOnce, func(ctx context.Context, _ Stream) (bool, error) {
		i := slices.IndexFunc(q.queue, func(c *cascade) bool { return c.taker == s })
		if i < 0 {
			return false, errors.New("the session has no cascade")
		}
		c := q.queue[i]
		if o.Failure == "" && !o.IsEverywhere && c.barrier < r.state.Barrier {
			return true, nil
		}

		// Scans of a table take at most half of the time, and verifications a fifth.
		rest := time.Since(c.takenAt)
		if len(c.Columns) == 0 {
			rest *= 4
		}
		q.restUntil[c.Table], r.board.isOutdated = time.Now().Add(min(rest, 10*time.Minute)), true

		if c.taker, c.failure = nil, o.Failure; o.Failure != "" {
			c.failedAt = time.Now()
		} else {
			q.remove(c)
		}
		r.showCascades(o.Missed)
		r.showTables()
		return false, r.driver.out.Flush(ctx)
	})
}

func (r *Replicator) showCascades(missed []string) {
	status := r.driver.status
	if i := slices.IndexFunc(r.cascades.queue, func(c *cascade) bool { return c.failure != "" }); i < 0 {
		status.Clear(tablestream.CodeCascadeFailed, connectapi.Subject{})
	} else {
		status.Set(connectapi.Condition{
			Code:     tablestream.CodeCascadeFailed,
			Severity: connectapi.SeverityWarning,
			Message:  r.cascades.queue[i].describeFailure(),
		})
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

func (c *cascade) describeFailure() string {
	return fmt.Sprintf("rows that a foreign key of table %s has changed wait for their repair: %.800s", c.Table, c.failure)
}

// awaitCascades returns an error if one that it waits for has failed.
func (s *scanSession) awaitCascades(ctx context.Context) error {
	const pause = 50 * time.Millisecond
	r, q := s.replicator, &s.replicator.cascades
	last, err := onStream(ctx, s, atEndOfLog, func(context.Context, Stream, *tableStream) (int64, error) {
		q.awaited = q.serial
		return q.serial, nil
	})

	for isPending := true; err == nil && isPending; {
		isPending, err = onStream(ctx, s, atOnce, func(_ context.Context, _ Stream, stream *tableStream) (isPending bool, _ error) {
			for _, c := range q.queue {
				if c.serial <= last && slices.Contains(r.topicsReachedBy(c), stream.route.Topic) {
					if isPending = true; c.failure != "" {
						return false, errors.New(c.describeFailure())
					}
				}
			}
			return isPending, nil
		})
		if isPending && !wait.Sleep(ctx, pause) {
			return ctx.Err()
		}
	}
	return err
}

// heldBarriers returns, for the topics of the tables that wait for a repair, the last barrier before its cause.
func (r *Replicator) heldBarriers() map[string]int64 {
	held := map[string]int64{}
	for _, c := range r.cascades.queue {
		barrier := max(c.barrier, 1) // 0 would say that the source tells nothing
		for _, topic := range r.topicsReachedBy(c) {
			held[topic] = min(barrier, cmp.Or(held[topic], barrier))
		}
	}
	return held
}
