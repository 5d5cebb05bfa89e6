package joined

import (
	"cmp"
	"encoding/json"
	"fmt"
	"slices"
	"time"

	connectapi "github.com/penstockio/penstock/connect-api"
	"github.com/penstockio/penstock/connect-api/tablescan"
	"github.com/penstockio/penstock/connect-api/tablestream"
	"github.com/penstockio/penstock/internal/pipeline/source/documents"
	"github.com/penstockio/penstock/internal/pipeline/source/rules"
)

// These are the codes of the conditions about documents.
const (
	CodeDocumentTooLarge = "document-too-large" // a document is left out
	CodeDocumentsDelayed = "documents-delayed"  // their tables can't be read for now
	CodeJoinIndexMissing = "join-index-missing" // each change scans a table
)

// Set has all kinds of documents of a source. Before Open, and without any specs, its methods do nothing.
type Set struct {
	Host     Host
	Database Database
	Rules    *rules.Set
	Status   *connectapi.Status

	all []*Document

	catalog    map[tablestream.Name]Surveyed // nil before the first survey
	surveyedAt time.Time
	isFinal    bool // the tables and the catalog are of the same time, so a plan that fails is no passing mismatch

	freshSince time.Time // zero if no queue has fresh changes
	nextStepAt time.Time // of a task
}

// Document is one kind of documents.
type Document struct {
	Spec    *documents.Spec
	Root    *documents.Table // nil if there is none
	Plan    *documents.Plan  // nil while there is none that works
	Queue   documents.Queue
	LeftOut *documents.LeftOut

	stream  Stream
	epoch   string // of the stream, see [Document.definitionOf]
	builder *documents.Builder
	stored  storedDocument // as of the task's start, until there is a plan
	holds   []hold
	pace    pace
	retry   retry

	wasSent bool // targets may have the documents from an earlier plan
	held    heldChanges

	groupRead *groupRead // nil unless one runs
}

// storedDocument is what an offset has of a spec.
type storedDocument struct {
	Name    tablestream.Name      `json:"name"`
	Epoch   string                `json:"epoch,omitempty"`   // for which the stream, a queued load and the tasks lack nothing
	Values  string                `json:"values,omitempty"`  // the ValuesID of the plans in that epoch
	Barrier int64                 `json:"barrier,omitempty"` // the last one that was sent
	Tasks   []*documents.Task     `json:"tasks,omitempty"`
	Joins   documents.Joins       `json:"joins,omitempty"`
	LeftOut documents.LeftOutKeys `json:"left_out,omitzero"`
	Limit   int                   `json:"limit,omitempty"` // with which the documents were sent; 0 if it is not known
}

// fitsLimit reports whether a limit would leave out the same documents as the targets lack. A state that does not have its limit
// is of a release whose default was lower than any later one.
func (s storedDocument) fitsLimit(limit int) bool {
	return s.Limit == limit || s.Limit == 0 && s.LeftOut.IsZero()
}

// Topic returns that of the documents' stream.
func (d *Document) Topic() string { return d.stream.Subject().Topic }

// IsHalted reports whether the documents are paused or have failed.
func (d *Document) IsHalted() bool { return d.stream.Obstacle().Cause != "" }

// isFollowing reports whether changes are queued.
func (d *Document) isFollowing() bool { return d.Plan != nil && d.stream.IsFlowing() }

// NewBuilder returns a builder of documents that are sent, which may be used on any goroutine.
func (d *Document) NewBuilder(reader documents.Reader) *documents.Builder {
	b := d.Plan.NewBuilder(reader)
	b.LeftOut = d.LeftOut
	return b
}

// All returns all kinds of documents.
func (s *Set) All() []*Document { return s.all }

// Named returns the documents with a name, or nil.
func (s *Set) Named(name string) *Document {
	if i := slices.IndexFunc(s.all, func(d *Document) bool { return d.Spec.Name == name }); i >= 0 {
		return s.all[i]
	}
	return nil
}

// Open creates a stream for each spec, and restores its state from a text of Store.
func (s *Set) Open(specs []*documents.Spec, text string) error {
	var stored []storedDocument
	if err := json.Unmarshal([]byte(cmp.Or(text, "[]")), &stored); err != nil {
		return fmt.Errorf("reading the documents in the offset: %w", err)
	}

	for _, spec := range specs {
		d := &Document{Spec: spec, stored: storedDocument{Name: tablestream.Name{Table: spec.Name}}}
		if i := slices.IndexFunc(stored, func(s storedDocument) bool { return s.Name.Table == spec.Name }); i >= 0 {
			d.stored, d.wasSent = stored[i], true
		}
		if !d.stored.fitsLimit(spec.Limit) {
			d.stored.Epoch = "" // the first plan leads to a load
		}
		d.stored.Limit = spec.Limit

		s.all = append(s.all, d)
		s.place(d, s.TablesOf(d))
	}
	return nil
}

// Store puts the queues into a text for the next offset. It reports false if there must be no offset now, since fresh changes are
// not stored.
func (s *Set) Store(text *string) bool {
	if s.all == nil {
		return true
	}

	var all []storedDocument
	for _, d := range s.all {
		if d.Queue.Fresh() > 0 {
			return false
		}
		stored := d.stored
		stored.LeftOut = d.LeftOut.Keys()
		if tasks, canBeStored := d.Queue.Tasks(); !canBeStored {
			stored.Epoch = "" // a restart leads to a load
		} else if d.Plan != nil {
			stored.Tasks = tasks
		}
		all = append(all, stored)
	}

	encoded, _ := json.Marshal(all) // texts and numbers always can be
	*text = string(encoded)
	return true
}

// TablesOf returns the tables that the spec of some documents may mean, with their facts.
func (s *Set) TablesOf(d *Document) (tables []*documents.Table) {
	for _, m := range s.Host.Members(d.Spec) {
		surveyed, isSurveyed := s.catalog[m.Table.Name]
		if m.Table.Facts = surveyed.Facts; !isSurveyed {
			m.Table.Err = tablescan.ErrChanged
		}
		tables = append(tables, m.Table)
	}
	return tables
}

// place finds the root of some documents, and gives them the stream in that one's namespace.
func (s *Set) place(d *Document, tables []*documents.Table) {
	name := d.stored.Name
	if d.Root, _ = documents.FindRoot(d.Spec, tables); d.Root != nil { // the plan explains an error
		d.stored.Name.Namespace = d.Root.Name.Namespace
	}
	if d.stream != nil && name == d.stored.Name {
		return
	}

	if d.stream != nil {
		d.stream.Drop()
	}
	d.stream = s.Host.StreamOf(d, d.stored.Name)
	subject := d.stream.Subject()
	d.LeftOut = documents.NewLeftOut(d.stored.LeftOut, func(keys documents.LeftOutKeys) { s.showLeftOut(d.Spec, subject, keys) })
}

// reload drops the changes of some documents until they have been loaded.
func (s *Set) reload(d *Document, reason string) {
	d.Queue.Clear()
	d.pace.sent = documents.Backlog{}
	d.LeftOut.Clear()
	d.stored.Epoch, d.stored.Tasks = "", nil
	if s.catalog == nil || d.IsHalted() { // the load comes with the next plan
		return
	}

	if d.Plan != nil {
		d.stored.Epoch = d.epoch
	}
	d.stream.QueueLoad(reason)
}

// ReloadThoseOf is for a table whose changes the stream lacks.
func (s *Set) ReloadThoseOf(table tablestream.Name, reason string) {
	for _, d := range s.all {
		if d.Spec.Uses(table) {
			s.reload(d, reason)
		}
	}
}
