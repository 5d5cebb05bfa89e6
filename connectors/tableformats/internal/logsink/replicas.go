package logsink

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"path"
	"regexp"
	"slices"
	"strings"
	"time"

	"github.com/apache/iceberg-go"

	"github.com/penstockio/penstock/connect-api/replica"
	"github.com/penstockio/penstock/connect-api/table"
	"github.com/penstockio/penstock/connectors/tableformats/internal/logtables"
	"github.com/penstockio/penstock/connectors/tableformats/internal/rows"
	"github.com/penstockio/penstock/connectors/tableformats/internal/targetrows"
)

// Replicas is the [replica.Target] that keeps each table in the folder namespace/table of a warehouse.
type Replicas struct {
	Warehouse  *logtables.Warehouse
	BatchBytes int
	Linger     time.Duration
	Layouts    *replica.Layouts // nil if the format has none
}

// The engine finds these interfaces at run time, so it would silently do without one whose methods no longer match.
var _ interface {
	replica.Loader
	replica.RangeCommitter
	replica.Spooler
	replica.Scanner
	replica.ScopeScanner
	replica.Adopter
	replica.PreparedChecker
	replica.Purger
	replica.Rewriter
	replica.Maintainer
} = (*Replicas)(nil)

// Close closes the warehouse.
func (r *Replicas) Close(context.Context) error { return r.Warehouse.Close() }

// Traits returns traits in which names ignore case, as they do in Spark.
func (r *Replicas) Traits() replica.Traits {
	return replica.Traits{
		MaxNameBytes: 200, IgnoresCase: true, HasAtomicWrites: true, HasAtomicDDL: true, FillsColumns: true,
		ErasesColumns: true,
		Stamping:      replica.StampsNulls,
		Concurrency:   16, // a small commit mostly waits for its files
		HasScopes:     true,
		BatchBytes:    r.BatchBytes, Linger: r.Linger, Layouts: r.Layouts,
		Traffic: r.Warehouse.Traffic,
	}
}

// Maintenance implements [replica.Maintainer].
func (r *Replicas) Maintenance(name replica.Name) (replica.Maintenance, bool) {
	return r.Warehouse.Maintenance(path.Join(name.Namespace, name.Table))
}

var notInNames = regexp.MustCompile(`[^\w$-]`)

// TableName returns a name that all file systems take.
func (*Replicas) TableName(source replica.Name) replica.Name {
	return replica.Name{
		Namespace: cmp.Or(notInNames.ReplaceAllString(source.Namespace, "_"), "default"),
		Table:     cmp.Or(notInNames.ReplaceAllString(source.Table, "_"), "table"),
	}
}

// ColumnName returns a name that the format allows.
func (r *Replicas) ColumnName(source string) string { return r.Warehouse.Format.ColumnName(source) }

// ColumnType returns the type that the format chooses.
func (r *Replicas) ColumnType(c replica.Column) (string, table.Limits) {
	return logtables.TypeName(r.typeOf(c)), rows.ExactLimits(c.Type)
}

func (r *Replicas) typeOf(c replica.Column) iceberg.Type {
	return r.Warehouse.Format.TypeOf(c.Type, c.Native)
}

func (r *Replicas) table(name replica.Name) *logtables.Table {
	return r.Warehouse.Table(path.Join(name.Namespace, name.Table))
}

// tableToWrite returns a table whose new files get the sort order of a replica.
func (r *Replicas) tableToWrite(of *replica.Table) *logtables.Table {
	var id []string
	for _, f := range of.Arrangement.SortBy {
		f.Column = of.Columns[slices.IndexFunc(of.Columns, func(c replica.Column) bool { return c.Name == f.Column })].ID
		id = append(id, f.String())
	}

	t := r.table(of.Name)
	t.Order = logtables.Order{Fields: of.Arrangement.SortBy, ID: strings.Join(id, ",")}
	return t
}

// Inspect reads the state from the newest version.
func (r *Replicas) Inspect(ctx context.Context, name replica.Name) (bool, replica.State, error) {
	t := r.table(name)
	v, err := t.Load(ctx)
	if err != nil {
		return false, replica.State{}, err
	}

	state := stateOf(v)
	state.IsDamaged, t.HasReportedLoss = v.LacksCommit, false
	return v.Exists(), state, nil
}

// Survey implements [replica.Adopter].
func (r *Replicas) Survey(ctx context.Context, name replica.Name) (replica.Survey, error) {
	v, err := r.table(name).Load(ctx)
	if err != nil {
		return replica.Survey{}, err
	}
	return targetrows.Survey(v.Columns, len(v.Files) > 0), nil
}

// CheckPrepared implements [replica.PreparedChecker].
func (r *Replicas) CheckPrepared(ctx context.Context, t *replica.Table) (emptied []string, _ error) {
	v, err := r.table(t.Name).Load(ctx)
	if err != nil {
		return nil, err
	}
	return nil, r.checkPrepared(&replica.Step{Table: t}, v)
}

// checkPrepared allows no column that the pipeline does not write.
func (r *Replicas) checkPrepared(s *replica.Step, v *logtables.Version) error {
	return targetrows.CheckPrepared(s, v.Columns, r.typeOf, func(iceberg.NestedField) string { return "is in the table" })
}

func stateOf(v *logtables.Version) replica.State {
	if v.Replica == nil {
		return replica.State{}
	}
	return replica.State{Revision: v.Replica.Revision, Data: v.Replica.State}
}

func (r *Replicas) columnsOf(of []replica.Column) (columns logtables.Columns) {
	for _, c := range of {
		columns = append(columns, iceberg.NestedField{Name: c.Name, Type: r.typeOf(c), Required: c.IsKey})
	}
	return columns
}

func (r *Replicas) newContents(t *replica.Table) logtables.Contents {
	var key []string
	for _, i := range t.Key {
		key = append(key, t.Columns[i].Name)
	}
	return logtables.NewContents(r.columnsOf(t.Columns), key)
}

var (
	errDropped     = fmt.Errorf("%w, or somebody has dropped it", replica.ErrConflict)
	errOverwritten = fmt.Errorf("%w: another writer has overwritten one of its commits, or may have restored it", replica.ErrNeedsLoad)
	errNoStaging   = fmt.Errorf("%w: its staging table is gone", replica.ErrNeedsLoad)
)

// contentsOf returns those of a table or of its staging table, if they are as the replica expects them. The columns may
// have another order: a replica that keeps past rows moves a column that the source has dropped, and calls no Alter for that.
func (r *Replicas) contentsOf(v *logtables.Version, t *replica.Table) (*logtables.Contents, error) {
	c, wanted := &v.Contents, r.newContents(t)
	switch {
	case !v.Exists():
		return nil, errDropped
	case t.IsStaged && v.StagedFiles() == nil:
		return nil, errNoStaging
	case t.IsStaged:
		c = v.Replica.Staged
	}

	if !c.Columns.EqualInAnyOrder(wanted.Columns) || !slices.Equal(c.Key, wanted.Key) {
		return nil, fmt.Errorf("%w: somebody has altered it", replica.ErrNeedsLoad)
	}
	return c, nil
}

// run commits a step together with its state.
func (r *Replicas) run(ctx context.Context, s *replica.Step, change func(*logtables.Edit) error) error {
	err := r.tableToWrite(s.Table).Change(ctx, func(e *logtables.Edit) error {
		if !e.Exists() {
			return errDropped
		}
		if stateOf(e.Version).Revision != s.State.Revision-1 {
			return replica.ErrConflict
		}

		e.Replica = cmp.Or(e.Replica, &logtables.Replica{})
		e.Replica.Revision, e.Replica.State, e.Replica.AwaitsRanges = s.State.Revision, s.State.Data, s.AwaitsRanges
		return change(e)
	})
	return needingLoad(err)
}

func needingLoad(err error) error {
	if errors.Is(err, logtables.ErrFileLost) {
		return fmt.Errorf("%w: %w", replica.ErrNeedsLoad, err)
	}
	return err
}

// runOn is like run for a step that changes the rows of a table.
func (r *Replicas) runOn(ctx context.Context, s *replica.Step, change func(*logtables.Edit, *logtables.Contents) error) error {
	return r.run(ctx, s, func(e *logtables.Edit) error {
		c, err := r.contentsOf(e.Version, s.Table)
		if err != nil {
			return err
		}
		if wanted := r.newContents(s.Table).Columns; !c.Columns.Equal(wanted) { // files find their columns by name
			c.Columns = wanted
		}
		return change(e, c)
	})
}

// Create creates a table without rows.
func (r *Replicas) Create(ctx context.Context, s *replica.Step) error {
	if s.State.Revision != 1 {
		return replica.ErrConflict
	}
	return r.create(ctx, s, func(*logtables.Edit) error { return nil })
}

func (r *Replicas) create(ctx context.Context, s *replica.Step, fill func(*logtables.Edit) error) error {
	return r.tableToWrite(s.Table).Change(ctx, func(e *logtables.Edit) error {
		if e.Exists() {
			return replica.ErrConflict
		}

		e.Contents = r.newContents(s.Table)
		e.Replica = &logtables.Replica{Revision: s.State.Revision, State: s.State.Data, AwaitsRanges: s.AwaitsRanges}
		if err := e.CheckNames(e.Columns); err != nil {
			return table.Reject(err)
		}
		return fill(e)
	})
}

// Stage begins an empty staging table.
func (r *Replicas) Stage(ctx context.Context, s *replica.Step) error {
	return r.run(ctx, s, func(e *logtables.Edit) error {
		if err := r.checkPrepared(s, e.Version); err != nil {
			return err
		}
		e.Replica.Staged = new(r.newContents(s.Table))
		return table.Reject(e.CheckNames(e.Replica.Staged.Columns))
	})
}

// Swap replaces the schema and all files in one commit.
func (r *Replicas) Swap(ctx context.Context, s *replica.Step) error {
	return r.run(ctx, s, func(e *logtables.Edit) error {
		if e.Replica.Staged == nil {
			return errNoStaging
		}
		if s.Scope != nil {
			return r.swapScope(ctx, e, s)
		}
		return e.Swap(ctx)
	})
}

// Write adds and rewrites files.
func (r *Replicas) Write(ctx context.Context, s *replica.Step, batches []*replica.Batch) error {
	if len(batches) == 0 {
		return r.run(ctx, s, func(e *logtables.Edit) error { return r.reportLoss(s, e) })
	}

	changes := &logtables.Changes{}
	for _, b := range batches {
		if err := addBatch(changes, s.Table, b); err != nil {
			return table.Reject(err)
		}
	}
	return r.runOn(ctx, s, func(e *logtables.Edit, c *logtables.Contents) error {
		if e.LacksCommit {
			r.table(s.Table.Name).HasReportedLoss = true
			return errOverwritten
		}
		return e.Apply(ctx, c, changes)
	})
}

// reportLoss fails once for a table that lacks a commit. The next write without rows stores the state that asks for a load.
func (r *Replicas) reportLoss(s *replica.Step, e *logtables.Edit) error {
	t := r.table(s.Table.Name)
	if e.LacksCommit && !t.HasReportedLoss {
		t.HasReportedLoss = true
		return errOverwritten
	}

	t.HasReportedLoss = e.LacksCommit // in case this commit is made again
	e.LacksCommit = false
	return nil
}

func addBatch(changes *logtables.Changes, t *replica.Table, b *replica.Batch) (err error) {
	converter, isGiven := targetrows.ConverterOf(t.Columns, b)
	if b.Op != replica.Patch {
		isGiven = nil
	}

	var key, row rows.Row
	changes.Grow(len(b.Rows))
	for _, encoded := range b.Rows {
		if row, err = converter.Append(row[:0], encoded); err != nil {
			return err
		}

		switch key = logtables.AppendKey(key[:0], row, t.Key); b.Op {
		case replica.Append:
			changes.Append(row)
		case replica.Delete:
			changes.Delete(key)
		default:
			changes.Upsert(key, row, isGiven)
		}
	}
	return nil
}

// Alter changes the schema, and rewrites the files if they can't be read with the new one, or lack the values of a new column.
func (r *Replicas) Alter(ctx context.Context, s *replica.Step) error {
	altered, former := r.newContents(s.Table), make([]string, len(s.Table.Columns))
	for i, c := range s.Table.Columns {
		at := slices.IndexFunc(s.From.Columns, func(was replica.Column) bool { return was.ID == c.ID })
		if at < 0 {
			continue
		}

		from, to := r.typeOf(s.From.Columns[at]), altered.Columns[i].Type
		if former[i] = s.From.Columns[at].Name; !rows.HasSameForm(from, to) && !rows.CanWiden(from, to) {
			return fmt.Errorf("%w: column %s can't be widened to the type %s", replica.ErrNeedsLoad, c.Name, c.Native)
		}
	}

	fill, err := targetrows.Filler(s)
	if err != nil {
		return err
	}

	return r.run(ctx, s, func(e *logtables.Edit) error {
		if err := r.checkPrepared(s, e.Version); err != nil {
			return err
		}
		c, err := r.contentsOf(e.Version, s.From)
		if err != nil {
			return err
		}
		c.Key = altered.Key
		return e.Alter(ctx, c, altered.Columns, former, fill)
	})
}

// Truncate removes all files in one commit.
func (r *Replicas) Truncate(ctx context.Context, s *replica.Step) error {
	return r.runOn(ctx, s, func(e *logtables.Edit, c *logtables.Contents) error {
		e.Op = logtables.Overwrite
		clear(c.Files)
		return nil
	})
}

// Sweep rewrites the files with rows that it marks.
func (r *Replicas) Sweep(ctx context.Context, s *replica.Step, generation int64) error {
	return r.runOn(ctx, s, func(e *logtables.Edit, c *logtables.Contents) error {
		sweep, err := targetrows.Sweeper(s, generation)
		if err != nil {
			return err
		}
		return e.Update(ctx, c, sweep)
	})
}

// Rename copies the table, and drops it. No store can rename a folder at once.
func (r *Replicas) Rename(ctx context.Context, s *replica.Step) error {
	from := r.table(s.From.Name)
	v, err := from.Load(ctx)
	if err != nil {
		return err
	}
	if stateOf(v).Revision != s.State.Revision-1 {
		return replica.ErrConflict
	}
	c, err := r.contentsOf(v, s.From)
	if err != nil {
		return err
	}

	err = r.create(ctx, s, func(e *logtables.Edit) error {
		return e.Copy(ctx, &e.Contents, from, c.Files, r.columnsOf(s.From.Columns))
	})
	if err != nil {
		return needingLoad(err)
	}
	err = from.Change(ctx, func(e *logtables.Edit) error {
		if stateOf(e.Version).Revision != s.State.Revision-1 {
			return replica.ErrConflict
		}
		e.Op, e.Replica, e.Files = logtables.Overwrite, &logtables.Replica{}, nil
		return nil
	})
	if err != nil {
		return err
	}
	return from.Drop(ctx)
}
