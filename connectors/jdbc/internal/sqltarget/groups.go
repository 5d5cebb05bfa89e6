package sqltarget

import (
	"context"

	"github.com/penstockio/penstock/connect-api/replica"
	"github.com/penstockio/penstock/connectors/jdbc/internal/batches"
	"github.com/penstockio/penstock/connectors/jdbc/internal/lockstep"
	"github.com/penstockio/penstock/connectors/jdbc/internal/sqldb"
	"github.com/penstockio/penstock/connectors/jdbc/internal/sqltarget/store"
)

// RunGroup implements [replica.Grouper].
func (r *Target) RunGroup(ctx context.Context, calls []*replica.Call) error {
	isWrite, isShared := calls[0].Kind == replica.CallWrite, store.SharedTransactionOf(ctx) != nil
	if isWrite && isShared && r.DB.Dialect.IsMySQL() && !r.DB.IsOceanBase() {
		return r.writeGroupInMySQL(ctx, store.SharedTransactionOf(ctx), calls)
	}

	isOfRows := isWrite || calls[0].Kind == replica.CallFind
	gains := len(calls) > 1 || isWrite && !isShared // a single write gains the brief wait for locks
	if r.DB.Dialect != sqldb.PostgreSQL || !gains || isShared && !isOfRows {
		return nil
	}

	stages := map[*replica.Call][]lockstep.Job{}
	for _, call := range calls {
		stages[call] = r.stagesOf(call)
	}
	for stage := range stages[calls[0]] {
		jobs := make([]lockstep.Job, len(calls))
		for i, call := range calls {
			jobs[i] = stages[call][stage]
		}
		failures, err := r.RunTogether(ctx, jobs)
		if err != nil {
			return err
		}

		var left []*replica.Call
		for i, call := range calls {
			if failures[i] == nil {
				left, call.IsDone = append(left, call), stage == len(stages[call])-1
			} else if !isShared { // a shared transaction can go on, since the call may succeed alone
				call.Err = failures[i]
			}
		}
		calls = left
	}
	return nil
}

// stagesOf returns the work of a call. Each stage is committed before the next, so all but the last must be repeatable.
func (r *Target) stagesOf(call *replica.Call) []lockstep.Job {
	var job lockstep.Job
	switch s := call.Step; call.Kind {
	case replica.CallWrite:
		job = func(ctx context.Context) error { return r.writeInGroup(ctx, s, call.Batches) }
	case replica.CallFind:
		job = func(ctx context.Context) (err error) {
			call.Found, err = r.Find(ctx, s.Table, call.Wanted)
			return err
		}
	case replica.CallCreate:
		job = func(ctx context.Context) error { return r.Create(ctx, s) }
	case replica.CallEndRanges:
		job = func(ctx context.Context) error { return r.EndRanges(ctx, s, true) }
	case replica.CallRange:
		job = func(ctx context.Context) error { return r.writeRangeInGroup(ctx, call) }
	case replica.CallFurnish:
		return r.full.FurnishInStages(s, &call.Furnishing)
	default:
		return nil
	}
	return []lockstep.Job{job}
}

// writeInGroup begins with the state, so that the group's first batch locks all states in the order of their names.
func (r *Target) writeInGroup(ctx context.Context, s *replica.Step, all []*replica.Batch) error {
	return r.InTransaction(ctx, func(tx *batches.Transaction) error {
		if err := r.StoreState(ctx, tx, s); err != nil {
			return err
		}
		if err := r.ensureKeyFor(ctx, s, all); err != nil {
			return err
		}
		return r.writeBatches(ctx, tx, s.Table, all)
	})
}

// writeRangeInGroup stores a whole range. If the table has the range already, this fails, and the usual writer then skips it.
func (r *Target) writeRangeInGroup(ctx context.Context, call *replica.Call) error {
	t := call.Load.Table
	defer r.Cache.Layouts.Set(r.NameOf(t), nil) // a session loads any number of tables

	return r.InTransaction(ctx, func(tx *batches.Transaction) error {
		for _, b := range call.Batches {
			if err := r.writeBatch(ctx, tx, t, b); err != nil {
				return err
			}
		}
		if err := tx.ExecAll(ctx, commitToDisk); err != nil {
			return err
		}
		if err := r.fence(ctx, tx, call.Load); err != nil {
			return err
		}
		return r.recordRange(ctx, tx, call.Load, call.Range)
	})
}

// InspectGroup implements [replica.Grouper]. It takes a few queries for each namespace.
func (r *Target) InspectGroup(ctx context.Context, names []replica.Name) ([]replica.Inspection, error) {
	byNamespace := map[string][]string{}
	for _, name := range names {
		byNamespace[name.Namespace] = append(byNamespace[name.Namespace], name.Table)
	}

	surveys := map[string]store.Survey{}
	for namespace, tables := range byNamespace {
		var err error
		if surveys[namespace], err = r.SurveyNamespace(ctx, namespace, tables); err != nil {
			return nil, err
		}
	}

	all := make([]replica.Inspection, len(names))
	for i, name := range names {
		survey := surveys[name.Namespace]
		all[i] = survey.Tables[name.Table]
		all[i].IsRelaxed = r.full.IsRelaxed(name)

		var err error
		if survey.MayHaveMark[name.Table] {
			if all[i].CutoverMark, err = r.FindCutoverMark(ctx, name); err != nil {
				return nil, err
			}
		}
	}
	return all, nil
}
