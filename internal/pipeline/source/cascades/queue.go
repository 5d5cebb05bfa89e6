package cascades

import (
	"encoding/json"
	"slices"
	"time"

	"github.com/penstockio/penstock/connect-api/sourcedb"
	"github.com/penstockio/penstock/connect-api/tablescan"
)

const (
	// These bound the values, each with valueOverhead.
	maxQueuedBytes  = 32 << 20 // in memory; more lead to a verification
	maxCascadeBytes = 2 << 20  // that the worker takes at once
	maxStoredBytes  = 16 << 10 // in an offset; without them, a restart leads to a verification
	valueOverhead   = 48

	// maxDescent limits the cascades that are queued only because another one is pending.
	maxDescent = 3
)

// Cascade has the values of one foreign key. Its exported fields are stored.
type Cascade struct {
	Table    sourcedb.TableID  `json:"table"`
	Parent   sourcedb.TableID  `json:"parent,omitzero"`
	Columns  []string          `json:"columns,omitempty"` // none: any row of the table may have changed
	Values   []tablescan.Tuple `json:"values,omitempty"`
	IsUpdate bool              `json:"update,omitempty"` // its parents have got other values

	// Loaded names the targets whose load of a table that it reaches has ended since it was queued.
	Loaded []string `json:"loaded,omitempty"`

	// IsOvertaken is true for an update whose rows a later cascade may have changed again. A history that was loaded between
	// the two then needs another load; see [Queue.NoteOvertaking].
	IsOvertaken bool `json:"overtaken,omitempty"`

	// AwaitsLoad marks a verification that is queued only when a load of its table ends; see [Queue.deferVerifications].
	AwaitsLoad bool `json:"awaits_load,omitempty"`

	origin            Origin
	bytes             int
	isNoted           map[tablescan.Tuple]bool
	queuedAt, notedAt time.Time
	documents         *Documents // nil if they are not known yet
	wasDeferred       bool       // it has awaited a load

	taker        Taker // nil unless the worker is at it
	takenAt      time.Time
	loadedAtTake int  // the length of Loaded
	wasOvertaken bool // when it was taken
	failure      string
	failedAt     time.Time
	unchecked    []string // see [reads.Outcome]
}

// Unchecked returns the only targets that the cascade's next repair has to compare, or nil if that is not known.
func (c *Cascade) Unchecked() []string { return c.unchecked }

// IsWhole reports whether any row of the cascade's table may have changed.
func (c *Cascade) IsWhole() bool { return len(c.Columns) == 0 }

// MayMoveRows reports whether the cascade may have given rows other keys or values. If a further cascade changes those rows, a
// load may read them in between. Its target then has rows that no other target can lead to.
func (c *Cascade) MayMoveRows() bool { return c.IsUpdate || c.IsWhole() }

// Origin records when the change that caused a cascade was read. Barriers after that wait for its repair.
type Origin struct {
	serial  int64 // grows with each such change
	barrier int64 // the last that was sent before it
	descent int   // 0 for a change of a parent, and one more for each cascade in between; see maxDescent
}

// Documents has the IDs of the joined documents that need a cascade of their own for one of a table.
type Documents struct {
	ByValue, Whole []sourcedb.TableID
}

// Queue has the cascades that are not repaired yet. Its zero value is empty, and has no foreign keys.
type Queue struct {
	graph

	// DocumentsMissedBy is nil without joined documents.
	DocumentsMissedBy func(*Cascade) *Documents

	queue     []*Cascade
	deferred  []*Cascade       // those with AwaitsLoad; at most one for each table
	watched   map[*Link]Origin // see watchedBy; nil if it is outdated
	bytes     int
	serial    int64
	isChanged bool // since it was stored

	restUntil map[restKey]time.Time // before which a table is not scanned again
	awaited   int64                 // the highest serial that a session has waited for
}

// SetForeignKeys replaces all links.
func (q *Queue) SetForeignKeys(keys []sourcedb.ForeignKey) {
	q.graph, q.watched = newGraph(keys), nil
	clear(q.restUntil)
}

// ForgetDocuments is called when the plans of documents have changed.
func (q *Queue) ForgetDocuments() {
	for _, c := range q.queue {
		c.documents = nil
	}
}

// NewOrigin returns the origin of a change that is read now, after a barrier.
func (q *Queue) NewOrigin(barrier int64) Origin {
	q.serial++
	return Origin{serial: q.serial, barrier: barrier}
}

// watchedBy returns the links whose parents must stay as they are in the targets, with the origin for what is queued otherwise.
func (q *Queue) watchedBy(queue []*Cascade) map[*Link]Origin {
	watched := map[*Link]Origin{}
	for _, c := range queue {
		for _, l := range q.LinksBelow(c) {
			if o, isKnown := watched[l]; c.origin.descent < maxDescent && (!isKnown || c.origin.serial < o.serial) {
				watched[l] = Origin{c.origin.serial, c.origin.barrier, c.origin.descent + 1}
			}
		}
	}
	return watched
}

// WatcherOf reports whether a link is watched, and returns the origin for what replaces one of its parent rows.
func (q *Queue) WatcherOf(l *Link) (Origin, bool) {
	if len(q.queue) == 0 {
		return Origin{}, false
	}
	if q.watched == nil {
		q.watched = q.watchedBy(q.queue)
	}
	o, isWatched := q.watched[l]
	return o, isWatched
}

// open returns the queued cascade that takes more values like those of another, and queues that if there is none.
func (q *Queue) open(like Cascade) *Cascade {
	i := slices.IndexFunc(q.queue, func(c *Cascade) bool {
		return c.taker == nil && c.Table == like.Table && c.Parent == like.Parent && c.origin.descent == like.origin.descent &&
			slices.Equal(c.Columns, like.Columns) && c.IsUpdate == like.IsUpdate && c.bytes < maxCascadeBytes
	})
	if i < 0 {
		added := like
		added.queuedAt, added.isNoted = time.Now(), map[tablescan.Tuple]bool{}
		i, q.queue, q.watched, q.isChanged = len(q.queue), append(q.queue, &added), nil, true
	}

	c := q.queue[i]
	if like.origin.serial < c.origin.serial {
		c.origin, q.watched = like.origin, nil
	}
	c.notedAt, c.IsOvertaken, c.unchecked = time.Now(), c.IsOvertaken || like.IsOvertaken, nil

	if q.DocumentsMissedBy != nil {
		if c.documents == nil {
			c.documents = q.DocumentsMissedBy(c)
		}
		for _, id := range c.documents.Whole {
			q.AddWhole(id, like.origin)
		}
	}
	return c
}

// AddWhole queues a verification of a whole table.
func (q *Queue) AddWhole(id sourcedb.TableID, o Origin) { q.open(Cascade{Table: id, origin: o}) }

// Add queues a value of a link's parent. isUpdate says that the parent has got other values.
func (q *Queue) Add(l *Link, o Origin, value tablescan.Tuple, isUpdate bool) {
	q.add(Cascade{Table: l.Table, Parent: l.Parent, Columns: l.Columns, IsUpdate: isUpdate, origin: o}, value)
}

// add queues a value in a cascade like another. It leaves out one with null, to which no row refers.
func (q *Queue) add(like Cascade, value tablescan.Tuple) {
	switch {
	case value.HasNull():
	case q.bytes >= maxQueuedBytes:
		q.AddWhole(like.Table, like.origin)
	default:
		c := q.open(like)
		if !c.isNoted[value] {
			c.isNoted[value], c.Values = true, append(c.Values, value)
			size := len(value) + valueOverhead
			c.bytes, q.bytes, q.isChanged = c.bytes+size, q.bytes+size, true
		}
		for i := 0; c.documents != nil && i < len(c.documents.ByValue); i++ {
			like.Table = c.documents.ByValue[i]
			q.add(like, value)
		}
	}
}

// NoteOvertaking is called with the old value of a parent row whose change causes a cascade, before that is added. The value is
// empty if it is not known. It marks the queued updates whose rows that cascade may change again. That only matters for a history,
// which can't be compared after its load.
func (q *Queue) NoteOvertaking(l *Link, value tablescan.Tuple) {
	for _, c := range q.queue {
		if c.IsUpdate && !c.IsOvertaken && q.mayOvertake(l, value, c) {
			c.IsOvertaken, q.isChanged = true, true
		}
	}
}

// mayOvertake reports whether the cascade of a link may change the rows of an update. On the update's own links, the values tell.
// Another parent may have any of the rows in the tables that both cascades reach.
func (q *Queue) mayOvertake(l *Link, value tablescan.Tuple, update *Cascade) bool {
	if slices.Contains(append(q.LinksBelow(update), q.LinksOf(update)...), l) {
		return value == "" || update.hasPartOf(value)
	}
	return slices.ContainsFunc(spread(l), func(next *Link) bool { return q.reaches(update, next.Table) })
}

// hasPartOf reports whether some adjacent texts of a value are one of the cascade's values, as in the composite key of a child.
func (c *Cascade) hasPartOf(value tablescan.Tuple) bool {
	for texts := value.Texts(); len(texts) >= len(c.Columns); texts = texts[1:] {
		if c.isNoted[tablescan.TupleOf(texts[:len(c.Columns)]...)] {
			return true
		}
	}
	return false
}

// NoteRepaired is for rows that a repair replaces. A cascade other than the one that is being repaired may have changed them.
// During a verification, that includes the cascades with values that are being repaired beside it.
func (q *Queue) NoteRepaired(tables Tables, topic string, keys []tablescan.Tuple) {
	isVerifying := slices.ContainsFunc(q.queue, (*Cascade).isBeingVerified)
	mayBeOwn := func(c *Cascade) bool { return c.isBeingVerified() || c.taker != nil && !isVerifying }
	watched := q.watchedBy(slices.DeleteFunc(slices.Clone(q.queue), mayBeOwn))
	for l, o := range watched {
		t := tables.Replicated(l.Parent)
		if t == nil || t.Topic != topic || len(keys) == 0 {
			continue
		}

		columns := t.ColumnsOf(l.ParentColumns)
		if columns == nil || slices.ContainsFunc(columns, func(i int) bool { return !slices.Contains(t.Definition.Key, i) }) {
			q.AddWhole(l.Table, o)
			continue
		}
		for _, key := range keys {
			texts, value := key.Texts(), make([][]byte, len(columns))
			if len(texts) != len(t.Definition.Key) {
				continue
			}
			for i, column := range columns {
				value[i] = texts[slices.Index(t.Definition.Key, column)]
			}
			q.Add(l, o, tablescan.TupleOf(value...), false)
		}
	}
}

// NoteReplaced is for a table whose rows are about to be loaded or truncated. It reports whether a cascade may have changed those.
func (q *Queue) NoteReplaced(id sourcedb.TableID) bool {
	for _, l := range q.byParent[id] {
		if o, isWatched := q.WatcherOf(l); isWatched {
			q.AddWhole(l.Table, o)
		}
	}
	return slices.ContainsFunc(q.queue, func(c *Cascade) bool { return q.reaches(c, id) })
}

// NoteLoaded is called when the ranges of a table are stored in some targets. Each range was read before or after a cascade that
// is queued, so those targets can't tell what the others lack.
func (q *Queue) NoteLoaded(id sourcedb.TableID, targets []string) {
	q.NoteReplaced(id)
	if i := q.indexOfDeferred(id); i >= 0 {
		q.open(Cascade{Table: id, IsOvertaken: q.deferred[i].IsOvertaken, origin: q.deferred[i].origin}).wasDeferred = true
		q.deferred = slices.Delete(q.deferred, i, i+1)
	}

	for _, c := range q.queue {
		if q.reaches(c, id) {
			c.addLoaded(targets)
			q.isChanged = true
		}
	}
}

// deferVerifications is called before and after a repair, which does not wait for the targets that are loading its tables.
// If the cascade may have moved rows, those tables are verified when their loads have ended. It returns the loads by topic.
func (q *Queue) deferVerifications(tables Tables, c *Cascade) map[string]string {
	if !c.MayMoveRows() {
		return nil
	}

	loading := map[string]string{}
	for _, l := range q.linksReachedBy(c) {
		topic := tables.TopicOf(l.Table)
		if targets := tables.LoadsFor(topic); targets != "" {
			loading[topic] = targets
			q.addDeferred(l.Table, c)
		}
	}
	return loading
}

func (q *Queue) addDeferred(id sourcedb.TableID, cause *Cascade) {
	i := q.indexOfDeferred(id)
	if i < 0 {
		i, q.deferred = len(q.deferred), append(q.deferred, &Cascade{Table: id, AwaitsLoad: true, origin: cause.origin})
	}

	// Only the first cause passes this on. Otherwise tables that refer to each other would be loaded in turn for ever.
	isOvertaken := cause.IsOvertaken && !cause.wasDeferred
	q.deferred[i].IsOvertaken, q.isChanged = q.deferred[i].IsOvertaken || isOvertaken, true
}

func (q *Queue) indexOfDeferred(id sourcedb.TableID) int {
	return slices.IndexFunc(q.deferred, func(c *Cascade) bool { return c.Table == id })
}

func (c *Cascade) addLoaded(targets []string) {
	c.Loaded, c.unchecked = slices.Compact(slices.Sorted(slices.Values(slices.Concat(c.Loaded, targets)))), nil
}

// Store puts the queue into a text for an offset, unless that has it already.
func (q *Queue) Store(text *string) {
	if !q.isChanged {
		return
	}
	q.isChanged, *text = false, ""

	var stored []*Cascade
	room := maxStoredBytes
	for _, c := range slices.Concat(q.queue, q.deferred) {
		if c.bytes > room {
			c = &Cascade{Table: c.Table, Loaded: c.Loaded, IsOvertaken: c.IsOvertaken}
		}
		stored, room = append(stored, c), room-c.bytes
	}
	if len(stored) > 0 {
		encoded, _ := json.Marshal(stored) // texts always can be
		*text = string(encoded)
	}
}

// Restore is the reverse of Store.
func (q *Queue) Restore(text string) error {
	if text == "" {
		return nil
	}
	var stored []Cascade
	if err := json.Unmarshal([]byte(text), &stored); err != nil {
		return err
	}

	for _, c := range stored {
		if c.AwaitsLoad {
			q.addDeferred(c.Table, &c)
		} else if c.IsWhole() {
			q.open(Cascade{Table: c.Table, IsOvertaken: c.IsOvertaken})
		}
		for _, value := range c.Values {
			q.add(Cascade{Table: c.Table, Parent: c.Parent, Columns: c.Columns, IsUpdate: c.IsUpdate, IsOvertaken: c.IsOvertaken}, value)
		}
		for _, queued := range q.queue {
			queued.addLoaded(c.Loaded)
		}
	}
	return nil
}
