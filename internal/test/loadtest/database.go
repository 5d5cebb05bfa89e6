package loadtest

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"math/rand/v2"
	"slices"
	"strconv"
	"sync"
)

// These are the tables. Only the first has its keys in another order than its rows.
const scattered, ordered, keyless = "scattered", "ordered", "keyless"

var tableNames = []string{scattered, ordered, keyless}

// rules leave the columns id and plain as they are.
const rules = `[{"match": "*", "where": "row.note != '0'", "exclude": ["excluded"], "mask": {"masked": "null"},
	"add": {"twice": "row.note + row.note"}}]`

// sourceRow has few different values, so that rows return to earlier ones, and a table without a key has equal rows.
type sourceRow struct{ id, plain, note int }

// change replaces a row. One of the two rows may be nil.
type change struct {
	table         string
	before, after *sourceRow
}

// view is the database after some changes. Its map and its slices are replaced instead of changed.
type view struct {
	position int
	tables   map[string][]sourceRow // in the order of their pages
}

// database is safe for concurrent use.
type database struct {
	mu        sync.Mutex
	present   view
	log       []change
	snapshots []*view              // the shared ones, by their names; nil after their end
	faults    map[fault]*rand.Rand // those that are turned on
	ways      map[way]bool
}

// way is a way in which ranges are read.
type way string

const (
	inLargeRanges    way = "in large ranges"
	inSharedSnapshot way = "in a shared snapshot"
	inVectors        way = "in vectors"
)

const maxID, maxKeylessID = 60, 8

func newDatabase(random *rand.Rand) *database {
	tables := map[string][]sourceRow{}
	for i, id := range random.Perm(maxID)[:40] {
		tables[scattered] = append(tables[scattered], randomRow(random, id))
		tables[ordered] = append(tables[ordered], randomRow(random, i))
		tables[keyless] = append(tables[keyless], randomRow(random, id%maxKeylessID))
	}
	return &database{present: view{tables: tables}, ways: map[way]bool{}}
}

func randomRow(random *rand.Rand, id int) sourceRow {
	return sourceRow{id, random.IntN(3), random.IntN(4)}
}

func (db *database) locked(do func()) {
	db.mu.Lock()
	defer db.mu.Unlock()
	do()
}

func (db *database) view() (v view) {
	db.locked(func() { v = db.present })
	return v
}

func (db *database) note(w way) { db.locked(func() { db.ways[w] = true }) }

var errAway = errors.New("the connection is lost")

// fault is a kind of disturbance.
type fault int

const (
	lostConnection fault = iota
	lostSnapshot
	lostResponse // of a writer
	lockRequest
	unusualValue
	taskRestart
	copierRestart
	sinkRestart
	userResync
	faultKinds
)

// chooseFaults turns some kinds of faults on. With all at once, those that make a load begin again would hide the damage
// of the others.
func (db *database) chooseFaults(random *rand.Rand) {
	faults := map[fault]*rand.Rand{}
	for kind := range faultKinds {
		if random.IntN(5) < 2 {
			faults[kind] = rand.New(rand.NewPCG(random.Uint64(), 0))
		}
	}
	db.locked(func() { db.faults = faults })
}

// has reports true once in about so many calls, if a fault is turned on.
func (db *database) has(kind fault, calls int) (happens bool) {
	db.locked(func() { happens = db.faults[kind] != nil && db.faults[kind].IntN(calls) == 0 })
	return happens
}

// change inserts, updates or deletes a row, or gives it another key. The new row is on the last page.
func (db *database) change(random *rand.Rand, table string) {
	db.mu.Lock()
	defer db.mu.Unlock()

	rows, row := slices.Clone(db.present.tables[table]), randomRow(random, random.IntN(maxID))
	at := slices.IndexFunc(rows, func(other sourceRow) bool { return other.id == row.id })
	if table == keyless {
		row.id, at = row.id%maxKeylessID, -1
	}
	if at < 0 && random.IntN(maxID) < len(rows) {
		at = random.IntN(len(rows))
	}

	c := change{table: table}
	if at >= 0 {
		c.before = new(rows[at])
		rows = slices.Delete(rows, at, at+1)
	}
	if at < 0 || random.IntN(maxID*3) >= len(rows) {
		c.after, rows = &row, append(rows, row)
	}

	db.log = append(db.log, c)
	db.present = view{len(db.log), maps.Clone(db.present.tables)}
	db.present.tables[table] = rows
}

// share returns a new snapshot, which lasts until ctx ends.
func (db *database) share(ctx context.Context) (name string, position int) {
	db.mu.Lock()
	defer db.mu.Unlock()

	index := len(db.snapshots)
	db.snapshots = append(db.snapshots, new(db.present))
	context.AfterFunc(ctx, func() { db.locked(func() { db.snapshots[index] = nil }) })
	return strconv.Itoa(index), db.present.position
}

// replicated returns the texts of the rows that the rules make of a table, in sorted order.
func (db *database) replicated(table string) (texts []string) {
	for _, r := range db.view().tables[table] {
		if note := fmt.Sprint(r.note); r.note != 0 {
			row := Row{"id": fmt.Sprint(r.id), "plain": fmt.Sprint(r.plain), "note": note, "twice": note + note}
			texts = append(texts, row.text())
		}
	}
	slices.Sort(texts)
	return texts
}
