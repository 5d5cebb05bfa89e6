package source

import (
	"bytes"
	"slices"

	connectapi "github.com/penstockio/penstock/connect-api"
	"github.com/penstockio/penstock/connect-api/sourcedb"
	"github.com/penstockio/penstock/connect-api/table"
	"github.com/penstockio/penstock/connect-api/tablescan"
	"github.com/penstockio/penstock/connect-api/tablestream"
	"github.com/penstockio/penstock/internal/pipeline/load"
	"github.com/penstockio/penstock/internal/pipeline/requests/reads"
	"github.com/penstockio/penstock/internal/pipeline/source/cascades"
	"github.com/penstockio/penstock/internal/pipeline/source/joined"
	"github.com/penstockio/penstock/internal/wait"
)

// Cascades tracks the effects of foreign keys that the log does not record, such as ON DELETE CASCADE in MySQL. It passes
// the log's changes to package cascades, and implements [cascades.Tables]. cascadesession.go handles the worker's requests.
type Cascades struct {
	cascades.Queue
	RepairsOnlyDocuments bool // the source sends the changed rows of tables

	scheduler *load.Scheduler
	state     *taskState
	status    *connectapi.Status

	tables    *Catalog
	streams   *Streams
	documents *joined.Set

	ready   wait.Signal // is set if a cascade is due
	columns map[*cascades.Link]*parentColumns
}

// SetForeignKeys replaces the foreign keys whose effects the log lacks.
func (cs *Cascades) SetForeignKeys(keys []sourcedb.ForeignKey) {
	cs.Queue.SetForeignKeys(keys)
	cs.columns = map[*cascades.Link]*parentColumns{}
}

// Recheck queues a verification of a whole table, in which a foreign key may have changed any row.
func (cs *Cascades) Recheck(name tablestream.Name) {
	cs.AddWhole(sourcedb.IDOf(name), cs.NewOrigin(cs.state.Barrier))
}

// IsParent reports whether a table is the parent of a foreign key from SetForeignKeys.
func (cs *Cascades) IsParent(name tablestream.Name) bool {
	return len(cs.LinksFrom(sourcedb.IDOf(name))) > 0
}

// MissChanges queues a verification of the children of a table whose changes the source could not pass on.
// The table need not be captured. The operation is zero if it is not known.
func (cs *Cascades) MissChanges(name tablestream.Name, operation sourcedb.Operation) {
	for _, l := range cs.LinksFrom(sourcedb.IDOf(name)) {
		if actsOn(l, operation) {
			cs.NoteOvertaking(l, "")
			cs.Recheck(l.Table.TableName())
		}
	}
}

func actsOn(l *cascades.Link, operation sourcedb.Operation) bool {
	switch operation {
	case sourcedb.Delete:
		return l.OnDelete != sourcedb.NoEffect
	case sourcedb.Update:
		return l.OnUpdate != sourcedb.NoEffect
	}
	return operation == 0
}

// sourceOf returns the table with a name if its changes are followed, or will be after a load. Otherwise it returns nil.
func (cs *Cascades) sourceOf(id sourcedb.TableID) *sourceTable {
	if t := cs.tables.find(id.TableName(), 0); t != nil && t.stream != nil && t.stream.obstacle.cause == "" && t.projection != nil {
		return t
	}
	return nil
}

// Replicated implements [cascades.Tables].
func (cs *Cascades) Replicated(id sourcedb.TableID) *cascades.Table {
	t := cs.sourceOf(id)
	if t == nil {
		return nil
	}

	replicated := &cascades.Table{
		Topic:      t.stream.route.Topic,
		Definition: t.stream.definition,
		HasFilter:  t.projection.HasFilter(),
	}
	for i := 0; replicated.Definition != nil && i < len(replicated.Definition.Columns); i++ {
		name := ""
		if column := t.projection.SourceOf(i); column >= 0 {
			name = t.Columns[column].Name
		}
		replicated.Sources = append(replicated.Sources, name)
	}
	return replicated
}

// TopicOf implements [cascades.Tables].
func (cs *Cascades) TopicOf(id sourcedb.TableID) string {
	if t := cs.sourceOf(id); t != nil && !t.stream.isSilent && !cs.RepairsOnlyDocuments {
		return t.stream.route.Topic
	}
	if d := cs.documentWithID(id); d != nil && !d.IsHalted() {
		return d.Topic()
	}
	return ""
}

// IsLoading implements [cascades.Tables].
func (cs *Cascades) IsLoading(topic string) bool {
	return cs.scheduler.IsLoadingEverywhere(topic)
}

// LoadsFor implements [cascades.Tables].
func (cs *Cascades) LoadsFor(topic string) string { return cs.scheduler.Loads.LoadsFor(topic) }

// noteChange queues what a change of the log may have done to other rows. t is its table, or nil.
func (cs *Cascades) noteChange(t *sourceTable, c *sourcedb.Change) {
	q := &cs.Queue
	for _, l := range q.LinksFrom(c.Table.ID) {
		origin, isWatched := q.WatcherOf(l)
		if !isWatched && !actsOn(l, c.Operation) {
			continue
		}

		columns := cs.parentColumns(l, c.Table)
		hasValues := columns != nil && !c.IsBeforePartial && columns.areIn(c.Before) && columns.areIn(c.After)
		keepsValues := hasValues && c.Operation == sourcedb.Update && c.Before != nil && columns.areEqual(c.Before, c.After)
		isUpdate := false
		switch {
		case actsOn(l, c.Operation) && !keepsValues:
			origin, isUpdate = q.NewOrigin(cs.state.Barrier), c.Operation == sourcedb.Update
			if hasValues && c.Before != nil {
				q.NoteOvertaking(l, columns.valueIn(c.Before))
			} else {
				q.NoteOvertaking(l, "")
			}
		case !isWatched || c.Operation == sourcedb.Update && keepsValues && !t.mayReplaceValues(l, c):
			continue
		case t == nil || !l.RefersToKey(t.Key): // the row that it replaces may have had other values
			hasValues = false
		}

		if !hasValues {
			q.AddWhole(l.Table, origin)
			continue
		}
		for _, row := range []*sourcedb.Row{c.Before, c.After} {
			if row != nil {
				q.Add(l, origin, columns.valueIn(row), isUpdate)
			}
		}
	}
}

// mayReplaceValues reports whether an update may replace a row in the targets that has other values for a link.
// The table may be nil.
func (t *sourceTable) mayReplaceValues(l *cascades.Link, c *sourcedb.Change) bool {
	if t == nil || t.projection == nil || !t.fits(c.Table) {
		return true
	}

	hasNewKey := !t.projection.HaveEqualKeys(c.Before, c.After)
	mayHaveStaleValues := l.IsChangedByOthers && !l.RefersToKey(t.Key)
	return hasNewKey || mayHaveStaleValues
}

// parentColumns locates the referenced columns of a link in the layout of the parent's most recent change.
type parentColumns struct {
	version *sourcedb.Table
	indexes []int // nil if their values can't be used
	types   []*table.Type
}

// parentColumns returns nil unless the values of a link's parent may be used. Masked ones must not get into an offset.
func (cs *Cascades) parentColumns(l *cascades.Link, version *sourcedb.Table) *parentColumns {
	p := cs.columns[l]
	if p == nil || p.version != version {
		parent := cs.sourceOf(l.Parent)
		if parent == nil || !parent.fits(version) { // that may change while the version stays
			return nil
		}

		p = &parentColumns{version: version}
		for _, column := range cs.Replicated(l.Parent).ColumnsOf(l.ParentColumns) {
			i := parent.projection.SourceOf(column)
			p.indexes, p.types = append(p.indexes, i), append(p.types, table.TypeOf(version.Described[i].Schema))
		}
		cs.columns[l] = p
	}

	if p.indexes == nil {
		return nil
	}
	return p
}

// areIn reports whether a row, if there is one, has all of the columns.
func (p *parentColumns) areIn(row *sourcedb.Row) bool {
	return row == nil || !slices.ContainsFunc(row.Unavailable, func(i int) bool { return slices.Contains(p.indexes, i) })
}

func (p *parentColumns) areEqual(a, b *sourcedb.Row) bool {
	return !slices.ContainsFunc(p.indexes, func(i int) bool { return !bytes.Equal(a.Value(i), b.Value(i)) })
}

func (p *parentColumns) valueIn(row *sourcedb.Row) tablescan.Tuple {
	texts := make([][]byte, len(p.indexes))
	for n, i := range p.indexes {
		in := connectapi.NewReader(row.Value(i))
		if v := in.Value(p.types[n].Schema); !v.IsNull() {
			texts[n] = tablescan.AppendValue([]byte{}, p.types[n], v)
		}
	}
	return tablescan.TupleOf(texts...)
}

// A cascade that the log lacks may change documents in three ways:
//
//   - From a row to those that it embeds. The change of that row leads to the documents anyway.
//   - To the root. The worker finds the documents by their values, like the rows of a table.
//   - Otherwise the rows that led to the documents may be gone, so all of them are verified.

func (cs *Cascades) documentsMissedBy(c *cascades.Cascade) *cascades.Documents {
	q, missed := &cs.Queue, &cascades.Documents{}
	for _, d := range cs.documents.All() {
		if d.Plan == nil || c.Table.Namespace == "" { // a load follows, or it is a cascade of documents
			continue
		}

		isMissed := func(l *cascades.Link) bool { return !d.Plan.Follows(l.ForeignKey) }
		switch table := c.Table.TableName(); {
		case c.IsWhole() && d.Spec.Uses(table), slices.ContainsFunc(q.LinksBelow(c), isMissed):
			missed.Whole = append(missed.Whole, documentID(d))
		case c.IsWhole() || !slices.ContainsFunc(q.LinksOf(c), isMissed):
		case d.Plan.Root().Name == table && d.Plan.RootFields(c.Columns) != nil:
			missed.ByValue = append(missed.ByValue, documentID(d))
		default:
			missed.Whole = append(missed.Whole, documentID(d))
		}
	}
	return missed
}

// documentID returns the ID under which cascades to some documents are queued. Its namespace is empty, so no table has it.
func documentID(d *joined.Document) sourcedb.TableID { return sourcedb.TableID{Name: d.Spec.Name} }

// documentWithID returns the documents that an id stands for, or nil.
func (cs *Cascades) documentWithID(id sourcedb.TableID) *joined.Document {
	if id.Namespace != "" {
		return nil
	}
	return cs.documents.Named(id.Name)
}

// repairOfDocuments returns the repair for a cascade into documents. It returns nil if the cascade is not into
// documents, or if its values do not identify them.
func (cs *Cascades) repairOfDocuments(c *cascades.Cascade) *reads.Cascade {
	d := cs.documentWithID(c.Table)
	if d == nil || d.Plan == nil {
		return nil
	}

	ofRoot := cascades.Cascade{Table: sourcedb.IDOf(d.Plan.Root().Name), Parent: c.Parent, Columns: c.Columns}
	links, fields := cs.LinksOf(&ofRoot), d.Plan.RootFields(c.Columns)
	if fields == nil || len(links) != 1 || !slices.Equal(links[0].Columns, c.Columns) {
		return nil
	}

	link := reads.Link{Topic: d.Topic(), Columns: fields, IgnoresCase: links[0].IgnoresCase}
	return &reads.Cascade{Links: []reads.Link{link}, Values: slices.Clone(c.Values)}
}
