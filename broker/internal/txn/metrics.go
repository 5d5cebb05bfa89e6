package txn

import (
	"time"

	"github.com/prometheus/client_golang/prometheus"
)

type metrics struct {
	committed prometheus.Counter
	aborted   prometheus.Counter
	timedOut  prometheus.Counter
}

// newMetrics returns the coordinator's metrics. They are registered unless reg is nil.
func newMetrics(reg prometheus.Registerer, c *Coordinator) *metrics {
	m := &metrics{
		committed: newCounter("committed_total", "Transactions committed."),
		aborted:   newCounter("aborted_total", "Transactions aborted, by their producers or for them."),
		timedOut:  newCounter("timed_out_total", "Transactions aborted because they were open past their timeout."),
	}
	if reg == nil {
		return m
	}

	reg.MustRegister(
		m.committed,
		m.aborted,
		m.timedOut,
		newGauge("transactional_ids", "Transactional ids known.", func() float64 {
			c.mu.Lock()
			defer c.mu.Unlock()
			return float64(len(c.transactions))
		}),
		newGauge("transactions_open", "Transactions open.", func() float64 {
			open, _ := c.openTransactions()
			return float64(open)
		}),
		newGauge("transactions_oldest_seconds",
			"For how long the oldest open transaction has been open; 0 without one. "+
				"Consumers with read_committed wait behind it.",
			func() float64 {
				_, oldest := c.openTransactions()
				return oldest.Seconds()
			}),
	)
	return m
}

func newCounter(name, help string) prometheus.Counter {
	return prometheus.NewCounter(prometheus.CounterOpts{Name: "penstock_broker_transactions_" + name, Help: help})
}

func newGauge(name, help string, value func() float64) prometheus.Collector {
	return prometheus.NewGaugeFunc(prometheus.GaugeOpts{Name: "penstock_broker_" + name, Help: help}, value)
}

func (m *metrics) countEnd(o outcome) {
	if o == commit {
		m.committed.Inc()
	} else {
		m.aborted.Inc()
	}
}

// openTransactions returns how many transactions are open, and for how long the oldest has been.
func (c *Coordinator) openTransactions() (count int, oldest time.Duration) {
	for _, t := range c.allTransactions() {
		t.mu.Lock()
		if t.record.State.isOpen() {
			count++
			oldest = max(oldest, time.Since(t.startedAt))
		}
		t.mu.Unlock()
	}
	return count, oldest
}
