package joined

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"strings"
	"time"

	connectapi "github.com/penstockio/penstock/connect-api"
	"github.com/penstockio/penstock/connect-api/tablestream"
	"github.com/penstockio/penstock/internal/pipeline/source/documents"
)

// The catalog is read again this often, since the log lacks changes of foreign keys, indexes and replica identities.
const surveyInterval, pausedSurveyInterval = time.Minute, 5 * time.Second

// Survey reads what the catalog says of the joined tables, and makes all plans again. isFinal says that the host's tables are as the
// database has them now.
func (s *Set) Survey(ctx context.Context, isFinal bool) error {
	if s.all == nil {
		return nil
	}

	catalog, err := s.Database.Survey(ctx)
	if err != nil {
		return err
	}
	defer s.Database.Close()
	s.catalog, s.surveyedAt = catalog, time.Now()
	s.completeIdentities()

	s.isFinal = isFinal
	s.Refresh()
	s.isFinal = false
	return nil
}

func (s *Set) surveyIfDue(ctx context.Context, now time.Time) {
	interval := surveyInterval
	if slices.ContainsFunc(s.all, func(d *Document) bool { return d.stream.Obstacle().State == connectapi.TablePaused }) {
		interval = pausedSurveyInterval
	}
	if now.Sub(s.surveyedAt) < interval {
		return
	}

	s.surveyedAt = now
	if err := s.Survey(ctx, false); err != nil && ctx.Err() == nil {
		s.Host.Warn("replica.documents", "the foreign keys of joined tables can't be read again", err)
	}
}

// completeIdentities makes the log have the old rows that the plans need, where the user has allowed that.
func (s *Set) completeIdentities() {
	for _, d := range s.all {
		plan, err := documents.NewPlan(d.Spec, s.Rules, s.TablesOf(d), d.stored.Joins)
		if err != nil {
			continue
		}

		for _, unlogged := range plan.Unlogged {
			name := unlogged.Table.Name
			t := s.catalog[name]
			if t.CompleteIdentity == nil || t.Facts.Identity == nil {
				continue
			}
			if err := t.CompleteIdentity(); err != nil {
				s.Host.Warn(name.String(), "the replica identity of a joined table can't be changed", err)
				continue
			}
			t.Facts.Identity = nil
			s.catalog[name] = t
		}
	}
}

// Refresh makes all plans again, and pauses documents or queues their loads if their tables call for that.
func (s *Set) Refresh() {
	if s.catalog == nil {
		return
	}

	s.Database.ForgetTables()
	for _, d := range s.all {
		s.refresh(d)
	}
}

func (s *Set) refresh(d *Document) {
	tables := s.TablesOf(d)
	s.place(d, tables)
	if d.held.columns != nil {
		s.reviewHeld(d)
	}
	wasFollowing := d.isFollowing()
	d.wasSent = d.wasSent || wasFollowing
	plan, problem, isWaiting := s.choosePlan(d, tables)

	isRedefined := s.usePlan(d, plan)
	isCurrent := plan != nil && !isWaiting && d.epoch == d.stored.Epoch && d.Queue.Restore(d.stored.Tasks)
	d.stored.Tasks = nil
	d.stream.SetObstacle(problem)

	switch {
	case problem.Cause != "":
		if d.stored.Epoch = ""; wasFollowing {
			d.stream.Invalidate(problem.Cause)
		}
		d.stream.CancelLoad()
	case !isCurrent:
		s.reload(d, "the documents are new, or their definition or one of their tables has changed")
	default:
		d.stream.KeepLoad(isRedefined)
	}
}

// choosePlan returns the plan of some documents, or what halts them. Both are zero if only a load can tell. isWaiting says that the
// changes of one of their tables are dropped for now.
func (s *Set) choosePlan(d *Document, tables []*documents.Table) (plan *documents.Plan, problem Obstacle, isWaiting bool) {
	plan, problem, mayBeTransient := s.plan(d, tables)
	for _, m := range s.Host.Members(d.Spec) {
		if o := m.Obstacle; o.Cause != "" {
			o.Cause = fmt.Sprintf("document %s: %s", d.Spec.Name, o.Cause)
			plan, problem, mayBeTransient = nil, o, false
		}
		isWaiting = isWaiting || !m.IsFlowing
	}

	canBeLoaded := d.Root != nil && (isWaiting || d.stream.Obstacle().State != connectapi.TablePaused)
	mayGetRoot := d.Root == nil && !s.Host.IsCaughtUp()
	if mayBeTransient && (canBeLoaded || mayGetRoot) {
		problem = Obstacle{} // the snapshot of a load settles it, or the end of the log
	}
	if problem = cmp.Or(d.stream.Failure(), problem); problem.Cause != "" {
		plan = nil
	}
	return plan, problem, isWaiting
}

// plan returns a plan, or why there is none. mayBeTransient says that the catalog may only be ahead of the tables, or behind.
func (s *Set) plan(d *Document, tables []*documents.Table) (_ *documents.Plan, problem Obstacle, mayBeTransient bool) {
	plan, err := documents.NewPlan(d.Spec, s.Rules, tables, d.stored.Joins)
	if err != nil {
		return nil, Obstacle{State: connectapi.TablePaused, Cause: err.Error()}, !s.isFinal
	}

	if len(plan.Unlogged) > 0 {
		t := s.catalog[plan.Unlogged[0].Table.Name]
		return nil, Obstacle{connectapi.TablePaused, t.DescribeUnlogged(d.Spec, plan.Unlogged[0]), t.IdentityStatement}, false
	}

	for _, missing := range plan.Missing {
		s.Host.Warn(d.Spec.Name, "documents go on without a column that is gone", missing)
	}

	if len(plan.Unindexed) == 0 {
		s.Status.Clear(CodeJoinIndexMissing, d.stream.Subject())
		return plan, Obstacle{}, false
	}
	message, statement := s.catalog[plan.Unindexed[0].Table.Name].DescribeUnindexed(d.Spec, plan.Unindexed[0])
	s.Status.Set(connectapi.Condition{
		Code:     CodeJoinIndexMissing,
		Subject:  d.stream.Subject(),
		Severity: connectapi.SeverityWarning,
		Message:  message,
		Remedy:   connectapi.Remedy{Action: connectapi.ActionRunStatement, Statement: statement},
	})
	return plan, Obstacle{}, false
}

// DescribeUnlogged returns the message about columns of the table whose old values the log lacks.
func (t Surveyed) DescribeUnlogged(spec *documents.Spec, c documents.Columns) string {
	return fmt.Sprintf("document %s: the WAL lacks the old values of %s, so it does not say which document a row has left. "+
		"Set replica_identity: auto, or run %.1000s", spec.Name, c, t.IdentityStatement)
}

// DescribeUnindexed returns the message about columns of the table that have no index, and the statement that creates one.
func (t Surveyed) DescribeUnindexed(spec *documents.Spec, c documents.Columns) (message, statement string) {
	const maxNameLength = 63
	name, columns := c.Table.Name, c.Names()
	index := fmt.Sprintf("%.*s", maxNameLength, name.Table+"_"+strings.Join(columns, "_"))
	for i := range columns {
		columns[i] = t.Quote(columns[i])
	}

	statement = fmt.Sprintf("CREATE INDEX %s ON %s.%s (%s)",
		t.Quote(index), t.Quote(name.Namespace), t.Quote(name.Table), strings.Join(columns, ", "))
	return fmt.Sprintf("document %s: %s has no index, so each join scans the table. Run %s", spec.Name, c, statement), statement
}

// usePlan reports whether a plan, which may be nil, gives the stream another definition than it had.
func (s *Set) usePlan(d *Document, plan *documents.Plan) (isRedefined bool) {
	d.Plan, d.builder, d.retry = plan, nil, retry{}
	if d.Queue.Use(plan); plan == nil {
		return false
	}

	definition := d.definitionOf(plan)
	d.epoch, d.stored.Values = definition.Epoch, plan.ValuesID
	d.stored.Joins, d.builder = plan.Joins, d.NewBuilder(s.Database)
	return d.stream.Define(definition, d.stored.Epoch != "")
}

// definitionOf returns the definition that the stream has with a plan. The stream keeps its epoch if the documents keep their
// values, so that an edited mapping or a wider text loads no target that does not need it. The plan's own epoch can't leave those
// out, since the targets of stored pipelines have it.
func (d *Document) definitionOf(plan *documents.Plan) *tablestream.Definition {
	if d.stored.Values != plan.ValuesID || d.stored.Epoch == "" || d.stored.Epoch == plan.Definition.Epoch {
		return plan.Definition
	}

	kept := *plan.Definition
	kept.Epoch = d.stored.Epoch
	_ = kept.Seal() // the plan has sealed the same columns
	return &kept
}

// showLeftOut keeps the condition about documents that are too large. It may be called on any goroutine.
func (s *Set) showLeftOut(spec *documents.Spec, subject connectapi.Subject, keys documents.LeftOutKeys) {
	if keys.IsZero() {
		s.Status.Resolve(connectapi.Resolution{Code: CodeDocumentTooLarge, Subject: subject})
		return
	}
	s.Status.Set(connectapi.Condition{
		Code:     CodeDocumentTooLarge,
		Subject:  subject,
		Severity: connectapi.SeverityDataLoss,
		Message:  DescribeLeftOut(spec, keys),
	})
}

// DescribeLeftOut returns the message about documents that are too large.
func DescribeLeftOut(spec *documents.Spec, keys documents.LeftOutKeys) string {
	remedy := "Embed fewer columns or rows"
	if spec.Limit == spec.MaxBytes {
		remedy = "Raise or remove max_bytes, or embed fewer columns or rows"
	}

	list := strings.Join(keys.Keys, "; ")
	if keys.HasMore {
		list = strings.TrimPrefix(list+"; and further ones", "; ") + ", which count as left out until penstock pipeline resync"
	}
	return fmt.Sprintf("document %s: some are left out, since they have more than %d bytes or too many embedded rows. %s. "+
		"Their keys: %s", spec.Name, spec.Limit, remedy, list)
}
