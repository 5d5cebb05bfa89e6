package acceptance

import (
	"fmt"
	"io"
	"testing"

	"github.com/penstockio/penstock/connect-api"
	"github.com/penstockio/penstock/internal/plugin/host"
)

// Sink describes how to test a sink connector. All test cases write into the same target.
type Sink struct {
	Binary    string   // the plugin's executable
	Env       []string // KEY=VALUE, for the plugin
	Connector string   // the name of the connector
	Config    map[string]string
	Wrong     map[string]string // a wrong configuration; nil: none is tried
	WrongKey  string            // the key whose value is wrong

	// Record returns the key and the value of a record. The records come from partition 0 of the topic "acceptance", and
	// their numbers are their offsets. Nil: the records have no key, and RecordText as their value.
	Record func(i int) (key, value connectapi.Value)

	// Check fails the test unless the target has all of the first n records. Some may be there more than once.
	Check func(t *testing.T, n int)

	// Bad returns a record that the sink must fail. Nil: none is tried.
	Bad func() (key, value connectapi.Value)
}

// RecordText returns the value of a record if [Sink.Record] is not set.
func RecordText(i int) string {
	return fmt.Sprintf("record %d", i)
}

// sinkTest is the state that the test cases share.
type sinkTest struct {
	suite Sink
	connector
	partition connectapi.TopicPartition
	sent      int64 // the offset after the last record that was sent
	durable   int64 // the offset that the plugin has reported as durable
}

func (s Sink) run(t *testing.T) {
	if s.Record == nil {
		s.Record = func(i int) (key, value connectapi.Value) {
			return connectapi.Value{}, connectapi.NewValue(connectapi.StringSchema, []byte(RecordText(i)))
		}
	}
	st := &sinkTest{suite: s, partition: connectapi.TopicPartition{Topic: "acceptance"}, connector: connector{
		binary:   s.Binary,
		env:      s.Env,
		name:     s.Connector,
		config:   s.Config,
		wrong:    s.Wrong,
		wrongKey: s.WrongKey,
	}}

	t.Run("Describe", func(t *testing.T) { st.testDescription(t, true) })
	t.Run("ConfigFindings", st.testValidation)
	runCases(t, []testCase{
		{"WritesAndCommits", st.testWrites},
		{"ResumesAfterCommitted", st.testWrites},
		{"KilledAfterCommit", st.testResumesAfterKill},
		{"RevokedAndAssignedAgain", st.testRevoked},
		{"StopsWhenIdle", st.testStopsWhenIdle},
		{"CommitsRecordsBeforeAFailure", st.testFailure},
	})
}

// open starts a process with a task, and assigns the partition to it.
func (st *sinkTest) open(t *testing.T) (*host.Process, *host.Sink) {
	t.Helper()
	p := st.start(t)
	s, err := p.OpenSink(contextFor(t, caseTimeout), host.SinkOptions{
		Connector:     st.name,
		Config:        st.taskConfig(t, p),
		RetryTimeout:  retryTimeout,
		EndsAtFailure: true,
	})
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(s.Close)
	st.assign(t, s)
	return p, s
}

// assign assigns the partition, and continues at the offset that the task chooses.
func (st *sinkTest) assign(t *testing.T, s *host.Sink) {
	t.Helper()
	if err := s.Assign(connectapi.Offsets{st.partition: st.durable}); err != nil {
		t.Fatal(err)
	}
	assigned := waitForEvent[*host.Assigned](t, st, s)
	start, ok := assigned.From[st.partition]
	if !ok {
		t.Fatalf("assigned says nothing of %v: %v", st.partition, assigned.From)
	}
	st.sent = start
}

// waitForEvent receives events until there is one of type E, and takes the durable offset from those before it. A record
// that the plugin rejects fails the test.
func waitForEvent[E host.SinkEvent](t *testing.T, st *sinkTest, s *host.Sink) E {
	t.Helper()
	ctx := contextFor(t, caseTimeout)
	for {
		event, err := s.Recv(ctx)
		if err != nil {
			t.Fatal(err)
		}
		switch e := event.(type) {
		case *host.Durable:
			st.setDurable(t, e.Offsets)
		case *host.Failed:
			if _, isWanted := event.(E); !isWanted {
				t.Fatalf("record %d failed: %v", e.Offset, e.Err)
			}
		}
		if e, ok := event.(E); ok {
			return e
		}
	}
}

func (st *sinkTest) setDurable(t *testing.T, offsets connectapi.Offsets) {
	t.Helper()
	for tp, offset := range offsets {
		if tp != st.partition || offset > st.sent || offset < st.durable {
			t.Fatalf("offset %d of %v is said to be durable: sent up to %d, durable before %d", offset, tp, st.sent, st.durable)
		}
		st.durable = offset
	}
}

// send sends the records for one test case.
func (st *sinkTest) send(t *testing.T, s *host.Sink) {
	t.Helper()
	st.sendRecords(t, s, recordsPerCase, func(int) (key, value connectapi.Value) { return st.suite.Record(int(st.sent)) })
}

// sendRecords sends a batch of n records.
func (st *sinkTest) sendRecords(t *testing.T, s *host.Sink, n int, record func(i int) (key, value connectapi.Value)) {
	t.Helper()
	b := s.NewBatch()
	for i := range n {
		key, value := record(i)
		route := &connectapi.Route{Topic: st.partition.Topic, Key: key.Schema(), Value: value.Schema()}
		if err := b.Append(route, 1_700_000_000_000, st.sent, key.Encoded(), value.Encoded()); err != nil {
			t.Fatal(err)
		}
		st.sent++
	}
	if err := s.Send(contextFor(t, caseTimeout), b, connectapi.Offsets{st.partition: st.sent}); err != nil {
		t.Fatal(err)
	}
}

// flush lets the task make everything durable, and checks that it says so.
func (st *sinkTest) flush(t *testing.T, s *host.Sink) {
	t.Helper()
	if err := s.Flush(true); err != nil {
		t.Fatal(err)
	}
	waitForEvent[*host.Flushed](t, st, s)
	if st.durable != st.sent {
		t.Fatalf("after flush(all) offset %d is durable, %d was sent", st.durable, st.sent)
	}
}

// checkTarget checks that the target has all records that the plugin has reported as durable.
func (st *sinkTest) checkTarget(t *testing.T) {
	t.Helper()
	st.suite.Check(t, int(st.durable))
}

func (st *sinkTest) stop(t *testing.T, s *host.Sink) {
	t.Helper()
	if err := s.Stop(); err != nil {
		t.Fatal(err)
	}
	ctx := contextFor(t, stopTimeout)
	for {
		_, err := s.Recv(ctx)
		if err == io.EOF {
			return
		}
		if err != nil {
			t.Fatalf("stopping: %v", err)
		}
	}
}

func (st *sinkTest) testWrites(t *testing.T) {
	p, s := st.open(t)

	st.send(t, s)
	st.send(t, s)
	st.flush(t, s)

	st.checkTarget(t)
	st.checkConditions(t, p, s.Report(), false)
	st.stop(t, s)
	stopProcess(t, p)
	st.checkTarget(t)
}

// testResumesAfterKill checks that durable records are still there after a kill, and that others can be sent again.
func (st *sinkTest) testResumesAfterKill(t *testing.T) {
	p, s := st.open(t)
	st.send(t, s)
	st.flush(t, s)
	st.send(t, s)

	killProcess(t, p)

	st.checkTarget(t)
	p, s = st.open(t)
	st.send(t, s)
	st.flush(t, s)
	st.checkTarget(t)
	st.stop(t, s)
	stopProcess(t, p)
}

func (st *sinkTest) testRevoked(t *testing.T) {
	_, s := st.open(t)
	st.send(t, s)
	st.flush(t, s)

	if err := s.Revoke([]connectapi.TopicPartition{st.partition}); err != nil {
		t.Fatal(err)
	}
	waitForEvent[*host.Revoked](t, st, s)
	st.assign(t, s)
	st.send(t, s)
	st.flush(t, s)
	st.checkTarget(t)

	if err := s.Lost([]connectapi.TopicPartition{st.partition}); err != nil {
		t.Fatal(err)
	}
	waitForEvent[*host.Revoked](t, st, s)
	st.stop(t, s)
}

func (st *sinkTest) testStopsWhenIdle(t *testing.T) {
	p, s := st.open(t)

	st.stop(t, s)

	stopProcess(t, p)
}

// testFailure checks that a record for which the worker ends the task is the next one after a restart.
func (st *sinkTest) testFailure(t *testing.T) {
	if st.suite.Bad == nil {
		t.Skip("the suite has no bad record")
	}
	_, s := st.open(t)
	bad := st.sent + recordsPerCase/2

	st.sendRecords(t, s, recordsPerCase, func(int) (key, value connectapi.Value) {
		if st.sent == bad {
			return st.suite.Bad()
		}
		return st.suite.Record(int(st.sent))
	})
	if err := s.Flush(true); err != nil {
		t.Fatal(err)
	}

	if failed := waitForEvent[*host.Failed](t, st, s); failed.Offset != bad || st.durable != bad {
		t.Errorf("record %d has failed when offset %d was durable, want %d for both", failed.Offset, st.durable, bad)
	}
	st.checkTarget(t)
}
