package cdc

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	connectapi "github.com/penstockio/penstock/connect-api"
	"github.com/penstockio/penstock/connect-api/cdc/internal/documents"
	"github.com/penstockio/penstock/connect-api/tablescan"
	"github.com/penstockio/penstock/connect-api/tablestream"
)

// The documents of a spec are a table stream without members. This file keeps its plan in line with the tables, documentchanges.go
// sends its changes, and documentreads.go reads it for loads and scans.
//
// A table that only documents need has a silent stream, which sends nothing. So it is defined, doubted and paused like any other.
// Whenever changes of a table are dropped, its documents need a load.

// These are the codes of the conditions about documents.
const (
	CodeDocumentTooLarge = "document-too-large" // a document is left out
	CodeDocumentsDelayed = "documents-delayed"  // their tables can't be read for now
	CodeJoinIndexMissing = "join-index-missing" // each change scans a table
)

// silentSuffix ends the name of a silent stream. No table can have it.
const silentSuffix = "\x00"

// documentSet is the replicator's state for all documents.
type documentSet struct {
	all    []*document
	reader joinReader

	catalog    map[TableID]surveyedTable // nil before the first survey
	surveyedAt time.Time
	isFinal    bool // the tables and the catalog are of the same time, so a plan that fails is no passing mismatch

	// floor is at or after all that earlier tasks have sent. Documents are not repeated exactly when the log is read again, so
	// their records must not be taken for repeats.
	floor tablestream.Position

	freshSince time.Time // zero if no queue has fresh changes
	nextStepAt time.Time // of a task
	loadTries  int       // loads in a row that have met an altered table
}

type surveyedTable struct {
	*JoinedTable // nil if it could not be read
	facts        documents.Facts
}

// document is the state of one spec.
type document struct {
	spec    *documents.Spec
	stream  *tableStream
	root    *documents.Table // nil if there is none
	plan    *documents.Plan  // nil while there is none that works
	builder *documents.Builder
	queue   documents.Queue

	stored storedDocument // as of the task's start, until there is a plan
	holds  []hold
	pace   pace
	retry  retry
}

// storedDocument is what an offset has of a spec.
type storedDocument struct {
	Name    tablestream.Name  `json:"name"`
	Epoch   string            `json:"epoch,omitempty"`   // for which the stream, a queued load and the tasks lack nothing
	Barrier int64             `json:"barrier,omitempty"` // the last one that was sent
	Tasks   []*documents.Task `json:"tasks,omitempty"`
}

// id returns the table ID under which cascades to the documents are queued. Its namespace is empty, so no table has it.
func (d *document) id() TableID { return TableID{Name: d.spec.Name} }

func (d *document) subject() connectapi.Subject {
	return connectapi.Subject{Topic: d.stream.route.Topic, Table: d.stream.name.String()}
}

// isFollowing reports whether changes are queued.
func (d *document) isFollowing() bool { return d.plan != nil && d.stream.isFlowing() }

// joins reports whether some documents use a table.
func (s *Settings) joins(table tablestream.Name) bool {
	return slices.ContainsFunc(s.documents, func(spec *documents.Spec) bool { return spec.Uses(table) })
}

// needs reports whether a table is replicated or joined.
func (s *Settings) needs(table tablestream.Name) bool {
	return s.rules.Replicates(table) || s.joins(table)
}

// targetOf returns the name of a table's stream. Documents take the place of a table with their name.
func (r *Replicator) targetOf(table tablestream.Name) tablestream.Name {
	target := r.rules.Target(table)
	if r.documents.all != nil && (!r.rules.Replicates(table) || r.documentNamed(target.Table) != nil) {
		return tablestream.Name{Namespace: table.Namespace, Table: table.Table + silentSuffix}
	}
	return target
}

func (r *Replicator) documentNamed(name string) *document {
	if i := slices.IndexFunc(r.documents.all, func(d *document) bool { return d.spec.Name == name }); i >= 0 {
		return r.documents.all[i]
	}
	return nil
}

// openDocuments creates a stream for each configured document, and restores its state from the offset.
func (r *Replicator) openDocuments() error {
	var stored []storedDocument
	if err := json.Unmarshal([]byte(cmp.Or(r.state.Documents, "[]")), &stored); err != nil {
		return fmt.Errorf("reading the documents in the offset: %w", err)
	}
	r.state.Documents = ""
	if _, canJoin := r.driver.db.(Joiner); !canJoin && len(r.driver.settings.documents) > 0 {
		return connectapi.ConfigError(tablestream.DocumentsKey, errors.New("the connector can't join tables; remove the documents"))
	}

	for _, spec := range r.driver.settings.documents {
		d := &document{spec: spec, stored: storedDocument{Name: tablestream.Name{Table: spec.Name}}}
		if i := slices.IndexFunc(stored, func(s storedDocument) bool { return s.Name.Table == spec.Name }); i >= 0 {
			d.stored = stored[i]
		}
		r.documents.all = append(r.documents.all, d)
		r.placeDocument(d, r.tablesOf(d))
	}
	return nil
}

// storeDocuments puts the queues into the state that the next offset has. It reports false if there must be no offset now, since
// fresh changes are not stored.
func (r *Replicator) storeDocuments() bool {
	if r.documents.all == nil {
		return true
	}

	var all []storedDocument
	for _, d := range r.documents.all {
		if d.queue.Fresh() > 0 {
			return false
		}
		stored := d.stored
		if tasks, canBeStored := d.queue.Tasks(); !canBeStored {
			stored.Epoch = "" // a restart leads to a load
		} else if d.plan != nil {
			stored.Tasks = tasks
		}
		all = append(all, stored)
	}
	text, _ := json.Marshal(all) // texts and numbers always can be
	r.state.Documents = string(text)
	return true
}

// tablesOf returns the tables that a spec may mean.
func (r *Replicator) tablesOf(d *document) (tables []*documents.Table) {
	for id, t := range r.byName {
		if t.IsGone || !d.spec.Uses(t.Name) {
			continue
		}

		surveyed, isSurveyed := r.documents.catalog[id]
		if !isSurveyed {
			surveyed.facts.Err = tablescan.ErrChanged
		}
		joined := &documents.Table{Table: t.Table, Facts: surveyed.facts, Number: t.Number, Note: t.Note}
		joined.Columns = slices.Clone(t.Columns)
		tables = append(tables, joined)
	}
	slices.SortFunc(tables, func(a, b *documents.Table) int { return cmp.Compare(a.Name.String(), b.Name.String()) })
	return tables
}

// placeDocument finds the root of a spec, and gives it the stream in that one's namespace.
func (r *Replicator) placeDocument(d *document, tables []*documents.Table) {
	if d.root, _ = documents.FindRoot(d.spec, tables); d.root != nil { // the plan explains an error
		d.stored.Name.Namespace = d.root.Name.Namespace
	}
	if old := d.stream; old != nil && old.name != d.stored.Name {
		old.document = nil
		r.dropStream(old)
	}
	d.stream = r.streamNamed(d.stored.Name)
	d.stream.document = d
}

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
		plan, err := documents.NewPlan(d.spec, r.rules, r.tablesOf(d))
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
	for _, c := range r.cascades.queue {
		c.documents = nil
	}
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
	}
}

// planDocument returns a plan, or why there is none. isDoubtful says that the catalog may only be ahead of the tables, or behind.
func (r *Replicator) planDocument(d *document, tables []*documents.Table) (_ *documents.Plan, problem obstacle, isDoubtful bool) {
	plan, err := documents.NewPlan(d.spec, r.rules, tables)
	if err != nil {
		return nil, obstacle{state: connectapi.TablePaused, cause: err.Error()}, !r.documents.isFinal
	}

	if len(plan.Unlogged) > 0 {
		t := r.documents.catalog[idOf(plan.Unlogged[0].Table)]
		return nil, obstacle{connectapi.TablePaused, t.describeUnlogged(d.spec, plan.Unlogged[0]), t.IdentityStatement}, false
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

	d.builder = r.newBuilder(d, &r.documents.reader)
	d.stream.isSent = d.stream.isSent || d.stored.Epoch != ""
	return r.setDefinition(d.stream, plan.Definition)
}

// newBuilder returns a builder for the present plan, which may be used on any goroutine.
func (r *Replicator) newBuilder(d *document, reader *joinReader) *documents.Builder {
	b, spec, subject := d.plan.NewBuilder(reader), d.spec, d.subject()
	b.OnTooLarge = func(key string) {
		r.driver.status.Set(connectapi.Condition{
			Code:     CodeDocumentTooLarge,
			Subject:  subject,
			Severity: connectapi.SeverityDataLoss,
			Message: fmt.Sprintf("document %s: the one with %.200s is left out, since it is too large for max_bytes, which is %d. "+
				"Raise that, or embed fewer columns", spec.Name, key, spec.MaxBytes),
		})
	}
	return b
}

// reloadDocument drops the changes of some documents until they have been loaded.
func (r *Replicator) reloadDocument(d *document, reason string) {
	d.queue.Clear()
	d.stored.Epoch, d.stored.Tasks = "", nil
	if r.documents.catalog == nil || d.stream.obstacle.cause != "" { // the load comes with the next plan
		return
	}

	if d.plan != nil {
		d.stored.Epoch = d.plan.Definition.Epoch
	}
	d.stream.noteChange(nil)
	r.queueLoad(d.stream, Load{Reason: reason}, NewTableSignal)
}

// reloadDocumentsOf is for a table whose changes the stream lacks.
func (r *Replicator) reloadDocumentsOf(t *sourceTable, reason string) {
	for _, d := range r.documents.all {
		if d.spec.Uses(t.Name) {
			r.reloadDocument(d, reason)
		}
	}
}
