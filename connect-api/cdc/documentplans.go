package cdc

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"strings"
	"time"

	connectapi "github.com/penstockio/penstock/connect-api"
	"github.com/penstockio/penstock/connect-api/cdc/internal/documents"
	"github.com/penstockio/penstock/connect-api/tablestream"
)

// surveyDocuments reads what the catalog says of the joined tables, and makes all plans again. isFinal says that the replicator's
// tables are as the database has them now.
func (r *Replicator) surveyDocuments(ctx context.Context, isFinal bool) error {
	set := &r.documents
	if set.all == nil {
		return nil
	}
	r.settle()

	joiner := r.driver.db.(Joiner)
	if set.catalog == nil {
		end, err := joiner.EndOfLog()
		if err != nil {
			return err
		}
		if end.Log == r.state.Log {
			set.floor = tablestream.Position{r.out.fileOf(end), 2 * end.Offset}
		}
	}

	set.reader.close()
	set.reader.open = joiner.PrepareJoin()
	defer set.reader.close()
	catalog, err := r.readCatalog(ctx)
	if err != nil {
		return err
	}
	set.catalog, set.surveyedAt = catalog, time.Now()
	r.completeIdentities()

	set.isFinal = isFinal
	r.refreshDocuments()
	set.isFinal = false
	return nil
}

func (r *Replicator) readCatalog(ctx context.Context) (map[TableID]surveyedTable, error) {
	catalog := map[TableID]surveyedTable{}
	for _, t := range r.liveTables() {
		if !r.driver.settings.joins(t.Name) {
			continue
		}
		session, err := r.documents.reader.connect(ctx)
		if err != nil {
			return nil, err
		}

		switch joined, err := session.Open(Version{ID: t.id(), Number: t.Number, Note: t.Note}); {
		case err == nil:
			catalog[t.id()] = surveyedTable{joined, joined.facts()}
		case ctx.Err() != nil || r.driver.db.Classify(err) == Transient:
			return nil, err
		default:
			catalog[t.id()] = surveyedTable{facts: documents.Facts{Err: err}}
		}
	}
	return catalog, nil
}

// completeIdentities makes the log have the old rows that the plans need, where the user has allowed that.
func (r *Replicator) completeIdentities() {
	for _, d := range r.documents.all {
		plan, err := documents.NewPlan(d.spec, r.rules, r.tablesOf(d), d.stored.Joins)
		if err != nil {
			continue
		}

		for _, unlogged := range plan.Unlogged {
			id := idOf(unlogged.Table)
			t := r.documents.catalog[id]
			if t.CompleteIdentity == nil || t.facts.Identity == nil {
				continue
			}
			if err := t.CompleteIdentity(); err != nil {
				r.driver.status.Warn(Warning{id.String(), "the replica identity of a joined table can't be changed"}, "error", err)
				continue
			}
			t.facts.Identity = nil
			r.documents.catalog[id] = t
		}
	}
}

// refreshDocuments makes all plans again, and pauses documents or queues their loads if their tables call for that.
func (r *Replicator) refreshDocuments() {
	if r.documents.catalog == nil {
		return
	}
	clear(r.documents.reader.tables)
	r.cascades.ForgetDocuments()
	for _, d := range r.documents.all {
		r.refreshDocument(d)
	}
	r.board.isOutdated = true
}

func (r *Replicator) refreshDocument(d *document) {
	tables := r.tablesOf(d)
	r.placeDocument(d, tables)
	s, wasFollowing := d.stream, d.isFollowing()
	plan, problem, isDoubtful := r.planDocument(d, tables)

	isWaiting := false
	for _, t := range tables {
		member := r.byName[idOf(t)].stream
		if o := member.obstacle; o.cause != "" {
			o.cause = fmt.Sprintf("document %s: %s", d.spec.Name, strings.ReplaceAll(o.cause, silentSuffix, ""))
			plan, problem, isDoubtful = nil, o, false
		}
		isWaiting = isWaiting || !member.isFlowing()
	}
	canBeLoaded := d.root != nil && (isWaiting || s.obstacle.state != connectapi.TablePaused)
	mayGetRoot := d.root == nil && !r.barriers.isCaughtUp
	if isDoubtful && (canBeLoaded || mayGetRoot) {
		problem = obstacle{} // the snapshot of a load settles it, or the end of the log
	}
	if problem = cmp.Or(s.failure.obstacle, problem); problem.cause != "" {
		plan = nil
	}

	isCurrent := plan != nil && !isWaiting && plan.Definition.Epoch == d.stored.Epoch
	isRedefined := r.usePlan(d, plan)
	isCurrent = isCurrent && d.queue.Restore(d.stored.Tasks)
	d.stored.Tasks = nil
	r.setObstacle(s, problem)

	switch {
	case problem.cause != "":
		if d.stored.Epoch = ""; wasFollowing {
			r.out.send(s, tablestream.Header{Kind: tablestream.Invalid, Position: r.out.position(invalidSlot), Reason: problem.cause}, nil)
		}
		r.cancelLoad(s)
	case !isCurrent:
		r.reloadDocument(d, "the documents are new, or their definition or one of their tables has changed")
	case isRedefined || s.load.isQueued && !r.hasJobsForMembers(s):
		r.restartLoad(s)
	default:
		r.refreshRanges(s)
	}
}

// planDocument returns a plan, or why there is none. isDoubtful says that the catalog may only be ahead of the tables, or behind.
func (r *Replicator) planDocument(d *document, tables []*documents.Table) (_ *documents.Plan, problem obstacle, isDoubtful bool) {
	plan, err := documents.NewPlan(d.spec, r.rules, tables, d.stored.Joins)
	if err != nil {
		return nil, obstacle{state: connectapi.TablePaused, cause: err.Error()}, !r.documents.isFinal
	}

	if len(plan.Unlogged) > 0 {
		t := r.documents.catalog[idOf(plan.Unlogged[0].Table)]
		return nil, obstacle{connectapi.TablePaused, t.describeUnlogged(d.spec, plan.Unlogged[0]), t.IdentityStatement}, false
	}

	for _, missing := range plan.Missing {
		r.driver.status.Warn(Warning{d.spec.Name, "documents go on without a column that is gone"}, "error", missing)
	}

	if len(plan.Unindexed) == 0 {
		r.driver.status.Clear(CodeJoinIndexMissing, d.subject())
		return plan, obstacle{}, false
	}
	message, statement := r.documents.catalog[idOf(plan.Unindexed[0].Table)].describeUnindexed(d.spec, plan.Unindexed[0])
	r.driver.status.Set(connectapi.Condition{
		Code:     CodeJoinIndexMissing,
		Subject:  d.subject(),
		Severity: connectapi.SeverityWarning,
		Message:  message,
		Remedy:   connectapi.Remedy{Action: connectapi.ActionRunStatement, Statement: statement},
	})
	return plan, obstacle{}, false
}

func (t *JoinedTable) describeUnlogged(spec *documents.Spec, c documents.Columns) string {
	return fmt.Sprintf("document %s: the WAL lacks the old values of %s, so it does not say which document a row has left. "+
		"Set replica_identity: auto, or run %.1000s", spec.Name, c, t.IdentityStatement)
}

func (t *JoinedTable) describeUnindexed(spec *documents.Spec, c documents.Columns) (message, statement string) {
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
func (r *Replicator) usePlan(d *document, plan *documents.Plan) (isRedefined bool) {
	d.plan, d.builder, d.retry = plan, nil, retry{}
	if d.queue.Use(plan); plan == nil {
		return false
	}

	d.stored.Joins = plan.Joins
	d.builder = d.newBuilder(&r.documents.reader)
	d.stream.isSent = d.stream.isSent || d.stored.Epoch != ""
	return r.setDefinition(d.stream, plan.Definition)
}

// newBuilder returns a builder of documents that are sent, which may be used on any goroutine.
func (d *document) newBuilder(reader *joinReader) *documents.Builder {
	b := d.plan.NewBuilder(reader)
	b.LeftOut = d.leftOut
	return b
}

// showLeftOut keeps the condition about documents that are too large. It may be called on any goroutine.
func (r *Replicator) showLeftOut(spec *documents.Spec, subject connectapi.Subject, keys documents.LeftOutKeys) {
	if keys.IsZero() {
		r.driver.status.Resolve(connectapi.Resolution{Code: CodeDocumentTooLarge, Subject: subject})
		return
	}
	r.driver.status.Set(connectapi.Condition{
		Code:     CodeDocumentTooLarge,
		Subject:  subject,
		Severity: connectapi.SeverityDataLoss,
		Message:  describeLeftOut(spec, keys),
	})
}

func describeLeftOut(spec *documents.Spec, keys documents.LeftOutKeys) string {
	list := slices.Clone(keys.Keys)
	if keys.HasMore {
		list = append(list, "and more")
	}
	return fmt.Sprintf("document %s: some are left out, since they are too large for max_bytes, which is %d. "+
		"Raise that, or embed fewer columns. Their keys: %s", spec.Name, spec.MaxBytes, strings.Join(list, "; "))
}
