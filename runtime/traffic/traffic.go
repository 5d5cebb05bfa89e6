package traffic

import (
	"maps"
	"slices"
	"sync"
	"time"
)

// maxHistories bounds the memory of a store to about 30 MB.
const maxHistories = 1500

// rateReadings is the number of readings over which the rate of a task is averaged.
const rateReadings = 4

// Unknown is the Lag or the Delay of a task that has none.
const Unknown = -1

// Reading is what a task says about itself at one time.
type Reading struct {
	At       time.Time
	Records  uint64             // that have got through since its start
	Skipped  uint64             // records that have failed and were skipped since its start
	Lag      int64              // records that a sink has yet to write, or Unknown
	Delay    float64            // seconds by which it is behind, or Unknown
	Reported map[string]float64 // by its plugin; it is not changed afterwards
}

// Task is the latest reading of a task.
type Task struct {
	Connector string
	ID        int
	Rate      float64 // records a second
	Reading
}

// Store has the traffic of all connectors. The zero value is ready to use, and safe for concurrent use.
type Store struct {
	mu        sync.Mutex
	meters    map[*Meter]bool
	lags      map[string]int64 // by connector, the sum of its meters
	histories map[string]*history
}

// Meter takes the readings of one running task.
type Meter struct {
	store     *Store
	connector string
	task      int
	isSink    bool
	recent    []Reading // the oldest first
}

// Source returns the meter for a task of a source that starts now. It has to be closed.
func (s *Store) Source(connector string, task int) *Meter {
	return s.open(&Meter{connector: connector, task: task})
}

// Sink is like Source.
func (s *Store) Sink(connector string, task int) *Meter {
	return s.open(&Meter{connector: connector, task: task, isSink: true})
}

func (s *Store) open(m *Meter) *Meter {
	m.store, m.recent = s, []Reading{{At: time.Now(), Lag: Unknown, Delay: Unknown}}

	s.mu.Lock()
	defer s.mu.Unlock()
	if s.meters == nil {
		s.meters, s.lags, s.histories = map[*Meter]bool{}, map[string]int64{}, map[string]*history{}
	}
	s.meters[m] = true
	return m
}

func (m *Meter) last() Reading { return m.recent[len(m.recent)-1] }

// Note takes the next reading.
func (m *Meter) Note(now Reading) {
	s := m.store
	s.mu.Lock()
	defer s.mu.Unlock()

	before := m.last()
	m.recent[len(m.recent)-1].Reported = nil
	m.recent = append(slices.Delete(m.recent, 0, max(len(m.recent)-rateReadings+1, 0)), now)
	s.lags[m.connector] += max(now.Lag, 0) - max(before.Lag, 0)

	h := s.histories[m.connector]
	if h == nil {
		if now.Records == 0 && now.Lag <= 0 || len(s.histories) >= maxHistories {
			return
		}
		h = newHistory(m.isSink)
		s.histories[m.connector] = h
	}
	h.add(before.At, now.At, cell{
		records: float32(now.Records - before.Records),
		skipped: float32(now.Skipped - before.Skipped),
		lag:     float32(s.lags[m.connector]),
		delay:   float32(now.Delay),
	})
}

// Close removes the task. The history of its connector stays.
func (m *Meter) Close() {
	s := m.store
	s.mu.Lock()
	defer s.mu.Unlock()

	delete(s.meters, m)
	s.lags[m.connector] -= max(m.last().Lag, 0)
}

// Forget removes a connector whose meters are closed.
func (s *Store) Forget(connector string) {
	s.mu.Lock()
	defer s.mu.Unlock()
	delete(s.histories, connector)
	delete(s.lags, connector)
}

// Tasks returns the running tasks, in no order.
func (s *Store) Tasks() []Task {
	s.mu.Lock()
	defer s.mu.Unlock()

	tasks := make([]Task, 0, len(s.meters))
	for m := range s.meters {
		first, task := m.recent[0], Task{Connector: m.connector, ID: m.task, Reading: m.last()}
		if seconds := task.At.Sub(first.At).Seconds(); seconds > 0 {
			task.Rate = float64(task.Records-first.Records) / seconds
		}
		tasks = append(tasks, task)
	}
	return tasks
}

// Connectors returns the names of the connectors that have a history.
func (s *Store) Connectors() []string {
	s.mu.Lock()
	defer s.mu.Unlock()
	return slices.Collect(maps.Keys(s.histories))
}

// Points returns the sum of the histories of connectors over a span that ends at a time, the oldest point first.
func (s *Store) Points(connectors []string, span Span, end time.Time) []Point {
	points := emptyPoints(span, end)

	s.mu.Lock()
	defer s.mu.Unlock()
	for _, name := range connectors {
		if h := s.histories[name]; h != nil {
			h.addTo(points, span)
		}
	}
	return points
}
