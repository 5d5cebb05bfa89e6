package loadtest

import (
	"encoding/json"
	"fmt"
	"maps"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"
	"time"

	connectapi "github.com/penstockio/penstock/connect-api"
	"github.com/penstockio/penstock/connect-api/tablestream"
	"github.com/penstockio/penstock/internal/pipeline/load"
	"github.com/penstockio/penstock/internal/pipeline/spec/pollspec"
	"github.com/penstockio/penstock/internal/pipeline/spec/streamspec"
	"github.com/penstockio/penstock/internal/pipeline/streamformat"
)

// TargetName is the name to which loads are addressed.
const TargetName = "tested"

// Target is a running sink with the topics that it reads. Append, OpenWriter and the writers run beside all other calls.
type Target interface {
	Append(topic string, record []byte) error
	OpenWriter() connectapi.Scanner
	Restart()
	Tables() []connectapi.TableStatus

	// Read returns the current rows of a table, or all its changes in their order.
	Read(table string) []Row
}

// Row has the texts of a row's values, and no entry for a null. A change also has the _op of a history.
type Row map[string]string

// text leaves out the columns that sinks add.
func (r Row) text() string {
	r = maps.Clone(r)
	maps.DeleteFunc(r, func(name, _ string) bool { return strings.HasPrefix(name, "_") })
	return fmt.Sprint(r)
}

// Options describe one run.
type Options struct {
	Seed     uint64
	Prefix   string // of the topics
	IsPolled bool

	TakesVectors bool
	Details      string // the source's setting replica.details
}

// EachSeed runs two subtests for each of the first seeds, one with a log and one with polling. They may be parallel.
func EachSeed(t *testing.T, seeds uint64, test func(*testing.T, Options)) {
	t.Setenv(pollspec.FolderVariable, t.TempDir())
	for _, changes := range []string{"log", "polling"} {
		for seed := range seeds {
			t.Run(fmt.Sprint(changes, "/", seed), func(t *testing.T) {
				test(t, Options{Seed: seed, Prefix: fmt.Sprint("p.", seed), IsPolled: changes == "polling"})
			})
		}
	}
}

// Run loads all tables three times while they change, and compares them after each time. It works with a fake clock too.
func Run(t *testing.T, o Options, target Target) {
	random := rand.New(rand.NewPCG(o.Seed, 0))
	w := newWorld(t, o, target, random)
	defer func() { w.stopCopiers(); w.stopTask() }()
	w.restartTask()
	w.restartCopiers()

	for range 2 {
		w.db.chooseFaults(random)
		w.changeTables(random)
		w.compare()
		w.resync(tableNames...)
	}

	// Faults may make a load fall back to another way, so only a load without any is sure to take all ways.
	w.changeTables(random)
	w.compare()
	w.checkWays()
}

func newWorld(t *testing.T, o Options, target Target, random *rand.Rand) *world {
	w := &world{
		Options: o,
		t:       t,
		db:      newDatabase(random),
		target:  target,
		config: map[string]string{
			"topic.prefix":        o.Prefix,
			streamspec.DetailsKey: o.Details,
			streamspec.EnabledKey: "true",
			streamspec.LoadsKey:   streamspec.InRanges,
			streamspec.RulesKey:   rules,
		},
		settings: load.Settings{
			Targets:      []load.Target{{Name: TargetName}},
			Readers:      2 + random.IntN(3),
			BacklogBytes: []int64{200, 1 << 30}[random.IntN(2)], // a small one gives loads several rounds
			MaxRangeTime: load.DefaultRangeTime,
		},
		stopTask:    func() {},
		stopCopiers: func() {},
		barrier:     1, // a source sends that number while it holds back all barriers
		offsets:     map[connectapi.Partition]connectapi.Offset{},
		topics:      map[string][]connectapi.Record{},
	}

	if o.IsPolled {
		spec, err := json.Marshal(pollspec.Spec{Every: time.Second, CompareEvery: time.Hour})
		w.must(err)
		w.config[pollspec.Key] = string(spec)
	}
	return w
}

// changeTables makes changes for about as long as the loads take, and then turns all faults off.
func (w *world) changeTables(random *rand.Rand) {
	for range 30 + random.IntN(70) {
		w.db.change(random, tableNames[random.IntN(len(tableNames))])
		w.disturb(random)
		time.Sleep(time.Duration(random.IntN(60)) * time.Millisecond)
	}
	w.db.locked(func() { w.db.faults = nil })
}

// disturb restarts a part or a load at times.
func (w *world) disturb(random *rand.Rand) {
	switch {
	case w.db.has(taskRestart, 25):
		w.t.Log("the source's task is restarted")
		w.restartTask()
	case w.db.has(copierRestart, 15):
		w.t.Log("the copiers are restarted")
		w.restartCopiers()
	case w.db.has(sinkRestart, 20):
		w.t.Log("the sink is restarted")
		w.target.Restart()
	case w.db.has(userResync, 30):
		w.resync(tableNames[random.IntN(len(tableNames))])
	}
}

func (w *world) resync(tables ...string) {
	w.t.Log("a user resyncs", tables)
	s := streamformat.Signal{Action: streamformat.ActionLoad}
	for _, table := range tables {
		s.Topics = append(s.Topics, streamformat.TopicOf(w.Prefix, tablestream.Name{Namespace: namespace, Table: table}))
	}
	w.signal(s)
}

// settle waits until all tables are streaming after a barrier. Like a pipeline's controller, it repeats the barrier,
// and asks for the loads that the sink needs.
func (w *world) settle() {
	const patience, signalInterval = 3 * time.Minute, 5 * time.Second
	wanted, began, signalAt := w.barrier+1, time.Now(), time.Now()
	isBehind := func(s connectapi.TableStatus) bool { return s.Barrier < wanted || s.State != connectapi.TableStreaming }

	for ; time.Since(began) < patience; time.Sleep(50 * time.Millisecond) {
		tables := w.target.Tables()
		if len(tables) == len(tableNames) && !slices.ContainsFunc(tables, isBehind) {
			return
		}
		if time.Now().Before(signalAt) {
			continue
		}

		for _, s := range tables {
			if s.NeedsLoad && w.barrier >= wanted {
				w.t.Logf("%s needs a load: %s", s.Table, s.Cause)
				topics, targets := []string{s.Topic}, []string{TargetName}
				w.signal(streamformat.Signal{Action: streamformat.ActionLoad, Topics: topics, Targets: targets})
				wanted = w.barrier + 1
			}
		}
		w.barrier, signalAt = w.barrier+1, time.Now().Add(signalInterval)
		w.signal(streamformat.Signal{Action: streamformat.ActionBarrier, Barrier: w.barrier})
	}

	w.mu.Lock()
	defer w.mu.Unlock()
	w.t.Fatalf("the tables do not settle. The source has\n%+v\nand the sink\n%+v", w.tables, w.target.Tables())
}

func (w *world) compare() {
	w.settle()
	for _, table := range tableNames {
		got, want := replay(w.target.Read(table), table != keyless), w.db.replicated(table)
		if !slices.Equal(got, want) {
			w.t.Fatalf("table %s lacks %v, and has %v too many", table, without(want, got), without(got, want))
		}
	}
}

// without returns the texts that are left when each of some others is removed once.
func without(texts, others []string) []string {
	texts = slices.Clone(texts)
	for _, other := range others {
		if at := slices.Index(texts, other); at >= 0 {
			texts = slices.Delete(texts, at, at+1)
		}
	}
	return texts
}

// replay returns the texts of the rows that some changes leave, in sorted order. A row without an _op is only added.
func replay(changes []Row, hasKey bool) (texts []string) {
	for _, c := range changes {
		op := c["_op"]
		switch {
		case op == "t":
			texts = nil
		case op != "" && hasKey:
			texts = slices.DeleteFunc(texts, func(text string) bool { return strings.Contains(text, "id:"+c["id"]+" ") })
		case op == "d":
			texts = without(texts, []string{c.text()})
		}

		if op != "t" && op != "d" {
			texts = append(texts, c.text())
		}
	}
	slices.Sort(texts)
	return texts
}

func (w *world) checkWays() {
	w.db.mu.Lock()
	defer w.db.mu.Unlock()

	expected := map[way]bool{inLargeRanges: true, inSharedSnapshot: !w.IsPolled, inVectors: w.TakesVectors}
	for way, isExpected := range expected {
		if w.db.ways[way] != isExpected {
			w.t.Errorf("rows were read %s: %t, want %t", way, !isExpected, isExpected)
		}
	}
}
