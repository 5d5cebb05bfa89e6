package group

import "github.com/prometheus/client_golang/prometheus"

type metrics struct {
	rebalances prometheus.Counter
	expired    prometheus.Counter
}

// newMetrics returns the coordinator's metrics. They are registered unless reg is nil.
func newMetrics(reg prometheus.Registerer, c *Coordinator) *metrics {
	m := &metrics{
		rebalances: prometheus.NewCounter(prometheus.CounterOpts{
			Name: "penstock_broker_group_rebalances_total",
			Help: "Rebalances begun, of all groups. Steady growth means that a member comes and goes.",
		}),
		expired: prometheus.NewCounter(prometheus.CounterOpts{
			Name: "penstock_broker_group_members_expired_total",
			Help: "Members that were removed because they sent no heartbeat within their session timeout.",
		}),
	}
	if reg == nil {
		return m
	}

	reg.MustRegister(m.rebalances, m.expired, prometheus.NewGaugeFunc(prometheus.GaugeOpts{
		Name: "penstock_broker_groups",
		Help: "Groups that exist, including those without members.",
	}, func() float64 {
		c.mu.Lock()
		defer c.mu.Unlock()
		return float64(len(c.groups))
	}))
	return m
}
