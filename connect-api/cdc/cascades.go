package cdc

import (
	"bytes"
	"encoding/json"
	"slices"
	"time"

	connectapi "github.com/penstockio/penstock/connect-api"
	"github.com/penstockio/penstock/connect-api/table"
	"github.com/penstockio/penstock/connect-api/tablescan"
)

// When a parent is deleted or gets another key, the replicator queues its old and new values for each foreign key. The
// worker finds the rows with those values in a target and at the source, and has the ones that differ repaired. It
// finds the rows of the next level by the old rows that the target still has. So whatever replaces such a row before
// that, be it an insert, a repair or a load, queues the values that it would have led to. Where values are not known,
// whole tables are verified.

const (
	// These bound the values, each with valueOverhead.
	maxQueuedBytes  = 32 << 20 // in memory; more lead to a verification
	maxCascadeBytes = 2 << 20  // that the worker takes at once
	maxStoredBytes  = 16 << 10 // in an offset; without them, a restart leads to a verification
	valueOverhead   = 48

	// maxDescent limits the cascades that are queued only because another one is pending.
	maxDescent = 3
)

// cascades is the queue of those that are not repaired yet.
type cascades struct {
	byParent, byChild map[TableID][]*link

	queue     []*cascade
	watched   map[*link]origin // see watchedBy; nil if it is outdated
	bytes     int
	serial    int64
	isChanged bool // since it was stored

	ready     chan struct{}         // has an element if a cascade is due
	restUntil map[TableID]time.Time // before which a table is not scanned again
	awaited   int64                 // the highest serial that a session has waited for

	missedDocuments func(*cascade) *missedDocuments // nil without documents
}

// cascade has the values of one foreign key. Its exported fields are stored.
type cascade struct {
	Table    TableID           `json:"table"`
	Parent   TableID           `json:"parent,omitzero"`
	Columns  []string          `json:"columns,omitempty"` // none: any row of the table may have changed
	Values   []tablescan.Tuple `json:"values,omitempty"`
	IsUpdate bool              `json:"update,omitempty"` // its parents have got other values

	// Loaded names the targets whose load of a table that it reaches has ended since it was queued.
	Loaded []string `json:"loaded,omitempty"`

	origin
	bytes             int
	isNoted           map[tablescan.Tuple]bool
	queuedAt, notedAt time.Time
	documents         *missedDocuments // nil if they are not known yet

	taker    *scanSession // nil unless the worker is at it
	takenAt  time.Time
	failure  string
	failedAt time.Time
}

// origin records when the change that caused a cascade was read. Barriers after that wait for its repair.
type origin struct {
	serial  int64 // grows with each such change
	barrier int64 // the last that was sent before it
	descent int   // 0 for a change of a parent, and one more for each cascade in between; see maxDescent
}

func (r *Replicator) newOrigin() origin {
	r.cascades.serial++
	return origin{serial: r.cascades.serial, barrier: r.state.Barrier}
}

// linksOf returns the links by which a cascade has changed its table.
func (q *cascades) linksOf(c *cascade) []*link {
	isOther := func(l *link) bool { return l.Parent != c.Parent || !slices.Equal(l.Columns, c.Columns) }
	if links := slices.DeleteFunc(slices.Clone(q.byChild[c.Table]), isOther); len(links) > 0 {
		return links[:1]
	}
	return q.byChild[c.Table]
}

// later returns the links by which a cascade may have spread from its table.
func (q *cascades) later(c *cascade) []*link {
	if len(c.Columns) == 0 { // the foreign key that has changed the table may be gone
		return spread(q.byParent[c.Table]...)
	}

	var next []*link
	for _, l := range q.linksOf(c) {
		next = append(next, l.next...)
	}
	return spread(next...)
}

// reaches reports whether a cascade may have changed a table.
func (q *cascades) reaches(c *cascade, id TableID) bool {
	return c.Table == id || slices.ContainsFunc(q.later(c), func(l *link) bool { return l.Table == id })
}

// watchedBy returns the links whose parents must stay as they are in the targets, with the origin for what is queued otherwise.
func (q *cascades) watchedBy(queue []*cascade) map[*link]origin {
	watched := map[*link]origin{}
	for _, c := range queue {
		for _, l := range q.later(c) {
			if o, isKnown := watched[l]; c.descent < maxDescent && (!isKnown || c.serial < o.serial) {
				watched[l] = origin{c.serial, c.barrier, c.descent + 1}
			}
		}
	}
	return watched
}

// watcherOf reports whether a link is watched, see watchedBy.
func (q *cascades) watcherOf(l *link) (origin, bool) {
	if len(q.queue) == 0 {
		return origin{}, false
	}
	if q.watched == nil {
		q.watched = q.watchedBy(q.queue)
	}
	o, isWatched := q.watched[l]
	return o, isWatched
}

// open returns the queued cascade that takes more values like those of another, and queues that if there is none.
func (q *cascades) open(like cascade) *cascade {
	i := slices.IndexFunc(q.queue, func(c *cascade) bool {
		return c.taker == nil && c.Table == like.Table && c.Parent == like.Parent && c.descent == like.descent &&
			slices.Equal(c.Columns, like.Columns) && c.IsUpdate == like.IsUpdate && c.bytes < maxCascadeBytes
	})
	if i < 0 {
		added := like
		added.queuedAt, added.isNoted = time.Now(), map[tablescan.Tuple]bool{}
		i, q.queue, q.watched, q.isChanged = len(q.queue), append(q.queue, &added), nil, true
	}

	c := q.queue[i]
	if like.serial < c.serial {
		c.origin, q.watched = like.origin, nil
	}
	c.notedAt = time.Now()

	if q.missedDocuments != nil {
		if c.documents == nil {
			c.documents = q.missedDocuments(c)
		}
		for _, id := range c.documents.whole {
			q.addWhole(id, like.origin)
		}
	}
	return c
}

func (q *cascades) addWhole(id TableID, o origin) {
	q.open(cascade{Table: id, origin: o})
}

// cascade returns one of the link that has no values.
func (l *link) cascade(o origin) cascade {
	return cascade{Table: l.Table, Parent: l.Parent, Columns: l.Columns, origin: o}
}

// add queues a value in a cascade like another. It leaves out one with null, to which no row refers.
func (q *cascades) add(like cascade, value tablescan.Tuple) {
	switch {
	case value.HasNull():
	case q.bytes >= maxQueuedBytes:
		q.addWhole(like.Table, like.origin)
	default:
		c := q.open(like)
		if !c.isNoted[value] {
			c.isNoted[value], c.Values = true, append(c.Values, value)
			size := len(value) + valueOverhead
			c.bytes, q.bytes, q.isChanged = c.bytes+size, q.bytes+size, true
		}
		for i := 0; c.documents != nil && i < len(c.documents.byValue); i++ {
			like.Table = c.documents.byValue[i]
			q.add(like, value)
		}
	}
}

func (q *cascades) remove(c *cascade) {
	q.queue = slices.DeleteFunc(q.queue, func(other *cascade) bool { return other == c })
	q.bytes, q.watched, q.isChanged = q.bytes-c.bytes, nil, true
}

// Recheck queues a verification of a whole table, in which a foreign key may have changed any row.
func (r *Replicator) Recheck(id TableID) {
	r.cascades.addWhole(id, r.newOrigin())
}

// IsParent reports whether a table is the parent of a foreign key from SetForeignKeys.
func (r *Replicator) IsParent(id TableID) bool {
	return len(r.cascades.byParent[id]) > 0
}

// MissChanges queues a verification of the children of a table whose changes the source could not pass on.
// The table need not be captured. The operation is zero if it is not known.
func (r *Replicator) MissChanges(id TableID, operation Operation) {
	for _, l := range r.cascades.byParent[id] {
		if l.actsOn(operation) {
			r.Recheck(l.Table)
		}
	}
}

func (l *link) actsOn(operation Operation) bool {
	return operation == 0 || operation == Delete && l.OnDelete != NoEffect || operation == Update && l.OnUpdate != NoEffect
}

// noteCascades queues what a change of the log may have done to other rows. t is its table, or nil.
func (r *Replicator) noteCascades(t *sourceTable, c *Change) {
	q := &r.cascades
	for _, l := range q.byParent[c.Table.ID] {
		watcher, isWatched := q.watcherOf(l)
		if !isWatched && !l.actsOn(c.Operation) {
			continue
		}

		hasValues := l.findColumns(c.Table, r.replicated(c.Table.ID)) && !c.IsBeforePartial && l.isIn(c.Before) && l.isIn(c.After)
		keepsValues := hasValues && c.Operation == Update && c.Before != nil && l.areEqual(c.Before, c.After)
		like := l.cascade(watcher)
		switch {
		case l.actsOn(c.Operation) && !keepsValues:
			like.origin, like.IsUpdate = r.newOrigin(), c.Operation == Update
		case !isWatched || c.Operation == Update && keepsValues && !t.mayReplaceValues(l, c):
			continue
		case t == nil || !areAmong(l.ParentColumns, t.Key): // the row that it replaces may have had other values
			hasValues = false
		}

		if !hasValues {
			q.addWhole(l.Table, like.origin)
			continue
		}
		for _, row := range []*Row{c.Before, c.After} {
			if row != nil {
				q.add(like, l.valueIn(row))
			}
		}
	}
}

// mayReplaceValues reports whether an update may replace a row in the targets that has other values for a link.
// The table may be nil.
func (t *sourceTable) mayReplaceValues(l *link, c *Change) bool {
	if t == nil || t.projection == nil || !t.fits(c.Table) {
		return true
	}

	hasNewKey := !t.projection.HaveEqualKeys(c.Before.forRules(), c.After.forRules())
	mayHaveStaleValues := l.isChangedByOthers && !areAmong(l.ParentColumns, t.Key)
	return hasNewKey || mayHaveStaleValues
}

// findColumns reports whether the values of the parent's columns may be used. Masked ones must not get into an offset.
func (l *link) findColumns(version *Table, parent *sourceTable) bool {
	if l.indexedTable == version {
		return l.indexes != nil
	}

	l.indexedTable, l.indexes, l.types = version, nil, nil
	if parent == nil || !parent.fits(version) {
		l.indexedTable = nil // that may change while the version stays
		return false
	}
	for _, column := range parent.columnsInStream(l.ParentColumns) {
		i := parent.projection.SourceOf(column)
		l.indexes, l.types = append(l.indexes, i), append(l.types, table.TypeOf(version.columns[i].Schema))
	}
	return l.indexes != nil
}

// isIn reports whether a row, if there is one, has all of the parent's columns.
func (l *link) isIn(row *Row) bool {
	return row == nil || !slices.ContainsFunc(row.Unavailable, func(i int) bool { return slices.Contains(l.indexes, i) })
}

func (l *link) areEqual(a, b *Row) bool {
	return !slices.ContainsFunc(l.indexes, func(i int) bool { return !bytes.Equal(a.Value(i), b.Value(i)) })
}

func (l *link) valueIn(row *Row) tablescan.Tuple {
	texts := make([][]byte, len(l.indexes))
	for n, i := range l.indexes {
		in := connectapi.NewReader(row.Value(i))
		if v := in.Value(l.types[n].Schema); !v.IsNull() {
			texts[n] = tablescan.AppendValue([]byte{}, l.types[n], v)
		}
	}
	return tablescan.TupleOf(texts...)
}

// noteRepaired is for rows that a repair replaces. A cascade other than the one that is being repaired may have changed them.
func (r *Replicator) noteRepaired(s *tableStream, keys []tablescan.Tuple) {
	q := &r.cascades
	watched := q.watchedBy(slices.DeleteFunc(slices.Clone(q.queue), func(c *cascade) bool { return c.taker != nil }))
	for l, o := range watched {
		t := r.replicated(l.Parent)
		if t == nil || t.stream != s || len(keys) == 0 {
			continue
		}

		columns := t.columnsInStream(l.ParentColumns)
		if !t.areInKey(columns) {
			q.addWhole(l.Table, o)
			continue
		}
		for _, key := range keys {
			texts, value := key.Texts(), make([][]byte, len(columns))
			if len(texts) != len(s.definition.Key) {
				continue
			}
			for i, column := range columns {
				value[i] = texts[slices.Index(s.definition.Key, column)]
			}
			q.add(l.cascade(o), tablescan.TupleOf(value...))
		}
	}
}

// noteReplaced is for a table whose rows are about to be loaded or truncated. It reports whether a cascade may have changed those.
func (r *Replicator) noteReplaced(id TableID) bool {
	q := &r.cascades
	for _, l := range q.byParent[id] {
		if o, isWatched := q.watcherOf(l); isWatched {
			q.addWhole(l.Table, o)
		}
	}
	return slices.ContainsFunc(q.queue, func(c *cascade) bool { return q.reaches(c, id) })
}

// noteLoaded is called when the ranges of a table are stored in some targets. Each range was read before or after a cascade that
// is queued, so those targets can't tell what the others lack.
func (r *Replicator) noteLoaded(id TableID, targets []string) {
	r.noteReplaced(id)

	q := &r.cascades
	for _, c := range q.queue {
		if q.reaches(c, id) {
			c.Loaded, q.isChanged = slices.Compact(slices.Sorted(slices.Values(slices.Concat(c.Loaded, targets)))), true
		}
	}
}

// storeCascades puts the queue into the state that the next offset has.
func (r *Replicator) storeCascades() {
	q := &r.cascades
	if !q.isChanged {
		return
	}
	q.isChanged, r.state.Cascades = false, ""

	var stored []*cascade
	room := maxStoredBytes
	for _, c := range q.queue {
		if c.bytes > room {
			c = &cascade{Table: c.Table, Loaded: c.Loaded}
		}
		stored, room = append(stored, c), room-c.bytes
	}
	if len(stored) > 0 {
		text, _ := json.Marshal(stored) // texts always can be
		r.state.Cascades = string(text)
	}
}

func (r *Replicator) restoreCascades() error {
	if r.state.Cascades == "" {
		return nil
	}
	var stored []cascade
	if err := json.Unmarshal([]byte(r.state.Cascades), &stored); err != nil {
		return err
	}

	for _, c := range stored {
		if len(c.Columns) == 0 {
			r.cascades.addWhole(c.Table, origin{})
		}
		for _, value := range c.Values {
			r.cascades.add(cascade{Table: c.Table, Parent: c.Parent, Columns: c.Columns, IsUpdate: c.IsUpdate}, value)
		}
		for _, queued := range r.cascades.queue {
			queued.Loaded = slices.Compact(slices.Sorted(slices.Values(slices.Concat(queued.Loaded, c.Loaded))))
		}
	}
	return nil
}
