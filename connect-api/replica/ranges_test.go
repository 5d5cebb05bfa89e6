package replica_test

import (
	"context"
	"errors"
	"log/slog"
	"maps"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	connectapi "github.com/penstockio/penstock/connect-api"
	"github.com/penstockio/penstock/connect-api/replica"
	"github.com/penstockio/penstock/connect-api/table"
	"github.com/penstockio/penstock/connect-api/tablestream"
	"github.com/penstockio/penstock/internal/pipeline/load"
	"github.com/penstockio/penstock/internal/pipeline/streamformat"
)

var testConfig = replica.Config{IsEnabled: true, Owner: "test", TargetName: "target", Adopted: []string{"*"}}

// pipeline plays the source and the worker of a sink whose tables have one column, which is their key. Each table has the
// name of its topic.
type pipeline struct {
	connectapi.SinkContext
	t      *testing.T
	config replica.Config // of the next task
	target replica.Target
	task   connectapi.SinkTask

	column                 string               // the name of the column
	further                []tablestream.Column // for tests that send no rows while a table has these
	key                    []int
	topics                 map[string][][]byte
	formerNames            map[string]string // of the tables that are renamed
	earlierNames           []replica.Name    // of those tables
	position               uint64
	nextCommit             *streamformat.Commit // nil unless the target keeps transactions whole
	next, committed, seeks connectapi.Offsets

	sourceRun  streamformat.Run
	resumes    *streamformat.Resumption // for the next record
	restoredAt int64                    // the offset at which each topic begins its second history; 0 if it has none

	commitTimes map[uint64]int64 // by position

	mu     sync.Mutex
	status connectapi.StatusReport
}

func must(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

func newPipeline(t *testing.T, target replica.Target) *pipeline {
	p := &pipeline{t: t, config: testConfig, target: target, topics: map[string][][]byte{}, column: "id", key: []int{0}}
	p.committed, p.seeks = connectapi.Offsets{}, connectapi.Offsets{}
	p.restart()
	t.Cleanup(func() { must(t, p.task.Close(context.Background())) })
	return p
}

func (*pipeline) Log() *slog.Logger                 { return slog.New(slog.DiscardHandler) }
func (*pipeline) Report(string, map[string]float64) {}
func (*pipeline) ReportActivity(string)             {}
func (*pipeline) RequestCommit()                    {}
func (p *pipeline) Seek(to connectapi.Offsets)      { maps.Copy(p.seeks, to) }

func (p *pipeline) ReportStatus(r connectapi.StatusReport) {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.status = r
}

func (p *pipeline) report() connectapi.StatusReport {
	p.mu.Lock()
	defer p.mu.Unlock()
	return p.status
}

func (p *pipeline) statusOf(topic string) connectapi.TableStatus {
	for _, status := range p.report().Tables {
		if status.Topic == topic {
			return status
		}
	}
	return connectapi.TableStatus{}
}

// restart ends the task as a worker does, if there is one, and opens another.
func (p *pipeline) restart() {
	if p.task != nil {
		p.commit(true)
		must(p.t, p.task.Close(p.t.Context()))
	}

	task, err := replica.Open(p.t.Context(), p, p.config, p.target)
	must(p.t, err)
	p.task, p.next = task, maps.Clone(p.committed)

	_, err = task.(connectapi.Assigner).Assigned(p.t.Context(), maps.Clone(p.committed))
	must(p.t, err)
}

func (p *pipeline) send(topic string, h streamformat.Header, data []byte) {
	d := &tablestream.Definition{Name: replica.Name{Table: topic}, Epoch: "e", Key: p.key}
	d.Columns = []tablestream.Column{{ID: "1", Name: p.column, Schema: tablestream.Schema{Schema: connectapi.Int64Schema}}}
	d.Columns = append(d.Columns, p.further...)
	if former := p.formerNames[topic]; former != "" {
		d.FormerName, d.FormerTopic, d.EarlierNames = replica.Name{Table: former}, former, p.earlierNames
	}
	must(p.t, d.Seal())

	h.Position, h.Millis = streamformat.Position{0, p.position, h.Position[2]}, time.Now().UnixMilli()
	if h.Kind == streamformat.Changes {
		h.Millis = p.commitMillis()
	}
	h.Run, h.Resumes, p.resumes = p.sourceRun, p.resumes, nil
	if c := p.nextCommit; c != nil {
		topic, h.Commit, c.Position = streamformat.TopicOf("p", d.Name), c.Number, h.Position
		c.Tables = append(c.Tables, streamformat.CommittedTable{Name: d.Name, Position: h.Position, LosesChanges: h.LosesChanges()})
	}
	p.topics[topic] = append(p.topics[topic], (&streamformat.Record{Header: h, Definition: d, Data: data}).Append(nil))
}

// commitMillis returns the time of the log's present position, which stays when the log is read again.
func (p *pipeline) commitMillis() int64 {
	if p.commitTimes == nil {
		p.commitTimes = map[uint64]int64{}
	}
	if p.commitTimes[p.position] == 0 {
		p.commitTimes[p.position] = time.Now().UnixMilli()
	}
	return p.commitTimes[p.position]
}

func (p *pipeline) insert(topic string, id int64) {
	p.position++
	c := streamformat.Change{Op: streamformat.Insert, Position: streamformat.Position{0, p.position}}
	c.Row = connectapi.AppendInt(nil, id)
	p.send(topic, streamformat.Header{Kind: streamformat.Changes}, streamformat.AppendChange(nil, &c))
}

func (p *pipeline) mark(topic string, generation int64, m streamformat.RangeMark) {
	targets := []string{testConfig.TargetName}
	p.send(topic, streamformat.Header{Kind: streamformat.Describe, Generation: generation, Targets: targets, Ranges: &m}, nil)
}

func (p *pipeline) beginLoad(topic string, generation int64) {
	p.mark(topic, generation, streamformat.RangeMark{Step: streamformat.StepBegin})
	p.run()
}

// writeRange writes and publishes the only range of a load, which has one row.
func (p *pipeline) writeRange(topic string, generation, id int64) {
	ctx, c := p.t.Context(), load.WriterClient{Session: replica.NewSession(p.config, p.target)}
	must(p.t, c.Open(ctx, load.Destination{Topic: topic, Name: replica.Name{Table: topic}, Generation: generation}))
	must(p.t, c.Add(ctx, 0, connectapi.AppendInt(nil, id)))
	_, err := c.EndRange(ctx, load.RangeEnd{})
	must(p.t, err)
	receipt, err := c.Commit(ctx)
	must(p.t, err)

	receipts := map[string]streamformat.Receipt{testConfig.TargetName: receipt}
	p.mark(topic, generation, streamformat.RangeMark{Step: streamformat.StepRanges, Ranges: []int64{0}, Receipts: receipts})
}

func (p *pipeline) endLoad(topic string, generation int64) {
	p.mark(topic, generation, streamformat.RangeMark{Step: streamformat.StepEnd, Count: 1})
	p.run()
}

func (p *pipeline) load(topic string, generation, id int64) {
	p.beginLoad(topic, generation)
	p.writeRange(topic, generation, id)
	p.endLoad(topic, generation)
}

// run lets the task work for ten seconds of the fake clock.
func (p *pipeline) run() {
	for range 10 {
		p.deliver()
		time.Sleep(time.Second)
		p.commit(false)
	}
}

func (p *pipeline) deliver() {
	catalog, directory := connectapi.NewCatalog(), connectapi.NewDirectory()
	batch := connectapi.NewBatch(catalog)
	for topic, values := range p.topics {
		tp, route := connectapi.TopicPartition{Topic: topic}, &connectapi.Route{Topic: topic, Value: connectapi.OptionalBytesSchema}
		for ; p.next[tp] < int64(len(values)); p.next[tp]++ {
			if p.restoredAt != 0 && p.next[tp] >= p.restoredAt {
				route = &connectapi.Route{Topic: topic, Value: connectapi.OptionalBytesSchema, History: "/1"}
			}
			batch.AppendConsumed(route, 1, p.next[tp], nil, values[p.next[tp]], connectapi.Headers{})
		}
	}

	schemas, routes := catalog.Announce()
	for _, s := range schemas {
		must(p.t, directory.AddSchema(s.ID, s.Schema))
	}
	for _, route := range routes {
		must(p.t, directory.AddRoute(route.ID, route.Route))
	}
	onFail := func(_ *connectapi.Record, err error) { p.t.Errorf("a record has failed: %v", err) }
	must(p.t, p.task.Write(p.t.Context(), connectapi.NewRecords(batch.Encoded(), batch.Len(), batch.Base(), directory, onFail)))
}

func (p *pipeline) commit(all bool) {
	task, isComplete := p.task.(interface {
		connectapi.Committer
		connectapi.Assigner
	})
	if !isComplete {
		p.t.Fatal("the task can't seek")
	}

	durable, err := task.Commit(p.t.Context(), all)
	must(p.t, err)
	maps.Copy(p.committed, durable)

	_, err = task.Assigned(p.t.Context(), p.seeks)
	must(p.t, err)
	maps.Copy(p.next, p.seeks)
	clear(p.seeks)
}

func newLake() *committingMemory {
	return &committingMemory{spoolingMemory: spoolingMemory{newMemory(true)}}
}

func TestAnIdleTableInALakeReportsBarriersWithoutACommit(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		lake, name := newLake(), replica.Name{Table: "a"}
		p := newPipeline(t, lake)
		p.load("a", 1, 7)
		revision := lake.states[name].Revision

		for barrier := int64(1); barrier <= 3; barrier++ {
			p.restart()
			p.send("a", streamformat.Header{Kind: streamformat.Describe, Barrier: barrier, IsSettled: true}, nil)
			p.run()
			if got := p.statusOf("a"); got.Barrier != barrier || got.State != connectapi.TableStreaming {
				t.Fatalf("after barrier %d the status is %+v", barrier, got)
			}
		}
		if got := lake.states[name].Revision; got != revision {
			t.Errorf("the barriers have taken %d commits", got-revision)
		}

		time.Sleep(time.Hour)
		p.run()
		if got := p.committed[connectapi.TopicPartition{Topic: "a"}]; got != int64(len(p.topics["a"])) {
			t.Errorf("after an hour the offset is %d of %d", got, len(p.topics["a"]))
		}
	})
}

// The leader measures a table's lag from the first change or load after its committed offset.
func TestAnIdleTableInALakeCommitsTheOffsetsOfWhatItHasStored(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		p := newPipeline(t, newLake())
		check := func(step string) {
			if got, last := p.committed[connectapi.TopicPartition{Topic: "a"}], int64(len(p.topics["a"])-1); got < last {
				t.Errorf("after %s the offset is %d, and the last record has %d", step, got, last)
			}
		}

		p.load("a", 1, 7)
		check("the first load")

		p.beginLoad("a", 2)
		p.insert("a", 8)
		p.writeRange("a", 2, 7)
		p.endLoad("a", 2)
		check("a resync")

		p.insert("a", 9)
		p.column, p.position = "renamed", p.position+1
		p.send("a", streamformat.Header{Kind: streamformat.Describe, IsSettled: true}, nil)
		p.run()
		check("a change and a new definition")
	})
}

// slowSwap is a target whose Swap waits for a channel.
type slowSwap struct {
	loadingMemory
	release chan struct{}
}

func (m slowSwap) Swap(ctx context.Context, s *replica.Step) error {
	<-m.release
	return m.loadingMemory.Swap(ctx, s)
}

func TestOtherTablesStreamDuringASlowSwap(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		m := slowSwap{loadingMemory{newMemory(true)}, make(chan struct{})}
		p := newPipeline(t, m)
		p.load("a", 1, 7)
		p.load("b", 2, 7)

		p.load("a", 3, 8)
		p.insert("a", 9)
		p.insert("b", 9)
		p.run()
		if a, b := m.read(t, "a"), m.read(t, "b"); len(a) != 1 || a[0]["id"] != "7" || len(b) != 2 {
			t.Errorf("during the swap of a, a has %v and b has %v", a, b)
		}

		close(m.release)
		p.run()
		if a := m.read(t, "a"); len(a) != 2 || p.statusOf("a").State != connectapi.TableStreaming {
			t.Errorf("after the swap, a has %v and the status %+v", a, p.statusOf("a"))
		}
	})
}

func TestAFailureEndsWhileALoadHoldsTheOffset(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		m := loadingMemory{newMemory(true)}
		p := newPipeline(t, m)
		p.beginLoad("a", 1)

		m.delay = func(context.Context) error { return errors.New("the disk is full") }
		p.insert("a", 8)
		p.run()
		if got := p.report().Conditions; len(got) != 1 || got[0].Code != table.CodeTableSuspended {
			t.Fatalf("the conditions of a table that fails are %+v", got)
		}

		m.delay = nil
		p.run()
		p.run()
		if got := p.report(); len(got.Conditions) > 0 || got.Tables[0].State != connectapi.TableLoading {
			t.Errorf("after the failure the status is %+v", got)
		}
	})
}

// pickyTarget has prepared tables, into which no definition fits that has a column of some name.
type pickyTarget struct {
	loadingMemory
	refused string
}

func (pickyTarget) Survey(context.Context, replica.Name) (replica.Survey, error) {
	return replica.Survey{HasConstraints: true}, nil
}

func (m pickyTarget) Stage(ctx context.Context, s *replica.Step) error {
	if s.Table.Columns[0].Name == m.refused {
		return replica.Misfit([]string{"it lacks the column " + m.refused})
	}
	return m.loadingMemory.Stage(ctx, s)
}

func TestAPausedPreparedTableGoesOnWithALaterLoadThatFits(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		m := pickyTarget{loadingMemory{newMemory(true)}, "id"}
		m.tables[replica.Name{Table: "a"}] = newTable(&replica.Table{})
		p := newPipeline(t, m)
		time.Sleep(time.Second)
		p.beginLoad("a", 1)
		if got := p.statusOf("a"); got.State != connectapi.TablePaused {
			t.Fatalf("after a load that does not fit, the status is %+v", got)
		}

		p.column = "key"
		p.beginLoad("a", 2)
		p.run()
		p.writeRange("a", 2, 7)
		p.endLoad("a", 2)

		if rows, got := m.read(t, "a"), p.statusOf("a"); len(rows) != 1 || got.State != connectapi.TableStreaming {
			t.Errorf("the table has %v, and the status %+v", rows, got)
		}
	})
}

// refusingLake is a lake that has lost the files of its receipts.
type refusingLake struct{ *committingMemory }

func (refusingLake) CommitRanges(context.Context, *replica.Step, [][]byte, bool) error {
	return replica.ErrNeedsLoad
}

func TestATableWhoseRangesAreRefusedNeedsAnotherLoad(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		p := newPipeline(t, refusingLake{newLake()})
		p.beginLoad("a", 1)
		p.insert("a", 8)

		p.writeRange("a", 1, 7)
		p.endLoad("a", 1)

		if got := p.statusOf("a"); !got.NeedsLoad || got.State != connectapi.TableLoading {
			t.Errorf("the status is %+v", got)
		}
	})
}

func TestATableThatIsDroppedAfterItsLastRangeNeedsAnotherLoad(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		m := loadingMemory{newMemory(true)}
		p := newPipeline(t, m)
		p.beginLoad("a", 1)
		p.writeRange("a", 1, 7)

		p.restart()
		delete(m.tables, replica.Name{Table: "a"})
		p.endLoad("a", 1)

		if got := p.statusOf("a"); !got.NeedsLoad {
			t.Errorf("the table has %v, and the status %+v", m.read(t, "a"), got)
		}
	})
}
