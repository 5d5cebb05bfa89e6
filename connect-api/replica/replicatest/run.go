package replicatest

import (
	"fmt"
	"math/big"
	"math/rand/v2"
	"slices"
	"strconv"
	"strings"
	"testing"

	connectapi "github.com/penstockio/penstock/connect-api"
	"github.com/penstockio/penstock/connect-api/replica"
)

// Row is a row as a client reads it, by the names of its columns in the target. A null has no entry. Numbers have digits and may
// have a point, and a boolean is true, false, 1 or 0. Of the columns that replicas add, it needs _row_number, _op, _is_deleted and
// _unavailable, by these names.
type Row map[string]string

// System is a target under test.
type System struct {
	// Open returns a new connection to the same target. The task closes it.
	Open func(t *testing.T) replica.Target

	// Read returns the rows of a table, by the name in its status.
	Read func(t *testing.T, table string) []Row

	// ReadAll returns the rows of all tables, also of those that were archived, with _ts as in RFC 3339. It may be nil. With it, the
	// run has outages, which take minutes, so the test needs a fake clock.
	ReadAll func(t *testing.T) []Row

	// Pause is called between the steps of a run with loads in ranges, and may be nil. A test with a fake clock lets time
	// pass in it.
	Pause func()

	// WritesKeyByKey says that the target needs many requests for a range and for a swap, although it has atomic writes.
	WritesKeyByKey bool

	// IsWayBack turns the loaded tables into those of a way back, whose readers must see whole transactions even during a
	// resync. The target must be a mirror that keeps transactions whole.
	IsWayBack bool

	HasSyncedAt bool // see replica.Config

	// HasNULs gives some texts a NUL character. If the target replaces it, Read has to take the text from _originals.
	HasNULs bool

	Mode  string // see replica.Config; empty: mirror
	Steps int    // changes of the source; 0: 150
}

// Run runs the model with a seed. Its tables have names that tell the seed and the mode, so runs can share a target.
func Run(t *testing.T, seed uint64, system System) {
	t.Helper()
	if system.Mode == "" {
		system.Mode = replica.Mirror
	}
	if system.Steps == 0 {
		system.Steps = 150
	}

	random := rand.New(rand.NewPCG(seed, 0))
	src := newSource(t, random, fmt.Sprintf("%c%d", system.Mode[0], seed))
	for _, table := range src.tables {
		table.hasNULs = system.HasNULs
	}

	w := &worker{t: t, random: random, system: system, source: src, committed: connectapi.Offsets{}, seeks: connectapi.Offsets{}}
	w.faults, w.copiers = &faults{random: rand.New(rand.NewPCG(seed, 1)), story: src.story}, &copiers{worker: w}
	w.resyncing = map[*sourceTable]bool{}
	if system.ReadAll != nil {
		w.outages = newOutages(w, seed)
		src.outages = w.outages
	}
	w.open()
	defer func() { w.copiers.close(); w.close() }()

	for _, table := range src.tables {
		if system.IsWayBack && !table.hasKey {
			table.hasKey, table.rows = true, nil
		}
		src.load(table, []string{targetName})
	}
	if system.IsWayBack {
		w.beginWayBack()
	}
	for step := range system.Steps {
		src.step()
		w.faults.turn(true)
		w.outages.step()
		w.step()
		if src.hasRanges {
			w.stepWithRanges()
		}

		if step%50 == 49 || step == system.Steps-1 || step == 0 && w.outages != nil {
			w.faults.turn(false)
			w.settle()
			w.compare()
			w.outages.compare()
		}
	}
}

// compare fails the test unless each table has the rows of the source.
func (w *worker) compare() {
	w.t.Helper()
	for _, table := range w.source.tables {
		name := w.statusOf(table.topic()).Table
		rows := w.system.Read(w.t, name)
		if w.system.Mode == replica.History {
			rows = fold(rows, table.keyNames(), table.names())
		}

		if got, want := textsOf(rows, table.names(), w.system.Mode == replica.Mirror), table.texts(); !slices.Equal(got, want) {
			w.t.Fatalf("table %s has\n%s\nand its source\n%s\nafter\n%s", name, strings.Join(got, "\n"), strings.Join(want, "\n"),
				w.source.story)
		}
		table.seen = len(table.versions) - 1
	}
}

// checkReaders fails the test if a mirror that is resynced has rows that its source never had together, or had only before those
// that a reader has seen. A target without atomic writes may repeat changes after a failure, and is not checked.
func (w *worker) checkReaders() {
	w.t.Helper()
	if w.system.Mode != replica.Mirror || !w.hasAtomicWrites || w.faults.hasCalls() || w.outages != nil || w.system.IsWayBack {
		return
	}

	for _, table := range w.source.tables {
		status := w.statusOf(table.topic())
		wasResyncing := w.resyncing[table]
		w.resyncing[table] = status.State == connectapi.TableResyncing
		if table.seen == unseen || !wasResyncing || !w.resyncing[table] && status.State != connectapi.TableStreaming {
			continue
		}

		got := textsOf(w.system.Read(w.t, status.Table), nil, true)
		later := slices.IndexFunc(table.versions[table.seen:], func(rows []string) bool { return slices.Equal(rows, got) })
		if later < 0 {
			w.t.Fatalf("table %s has\n%s\nwhich its source has not had since\n%s\nafter\n%s", status.Table, strings.Join(got, "\n"),
				strings.Join(table.versions[table.seen], "\n"), w.source.story)
		}
		table.seen += later
	}
}

// textsOf returns the texts of the rows that are not marked as deleted, in sorted order. See textOf.
func textsOf(rows []Row, columns []string, all bool) (texts []string) {
	for _, row := range rows {
		if row["_is_deleted"] != "true" && row["_is_deleted"] != "1" {
			texts = append(texts, textOf(row, columns, all))
		}
	}
	slices.Sort(texts)
	return texts
}

// textOf returns some columns of a row. With all, it also has those others that replicas don't add.
func textOf(row Row, columns []string, all bool) string {
	var parts []string
	for name, value := range row {
		if !slices.Contains(columns, name) && (!all || !strings.HasPrefix(name, "c")) {
			continue
		}
		if number, isNumber := new(big.Rat).SetString(value); isNumber {
			value = number.RatString()
		}
		parts = append(parts, name+"="+strconv.Quote(value))
	}
	slices.Sort(parts)
	return strings.Join(parts, " ")
}

// fold returns the rows that a history leaves.
func fold(history []Row, key, columns []string) (rows []Row) {
	idOf := func(row Row) int { id, _ := strconv.Atoi(row["_row_number"]); return id }
	slices.SortFunc(history, func(a, b Row) int { return idOf(a) - idOf(b) })
	identity := key
	if len(key) == 0 {
		identity = columns
	}

	for _, event := range history {
		at := slices.IndexFunc(rows, func(row Row) bool { return textOf(row, identity, false) == textOf(event, identity, false) })
		switch op := event["_op"]; {
		case op == "t":
			rows = nil
		case op == "d" && at >= 0:
			rows = slices.Delete(rows, at, at+1)
		case op == "d":
		case at >= 0 && len(key) > 0:
			for name, value := range rows[at] {
				if _, isSet := event[name]; !isSet && event["_unavailable"] != "" && !slices.Contains(key, name) {
					event[name] = value
				}
			}
			rows[at] = event
		default:
			rows = append(rows, event)
		}
	}
	return rows
}
