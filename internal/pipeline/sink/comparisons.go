package sink

import (
	"cmp"
	"context"
	"errors"

	connectapi "github.com/penstockio/penstock/connect-api"
	"github.com/penstockio/penstock/connect-api/replica"
	"github.com/penstockio/penstock/connect-api/tablescan"
	"github.com/penstockio/penstock/connect-api/tablestream"
	"github.com/penstockio/penstock/internal/pipeline/load"
	"github.com/penstockio/penstock/internal/pipeline/requests/comparisons"
	"github.com/penstockio/penstock/internal/pipeline/sink/errclass"
	"github.com/penstockio/penstock/internal/pipeline/sink/shapes"
	"github.com/penstockio/penstock/internal/pipeline/sink/tablestate"
	"github.com/penstockio/penstock/internal/pipeline/streamformat"
)

// A table that has only missed changes still has nearly all rows right. So the source may offer a comparison in the place of a load.
// From its first mark on, the table takes the changes as if it were streaming. The worker compares it with the source meanwhile, and
// has the rows that differ sent again, for this target alone. The table counts as resyncing until the last mark.
//
// The sink decides whether it accepts the comparison, since only it knows the table. If it declines, or if anything makes the
// table need a load during the comparison, it reports that need in its status. The worker then drops the comparison, and has
// the table loaded.

// beginComparison accepts or declines the comparison of a mark.
func (t *tableReplica) beginComparison(ctx context.Context, r *streamformat.Record) error {
	if err := t.writer.abandonRanges(r.Reason); err != nil {
		return err
	}
	if err := t.table.awaitApproval(r.Definition); err != nil {
		return err
	}
	if err := t.writer.flushRows(ctx); err != nil {
		return err
	}
	if err := t.table.checkExistence(ctx); err != nil {
		return err
	}
	t.table.checkIdentity(ctx)

	s := &t.table.state
	if !t.table.exists || !s.IsSound() {
		s.NeedLoad(r.Reason)
		return nil
	}
	why, err := t.table.checkComparability(ctx, r.Definition, r.Hidden)
	if err != nil {
		return err
	}
	if why != "" {
		// A table that has all changes does not report a need, so that it keeps taking changes. The source loads it all the
		// same, since the comparison was declined.
		if !s.IsCurrent() || s.IsComparing {
			s.NeedLoad(r.Reason)
		}
		s.WhyLoaded = why
		return nil
	}

	if err := t.acceptComparison(ctx, r); err != nil || !s.IsComparing {
		return err
	}
	if err := t.writer.markGap(r); err != nil {
		return err
	}
	return t.schema.follow(ctx, r)
}

// acceptComparison gives the table the state for the comparison of a mark.
func (t *tableReplica) acceptComparison(ctx context.Context, r *streamformat.Record) error {
	next, shape := t.table.state, t.table.comparedShape(r.Definition).InEpochOf(r.Definition)
	isAdopted, isPrepared := next.Live == nil || next.SkipsChanges, next.Live == nil && next.IsPrepared
	next.BeginComparison(r, shape)

	// The rows that are equal stay as the former owner has written them. So the table keeps that owner's fidelity, or the audit
	// would miss inexact values.
	if isAdopted {
		next.Fidelity = t.table.formerFidelity
	}
	if isAdopted && next.Cause == streamformat.FirstLoadReason {
		next.Cause = load.AdoptionReason
	}

	// A prepared table has no state yet, and a write can't store a table's first state. Alter can, and here it changes no
	// column.
	if isPrepared {
		next.IsAdopting = true
		return t.writer.unlessLoadIsNeeded(t.table.change(ctx, next, shape, t.target.Alter))
	}
	t.table.state = next
	return t.table.useShape()
}

// checkComparability is like whyNotCompared, but also asks the target.
func (t *storedTable) checkComparability(ctx context.Context, d *tablestream.Definition, hidden string) (whyNot string, _ error) {
	if why := t.whyNotCompared(d, hidden); why != "" {
		return why, nil
	}
	encoder, err := t.newEncoder(t.name, t.comparedShape(d), false)
	if err != nil {
		return "", err
	}

	if err := t.target.Scanner.CheckColumns(ctx, encoder.Table, encoder.Columns); errors.Is(err, tablescan.ErrAltered) {
		return "it has other columns in the target", nil
	} else if err != nil {
		return "", err
	}
	if hasDetails, err := t.hasDetailsInKey(ctx, encoder); hasDetails {
		return "the target tells equal keys apart, such as 1.5 and 1.50", nil
	} else if err != nil || t.target.ComparisonChecker == nil {
		return "", err
	}

	why, err := t.target.ComparisonChecker.WhyNotCompared(ctx, encoder.Table)

	// The table is loaded instead, and the error of that load tells the user what does not fit.
	if errclass.Is(err, errclass.Refused) {
		return "it does not fit its source", nil
	}
	return why, err
}

// whyNotCompared returns why a sound table can't be compared, or "" if it can. hidden is the digest of the columns that the
// source's rules hide or embed.
func (t *storedTable) whyNotCompared(d *tablestream.Definition, hidden string) string {
	switch {
	case t.cfg.Mode == replica.History:
		return comparisons.WhyHistory
	case len(d.Key) == 0:
		return "it has no key"
	case t.transactions != nil, t.state.IsWayBack:
		return comparisons.WhyTransactions
	case t.designer.WantsFullSchema():
		return comparisons.WhyFullSchema
	case t.target.Scanner == nil:
		return "the target can't be verified"
	case t.catalog.shared != nil, t.cfg.Copy != "", d.IsOnlyCopy:
		return "its kind of source has no comparisons"
	case cmp.Or(t.state.Live, t.formerShape).KeepsWaitingColumnFor(d): // a comparison would drop that column
		return "it has a column that waits for an approval"
	case hidden != "" && hidden != t.state.Hidden:
		// A comparison only replaces the rows that differ. A lake would keep the values that are hidden now in its files, and
		// an index would mix the vectors of two models.
		return "its rules hide or embed other columns than before"
	}

	live := t.comparedShape(d)
	e := t.designer.Evolve(live, live.WithoutNewMarks(d))
	t.designer.FillFor(&e, d, !t.state.IsPrepared)
	planned := t.designer.PlanAlter(live, &e)
	return cmp.Or(e.WhyRebuild, planned.WhyRebuilt)
}

// comparedShape returns the shape that a sound table has in the target. A table that a user has prepared is taken to have the
// columns of a definition.
func (t *storedTable) comparedShape(d *tablestream.Definition) *shapes.Shape {
	if t.state.Live == nil && (t.state.IsPrepared || t.formerShape == nil) {
		return t.firstShape(d)
	}
	return cmp.Or(t.state.Live, t.formerShape)
}

// inheritRows lets an adopted table be compared, if its former owner has left it sound. former is the zero value if another tool has
// filled the table.
func (t *storedTable) inheritRows(former *tablestate.State) {
	if former.Version == 0 {
		t.state.MayCompare, t.formerFidelity = t.target.ComparisonChecker != nil, t.state.Fidelity
	} else if former.Mode == t.cfg.Mode && former.Copy == "" && !former.IsWayBack && former.IsSound() {
		t.state.AllowComparison(former.Hidden)
		t.formerFidelity = former.Fidelity
	}

	if t.cfg.Copy != "" {
		t.state.RuleOutComparison()
	}
	t.stored = t.state
}

// reviewComparability is called when the table has followed a description. For a table that is current, it notes which columns
// its rows hide. For a table that waits, it checks again whether it would accept a comparison. If not, the table asks for a
// load at once, so that it can share the load of other targets, instead of declining a comparison and having the source read
// again.
func (t *tableReplica) reviewComparability(r *streamformat.Record) {
	switch s := &t.table.state; {
	case s.IsCurrent() && !s.HasLoad() && !s.IsComparing:
		s.Hidden = r.Hidden
	case s.MayCompare:
		s.ReviewComparison(t.table.whyNotCompared(r.Definition, r.Hidden))
	}
}

// describeComparison adds to a status whether the table is being compared or could be, or else why it waits for a load.
func (t *tableReplica) describeComparison(s *tablestate.State, status *connectapi.TableStatus) {
	switch {
	case s.IsDropped:
	case s.IsComparing:
		status.Loads = load.EncodeProgress(load.Progress{Comparison: s.Generation})
	case s.MayCompare:
		status.Loads = load.EncodeProgress(load.Progress{MayCompare: true})
	case s.NeedsLoad && s.Load == nil && s.WhyLoaded != "":
		status.Loads = load.EncodeProgress(load.Progress{WhyLoaded: s.WhyLoaded})
	}
}
