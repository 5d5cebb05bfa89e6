package acceptance

import (
	"io"
	"testing"

	connectapi "github.com/penstockio/penstock/connect-api"
	"github.com/penstockio/penstock/internal/plugin/host"
)

// QueueSource describes how to test a source whose broker remembers what was acknowledged; see [connectapi.Batch.AckOnly].
// Records may come in any order, but twice only after a kill. The texts of Want must differ from each other.
type QueueSource Source

type queueTest struct {
	sourceTest
	awaited map[string]bool // the texts of the records that were produced, and not acknowledged
}

func (q QueueSource) run(t *testing.T) {
	qt := &queueTest{sourceTest: *Source(q).newTest(), awaited: map[string]bool{}}

	t.Run("Describe", func(t *testing.T) { qt.testDescription(t, false) })
	t.Run("ConfigFindings", qt.testValidation)
	runCases(t, []testCase{
		{"ReadsAndStops", func(t *testing.T) { qt.testReads(t, 0) }},
		{"StopWaitsForLastAck", qt.testSettlesWhileStopping},
		{"ReadsWhatComesLater", qt.testReadsLaterMessages},
		{"LittleCredit", func(t *testing.T) { qt.testReads(t, 64) }},
		{"KilledBeforeAck", qt.testRedeliversAfterKill},
		{"StopsWhenIdle", qt.testStopsWhenIdle},
	})
}

func (qt *queueTest) produceMessages(t *testing.T) {
	for i := range recordsPerCase {
		qt.awaited[qt.Want(qt.produced+i)] = true
	}
	qt.produce(t)
}

// receiveAll receives each awaited record once, and passes the IDs of their batches to onBatch.
func (qt *queueTest) receiveAll(t *testing.T, s *host.Source, onBatch func(id uint64) error) {
	t.Helper()
	ctx := contextFor(t, caseTimeout)
	for isReceived := map[string]bool{}; len(isReceived) < len(qt.awaited); {
		b, err := s.Recv(ctx)
		if err != nil {
			t.Fatalf("%d of %d records have come: %v", len(isReceived), len(qt.awaited), err)
		}

		var row connectapi.RawRow
		for rows := b.Rows(); rows.Next(&row); {
			text, err := qt.Text(&row)
			if err != nil || !qt.awaited[text] || isReceived[text] {
				t.Fatalf("record %.200q is unknown, or has come before: %v", text, err)
			}
			isReceived[text] = true
		}

		id := b.ID
		b.Release()
		if err := onBatch(id); err != nil {
			t.Fatal(err)
		}
	}
}

func (qt *queueTest) acknowledgeAll(t *testing.T, s *host.Source) {
	t.Helper()
	qt.receiveAll(t, s, s.Ack)
	clear(qt.awaited)
}

func (qt *queueTest) testReads(t *testing.T, credit int) {
	qt.produceMessages(t)
	p, s := qt.open(t, credit)

	qt.acknowledgeAll(t, s)

	qt.checkConditions(t, p, s.Report(), false)
	qt.stop(t, s)
	stopProcess(t, p)
}

// testSettlesWhileStopping leaves it to the next case to find messages that were not settled.
func (qt *queueTest) testSettlesWhileStopping(t *testing.T) {
	qt.produceMessages(t)
	_, s := qt.open(t, 0)
	var last uint64
	qt.receiveAll(t, s, func(id uint64) error { last = id; return nil })

	if err := s.Stop(); err != nil {
		t.Fatal(err)
	}
	if err := s.Ack(last); err != nil {
		t.Fatal(err)
	}

	if _, err := s.Recv(contextFor(t, stopTimeout)); err != io.EOF {
		t.Fatalf("after the last ack: %v", err)
	}
	clear(qt.awaited)
}

func (qt *queueTest) testReadsLaterMessages(t *testing.T) {
	_, s := qt.open(t, 0)

	for range 3 {
		qt.produceMessages(t)
		qt.acknowledgeAll(t, s)
	}

	qt.stop(t, s)
}

func (qt *queueTest) testRedeliversAfterKill(t *testing.T) {
	qt.produceMessages(t)
	p, s := qt.open(t, 0)
	qt.receiveAll(t, s, func(uint64) error { return nil })

	killProcess(t, p)

	p, s = qt.open(t, 0)
	qt.acknowledgeAll(t, s)
	qt.stop(t, s)
	stopProcess(t, p)
}
