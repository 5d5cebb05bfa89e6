package load

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"log/slog"
	"maps"
	"math/rand/v2"
	"slices"
	"strconv"
	"sync"
	"testing"
	"time"

	connectapi "github.com/penstockio/penstock/connect-api"
	"github.com/penstockio/penstock/connect-api/sourcedb"
	"github.com/penstockio/penstock/connect-api/tablescan"
	"github.com/penstockio/penstock/connect-api/tablestream"
	"github.com/penstockio/penstock/internal/pipeline/streamformat"
	"github.com/penstockio/penstock/internal/wait"
)

// A world has the real scheduler and real workers, between a database, a topic and targets in memory. It runs in a bubble of
// package synctest, so its minutes take milliseconds.
type world struct {
	t *testing.T

	mu     sync.Mutex
	random *rand.Rand
	faults int // one step in so many fails; 0: none does

	log           []entry
	tables        map[string]*sourceTable
	readRows      int
	groupedRanges int // that a writer has stored in a group
	reads         struct{ now, most int }

	snapshots   map[string]map[int]int // the shared ones that are open; nil if the source can't share any
	yieldsAfter int                    // a read gives way to DDL after so many rows; 0: never
	rowTime     time.Duration          // that a reader takes for a row

	scheduler *Scheduler // nil while the source's task is down
	passed    int        // the entries that any task has read
	stored    offset
	topic     []record
	targets   map[string]*target
}

type sourceTable struct {
	rows        map[int]int
	definition  int
	isKeyless   bool
	isScattered bool
}

// entry is a change of a row, a change of a definition, or a request for a load.
type entry struct {
	table       string
	key, value  int // the value 0 deletes the row
	isRedefined bool
	request     *Request
}

// record is a change or a mark.
type record struct {
	table      string
	position   int // the number of entries up to it
	mark       *streamformat.Header
	definition int
	snapshot   *sourcedb.Place
}

type offset struct {
	position int
	requests map[string]Request
	progress string
}

// row is what a reader sends.
type row struct{ Key, Value, Definition, ReadAt, ProvenAt int }

func newWorld(t *testing.T, seed uint64) *world {
	w := &world{t: t, random: rand.New(rand.NewPCG(seed, 0)), tables: map[string]*sourceTable{}, targets: map[string]*target{}}
	w.stored.requests = map[string]Request{}
	return w
}

func (w *world) locked(do func()) {
	w.mu.Lock()
	defer w.mu.Unlock()
	do()
}

func (w *world) fails() bool { return w.faults > 0 && w.random.IntN(w.faults) == 0 }

// pause waits for a random time. The caller holds the lock.
func (w *world) pause(longest time.Duration) {
	length := time.Duration(w.random.Int64N(int64(longest)))
	w.mu.Unlock()
	defer w.mu.Lock()
	time.Sleep(length)
}

func (w *world) commit(e entry) {
	switch t := w.tables[e.table]; {
	case e.request != nil:
	case e.isRedefined:
		t.definition++
	default:
		e.applyTo(t.rows)
	}
	w.log = append(w.log, e)
}

func (e entry) applyTo(rows map[int]int) {
	if rows[e.key] = e.value; e.value == 0 {
		delete(rows, e.key)
	}
}

// create adds a table whose rows are not in the log, and asks for its load.
func (w *world) create(name string, rows int) *sourceTable {
	w.tables[name] = &sourceTable{rows: map[int]int{}}
	for key := range rows {
		w.tables[name].rows[2*key] = 1
	}
	w.commit(entry{table: name, request: &Request{}})
	return w.tables[name]
}

// task is the source's task, and the [Stream] of its scheduler.
type task struct {
	*world
	offset
	unsent []record
}

// runTask runs the source's task from the stored offset. When ctx ends, it loses all that is not stored.
func (w *world) runTask(ctx context.Context) {
	s, k := NewScheduler(slog.New(slog.DiscardHandler)), &task{world: w}
	w.locked(func() { k.offset, k.requests = w.stored, maps.Clone(w.stored.requests) })
	nameOf := func(topic string) (tablestream.Name, bool) { return tablestream.Name{Table: topic}, true }
	if err := s.Restore(k.requests, k.progress, nameOf); err != nil {
		w.t.Error(err)
	}
	w.locked(func() { w.scheduler = s })
	defer w.locked(func() { w.scheduler = nil })
	defer s.Loads.Close()

	for wait.Sleep(ctx, 20*time.Millisecond) {
		k.readLog(s)
		if _, err := s.Step(time.Now(), k); err != nil {
			w.t.Error(err)
		}
		k.flush(s)
	}
}

func (k *task) readLog(s *Scheduler) {
	var entries []entry
	k.locked(func() { entries = k.log[k.position:][:min(len(k.log)-k.position, k.random.IntN(4))] })

	for _, e := range entries {
		k.position++
		switch {
		case e.request != nil:
			s.Loads.Queue(e.table, tablestream.Name{Table: e.table}, *e.request)
		case e.isRedefined:
			s.Loads.Restart(e.table)
		default:
			s.Loads.NoteChanges(e.table, 1)
			k.unsent = append(k.unsent, record{table: e.table, position: k.position})
		}
	}
	k.locked(func() { k.passed = max(k.passed, k.position) })
}

// flush sends the records, and now and then stores the offset.
func (k *task) flush(s *Scheduler) {
	c := s.Checkpoint()
	for topic, request := range c.Requests {
		if delete(k.requests, topic); request != nil {
			k.requests[topic] = *request
		}
	}

	isStored := false
	k.locked(func() {
		k.topic, k.unsent = append(k.topic, k.unsent...), nil
		if isStored = k.random.IntN(5) == 0; isStored {
			k.stored = offset{k.position, maps.Clone(k.requests), c.Progress}
		}
	})
	if isStored {
		s.Acknowledge(c.Version)
	}
}

func (k *task) definitionOf(table string) (definition int) {
	k.locked(func() {
		for _, e := range k.log[:k.position] {
			if e.table == table && e.isRedefined {
				definition++
			}
		}
	})
	return definition
}

func (k *task) EstimateSize(topic string, _ *tablestream.Scope) (size tablescan.Size, _ error) {
	k.locked(func() { size.Rows = int64(len(k.tables[topic].rows)) })
	if topic == "large" {
		size.Rows += smallRows
	}
	return size, nil
}

type spec struct {
	Table      string
	Definition int
	Position   int // a reader proves that it sees all entries up to this one
}

func (k *task) Describe(topic string, _ *tablestream.Scope) (d *Description, err error) {
	p := spec{topic, k.definitionOf(topic), k.position}
	d = &Description{Digest: strconv.Itoa(p.Definition), Members: []string{topic}}
	k.locked(func() { d.IsExact = k.tables[topic].isKeyless })
	if k.snapshots != nil {
		d.Share = func(ctx context.Context) (string, sourcedb.Place, error) {
			snapshot, err := k.share(ctx, topic)
			return snapshot.Name, snapshot.Place, err
		}
	}
	d.Spec, err = json.Marshal(p)
	return d, err
}

func (w *world) share(ctx context.Context, table string) (Snapshot, error) {
	w.mu.Lock()
	defer w.mu.Unlock()
	if w.fails() {
		return Snapshot{}, errAway
	}

	s := Snapshot{Name: fmt.Sprint(newID()), Place: sourcedb.Place{Offset: uint64(len(w.log))}}
	w.snapshots[s.Name] = maps.Clone(w.tables[table].rows)
	context.AfterFunc(ctx, func() { w.locked(func() { delete(w.snapshots, s.Name) }) })
	return s, nil
}

func (k *task) HasPassed(p sourcedb.Place) (bool, error) { return uint64(k.position) >= p.Offset, nil }

func (k *task) Send(topic string, h streamformat.Header, snapshot *sourcedb.Place) {
	k.unsent = append(k.unsent, record{topic, k.position, &h, k.definitionOf(topic), snapshot})
}

func (k *task) NoteLoaded(string, []string)  {}
func (k *task) Note(string, json.RawMessage) {}
func (k *task) Fail(string, *Failure) error  { return nil }

var errAway = errors.New("it is away")

// runWorker runs a worker until ctx ends. If it is killed then, it returns none of its leases.
func (w *world) runWorker(ctx context.Context, id string, settings Settings) {
	worker := &Worker{ID: id, Settings: settings, Log: slog.New(slog.DiscardHandler)}
	worker.Scheduler = func(callCtx context.Context, request []byte) (response []byte, err error) {
		var s *Scheduler
		var isLost bool
		w.locked(func() { s, isLost = w.scheduler, w.fails() && w.random.IntN(10) == 0 })
		if s == nil || errors.Is(context.Cause(ctx), errAway) {
			return nil, errAway
		}
		if response, err = s.Dispatcher.Serve(callCtx, request); isLost {
			return nil, errAway
		}
		return response, err
	}
	worker.OpenSource = func(context.Context) (connectapi.Scanner, error) {
		return readerSession{&ReaderSession{Reader: &reader{world: w}}}, nil
	}
	worker.OpenTarget = func(_ context.Context, name string) (connectapi.Scanner, error) {
		return &writer{world: w, target: w.targets[name]}, nil
	}
	worker.Run(ctx)
}

type readerSession struct{ *ReaderSession }

func (s readerSession) Close(context.Context) error {
	s.ReaderSession.Close()
	return nil
}

type reader struct {
	*world
	spec spec
}

const rowsPerRange = 10

func (r *reader) Read(_ context.Context, request *ReadRequest, out *Output) (Report, error) {
	start, rows, err := r.read(request)
	if err == nil {
		err = out.Start(start)
	}

	var rowTime time.Duration
	r.locked(func() { rowTime = r.rowTime })
	for i := 0; i < len(rows) && err == nil; i++ {
		if i > 0 && i == r.yieldsAfter {
			time.Sleep(time.Second)
			return Report{}, Fail(SourceBusy, errors.New("another session has waited for the table"))
		}
		time.Sleep(rowTime)
		text, _ := json.Marshal(rows[i])
		out.Rows = append(out.Rows, text...)
		err = out.Add()
	}
	r.locked(func() {
		if err == nil && r.fails() {
			err = Fail(SourceAway, errAway)
		}
	})
	return Report{}, err
}

// ReadAhead takes most tables. Their rows are read afterwards, which is as valid a time.
func (r *reader) ReadAhead(_ context.Context, requests []ReadRequest) (isAhead []bool, err error) {
	r.mu.Lock()
	defer r.mu.Unlock()
	if r.fails() {
		return nil, errAway
	}

	for range requests {
		isAhead = append(isAhead, r.faults == 0 || r.random.IntN(8) > 0)
	}
	return isAhead, nil
}

func (r *reader) read(request *ReadRequest) (start Start, rows []row, err error) {
	r.mu.Lock()
	defer r.mu.Unlock()
	if request.Spec != nil {
		if err := json.Unmarshal(request.Spec, &r.spec); err != nil {
			return start, nil, err
		}
	}

	r.reads.now++
	r.reads.most = max(r.reads.most, r.reads.now)
	r.pause(200 * time.Millisecond)
	r.reads.now--

	// Like a database in which two columns have swapped their names, it does not always notice another definition.
	t := r.tables[r.spec.Table]
	if t.definition != r.spec.Definition && r.random.IntN(2) == 0 {
		return start, nil, Fail(SourceChanged, errors.New("the table was altered"))
	}

	seen, place := t.rows, sourcedb.Place{Offset: uint64(len(r.log))}
	if request.Range.Member == AllMembers && request.MayShare {
		return start, nil, &Failure{Kind: Divisible}
	}
	if shared := request.Snapshot; shared.Name != "" {
		if seen, place = r.snapshots[shared.Name], shared.Place; seen == nil || t.definition != r.spec.Definition || r.fails() {
			return start, nil, Fail(SnapshotLost, errAway)
		}
	}

	keys := slices.Sorted(maps.Keys(seen))
	keys = slices.DeleteFunc(keys, func(key int) bool { return request.Range.After != nil && key <= number(request.Range.After) })
	start = Start{Last: request.Range.Last, Place: place}
	if request.IsOpenEnded {
		if start.Rows = rowsPerRange; request.MaxRows > 0 {
			start.Rows = min(request.MaxRows, rowsPerRange)
		}
		if start.IsLarge = t.isScattered && request.Large.Readers > 0; start.IsLarge {
			start.Rows = len(keys)/request.Large.Parts(int64(len(keys)), 0) + 1
		}
		if len(keys) > start.Rows {
			start.Last = []string{strconv.Itoa(keys[start.Rows-1])}
		}
	}

	for _, key := range keys {
		if start.Last == nil || key <= number(start.Last) {
			rows = append(rows, row{key, seen[key], t.definition, int(place.Offset), r.spec.Position})
		}
	}
	r.readRows += len(rows)
	return start, rows, nil
}

func number(bound []string) int {
	n, _ := strconv.Atoi(bound[0])
	return n
}

// target is a sink with its system. A lake's writers return their rows in receipts, and other writers store them.
type target struct {
	name           string
	isLake, isDown bool
	isLate         bool // its system is up, but its sink reads nothing
	read           int  // records of the topic
	tables         map[string]*replica
}

type replica struct {
	live     map[int]int // nil before the first load
	position int
	loads    int // that have ended

	generation int64
	definition int
	staged     map[int]int // nil unless it is being loaded
	round      int
	markAt     int          // the position of the mark with which the round has begun
	readAt     map[int]bool // the positions of the staged rows
	start      int          // the position from which changes are replayed
	ranges     map[int64]bool
	published  map[int64]bool
}

func (w *world) addTarget(name string, isLake bool) {
	w.targets[name] = &target{name: name, isLake: isLake, tables: map[string]*replica{}}
}

// runSinks lets all targets follow the topic, a little behind.
func (w *world) runSinks(ctx context.Context) {
	for wait.Sleep(ctx, 30*time.Millisecond) {
		w.locked(func() {
			for _, g := range w.targets {
				for ; !g.isDown && !g.isLate && g.read < len(w.topic) && w.random.IntN(20) > 0; g.read++ {
					w.take(g, w.topic[g.read])
				}
			}
		})
	}
}

func (w *world) take(g *target, r record) {
	if g.tables[r.table] == nil {
		g.tables[r.table] = &replica{}
	}
	t, h := g.tables[r.table], r.mark
	if h == nil && r.position > t.position && t.live != nil {
		w.log[r.position-1].applyTo(t.live)
	}
	if t.position = max(t.position, r.position); h == nil || !slices.Contains(h.Targets, g.name) {
		return
	}

	switch mark := h.Ranges; {
	case mark.Step == streamformat.StepBegin:
		t.generation, t.definition, t.staged, t.round, t.start = h.Generation, r.definition, map[int]int{}, 0, r.position
		t.ranges, t.published, t.markAt = map[int64]bool{}, map[int64]bool{}, r.position
		t.readAt = map[int]bool{}
	case h.Generation != t.generation && t.staged != nil && mark.Step == streamformat.StepEnd:
		// A task has forgotten that it began another load. A real sink finds that out from the record after this one.
		w.commit(entry{table: r.table, request: &Request{Targets: []string{g.name}}})
	case h.Generation != t.generation || t.staged == nil:
	case mark.Step == streamformat.StepRanges:
		w.takeRanges(g, t, mark)
	case mark.Step == streamformat.StepReplay && mark.Round == t.round:
		w.replay(t, r)
		t.round, t.markAt = t.round+1, r.position
	case mark.Step == streamformat.StepEnd:
		w.replay(t, r)
		w.checkLoaded(g, t, r)
		t.live, t.staged, t.loads = t.staged, nil, t.loads+1
	}
}

func (w *world) takeRanges(g *target, t *replica, mark *streamformat.RangeMark) {
	if slices.ContainsFunc(mark.Ranges, func(number int64) bool { return t.published[number] }) {
		if len(mark.Ranges) > 1 {
			w.t.Errorf("the ranges %v share a commit, although one was published before (I3)", mark.Ranges)
		}
		return
	}

	for _, number := range mark.Ranges {
		t.published[number] = true
	}
	if g.isLake {
		var rows []row
		if err := json.Unmarshal(mark.Receipts[g.name].Data, &rows); err != nil {
			w.t.Error(err)
		}
		w.store(t, rows)
	}
}

func (w *world) store(t *replica, rows []row) {
	for _, r := range rows {
		if _, exists := t.staged[r.Key]; exists && t.round == 0 {
			w.t.Errorf("the row %+v is appended twice (I2)", r)
		}
		t.staged[r.Key], t.readAt[r.ReadAt] = r.Value, true
	}
}

func (w *world) replay(t *replica, r record) {
	if r.snapshot != nil {
		t.start = int(r.snapshot.Offset)
		if delete(t.readAt, t.start); len(t.readAt) > 0 || t.round > 0 {
			w.t.Errorf("a table without a key was read at %d and at %v, in %d rounds", t.start, t.readAt, t.round+1)
		}
	}
	for _, e := range w.log[min(t.start, t.position):t.position] {
		if e.table == r.table && e.request == nil && !e.isRedefined {
			e.applyTo(t.staged)
		}
	}
	t.start = t.position
}

// checkLoaded compares a table whose load has ended with the source. Rows that have changed since then are left out.
func (w *world) checkLoaded(g *target, t *replica, r record) {
	if count := r.mark.Ranges.Count; int64(len(t.published)) != count {
		w.t.Errorf("%s in %s ends with %d of %d ranges", r.table, g.name, len(t.published), count)
	}

	got, want := maps.Clone(t.staged), maps.Clone(w.tables[r.table].rows)
	for _, e := range w.log[t.position:] {
		if e.table == r.table {
			delete(got, e.key)
			delete(want, e.key)
		}
	}
	if !maps.Equal(got, want) {
		w.t.Errorf("after its load, %s in %s has\n%v, want\n%v", r.table, g.name, got, want)
	}
}

// writer is a session with a target.
type writer struct {
	*world
	target *target

	to   Destination
	rows map[int64][]row // by range
}

func (w *writer) Scan(ctx context.Context, request []byte, _ func([]byte) error) ([]byte, error) {
	w.mu.Lock()
	defer w.mu.Unlock()
	if w.pause(20 * time.Millisecond); w.target.isDown || w.fails() {
		return nil, errAway
	}

	messages := WriterSession{Writer: w}
	defer messages.Close()
	response, err := messages.Scan(ctx, request)
	if w.fails() { // the response is lost
		return nil, errAway
	}
	return response, err
}

func (w *writer) Close(context.Context) error { return nil }

func (w *writer) Open(_ context.Context, d Destination) error {
	w.to, w.rows = d, map[int64][]row{}
	return w.check()
}

func (w *writer) check() error {
	switch t := w.target.tables[w.to.Topic]; {
	case t == nil || t.generation < w.to.Generation:
		return &Failure{Kind: TargetBehind}
	case t.generation > w.to.Generation:
		return &Failure{Kind: TargetLost}
	case t.staged == nil:
		return &Failure{Kind: TargetDone}
	case t.round < w.to.Round:
		return &Failure{Kind: TargetBusy}
	}
	return nil
}

func (w *writer) Add(_ context.Context, number int64, rows Rows) error {
	t := w.target.tables[w.to.Topic]
	for in := json.NewDecoder(bytes.NewReader(rows.Data)); in.More(); {
		var r row
		if err := in.Decode(&r); err != nil {
			return err
		}
		if r.ReadAt > w.passed || t.generation == w.to.Generation && r.Definition != t.definition {
			w.t.Errorf("the row %+v reaches a table with the definition %d while the stream is at %d (I1)", r, t.definition, w.passed)
		}
		if t.generation == w.to.Generation && t.round == w.to.Round && r.ProvenAt < t.markAt {
			w.t.Errorf("the row %+v may lack changes before %d, which are not replayed (I6)", r, t.markAt)
		}
		w.rows[number] = append(w.rows[number], r)
	}
	return nil
}

func (w *writer) EndRange(_ context.Context, end RangeEnd) (wantsMore bool, _ error) {
	w.rows[end.Number] = append(w.rows[end.Number], []row{}...)
	return w.target.isLake && len(w.rows) < 3, nil
}

func (w *writer) Commit(context.Context) (receipt streamformat.Receipt, err error) {
	if w.target.isLake {
		receipt.Data, err = json.Marshal(slices.Concat(slices.Collect(maps.Values(w.rows))...))
		return receipt, err
	}
	if err := w.check(); err != nil {
		return receipt, err
	}

	t := w.target.tables[w.to.Topic]
	for number, rows := range w.rows {
		if !t.ranges[number] {
			t.ranges[number] = true
			w.store(t, rows)
		}
	}
	return receipt, nil
}

// WriteGroup stores nothing in a lake.
func (w *writer) WriteGroup(ctx context.Context, ranges []WholeRange) ([]GroupResult, error) {
	results := make([]GroupResult, len(ranges))
	for i, r := range ranges {
		if failure := failureOf(w.Open(ctx, r.Table), TargetFailed); failure != nil || w.target.isLake || w.fails() {
			results[i].IsBehind = failure != nil && failure.Kind == TargetBehind
			continue
		}

		for _, rows := range r.Pieces {
			w.Add(ctx, r.Number, rows)
		}
		w.EndRange(ctx, RangeEnd{Number: r.Number})
		receipt, _ := w.Commit(ctx)
		results[i].Receipt = &receipt
		w.groupedRanges++
	}
	return results, nil
}

func (w *writer) Discard() {}

// process is a goroutine that can be killed.
type process struct {
	cancel  context.CancelCauseFunc
	running sync.WaitGroup
}

func (w *world) start(run func(context.Context)) *process {
	ctx, cancel := context.WithCancelCause(context.Background())
	p := &process{cancel: cancel}
	p.running.Go(func() { run(ctx) })
	w.t.Cleanup(p.kill)
	return p
}

func (p *process) kill() {
	p.cancel(errAway)
	p.running.Wait()
}

func (w *world) startWorker(id string, s Settings) *process {
	for _, name := range slices.Sorted(maps.Keys(w.targets)) {
		s.Targets = append(s.Targets, Target{Name: name})
	}
	return w.start(func(ctx context.Context) { w.runWorker(ctx, id, s) })
}

// await waits until a condition holds, which is checked under the lock.
func (w *world) await(what string, isMet func() bool) {
	w.t.Helper()
	for deadline := time.Now().Add(15 * time.Minute); ; time.Sleep(100 * time.Millisecond) {
		var holds bool
		if w.locked(func() { holds = isMet() }); holds {
			return
		}
		if time.Now().After(deadline) {
			w.t.Fatalf("after 15 minutes it does not hold that %s: %s", what, w.describe())
		}
	}
}

func (w *world) describe() (text string) {
	var s *Scheduler
	w.locked(func() { s = w.scheduler })
	for topic := range w.tables {
		text += fmt.Sprintf("\n%s: %+v", topic, s.Status(topic, time.Now()))
	}
	return text
}

// hasTable reports whether a target has the same rows as the source, and no load.
func (w *world) hasTable(target, name string) bool {
	t := w.targets[target].tables[name]
	return t != nil && t.live != nil && t.staged == nil && maps.Equal(t.live, w.tables[name].rows)
}

// isSettled reports whether all targets have all tables, and no load is left.
func (w *world) isSettled() bool {
	for target := range w.targets {
		for name := range w.tables {
			if !w.hasTable(target, name) {
				return false
			}
		}
	}
	return w.stored.position == len(w.log) && len(w.stored.requests) == 0 && len(w.snapshots) == 0
}
