package cdc

import (
	"context"
	"errors"
	"fmt"
	"iter"

	connectapi "github.com/penstockio/penstock/connect-api"
	"github.com/penstockio/penstock/connect-api/sourcedb"
	"github.com/penstockio/penstock/internal/pipeline/requests"
	"github.com/penstockio/penstock/internal/pipeline/requests/plans"
	"github.com/penstockio/penstock/internal/pipeline/source"
)

// Planner is a [Database] whose task can have a dry run, from which the plan of a pipeline comes.
type Planner interface {
	// DefineForPlan passes all tables and omissions to the [Replicator], as a [TableDefiner] does.
	// It must change nothing in the database, and must not flush.
	// A table that the task would first prepare is defined as it would be afterwards.
	DefineForPlan(ctx context.Context) (sourcedb.Inventory, error)
}

// OpenPlanner returns the driver of a task that has read its offset, and is not started. Its database is a connected [Planner].
type OpenPlanner func(ctx context.Context, host connectapi.SourceContext) (*Driver, error)

// WithPlans returns a session for [connectapi.Source.OpenScanner] that answers [plans.OfSource], and passes on other requests.
// session is nil if the source has no other one.
func WithPlans(session connectapi.Scanner, open OpenPlanner) connectapi.Scanner {
	router := requests.Router{}
	plans.OfSource.Handle(router, func(ctx context.Context, r plans.Request) (plans.Source, error) {
		plan, err := open.run(ctx, &r.Plan)
		if err != nil {
			return plans.Source{}, fmt.Errorf("%w: %s", plans.ErrNoPlan, err.Error())
		}
		return plan, nil
	})
	return router.Before(session)
}

func (open OpenPlanner) run(ctx context.Context, stored *plans.PlanRequest) (none plans.Source, _ error) {
	d, err := open(ctx, storedTask{stored: stored})
	if err != nil {
		return none, err
	}
	defer d.db.Disconnect()

	r := d.Replicator()
	planner, canPlan := d.db.(Planner)
	if r == nil || !canPlan {
		return none, errors.New("only the source of a pipeline has a plan")
	}
	if _, ok := d.db.(sourcedb.Placer); !ok {
		return none, errNoTableStreams
	}

	options := source.PlanOptions{WantsSamples: stored.WantsSamples}
	options.Reader, _ = d.db.(sourcedb.TableReader)
	plan, err := r.engine.Plan(ctx, options, func() (sourcedb.Inventory, error) { return planner.DefineForPlan(ctx) })
	if err != nil {
		return none, err
	}

	plan.RoundTrip = plans.MeasureRoundTrip(ctx, d.db)
	return plan, nil
}

// storedTask is the host of a dry run.
type storedTask struct {
	noTask
	stored *plans.PlanRequest
}

func (t storedTask) Committed() map[connectapi.Partition]connectapi.Offset { return t.stored.Offsets }

// ReadTopic returns the records of the state topic, which is the only one that a dry run reads.
func (t storedTask) ReadTopic(context.Context, string, bool) iter.Seq2[connectapi.Record, error] {
	return func(yield func(connectapi.Record, error) bool) {
		for _, stored := range t.stored.Records {
			record := connectapi.Record{Key: connectapi.NewValue(connectapi.BytesSchema, stored.Key)}
			if stored.Value != nil {
				record.Value = connectapi.NewValue(connectapi.BytesSchema, stored.Value)
			}
			if !yield(record, nil) {
				return
			}
		}
	}
}
