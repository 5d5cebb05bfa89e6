package remoting

import (
	"strconv"

	"github.com/prometheus/client_golang/prometheus"
)

// The reasons in the metric of refusals, besides those of package admission and the keys of quotas.
const (
	refusedProtocol        = "protocol"
	refusedPlaintext       = "plaintext"
	refusedHandshake       = "tls_handshake"
	refusedLogin           = "login_failed"
	refusedNoLogin         = "login_missing"
	refusedLoginTimeout    = "login_timeout"
	refusedUserConnections = "connections_per_user"
	refusedSessionEnded    = "session_ended"
	refusedMembers         = "members"
	refusedPulls           = "pulls"
	refusedUndecodable     = "request_undecodable"
	refusedReadTimeout     = "read_timeout"
	refusedWriteTimeout    = "write_timeout"
	refusedSlowClient      = "slow_client"
	refusedDenied          = "denied"
)

type metrics struct {
	requests *prometheus.CounterVec
	refusals *prometheus.CounterVec
	panics   prometheus.Counter
}

func newMetrics(registerer prometheus.Registerer, s *Server) *metrics {
	m := &metrics{
		requests: prometheus.NewCounterVec(prometheus.CounterOpts{
			Name: "penstock_namesrv_requests_total",
			Help: "Requests of RocketMQ's classic clients, by type and response code.",
		}, []string{"request", "code"}),
		refusals: prometheus.NewCounterVec(prometheus.CounterOpts{
			Name: "penstock_namesrv_refusals_total",
			Help: "Connections and requests of classic clients that were refused, delayed or ended, by the limit or check.",
		}, []string{"reason"}),
		panics: prometheus.NewCounter(prometheus.CounterOpts{
			Name: "penstock_namesrv_panics_total",
			Help: "Requests of classic clients whose handler has panicked. Each is a bug.",
		}),
	}
	if registerer == nil {
		return m
	}

	gauge := func(name, help string, value func() int) prometheus.Collector {
		opts := prometheus.GaugeOpts{Name: name, Help: help}
		return prometheus.NewGaugeFunc(opts, func() float64 { return float64(value()) })
	}
	registerer.MustRegister(
		m.requests,
		m.refusals,
		m.panics,
		gauge("penstock_namesrv_connections", "Open connections of classic clients.",
			func() int { return len(s.listConnections()) }),
		gauge("penstock_namesrv_consumers", "Classic consumers that are members of a group.", s.members.inUse),
		gauge("penstock_namesrv_pulls", "Pulls of classic consumers that wait for messages.", s.pulls.inUse),
		gauge("penstock_namesrv_request_memory_bytes", "Memory that is reserved for requests of classic clients.",
			func() int { return int(s.pools.ofRequests()) }),
		gauge("penstock_namesrv_response_memory_bytes", "Memory that is reserved for responses to classic clients.",
			func() int { return int(s.pools.responses.inUse()) }),
	)
	return m
}

func (m *metrics) countRequest(name string, code int) {
	m.requests.WithLabelValues(name, strconv.Itoa(code)).Inc()
}

func (m *metrics) refuse(reason string) { m.refusals.WithLabelValues(reason).Inc() }
