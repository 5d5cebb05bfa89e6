package sharegroup

import (
	"errors"
	"testing"
	"time"

	dto "github.com/prometheus/client_model/go"

	"github.com/penstockio/penstock/broker/topic"
)

// restartRepaired appends a record of the group g, and starts again as after a repair. The record stands for what the
// loss of an earlier one leaves.
func (m *machine) restartRepaired(makeRecord func(*partition) *record) {
	m.t.Helper()
	g := m.lockGroup("g")
	must(m.t, g.appendAndWait(makeRecord(g.partitions[PartitionID{Topic: m.jobs.ID}])))
	g.unlock()

	m.stop()
	m.cfg.WasRepaired = true
	m.start()
}

func TestPartitionThatLostReferencesWaitsForAReset(t *testing.T) {
	for name, damage := range map[string]func(*progress){
		"a delay is lost":                  func(p *progress) { p.delayed++ },
		"a dead letter is lost":            func(p *progress) { p.deadLetters++ },
		"the end of a delay is lost":       func(p *progress) { p.delayed-- },
		"the end of a dead letter is lost": func(p *progress) { p.deadLetters-- },
		"the ends of both are lost":        func(p *progress) { p.delayed, p.deadLetters = 0, 0 },
	} {
		t.Run(name, func(t *testing.T) {
			m := newMachine(t, nil)
			m.create("g", nil)
			m.produce(0, 0, time.Hour)
			m.expect(Range{0, 1, 1})
			must(t, m.acknowledge(0, 1, AckAccept, AckReject))

			m.restartRepaired(func(p *partition) *record {
				damage(&p.progress)
				return &record{queue: p.queue, progress: &p.progress}
			})

			if err := m.call("a", exactly(1)).FetchErr; !errors.Is(err, errDamaged) {
				t.Errorf("a member gets the error %v", err)
			}
			needed, err := m.FirstNeeded("g", m.jobs)
			q, _ := m.jobs.Queue(0)
			if held, _ := m.heldFrom(q); err != nil || needed[0] != 0 || held != 0 {
				t.Errorf("the group needs %v (%v), and holds from %d; want all records", needed, err, held)
			}

			errs, err := m.Reset("g", "", []Start{{Topic: m.jobs, Offset: 2}})
			must(t, errors.Join(append(errs, err)...))
			m.expect()
			m.stop()
			m.start()
			m.clockOffset.Store(int64(2 * time.Hour))
			m.expect(Range{2, 2, 1})
			if got := m.deadOffsets(); len(got) != 1 {
				t.Errorf("the dead letters are %v, want the one below the reset", got)
			}
		})
	}
}

func TestALostRecordIsNoticedIfTheNumbersOfReferencesStay(t *testing.T) {
	for name, later := range map[string]int64{"another message is delayed": 1, "the message is delayed again": 0} {
		t.Run(name, func(t *testing.T) {
			m := newMachine(t, nil)
			m.create("g", nil)
			m.produce(time.Hour, 0)
			m.expect(Range{1, 1, 1})
			must(t, m.acknowledge(1, 1, AckAccept))

			// The lost record has removed the first delay. For another message, it has also added the second.
			m.restartRepaired(func(p *partition) *record {
				second := reference{offset: later, time: p.firstDue.time + time.Hour.Milliseconds()}
				p.checksum = second.checksum()
				r := &record{queue: p.queue, progress: &p.progress}
				if later == 0 {
					r.addedDelays = []reference{second}
				}
				return r
			})

			if err := m.call("a", exactly(1)).FetchErr; !errors.Is(err, errDamaged) {
				t.Errorf("a member gets the error %v", err)
			}
			errs, err := m.Reset("g", "", []Start{{Topic: m.jobs, Offset: 2}})
			must(t, errors.Join(append(errs, err)...))
			m.stop()
			m.start()
			m.clockOffset.Store(int64(3 * time.Hour))
			m.expect(Range{0, 0, 1})
		})
	}
}

func TestAResetKeepsTheRecordsOfReferencesUntilTheyAreReadAgain(t *testing.T) {
	m := newMachine(t, nil)
	m.create("g", nil)
	m.produce(0, time.Hour)
	m.expect(Range{0, 0, 1})
	must(t, m.acknowledge(0, 0, AckAccept))

	errs, err := m.Reset("g", "", []Start{{Topic: m.jobs, Offset: 1}})
	must(t, errors.Join(append(errs, err)...))
	m.stop()
	m.start()

	q, _ := m.jobs.Queue(0)
	if held, err := m.heldFrom(q); held != 1 {
		t.Errorf("the group holds from %d (%v), want 1", held, err)
	}
}

func TestDeletedTopicCountsTheMessagesThatWereNotDone(t *testing.T) {
	m := newMachine(t, nil)
	m.create("g", nil)
	m.produce(0, 0, 0, time.Hour)
	m.expect(Range{0, 2, 1})
	must(t, m.acknowledge(0, 1, AckAccept, AckReject))

	must(t, m.topics.Delete(t.Context(), []topic.ID{m.jobs.ID})[0])
	m.Clean()

	m.expectDeleted(3)
}

func (m *machine) expectDeleted(want float64) {
	m.t.Helper()
	var deleted dto.Metric
	must(m.t, m.metrics.messages[outcomeDeleted].Write(&deleted))
	if got := deleted.GetCounter().GetValue(); got != want {
		m.t.Errorf("%v messages count as deleted, want %v", got, want)
	}
}
