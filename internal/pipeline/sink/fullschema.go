package sink

import (
	"context"
	"crypto/sha256"
	"fmt"
	"slices"
	"strings"
	"time"

	connectapi "github.com/penstockio/penstock/connect-api"
	"github.com/penstockio/penstock/connect-api/replica"
	"github.com/penstockio/penstock/connect-api/table"
	"github.com/penstockio/penstock/connect-api/tablestream"
	"github.com/penstockio/penstock/internal/pipeline/follow"
	"github.com/penstockio/penstock/internal/pipeline/sink/shapes"
	"github.com/penstockio/penstock/internal/pipeline/streamformat"
)

// fullSchema gives a table the indexes and constraints of its source, if the target is a [replica.SchemaReconciler].
type fullSchema struct {
	*setup
	catalog      *catalog
	calls        *caller
	status       *reporter
	task         *table.Task
	transactions *transactions // nil unless the task keeps transactions whole

	table   *storedTable
	writer  *tableWriter
	applied appliedStructure
}

// appliedStructure is what a task knows of the last structure that it has given a table.
type appliedStructure struct {
	digest  [sha256.Size]byte
	shape   *shapes.Shape
	retryAt time.Time // when to try the refused or waiting objects again; zero if the table has all that it can get
	report  string
}

// checkSchemaOption makes a table wait for a load if the user has switched between rows and the full schema.
func (sc *schemaChanger) checkSchemaOption() {
	if isFull := sc.designer.WantsFullSchema(); sc.table.state.IsFollowing() && sc.table.state.Current().IsFull != isFull {
		sc.table.state.NeedLoad(shapes.CauseOfSwitch(isFull))
	}
}

// relax has the target drop the constraints that have refused a row, so that the table gets past that row. It is called when a
// table is opened, as after such a refusal.
func (fs *fullSchema) relax(ctx context.Context) error {
	reconciler := fs.target.SchemaReconciler
	if reconciler == nil || fs.table.encoder == nil || !fs.table.encoder.IsFull || fs.table.found.IsRelaxed {
		return nil
	}

	var removed []tablestream.Omission
	ctx = fs.transactions.withOpen(ctx)
	err := fs.calls.overlap(ctx, func() (err error) {
		removed, err = reconciler.Relax(ctx, fs.table.encoder.Table)
		return err
	})
	if len(removed) > 0 {
		fs.showOmissions(removed, true)
	}
	return fs.table.interpret(err)
}

// release has the target remove what ties the table to others, such as foreign keys. It is called when the source has dropped
// the table.
func (fs *fullSchema) release(ctx context.Context, r *streamformat.Record) error {
	reconciler := fs.target.SchemaReconciler
	if reconciler == nil || fs.table.encoder == nil || !fs.table.encoder.IsFull || r.MovedTo != "" || fs.table.state.IsDropped {
		return nil
	}

	fs.task.Status.Clear(replica.CodeSchemaLeftOut, fs.table.subject())
	return fs.table.interpret(reconciler.Release(fs.transactions.withOpen(ctx), fs.table.encoder.Table))
}

// withStructure notes the structure of a load's first record in the new shape, and returns a call that passes it to the target.
func (sc *schemaChanger) withStructure(r *streamformat.Record, created *shapes.Shape, call stepFunc) stepFunc {
	// A damaged structure is ignored here. takeStructure reports it when the table is described.
	structure, _ := r.Structure()
	if !created.IsFull || sc.table.state.IsPrepared || structure == nil {
		return call
	}

	created.Layout = created.LayoutFor(structure)
	structure.ForeignKeys, structure.ReferencedBy = nil, nil
	return func(ctx context.Context, s *replica.Step) error {
		s.Structure = structure
		return call(ctx, s)
	}
}

// awaitsStructure reports whether a table that has taken a record is yet to get its indexes, which may take hours. A barrier
// without a structure shows that the source has none to send.
func (fs *fullSchema) awaitsStructure(r *streamformat.Record) bool {
	return fs.designer.WantsFullSchema() && fs.table.encoder != nil && fs.table.encoder.IsFull && fs.applied.shape != fs.table.state.Live &&
		(r.Barrier == 0 || len(r.Data) > 0)
}

// takeStructure applies the indexes and constraints that a Describe record lists. The table must already have the record's columns.
func (fs *fullSchema) takeStructure(ctx context.Context, r *streamformat.Record) error {
	reconciler := fs.target.SchemaReconciler
	if len(r.Data) == 0 || reconciler == nil || !reconciler.WantsFullSchema() || fs.table.encoder == nil || !fs.table.encoder.IsFull {
		return nil
	}

	s, digest, last := &fs.table.state, sha256.Sum256(r.Data), &fs.applied
	isRetryDue := !last.retryAt.IsZero() && time.Now().After(last.retryAt)
	if last.digest == digest && last.shape == s.Live && !isRetryDue {
		return nil
	}
	structure, err := r.Structure()
	if err != nil {
		return err
	}

	if structure.IsAhead || s.Phase() != follow.Streaming {
		prepare := func() error { return reconciler.PrepareTypes(ctx, fs.table.encoder.Table, structure) }
		return fs.table.interpret(fs.calls.overlap(ctx, prepare))
	}
	if err := fs.writer.flushRows(ctx); err != nil || s.NeedsLoad {
		return err
	}
	if s.Live.Layout != s.Live.LayoutFor(structure) {
		s.NeedLoad("the table has other generated columns or partitions")
		return nil
	}
	return fs.writer.unlessLoadIsNeeded(fs.applyStructure(ctx, reconciler, structure, digest))
}

func (fs *fullSchema) applyStructure(
	ctx context.Context, f replica.SchemaReconciler, structure *tablestream.Structure, digest [sha256.Size]byte,
) error {
	// The pause before a retry is this multiple of the attempt's duration. Otherwise a large index or a validation that keeps
	// failing would leave no time for the table's changes.
	const idleFactor = 20
	if err := fs.catalog.nameRelatives(ctx, structure); err != nil {
		return err
	}

	call := &replica.Call{Kind: replica.CallReconcile}
	began, step := time.Now(), replica.Step{Table: fs.table.encoder.Table, From: fs.table.encoder.Table, Structure: structure}
	reconcile := fs.table.asLongStep(func(ctx context.Context, s *replica.Step) (err error) {
		call.Reconciliation, err = f.Reconcile(ctx, s)
		return err
	})
	if err := fs.table.store(ctx, fs.table.state, step, fs.calls.grouped(call, reconcile)); err != nil {
		return err
	}

	result := call.Reconciliation
	fs.applied = appliedStructure{digest: digest, shape: fs.table.state.Live, report: fs.applied.report}
	if took := time.Since(began); len(result.Refused) > 0 || result.HasWaiting && took > time.Second {
		fs.applied.retryAt = time.Now().Add(idleFactor * took)
	} else if result.HasWaiting {
		fs.applied.retryAt = began
	}
	fs.showOmissions(slices.Concat(result.Refused, result.Omitted, structure.Omissions), len(result.Refused) > 0 || result.NeedsWarning)
	return nil
}

// showOmissions lists what the table lacks of its source's schema. A plan has told the user what the target can't have. But it
// could not foretell what the target would refuse, so with needsWarning the list is a warning at first.
func (fs *fullSchema) showOmissions(all []tablestream.Omission, needsWarning bool) {
	var clauses []string
	for _, o := range all {
		clauses = append(clauses, fmt.Sprintf("%s, because %.300s", o.Object, o.Reason))
	}
	report := strings.Join(clauses, "; ")
	if report == fs.applied.report && report != "" {
		return
	}
	fs.applied.report = report

	c := connectapi.Condition{
		Code:     replica.CodeSchemaLeftOut,
		Subject:  fs.table.subject(),
		Severity: connectapi.SeverityInfo,
		Message:  fmt.Sprintf("table %s lacks %s", fs.table.name, report),
	}
	fs.status.withdraw(c)
	switch {
	case len(all) == 0:
		fs.task.Status.Clear(c.Code, c.Subject)
	case needsWarning:
		fs.status.announce(c)
	default:
		fs.task.Status.Set(c)
	}
}
