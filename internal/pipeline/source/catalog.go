package source

import (
	"cmp"
	"context"
	"crypto/rand"
	"encoding/json"
	"errors"
	"log/slog"
	"maps"
	"slices"

	"github.com/penstockio/penstock/connect-api/sourcedb"
	"github.com/penstockio/penstock/connect-api/tablestream"
	"github.com/penstockio/penstock/internal/pipeline/source/rules"
	"github.com/penstockio/penstock/internal/pipeline/source/tableread"
)

// maxGoneTables is how many tables are remembered after they were dropped or renamed.
const maxGoneTables = 1000

// Catalog tracks the tables of the source. A table is identified by its number, or by its name if the number is 0.
//
// A change of the catalog reaches the streams with the next [Engine.Settle]. So a table that is dropped and created in one
// statement is only loaded again.
type Catalog struct {
	logger *slog.Logger
	rules  *rules.Set
	needs  func(tablestream.Name) bool
	state  *taskState

	sendsOriginals bool

	out        *streamWriter
	structures interface{ noteRedefined(*sourceTable) }
	store      *tableStore

	bySerial map[int64]*sourceTable
	byName   map[tablestream.Name]*sourceTable
	byNumber map[uint32]*sourceTable
	gone     map[int64]*sourceTable // those of bySerial that are dropped or renamed
	copies   *copyIndex
	serial   int64          // the highest one
	changed  []*sourceTable // since the streams were last settled
}

// sourceTable is a table of the source. Its exported fields are stored.
type sourceTable struct {
	rules.Table
	Serial    int64  `json:"serial"`
	Number    uint32 `json:"number,omitempty"`
	Note      string `json:"note,omitempty"`
	Problem   string `json:"problem,omitempty"`
	Statement string `json:"statement,omitempty"`

	// Stream is the name of the replicated table. FormerStream is the name that it had before the last rename.
	Stream       tablestream.Name `json:"stream,omitzero"`
	FormerStream tablestream.Name `json:"former_stream,omitzero"`

	EarlierStreams []tablestream.Name `json:"earlier_streams,omitempty"` // the last names before FormerStream, the oldest first

	Namesakes []tablestream.Name `json:"namesakes,omitempty"` // those of its stream

	Departures tablestream.Departures `json:"departures,omitzero"` // of its stream; another table may have later ones

	Unverified *migration `json:"unverified,omitempty"` // see migrations.go

	// These are for filterwarnings.go.
	RulesVersion    int   `json:"rules_version,omitempty"`
	CorrectedMillis int64 `json:"corrected_ms,omitempty"`

	Suspension string `json:"suspension,omitempty"` // see [Catalog.Suspend]

	IsStale bool `json:"stale,omitempty"` // it needs a load, which is not queued yet
	IsGone  bool `json:"gone,omitempty"`

	stream     *tableStream
	projection *rules.Projection
	structure  tableStructure
	checked    *sourcedb.Table // the last layout that matched the columns
	isChanged  bool
	digest     string // see shardVersion; empty after a change

	laterNames []tablestream.Name // those of FormerNames that it has not had yet, as far as this task knows

	isOfOldFormat bool // it was read from a record before waitsStoreVersion
}

func (t *sourceTable) ref() sourcedb.TableRef {
	return sourcedb.TableRef{ID: sourcedb.IDOf(t.Name), Number: t.Number}
}

func (t *sourceTable) member() tableread.Member {
	return tableread.Member{Table: t.Table, Number: t.Number, Note: t.Note, Projection: t.projection}
}

// fits reports whether rows with a layout are encoded as those of the table's last version.
func (t *sourceTable) fits(l *sourcedb.Table) bool {
	if t.checked != l && tableread.HasColumns(l, t.Columns) {
		t.checked = l
	}
	return t.checked == l
}

func newCatalog(c Config, out *streamWriter) *Catalog {
	return &Catalog{
		logger:   c.Logger,
		rules:    c.Settings.Rules,
		needs:    c.Settings.Needs,
		state:    out.state,
		out:      out,
		store:    newTableStore(c, out.state),
		bySerial: map[int64]*sourceTable{},
		byName:   map[tablestream.Name]*sourceTable{},
		byNumber: map[uint32]*sourceTable{},
		gone:     map[int64]*sourceTable{},
		copies:   newCopyIndex(c.Settings.Rules),

		sendsOriginals: c.Settings.SendsOriginals,
	}
}

// restore reads the tables at the offset.
func (c *Catalog) restore(ctx context.Context) error {
	tables, err := c.store.read(ctx)
	if errors.Is(err, errTablesLost) {
		c.logger.Warn("all tables are resynced, since their identities are lost", "error", err)
		c.state.Tables = ""
	} else if err != nil {
		return err
	}

	for _, serial := range slices.Sorted(maps.Keys(tables)) {
		t := tables[serial]
		if t.isOfOldFormat {
			c.rules.Upgrade(&t.Table)
			c.store.note(t)
		}

		c.bySerial[serial], c.serial = t, serial
		c.index(t)
		if t.Number != 0 {
			c.byNumber[t.Number] = t
		}
		if other := c.byName[t.Name]; other == nil || other.IsGone {
			c.byName[t.Name] = t
		}
	}
	return nil
}

// find returns the table with the given number, even if it is gone. If the number is 0, it returns the existing table
// with the given name. It returns nil if there is no such table.
func (c *Catalog) find(name tablestream.Name, number uint32) *sourceTable {
	if number != 0 {
		return c.byNumber[number]
	}
	if t := c.byName[name]; t != nil && !t.IsGone {
		return t
	}
	return nil
}

// Known returns the last version of a table.
func (c *Catalog) Known(name tablestream.Name, number uint32) (v sourcedb.Version, isKnown bool) {
	t := c.find(name, number)
	if t == nil {
		return v, false
	}

	v = new(t.member()).Version()
	v.Problem, v.Statement = t.Problem, t.Statement
	return v, true
}

// Define sets the current version of a captured table, and reports whether the table has changed. A new table gets a load.
func (c *Catalog) Define(v sourcedb.Version) (isChanged bool) {
	name, later := v.ID.TableName(), rules.LaterNames{Columns: v.LaterNames}
	for _, id := range v.LaterIDs {
		later.Table = append(later.Table, id.TableName())
	}

	t := c.find(name, v.Number)
	isNew := t == nil
	if isNew {
		t = c.add(name, v.Number)
	}
	before, _ := json.Marshal(t)

	c.noteLaterNames(t, later) // so that a column which is added beside a hidden one waits
	if v.Table != nil {
		c.rules.Alter(&t.Table, tableread.ColumnsOf(&v, c.sendsOriginals), v.IsGuessed)
		c.rules.NoteAbsent(&t.Table, v.Absent)
		t.Key, t.checked = v.Key, nil // most tables have no changes, and the layout keeps much memory alive
	}
	if v.IsRewritten && !isNew {
		c.changeEpoch(t)
	}
	t.Note, t.Problem, t.Statement = v.Note, v.Problem, v.Statement
	if isNew || t.IsGone || t.Name != name {
		c.occupy(t, name)
	}
	c.noteLaterNames(t, later)

	if t.MayBeCopy {
		c.copies.noteOriginals(&t.Table)
	}

	after, _ := json.Marshal(t)
	if isChanged = isNew || !slices.Equal(before, after); isChanged {
		c.touch(t)
	}
	return isChanged
}

func (c *Catalog) noteLaterNames(t *sourceTable, later rules.LaterNames) {
	t.laterNames = append(t.laterNames, c.rules.NoteLaterNames(&t.Table, later)...)
}

// asPredecessor returns the table as the next one with its name inherits it, which is without the rules for its later names.
func (t *sourceTable) asPredecessor() rules.Table {
	isLater := func(name tablestream.Name) bool { return slices.Contains(t.laterNames, name) }
	predecessor := t.Table
	predecessor.FormerNames = slices.DeleteFunc(slices.Clone(t.FormerNames), isLater)
	return predecessor
}

func (c *Catalog) add(name tablestream.Name, number uint32) *sourceTable {
	c.serial++
	t := &sourceTable{Serial: c.serial, Number: number, IsStale: true, RulesVersion: rulesVersion}
	t.Name, t.Epoch, t.MayBeCopy = name, rand.Text()[:16], c.state.HasBegun

	c.bySerial[t.Serial] = t
	if number != 0 {
		c.byNumber[number] = t
	}
	return t
}

// occupy assigns a name to a table. If another table had the name, that table is marked as gone, and t inherits its
// masks and its suspension.
func (c *Catalog) occupy(t *sourceTable, name tablestream.Name) {
	if old := t.Name; old != name && c.byName[old] == t { // a copy stays, for the next table with that name
		left := c.add(old, 0)
		left.Table, left.Stream, left.Namesakes, left.IsGone = t.asPredecessor(), t.Stream, t.Namesakes, true
		c.byName[old] = left
		c.touch(left)
	}
	if t.Name != name {
		c.rules.Rename(&t.Table, name)
		t.laterNames = slices.DeleteFunc(t.laterNames, func(later tablestream.Name) bool { return later == name })
	}

	if predecessor := c.byName[name]; predecessor != nil && predecessor != t {
		c.rules.Succeed(&t.Table, new(predecessor.asPredecessor()))
		t.Suspension = cmp.Or(t.Suspension, predecessor.Suspension)
		predecessor.IsGone = true
		c.touch(predecessor)
	}
	t.IsStale = t.IsStale || t.IsGone
	t.IsGone, c.byName[name] = false, t
}

// changeEpoch starts a new epoch for a table. The epoch derives from the position, so a replay of the log yields the
// same value.
func (c *Catalog) changeEpoch(t *sourceTable) {
	t.Epoch = rules.Digest(t.Epoch, c.out.position(describeSlot))
}

// touch notes that a table has changed. Whatever a source has said of it, a table that is not selected counts as gone, so
// that no target is written for it.
func (c *Catalog) touch(t *sourceTable) {
	t.IsGone = t.IsGone || !c.needs(t.Name)
	t.digest = ""
	c.index(t)
	c.store.note(t)
	c.structures.noteRedefined(t)
	if !t.isChanged {
		t.isChanged, c.changed = true, append(c.changed, t)
	}
}

// index updates the indexes that depend on the state of a table.
func (c *Catalog) index(t *sourceTable) {
	c.copies.update(&t.Table)
	if t.IsGone {
		c.gone[t.Serial] = t
	} else {
		delete(c.gone, t.Serial)
	}
}

// Rename renames a table that has no number. The new name must be captured too, and the caller must call Define next.
func (c *Catalog) Rename(from, to tablestream.Name) {
	if t := c.find(from, 0); t != nil && from != to {
		c.occupy(t, to)
		c.touch(t)
	}
}

// Drop records that a table was dropped or is no longer captured.
func (c *Catalog) Drop(name tablestream.Name, number uint32) {
	if t := c.find(name, number); t != nil && !t.IsGone {
		t.IsGone = true
		c.touch(t)
	}
}

// ForgetNumbers drops all tables and forgets their numbers, which may identify other tables after the database was
// replaced. A new table inherits the masks of the old table with its name.
func (c *Catalog) ForgetNumbers() {
	clear(c.byNumber)
	for _, t := range c.bySerial {
		t.Number, t.IsGone = 0, true
		c.touch(t)
	}
}

func (c *Catalog) live() []*sourceTable {
	live := slices.DeleteFunc(slices.Collect(maps.Values(c.bySerial)), func(t *sourceTable) bool { return t.IsGone })
	slices.SortFunc(live, func(a, b *sourceTable) int { return cmp.Compare(a.Serial, b.Serial) })
	return live
}

// MarkUnknown records that the source does not know the definition of a captured table, or whether the table exists. The
// table's changes are dropped until a snapshot has defined and loaded it.
func (c *Catalog) MarkUnknown(name tablestream.Name, number uint32) {
	t := c.find(name, number)
	if t == nil {
		t = c.add(name, number)
		c.occupy(t, name)
	}
	t.IsStale = true
	c.touch(t)
}

func (c *Catalog) markAllStale() {
	for _, t := range c.live() {
		t.IsStale = true
		c.touch(t)
	}
}

// forgetOldTables limits the number of dropped tables in the catalog. It returns the streams of the tables that it has removed.
func (c *Catalog) forgetOldTables() (streams []tablestream.Name) {
	gone := slices.Sorted(maps.Keys(c.gone))
	for i, serial := range gone {
		t := c.gone[serial]
		isFindable := c.byName[t.Name] == t || t.Number != 0
		if isFindable && len(gone)-i <= maxGoneTables {
			continue
		}

		delete(c.bySerial, t.Serial)
		delete(c.byNumber, t.Number)
		delete(c.gone, t.Serial)
		c.copies.remove(&t.Table)
		c.store.noteRemoved(t)
		if c.byName[t.Name] != t {
			continue
		}
		delete(c.byName, t.Name)
		streams = append(streams, t.Stream)
	}
	return streams
}

// deselected returns the tables that the targets have got, and that are not selected now.
func (c *Catalog) deselected() (found []sourcedb.Omission) {
	for name, t := range c.byName {
		if t.Stream == name && !c.needs(name) {
			found = append(found, sourcedb.Omission{Table: sourcedb.IDOf(name), Reason: "of the pipeline's selection of tables" + keptRows})
		}
	}
	slices.SortFunc(found, func(a, b sourcedb.Omission) int { return cmp.Compare(a.String(), b.String()) })
	return found
}

// keptRows follows the reason for which a table that the targets have is left out.
const keptRows = ". The targets keep the rows that they have"

// All returns the tables that are not dropped.
func (c *Catalog) All() []sourcedb.TableRef { return refsOf(c.live()) }

func refsOf(tables []*sourceTable) (refs []sourcedb.TableRef) {
	for _, t := range tables {
		refs = append(refs, t.ref())
	}
	return refs
}

func numbersOf(tables []*sourceTable) (numbers []uint32) {
	for _, t := range tables {
		numbers = append(numbers, t.Number)
	}
	return numbers
}
