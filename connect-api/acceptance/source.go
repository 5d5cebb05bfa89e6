package acceptance

import (
	"io"
	"testing"
	"time"

	connectapi "github.com/penstockio/penstock/connect-api"
	"github.com/penstockio/penstock/internal/plugin/host"
)

// Source describes how to test a source connector. All test cases use the same data, which grows.
type Source struct {
	Binary    string   // the plugin's executable
	Env       []string // KEY=VALUE, for the plugin
	Connector string   // the name of the connector
	Config    map[string]string
	Wrong     map[string]string // a wrong configuration; nil: none is tried
	WrongKey  string            // the key whose value is wrong

	// Produce adds the records from, from+1 and so on, n of them, to the end of the connector's data. They must be in one
	// source partition.
	Produce func(t *testing.T, from, n int)

	// Want returns the expected text of a record.
	Want func(i int) string

	// Text returns the text of a row, to be compared with Want. Nil: it is the row's value as text.
	Text func(row *connectapi.RawRow) (string, error)
}

// sourceTest is the state that the test cases share.
type sourceTest struct {
	Source
	connector
	produced int // number of records that exist
	resumeAt int // the record that follows the committed position
}

func (s Source) newTest() *sourceTest {
	if s.Text == nil {
		s.Text = func(row *connectapi.RawRow) (string, error) {
			text, err := row.Value.AppendText(nil)
			return string(text), err
		}
	}
	return &sourceTest{Source: s, connector: connector{
		binary:   s.Binary,
		env:      s.Env,
		name:     s.Connector,
		config:   s.Config,
		wrong:    s.Wrong,
		wrongKey: s.WrongKey,
	}}
}

func (s Source) run(t *testing.T) {
	st := s.newTest()

	t.Run("Describe", func(t *testing.T) { st.testDescription(t, false) })
	t.Run("ConfigFindings", st.testValidation)
	runCases(t, []testCase{
		{"ReadsInOrderAndStops", st.testReadsInOrder},
		{"ResumesFromCommitted", st.testResumes},
		{"ReadsWhatComesLater", st.testReadsNewRecords},
		{"KilledAndResumed", st.testResumesAfterKill},
		{"StopWaitsForLastAck", st.testStopWaitsForLastAck},
		{"LittleCredit", st.testLittleCredit},
		{"StopsWhenIdle", st.testStopsWhenIdle},
	})
}

// produce adds the records for one test case.
func (st *sourceTest) produce(t *testing.T) {
	st.Produce(t, st.produced, recordsPerCase)
	st.produced += recordsPerCase
}

// open starts a process with a task that resumes at the committed position. A credit of 0 is the usual one.
func (st *sourceTest) open(t *testing.T, credit int) (*host.Process, *host.Source) {
	t.Helper()
	p := st.start(t)
	s, err := p.OpenSource(contextFor(t, caseTimeout), host.SourceOptions{
		Connector:         st.name,
		Config:            st.taskConfig(t, p),
		Committed:         st.committed,
		RetryTimeout:      retryTimeout,
		AckResendInterval: 200 * time.Millisecond,
		Credit:            credit,
		MaxBatchBytes:     credit / 4,
	})
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(s.Close)
	return p, s
}

// readUntil reads until the task has returned all records before end. It checks that they come in order, beginning with
// the first record after the committed position, and commits the positions that come with them.
func (st *sourceTest) readUntil(t *testing.T, s *host.Source, end int) {
	t.Helper()
	ctx := contextFor(t, caseTimeout)
	for next := st.resumeAt; next < end; {
		b, err := s.Recv(ctx)
		if err != nil {
			t.Fatalf("waiting for record %d: %v", next, err)
		}
		next = st.handleBatch(t, s, b, next)
	}
}

// handleBatch checks a batch that should begin with record first, commits its last position and acknowledges it. It returns
// the number of the record that follows.
func (st *sourceTest) handleBatch(t *testing.T, s *host.Source, b *host.SourceBatch, first int) (next int) {
	t.Helper()
	rows := b.Rows()
	var row connectapi.RawRow
	next = first
	for rows.Next(&row) {
		text, err := st.Text(&row)
		if err != nil {
			t.Fatal(err)
		}
		if want := st.Want(next); text != want {
			t.Fatalf("record %d is %.200q, want %.200q", next, text, want)
		}
		next++
	}
	if err := rows.Err(); err != nil || next-first != b.Count {
		t.Fatalf("batch %d says %d rows, has %d: %v", b.ID, b.Count, next-first, err)
	}

	for _, mark := range b.Marks {
		if mark.Partition != "" && !mark.AckOnly {
			st.committed = []connectapi.Position{{Partition: mark.Partition, Offset: mark.Offset}}
			st.resumeAt = first + mark.RowsBefore
		}
	}
	id := b.ID
	b.Release()
	if err := s.Ack(id); err != nil {
		t.Fatal(err)
	}
	return next
}

// stop stops the task, and handles what it still sends.
func (st *sourceTest) stop(t *testing.T, s *host.Source) {
	t.Helper()
	if err := s.Stop(); err != nil {
		t.Fatal(err)
	}
	ctx := contextFor(t, stopTimeout)
	for {
		b, err := s.Recv(ctx)
		if err == io.EOF {
			return
		}
		if err != nil {
			t.Fatalf("stopping: %v", err)
		}
		st.handleBatch(t, s, b, st.resumeAt)
	}
}

func (st *sourceTest) testReadsInOrder(t *testing.T) {
	st.produce(t)
	p, s := st.open(t, 0)

	st.readUntil(t, s, st.produced)

	if st.resumeAt != st.produced {
		t.Fatalf("there is no position after record %d, only after %d", st.produced-1, st.resumeAt-1)
	}
	st.checkConditions(t, p, s.Report(), false)
	st.stop(t, s)
	stopProcess(t, p)
}

func (st *sourceTest) testResumes(t *testing.T) {
	st.produce(t)
	p, s := st.open(t, 0)

	st.readUntil(t, s, st.produced)

	st.stop(t, s)
	stopProcess(t, p)
}

func (st *sourceTest) testReadsNewRecords(t *testing.T) {
	_, s := st.open(t, 0)

	for range 3 {
		st.produce(t)
		st.readUntil(t, s, st.produced)
	}

	st.stop(t, s)
}

func (st *sourceTest) testResumesAfterKill(t *testing.T) {
	st.produce(t)
	p, s := st.open(t, 0)
	st.readUntil(t, s, st.produced-recordsPerCase/2)
	killProcess(t, p)
	for ctx := contextFor(t, caseTimeout); ; { // a worker would lose these batches, too
		if _, err := s.Recv(ctx); err != nil {
			break
		}
	}

	st.produce(t)
	p, s = st.open(t, 0)
	st.readUntil(t, s, st.produced)

	st.stop(t, s)
	stopProcess(t, p)
}

func (st *sourceTest) testStopWaitsForLastAck(t *testing.T) {
	st.produce(t)
	_, s := st.open(t, 0)
	ctx := contextFor(t, caseTimeout)
	var unacknowledged []*host.SourceBatch
	for received := st.resumeAt; received < st.produced; {
		b, err := s.Recv(ctx)
		if err != nil {
			t.Fatal(err)
		}
		unacknowledged = append(unacknowledged, b)
		received += b.Count
	}

	if err := s.Stop(); err != nil {
		t.Fatal(err)
	}
	const patience = 100 * time.Millisecond // a task that does not wait ends its stream at once
	if b, err := s.Recv(contextFor(t, patience)); err == io.EOF {
		t.Fatal("the task was closed before its batches were acknowledged")
	} else if err == nil {
		unacknowledged = append(unacknowledged, b)
	}

	next := st.resumeAt
	for _, b := range unacknowledged {
		next = st.handleBatch(t, s, b, next)
	}

	if _, err := s.Recv(contextFor(t, stopTimeout)); err != io.EOF {
		t.Fatalf("after the last ack: %v", err)
	}
}

// testLittleCredit checks that a task continues whenever it gets credit, even if it is less than a record.
func (st *sourceTest) testLittleCredit(t *testing.T) {
	st.produce(t)
	_, s := st.open(t, 64)

	st.readUntil(t, s, st.produced)

	st.stop(t, s)
}

func (st *sourceTest) testStopsWhenIdle(t *testing.T) {
	p, s := st.open(t, 0)

	st.stop(t, s)

	stopProcess(t, p)
}
