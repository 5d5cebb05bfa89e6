package replicatest

import (
	"fmt"
	"maps"
	"math/big"
	"math/rand/v2"
	"slices"
	"strconv"
	"strings"
	"sync"
	"testing"

	connectapi "github.com/penstockio/penstock/connect-api"
	"github.com/penstockio/penstock/connect-api/tablestream"
	"github.com/penstockio/penstock/internal/pipeline/streamformat"
)

// source is a database with its connector.
type source struct {
	t      *testing.T
	random *rand.Rand
	prefix string
	story  *story

	isWayBack bool       // see System
	hasRanges bool       // most loads are in ranges
	commits   *commitLog // nil unless the target keeps transactions whole

	outages    *outages // may be nil
	isDropping bool     // it sends no records

	tables   []*sourceTable
	topics   map[string][][]byte
	recent   []sent // the records of the log since the last offset, which a kill repeats
	position uint64
	counter  int // for names, ids, epochs and generations
}

type sent struct {
	topic string
	value []byte
}

// The types of columns.
const (
	smallInt = iota
	bigInt
	text
	money
	finerMoney
)

type sourceColumn struct {
	id, name     string
	typ          int
	isBackfilled bool
	fill         tablestream.Fill
}

type sourceRow map[string]int64 // by the ids of columns; a null has no entry

type sourceTable struct {
	name, formerName tablestream.Name
	epoch            string
	columns          []sourceColumn // with hasKey, the first is the key
	hasKey           bool
	hasNULs          bool
	rows             []sourceRow

	load      *rangeLoad // nil unless one is under way
	endedLoad *rangeLoad // the last one, while a restart of the source could bring it back

	versions [][]string // the rows after each record, see textsOf
	seen     int        // the index of the version that a reader has last seen, or unseen
}

// unseen is the version of a table that readers have not seen under its present name.
const unseen = -1

// keys is the number of the values that a key can have.
const keys = 12

// story is what has happened so far, for the message of a failure.
type story struct {
	mu    sync.Mutex
	lines []string
}

func (s *story) add(format string, args ...any) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.lines = append(s.lines, fmt.Sprintf(format, args...))
}

func (s *story) String() string {
	s.mu.Lock()
	defer s.mu.Unlock()
	return strings.Join(s.lines, "\n")
}

func newSource(t *testing.T, random *rand.Rand, prefix string) *source {
	s := &source{t: t, random: random, prefix: prefix, story: &story{}, topics: map[string][][]byte{}, position: 1}
	for i := range 3 {
		table := &sourceTable{name: s.newName(), epoch: s.unique(""), hasKey: i < 2, seen: unseen}
		table.columns = []sourceColumn{s.newColumn(smallInt), s.newColumn(text), s.newColumn(money)}
		for range random.IntN(6) {
			if row := s.newRow(table); table.indexOfKey(row) < 0 {
				table.rows = append(table.rows, row)
			}
		}
		s.tables = append(s.tables, table)
	}
	return s
}

func (s *source) unique(prefix string) string {
	s.counter++
	return prefix + strconv.Itoa(s.counter)
}

func (s *source) newName() tablestream.Name {
	return tablestream.Name{Namespace: "model", Table: s.unique(s.prefix + "_t")}
}

func (s *source) newColumn(typ int) sourceColumn {
	return sourceColumn{id: s.unique(""), name: s.unique("c"), typ: typ}
}

func (s *source) newRow(t *sourceTable) sourceRow {
	row := sourceRow{}
	for i, c := range t.columns {
		switch {
		case i == 0 && t.hasKey:
			row[c.id] = s.random.Int64N(keys)
		case s.random.IntN(4) > 0:
			row[c.id] = s.random.Int64N(3) - 1 // so that equal rows occur
		}
	}
	return row
}

func (t *sourceTable) topic() string { return streamformat.TopicOf("model", t.name) }

func (t *sourceTable) names() (names []string) {
	for _, c := range t.columns {
		names = append(names, c.name)
	}
	return names
}

func (t *sourceTable) keyNames() []string {
	if t.hasKey {
		return t.names()[:1]
	}
	return nil
}

func (t *sourceTable) indexOfKey(row sourceRow) int {
	id := t.columns[0].id
	return slices.IndexFunc(t.rows, func(other sourceRow) bool { return t.hasKey && other[id] == row[id] })
}

// texts returns the table's rows like [textsOf].
func (t *sourceTable) texts() []string { return textsOf(t.readAll(), t.names(), true) }

func (t *sourceTable) readAll() (rows []Row) {
	for _, row := range t.rows {
		rows = append(rows, t.read(row))
	}
	return rows
}

var texts = []string{"", "it's \"é\"\t\\", "Text"}

// textOf returns the text that a number stands for.
func (t *sourceTable) textOf(n int64) string {
	if t.hasNULs && n == -1 {
		return "Te\x00xt"
	}
	return texts[(n+3)%3]
}

// read returns a row as a client shows it.
func (t *sourceTable) read(row sourceRow) Row {
	read := Row{}
	for _, c := range t.columns {
		switch n, isSet := row[c.id]; {
		case !isSet:
		case c.typ == text:
			read[c.name] = t.textOf(n)
		case c.typ >= money:
			read[c.name] = big.NewRat(n*125, 100).FloatString(2)
		default:
			read[c.name] = strconv.FormatInt(n, 10)
		}
	}
	return read
}

func (c sourceColumn) schema() *connectapi.Schema {
	decimal := func(precision, scale string) *connectapi.Builder {
		return connectapi.NewSchema(connectapi.TypeBytes).Name(connectapi.DecimalName).Version(1).
			Parameter("scale", scale).Parameter("connect.decimal.precision", precision)
	}
	return []*connectapi.Builder{
		smallInt:   connectapi.NewSchema(connectapi.TypeInt32),
		bigInt:     connectapi.NewSchema(connectapi.TypeInt64),
		text:       connectapi.NewSchema(connectapi.TypeString),
		money:      decimal("8", "2"),
		finerMoney: decimal("12", "3"),
	}[c.typ].Optional().MustBuild()
}

// encode returns some first columns of a row.
func (s *source) encode(columns []sourceColumn, row sourceRow) (encoded []byte) {
	for _, c := range columns {
		var value any
		switch n, isSet := row[c.id]; {
		case !isSet:
		case c.typ == text:
			value = s.tables[0].textOf(n) // all tables have the same texts
		case c.typ == money:
			value = connectapi.Decimal{Unscaled: big.NewInt(n * 125), Scale: 2}
		case c.typ == finerMoney:
			value = connectapi.Decimal{Unscaled: big.NewInt(n * 1250), Scale: 3}
		default:
			value = n
		}

		v, err := connectapi.Encode(c.schema(), value)
		must(s.t, err)
		encoded, err = connectapi.AppendNested(encoded, v)
		must(s.t, err)
	}
	return encoded
}

func (s *source) millis() int64 { return firstMillis + int64(s.position) }

// send appends a record to a table's topic.
func (s *source) send(t *sourceTable, h streamformat.Header, data []byte) {
	if s.isDropping {
		return
	}

	d := &tablestream.Definition{Name: t.name, Epoch: t.epoch, FormerName: t.formerName}
	if t.formerName.Table != "" {
		d.FormerTopic = streamformat.TopicOf("model", t.formerName)
	}
	if t.hasKey {
		d.Key = []int{0}
	}
	for _, c := range t.columns {
		column := tablestream.Column{ID: c.id, Name: c.name, Schema: tablestream.Schema{Schema: c.schema()}, IsBackfilled: c.isBackfilled}
		column.Fill = c.fill
		d.Columns = append(d.Columns, column)
	}
	must(s.t, d.Seal())

	h.Position, h.Millis = streamformat.Position{0, s.position}, s.millis()
	if s.commits != nil {
		s.list(t, &h)
	}
	isRepeatable := h.Generation == 0 && h.Barrier == 0 && !h.IsSettled
	s.produce(t.topic(), (&streamformat.Record{Header: h, Definition: d, Data: data}).Append(nil), isRepeatable)

	t.versions = append(t.versions, t.texts())
	if s.commits != nil && !s.commits.isInTransaction {
		s.sendCommit(isRepeatable)
	}
}

func (s *source) produce(topic string, value []byte, isRepeatable bool) {
	if s.commits == nil || topic != s.commits.lostTopic {
		s.topics[topic] = append(s.topics[topic], value)
	}
	if isRepeatable {
		s.recent = append(s.recent, sent{topic, value})
	}
}

// repeat sends the records since the last offset again, as after a kill.
func (s *source) repeat() {
	s.story.add("the source repeats %d records", len(s.recent))
	if c := s.commits; c != nil {
		c.next.Number, c.next.Previous = c.next.Number+1000, c.stored
	}

	for _, r := range s.recent {
		if s.commits != nil {
			r.value = s.renumber(r.value)
		}
		s.topics[r.topic] = append(s.topics[r.topic], r.value)
	}
}

// announce sends a record for a statement.
func (s *source) announce(t *sourceTable, h streamformat.Header, format string, args ...any) {
	s.position++
	s.story.add("%s: %s", t.name.Table, fmt.Sprintf(format, args...))
	s.send(t, h, nil)
}

// load begins a load of a table.
func (s *source) load(t *sourceTable, targets []string) {
	if s.hasRanges && s.random.IntN(6) > 0 {
		s.beginRanges(t, targets)
	} else {
		s.sendBlocks(t, targets)
	}
}

// sendBlocks sends all rows of a table. It may be interrupted by changes, and then repeats a row.
func (s *source) sendBlocks(t *sourceTable, targets []string) {
	t.cancelLoad()
	s.counter++
	h := streamformat.Header{Kind: streamformat.LoadBegin, Generation: int64(s.counter), Targets: targets}
	s.story.add("%s: load for %v", t.name.Table, targets)
	s.send(t, h, nil)

	h.Kind = streamformat.Block
	if len(t.rows) > 0 && s.random.IntN(3) == 0 {
		s.send(t, h, s.encode(t.columns, t.rows[0]))
		s.changeRows(t)
		if !t.hasKey {
			s.sendBlocks(t, targets)
			return
		}
		h.MayOverlap = true
	}
	for rows := range slices.Chunk(t.rows, 3) {
		var data []byte
		for _, row := range rows {
			data = append(data, s.encode(t.columns, row)...)
		}
		s.send(t, h, data)
	}

	h.Kind = streamformat.LoadEnd
	s.send(t, h, nil)
}

func (s *source) step() {
	t := s.tables[s.random.IntN(len(s.tables))]
	switch n := s.random.IntN(100); {
	case n < 5 && s.hasRanges && t.load == nil:
		s.load(t, []string{targetName})
	case n < 14 && s.hasRanges && !s.isWayBack && t != s.tables[0]: // the readers of the first table are checked
		s.rewritePartition(t)
	case n < 50 && s.commits != nil:
		s.transact()
	case n < 70, n < 80 && t.load != nil: // or few loads would reach their end
		s.changeRows(t)
	case s.isWayBack && (n < 85 || n == 91): // in place of the alterations and the rename below
		s.migrate(t)
	case n < 85:
		if s.alter(t); s.commits != nil { // a repeated definition would take the table back to its earlier columns for a moment
			s.storeOffset()
		}
	case n < 87:
		t.rows = nil
		s.announce(t, streamformat.Header{Kind: streamformat.Truncate}, "truncate")
	case n < 89:
		t.rows = t.rows[len(t.rows)/2:]
		s.announce(t, streamformat.Header{Kind: streamformat.Invalid, Reason: "a partition was dropped", IsRewrite: true}, "drop a partition")
	case n < 91:
		s.load(t, []string{"other", targetName}[:1+s.random.IntN(2)])
	case n < 92:
		name := s.newName()
		s.announce(t, streamformat.Header{Kind: streamformat.Drop, MovedTo: streamformat.TopicOf("model", name)}, "rename to %s", name)
		t.cancelLoad()
		t.name, t.formerName, t.seen = name, t.name, unseen
		s.send(t, streamformat.Header{Kind: streamformat.Describe}, nil)
	case n < 96:
		s.repeat()
	default:
		s.storeOffset()
	}
}

// storeOffset keeps a restart from repeating the records so far.
func (s *source) storeOffset() {
	if s.recent = nil; s.commits != nil {
		s.commits.stored = s.commits.next.Previous
	}
}

func (s *source) changeRows(t *sourceTable) {
	var data []byte
	ops := map[string]int{}
	add := func(op streamformat.Op, columns []sourceColumn, row sourceRow, unavailable ...int) {
		s.position++
		ops[string(rune(op))]++
		c := streamformat.Change{Op: op, Position: streamformat.Position{0, s.position}, Row: s.encode(columns, row), Unavailable: unavailable}
		data = streamformat.AppendChange(data, &c)
		s.story.add("%s: %c %v without %v, at %d", t.name.Table, op, t.read(row), unavailable, s.position)
	}

	for range 1 + s.random.IntN(4) {
		row := s.newRow(t)
		switch at := t.indexOfKey(row); {
		case len(t.rows) > 0 && s.random.IntN(3) == 0:
			at, identity := s.random.IntN(len(t.rows)), t.columns
			if t.hasKey {
				identity = identity[:1]
			}
			add(streamformat.Delete, identity, t.rows[at])
			t.rows = slices.Delete(t.rows, at, at+1)
		case at < 0:
			add(streamformat.Insert, t.columns, row)
			t.rows = append(t.rows, row)
		case s.random.IntN(3) == 0 && len(t.columns) > 1 && !t.hasNULs: // the values that it does not set stay
			var unavailable []int
			for i, c := range t.columns {
				if _, isSet := row[c.id]; !isSet {
					unavailable = append(unavailable, i)
				}
			}
			add(streamformat.Update, t.columns, row, unavailable...)
			maps.Copy(t.rows[at], row)
		default:
			add(streamformat.Update, t.columns, row)
			t.rows[at] = row
		}
	}
	s.outages.noteChanges(t, ops)
	s.send(t, streamformat.Header{Kind: streamformat.Changes}, data)
}

func (s *source) alter(t *sourceTable) {
	at := s.random.IntN(len(t.columns))
	c, last := &t.columns[at], &t.columns[len(t.columns)-1]
	var what string
	switch n := s.random.IntN(9); {
	case n < 2 && len(t.columns) < 7:
		added := s.newColumn(s.random.IntN(finerMoney))
		if added.isBackfilled = n == 0; added.isBackfilled {
			value := s.random.Int64N(3) - 1
			for _, row := range t.rows {
				row[added.id] = value
			}
			if s.random.IntN(3) > 0 {
				added.fill = tablestream.Fill(s.encode([]sourceColumn{added}, sourceRow{added.id: value}))
			}
		}
		t.columns, what = append(t.columns, added), "add"
	case n == 2 && at > 0:
		t.columns, what = slices.Delete(t.columns, at, at+1), "drop"
	case n == 3:
		c.name, last.name, what = last.name, c.name, "swap names"
	case n == 4 && (c.typ == smallInt || c.typ == money):
		c.typ, c.fill, what = c.typ+1, "", "widen"
	case n == 5 && at > 0:
		c.typ, c.fill, what = (c.typ+2)%finerMoney, "", "convert"
	case n == 6 && at > 0:
		for _, row := range t.rows {
			row[c.id] = 0
		}
		t.epoch, what = s.unique(""), "rewrite"
	case n == 7 && t.hasKey && s.random.IntN(3) == 0:
		t.hasKey, what = false, "drop the key"
	default:
		c.name, what = s.unique("c"), "rename"
	}
	s.announce(t, streamformat.Header{Kind: streamformat.Describe}, "%s: %v", what, t.columns)

	if t.endedLoad = nil; t.load != nil { // its ranges have another definition
		s.beginScope(t, []string{targetName}, t.load.scope)
	}
}

func must(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}
