package rocketmq

import (
	v2 "github.com/apache/rocketmq-clients/golang/v5/protocol/v2"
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
	refusedSessions        = "sessions"
	refusedReceives        = "receives"
	refusedSize            = "request_size"
	refusedMemory          = "request_memory"
	refusedUndecodable     = "request_undecodable"
	refusedReadTimeout     = "read_timeout"
	refusedWriteTimeout    = "write_timeout"
	refusedUnread          = "slow_client"
	refusedDenied          = "denied"
)

type metrics struct {
	requests       *prometheus.CounterVec
	refusals       *prometheus.CounterVec
	responseMemory prometheus.Gauge
	lostResponses  prometheus.Counter
	panics         prometheus.Counter
}

func newMetrics(registerer prometheus.Registerer, s *Server) *metrics {
	m := &metrics{
		requests: prometheus.NewCounterVec(prometheus.CounterOpts{
			Name: "penstock_rocketmq_requests_total",
			Help: "Requests of RocketMQ clients, by method and status code.",
		}, []string{"method", "code"}),
		refusals: prometheus.NewCounterVec(prometheus.CounterOpts{
			Name: "penstock_rocketmq_refusals_total",
			Help: "Connections and requests of RocketMQ clients that were refused, delayed or ended, by the limit or check.",
		}, []string{"reason"}),
		responseMemory: prometheus.NewGauge(prometheus.GaugeOpts{
			Name: "penstock_rocketmq_response_memory_bytes",
			Help: "Memory that is reserved for messages on their way to RocketMQ consumers.",
		}),
		lostResponses: prometheus.NewCounter(prometheus.CounterOpts{
			Name: "penstock_rocketmq_lost_responses_total",
			Help: "Responses with messages that a Go push consumer has probably missed, because its receive timed out.",
		}),
		panics: prometheus.NewCounter(prometheus.CounterOpts{
			Name: "penstock_rocketmq_panics_total",
			Help: "Requests of RocketMQ clients whose handler has panicked. Each is a bug.",
		}),
	}
	if registerer == nil {
		return m
	}

	gauge := func(name, help string, value func() int) prometheus.Collector {
		return prometheus.NewGaugeFunc(prometheus.GaugeOpts{Name: name, Help: help}, func() float64 { return float64(value()) })
	}
	registerer.MustRegister(
		m.requests,
		m.refusals,
		m.responseMemory,
		m.lostResponses,
		m.panics,
		gauge("penstock_rocketmq_connections", "Open connections of RocketMQ clients.",
			func() int { return len(s.connections.list()) }),
		gauge("penstock_rocketmq_sessions", "RocketMQ producers and consumers that are alive.",
			func() int { return len(s.sessions.list()) }),
		gauge("penstock_rocketmq_receives", "Receives of RocketMQ consumers that wait for messages.", s.receives.count),
		gauge("penstock_rocketmq_request_memory_bytes", "Memory that is reserved for requests of RocketMQ clients.",
			func() int { return int(s.requests.used()) }),
	)
	return m
}

// counterFor returns a function that counts the requests of a method. It looks up no label for those that succeed.
func (m *metrics) counterFor(method string) func(v2.Code) {
	succeeded := m.requests.WithLabelValues(method, v2.Code_OK.String())
	return func(code v2.Code) {
		if code == v2.Code_OK {
			succeeded.Inc()
			return
		}
		m.requests.WithLabelValues(method, code.String()).Inc()
	}
}

func (m *metrics) refuse(reason string) { m.refusals.WithLabelValues(reason).Inc() }
