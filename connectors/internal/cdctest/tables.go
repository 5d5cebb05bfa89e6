package cdctest

import (
	"encoding/json"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	connectapi "github.com/penstockio/penstock/connect-api"
	"github.com/penstockio/penstock/connect-api/table"
	"github.com/penstockio/penstock/connect-api/tablestream"
	"github.com/penstockio/penstock/internal/pipeline/streamformat"
)

// Null is the text of null in the rows of a [Table].
const Null = "NULL"

// Tables folds the table streams of a connector into tables in memory, as a sink would. It asks for the loads that it needs,
// and fails the test if a stream breaks a guarantee.
type Tables struct {
	connector   *Connector
	byTopic     map[string]*Table
	read        int // records
	committed   int // positions, at the last kill
	barrier     int64
	generations map[int64]bool
}

// Table is a replica.
type Table struct {
	Definition *tablestream.Definition
	Loads      int // that have ended
	IsDropped  bool

	rows, staged map[string][]row // by their keys, or by all their values
	position     streamformat.Position
	generation   int64 // of the load that is running
	hasChanged   bool  // since that has begun
	needsLoad    bool
	barrier      int64
	movedTo      string

	isInRanges bool                   // the load that is running
	waiting    []*streamformat.Record // the changes since that has begun
}

// row has the texts of values by the IDs of their columns. Null is missing.
type row map[string]string

// NewTables returns the replicas of a connector that has replica.enabled.
func NewTables(c *Connector) *Tables {
	return &Tables{connector: c, byTopic: map[string]*Table{}, generations: map[int64]bool{}}
}

// Signal sends a signal for the table streams.
func (r *Tables) Signal(signal streamformat.Signal) {
	data, _ := json.Marshal(signal)
	r.connector.Signal(streamformat.SignalType, string(data))
}

// HasListedNoTables reports whether a task has ever said that its database has no tables.
func (c *Connector) HasListedNoTables() bool {
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.hasListedNone
}

// Statuses returns what the task last said of its tables, by their own names.
func (c *Connector) Statuses() map[string]connectapi.TableStatus {
	c.mu.Lock()
	defer c.mu.Unlock()
	return maps.Clone(c.tables)
}

func byOwnName(tables []connectapi.TableStatus) map[string]connectapi.TableStatus {
	statuses := map[string]connectapi.TableStatus{}
	for _, status := range tables {
		statuses[status.Table[strings.IndexByte(status.Table, '.')+1:]] = status
	}
	return statuses
}

// Sync waits until the replicas have all that is committed, except for tables that the source has paused.
func (r *Tables) Sync() {
	c := r.connector
	c.t.Helper()

	for range 10 {
		r.barrier = max(r.barrier+1, time.Now().UnixMicro())
		r.Signal(streamformat.Signal{Action: streamformat.ActionBarrier, Barrier: r.barrier})
		if err := r.awaitBarrier(); err != nil {
			c.t.Fatalf("waiting for a barrier: %v; the tables are %+v", err, c.Statuses())
		}

		var topics []string
		for _, status := range c.Statuses() {
			if status.State == connectapi.TableStreaming && r.byTopic[status.Topic].needsLoad {
				topics = append(topics, status.Topic)
			}
		}
		if len(topics) == 0 {
			return
		}
		r.Signal(streamformat.Signal{Action: streamformat.ActionLoad, Topics: topics})
	}
	c.t.Fatal("the replicas keep needing loads")
}

// awaitBarrier waits until all tables have reached the last barrier. The timeout is for a task that hangs, and a thousand first
// loads take their time. So it begins again if further tables have been loaded meanwhile.
func (r *Tables) awaitBarrier() error {
	for {
		before := r.countLoaded()
		err := r.connector.Await(r.hasReachedBarrier)
		if !errors.Is(err, ErrTimeout) || r.countLoaded() <= before {
			return err
		}
	}
}

func (r *Tables) countLoaded() (count int) {
	for _, t := range r.byTopic {
		count += min(t.Loads, 1)
	}
	return count
}

// hasReachedBarrier runs after each record and each line of the log, so it must not copy all tables or records.
func (r *Tables) hasReachedBarrier() bool {
	r.connector.mu.Lock()
	statuses := r.connector.tables
	r.connector.mu.Unlock()
	r.Fold()

	for _, status := range statuses {
		t := r.byTopic[status.Topic]
		mayBeSilent := status.State == connectapi.TablePaused || status.State == connectapi.TableFailed
		isBehind := status.Barrier < r.barrier || status.LoadsFor != ""
		if isBehind || !mayBeSilent && (t == nil || t.barrier < r.barrier || t.generation != 0) {
			return false
		}
	}
	return len(statuses) > 0
}

// Fold applies the records that have come since the last call.
func (r *Tables) Fold() {
	for _, record := range r.connector.recordsFrom(r.read) {
		r.read++
		if !strings.Contains(record.Topic, ".table.") { // an event
			continue
		}

		value, _ := record.Value.([]byte)
		decoded, err := streamformat.Decode(value, nil)
		if err == nil {
			err = r.apply(record.Topic, decoded)
		}
		if err != nil {
			r.connector.t.Fatalf("record %d, of topic %s: %v", r.read-1, record.Topic, err)
		}
	}
}

// Table returns the replica of the table with a name, without its namespace, or nil.
func (r *Tables) Table(name string) *Table {
	for _, t := range r.byTopic {
		if t.Definition.Name.Table == name && t.movedTo == "" {
			return t
		}
	}
	return nil
}

func (r *Tables) apply(topic string, record *streamformat.Record) error {
	d, t := record.Definition, r.byTopic[topic]
	former, isFree := r.byTopic[d.FormerTopic], t == nil || t.rows == nil
	if former != nil && former.movedTo == topic && former.rows != nil && isFree {
		moved := *former
		t, moved.movedTo, moved.IsDropped, former.rows = &moved, "", false, nil
	}
	if t == nil {
		t = &Table{Definition: d, needsLoad: true}
	}
	r.byTopic[topic] = t

	switch isEnd := record.Kind == streamformat.Drop || record.Kind == streamformat.Invalid; {
	case record.Ranges != nil:
		return r.applyMark(topic, t, record)
	case t.isInRanges && (record.Kind == streamformat.Changes || record.Kind == streamformat.Truncate):
		t.waiting = append(t.waiting, record)
		return nil
	case t.isInRanges && isEnd && record.Position.Compare(t.position) <= 0:
		return nil
	case record.Kind == streamformat.Describe && record.LoadsFor != "":
		return nil
	case t.isInRanges: // the source has given the load up
		t.isInRanges, t.waiting, t.generation, t.needsLoad = false, nil, 0, true
	}

	switch record.Kind {
	case streamformat.LoadBegin:
		if record.Generation == 0 || r.generations[record.Generation] {
			return fmt.Errorf("the generation %d is not new", record.Generation)
		}
		r.generations[record.Generation] = true
		*t = Table{Definition: d, Loads: t.Loads, staged: map[string][]row{}, position: record.Position, generation: record.Generation}
		return nil
	case streamformat.Block, streamformat.LoadEnd:
		return t.applyLoad(record)
	case streamformat.Changes:
		return t.applyChanges(record)
	}

	t.barrier = max(t.barrier, record.Barrier)
	if record.Position.Compare(t.position) <= 0 {
		return nil
	}
	switch t.position = record.Position; record.Kind {
	case streamformat.Drop:
		t.IsDropped, t.generation, t.movedTo = true, 0, record.MovedTo
	case streamformat.Invalid:
		t.needsLoad, t.generation = true, 0
	case streamformat.Truncate:
		t.follow(d)
		clear(t.current())
	default:
		if record.IsSettled && t.generation != 0 {
			t.needsLoad, t.generation = true, 0
		}
		t.follow(d)
	}
	return nil
}

func (t *Table) current() map[string][]row {
	if t.generation != 0 {
		return t.staged
	}
	return t.rows
}

// follow takes a definition in place if it can, and else notes that the table needs a load.
func (t *Table) follow(d *tablestream.Definition) {
	old := t.Definition
	keyOf := func(d *tablestream.Definition) (ids []string) {
		for _, i := range d.Key {
			ids = append(ids, d.Columns[i].ID)
		}
		return ids
	}
	fits := d.Epoch == old.Epoch && slices.Equal(keyOf(d), keyOf(old)) && t.current() != nil && !t.IsDropped

	fills := row{}
	for _, c := range d.Columns {
		i := slices.IndexFunc(old.Columns, func(other tablestream.Column) bool { return other.ID == c.ID })
		if i < 0 {
			fill, isKnown := c.FillValue()
			if isKnown {
				text, _ := table.TypeOf(c.Schema.Schema).AppendText(nil, fill)
				fills[c.ID] = string(text)
			}
			fits = fits && (isKnown || !c.IsBackfilled)
			continue
		}
		from, to := table.TypeOf(old.Columns[i].Schema.Schema), table.TypeOf(c.Schema.Schema)
		fits = fits && (from.Kind == to.Kind && from.Scale == to.Scale || from.Kind.IsInteger() && to.Kind.IsInteger())
	}

	t.Definition, t.IsDropped, t.movedTo = d, false, ""
	if !fits {
		t.needsLoad, t.generation = true, 0
		return
	}
	if old.RowSchema().Equal(d.RowSchema()) && slices.EqualFunc(old.Columns, d.Columns,
		func(a, b tablestream.Column) bool { return a.ID == b.ID }) {
		return
	}

	rows := slices.Concat(slices.Collect(maps.Values(t.current()))...)
	clear(t.current())
	for _, r := range rows {
		maps.DeleteFunc(r, func(id, _ string) bool {
			return !slices.ContainsFunc(d.Columns, func(c tablestream.Column) bool { return c.ID == id })
		})
		maps.Copy(r, fills)
		t.current()[t.keyOf(r)] = append(t.current()[t.keyOf(r)], r)
	}
}

func (t *Table) keyOf(r row) string {
	if len(t.Definition.Key) == 0 {
		return fmt.Sprintf("%q", map[string]string(r))
	}

	var key []string
	for _, i := range t.Definition.Key {
		key = append(key, r[t.Definition.Columns[i].ID])
	}
	return fmt.Sprintf("%q", key)
}

func (t *Table) applyLoad(record *streamformat.Record) error {
	if record.Generation != t.generation {
		return nil
	}
	if t.follow(record.Definition); t.generation == 0 {
		return nil
	}
	if record.Position.Compare(t.position) > 0 {
		t.position = record.Position
	}
	if record.Kind == streamformat.LoadEnd {
		t.rows, t.staged, t.generation, t.Loads = t.staged, nil, 0, t.Loads+1
		return nil
	}

	if record.MayOverlap && len(t.Definition.Key) == 0 || t.hasChanged && !record.MayOverlap {
		return errors.New("MayOverlap is wrong")
	}
	count, err := t.stage(record)
	if err == nil && count != record.Rows {
		return fmt.Errorf("a block has %d rows, and says %d", count, record.Rows)
	}
	return err
}

// stage adds the rows of a block to the load, and counts them.
func (t *Table) stage(record *streamformat.Record) (count int, _ error) {
	hasKey := len(t.Definition.Key) > 0
	for c, err := range record.All() {
		r, decodeErr := decodeRow(record.Definition, c)
		if err := errors.Join(err, decodeErr); err != nil {
			return 0, err
		}

		key := t.keyOf(r)
		if hasKey && t.staged[key] != nil && !record.MayOverlap {
			return 0, fmt.Errorf("the row %v comes twice", r)
		} else if hasKey {
			delete(t.staged, key)
		}
		t.staged[key], count = append(t.staged[key], r), count+1
	}
	return count, nil
}

func (t *Table) applyChanges(record *streamformat.Record) error {
	var last streamformat.Position
	for c, err := range record.All() {
		r, decodeErr := decodeRow(record.Definition, c)
		if err := errors.Join(err, decodeErr); err != nil {
			return err
		}
		if c.Position.Compare(last) <= 0 {
			return fmt.Errorf("the position %v follows %v", c.Position, last)
		}
		if last = c.Position; last.Compare(t.position) <= 0 {
			continue
		}

		t.position, t.hasChanged = last, true
		if t.follow(record.Definition); !t.needsLoad {
			if err := t.applyChange(c, r); err != nil {
				return err
			}
		}
	}
	return nil
}

func (t *Table) applyChange(c *streamformat.Change, r row) error {
	rows, key := t.current(), t.keyOf(r)
	old := rows[key]

	switch hasKey := len(t.Definition.Key) > 0; {
	case !hasKey && c.Op == streamformat.Update:
		return errors.New("a table without a key has an update")
	case !hasKey && c.Op == streamformat.Insert:
		rows[key] = append(old, r)
	case !hasKey && len(old) == 0 && t.generation == 0:
		return fmt.Errorf("the deleted row %v does not exist", r)
	case c.Op == streamformat.Delete:
		if rows[key] = old[min(len(old), 1):]; len(rows[key]) == 0 {
			delete(rows, key)
		}
	default:
		for _, i := range c.Unavailable {
			id := t.Definition.Columns[i].ID
			if delete(r, id); len(old) > 0 {
				if text, exists := old[0][id]; exists {
					r[id] = text
				}
			}
		}
		rows[key] = []row{r}
	}
	return nil
}

func decodeRow(d *tablestream.Definition, c *streamformat.Change) (row, error) {
	columns := d.Columns
	if c.Op == streamformat.Delete && len(d.Key) > 0 {
		columns = nil
		for _, i := range d.Key {
			columns = append(columns, d.Columns[i])
		}
	}

	r, in := row{}, connectapi.NewReader(c.Row)
	for _, column := range columns {
		if value := in.Value(column.Schema.Schema); !value.IsNull() {
			text, err := table.TypeOf(column.Schema.Schema).AppendText(nil, value)
			if err != nil {
				return nil, err
			}
			r[column.ID] = string(text)
		}
	}
	if in.Len() > 0 {
		return nil, errors.New("a row has more values than columns")
	}
	return r, in.Err()
}

// Columns returns the names of the columns, separated by commas.
func (t *Table) Columns() string {
	var names []string
	for _, c := range t.Definition.Columns {
		names = append(names, c.Name)
	}
	return strings.Join(names, ",")
}

// Rows returns the rows, sorted, each with commas between its values.
func (t *Table) Rows() (texts []string) {
	for _, equal := range t.rows {
		for _, r := range equal {
			var values []string
			for _, c := range t.Definition.Columns {
				text, exists := r[c.ID]
				if !exists {
					text = Null
				}
				values = append(values, text)
			}
			texts = append(texts, strings.Join(values, ","))
		}
	}
	slices.Sort(texts)
	return texts
}

// Want fails the test unless a replica is in sync, and has these columns and rows.
func (r *Tables) Want(name, columns string, rows ...string) {
	tb := r.connector.t
	tb.Helper()

	t := r.Table(name)
	if t == nil || t.needsLoad || t.IsDropped {
		tb.Fatalf("table %s is not in sync: %+v; the source says %+v", name, t, r.connector.Statuses())
	}
	if slices.Sort(rows); t.Columns() != columns || !slices.Equal(t.Rows(), rows) {
		tb.Fatalf("table %s has %s: %.100q, want %s: %.100q", name, t.Columns(), t.Rows(), columns, rows)
	}
}

// WantResult is like Want for the results of two queries: one for the names of the columns, and one for the rows.
func (r *Tables) WantResult(name string, columns, rows [][]string) {
	r.connector.t.Helper()

	var texts []string
	for _, values := range rows {
		texts = append(texts, strings.Join(values, ","))
	}
	r.Want(name, strings.Join(slices.Concat(columns...), ","), texts...)
}

// WantState fails the test unless the source reports a state for a table, with a cause that contains a text.
func (r *Tables) WantState(name string, state connectapi.TableState, cause string) connectapi.TableStatus {
	r.connector.t.Helper()
	status := r.connector.Statuses()[name]
	if status.State != state || !strings.Contains(status.Cause, cause) {
		r.connector.t.Fatalf("table %s is %+v, want %s because of %q", name, status, state, cause)
	}
	return status
}

// WantLoads fails the test unless a table was loaded so many times.
func (r *Tables) WantLoads(name string, loads int) {
	r.connector.t.Helper()
	if got := r.Table(name).Loads; got != loads {
		r.connector.t.Fatalf("table %s was loaded %d times, want %d", name, got, loads)
	}
}

// WantNowhere fails the test if a record or a range has a text.
func (r *Tables) WantNowhere(secret string) {
	r.connector.t.Helper()
	for _, record := range r.connector.Records() {
		if value, _ := record.Value.([]byte); strings.Contains(string(value), secret) {
			r.connector.t.Fatalf("a record of topic %s has %q", record.Topic, secret)
		}
	}

	r.connector.mu.Lock()
	defer r.connector.mu.Unlock()
	for _, rows := range r.connector.loadedBytes {
		if strings.Contains(string(rows), secret) {
			r.connector.t.Fatalf("a range has %q", secret)
		}
	}
}
