package cdc

import (
	"cmp"
	"encoding/json"
	"errors"
	"fmt"
	"slices"
	"time"

	connectapi "github.com/penstockio/penstock/connect-api"
	"github.com/penstockio/penstock/connect-api/cdc/internal/cascades"
	"github.com/penstockio/penstock/connect-api/cdc/internal/documents"
	"github.com/penstockio/penstock/connect-api/tablescan"
	"github.com/penstockio/penstock/connect-api/tablestream"
)

// The documents of a spec are a table stream without members. This file has its state, documentplans.go keeps its plan in line
// with the tables, documentchanges.go sends its changes, and documentreads.go reads it for loads and scans.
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
	leftOut *documents.LeftOut

	stored storedDocument // as of the task's start, until there is a plan
	holds  []hold
	pace   documents.Pace
	retry  retry
}

// storedDocument is what an offset has of a spec.
type storedDocument struct {
	Name    tablestream.Name      `json:"name"`
	Epoch   string                `json:"epoch,omitempty"`   // for which the stream, a queued load and the tasks lack nothing
	Barrier int64                 `json:"barrier,omitempty"` // the last one that was sent
	Tasks   []*documents.Task     `json:"tasks,omitempty"`
	Joins   documents.Joins       `json:"joins,omitempty"`
	LeftOut documents.LeftOutKeys `json:"left_out,omitzero"`
}

// id returns the table ID under which cascades to the documents are queued. Its namespace is empty, so no table has it.
func (d *document) id() cascades.TableID { return cascades.TableID{Name: d.spec.Name} }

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
		stored.LeftOut = d.leftOut.Keys()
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
	old := d.stream
	if old != nil && old.name != d.stored.Name {
		old.document = nil
		r.dropStream(old)
	}
	d.stream = r.streamNamed(d.stored.Name)
	d.stream.document = d
	if subject := d.subject(); d.stream != old {
		d.leftOut = documents.NewLeftOut(d.stored.LeftOut, func(keys documents.LeftOutKeys) { r.showLeftOut(d.spec, subject, keys) })
	}
}

// reloadDocument drops the changes of some documents until they have been loaded.
func (r *Replicator) reloadDocument(d *document, reason string) {
	d.queue.Clear()
	d.leftOut.Clear()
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
