package kafka

import (
	"strings"
	"time"

	"github.com/prometheus/client_golang/prometheus"
	"github.com/twmb/franz-go/pkg/kmsg"
)

// The reasons in the metric of refusals, besides those of package admission and the keys of quotas.
const (
	refusedHandshake       = "tls_handshake"
	refusedLogin           = "login_failed"
	refusedNoLogin         = "login_missing"
	refusedLoginTimeout    = "login_timeout"
	refusedLoginRequests   = "login_requests"
	refusedLoginSize       = "login_request_size"
	refusedUserConnections = "connections_per_user"
	refusedSessionEnded    = "session_ended"
	refusedSize            = "request_size"
	refusedMemory          = "request_memory"
	refusedUndecodable     = "request_undecodable"
	refusedReadTimeout     = "read_timeout"
	refusedWriteTimeout    = "write_timeout"
	refusedSlow            = "slow_client"
	refusedDenied          = "denied"
)

type metrics struct {
	traffic         *traffic
	produceErrors   *prometheus.CounterVec
	refusals        *prometheus.CounterVec
	requestBytes    prometheus.Counter
	responseBytes   prometheus.Counter
	connections     prometheus.Gauge
	requestDuration map[kmsg.Key]prometheus.Observer // looked up by label only once
}

func newMetrics(registerer prometheus.Registerer, s *Server) *metrics {
	requestDuration := prometheus.NewHistogramVec(prometheus.HistogramOpts{
		Name: "penstock_broker_request_seconds",
		Help: "Time from when the broker begins to handle a request until its response is sent, including waiting. " +
			"Fetches and joins wait on purpose.",
		Buckets: []float64{.0001, .0005, .001, .005, .01, .05, .1, .5, 1, 5, 30},
	}, []string{"request"})

	m := &metrics{
		traffic: newTraffic(s.topics),
		produceErrors: prometheus.NewCounterVec(prometheus.CounterOpts{
			Name: "penstock_broker_produce_errors_total",
			Help: "Record batches that were refused, by Kafka's name of the error.",
		}, []string{"error"}),
		refusals: prometheus.NewCounterVec(prometheus.CounterOpts{
			Name: "penstock_broker_refusals_total",
			Help: "Connections and requests that were refused, delayed or ended, by the limit or check that did it.",
		}, []string{"reason"}),
		requestBytes: prometheus.NewCounter(prometheus.CounterOpts{
			Name: "penstock_broker_request_bytes_total",
			Help: "Bytes of requests.",
		}),
		responseBytes: prometheus.NewCounter(prometheus.CounterOpts{
			Name: "penstock_broker_response_bytes_total",
			Help: "Bytes of responses.",
		}),
		connections: prometheus.NewGauge(prometheus.GaugeOpts{
			Name: "penstock_broker_connections",
			Help: "Open connections.",
		}),
		requestDuration: map[kmsg.Key]prometheus.Observer{},
	}
	for _, api := range apis {
		m.requestDuration[api.key] = requestDuration.WithLabelValues(strings.ToLower(api.key.Name()))
	}
	if registerer == nil {
		return m
	}

	fetchMemory := prometheus.NewGaugeFunc(prometheus.GaugeOpts{
		Name: "penstock_broker_fetch_memory_bytes",
		Help: "Bytes of memory that responses to Fetch take, while they are read and sent.",
	}, func() float64 { return float64(s.fetchBudget.inUse()) })
	requestMemory := prometheus.NewGaugeFunc(prometheus.GaugeOpts{
		Name: "penstock_broker_request_memory_bytes",
		Help: "Bytes of memory that pending requests take, without the first 32 KiB of each connection.",
	}, func() float64 { return float64(s.requestBudget.inUse()) })
	panics := prometheus.NewCounterFunc(prometheus.CounterOpts{
		Name: "penstock_broker_request_panics_total",
		Help: "Requests whose handler panicked: each is a bug. Please report it.",
	}, func() float64 { return float64(s.panics.Load()) })
	registerer.MustRegister(
		fetchMemory,
		requestMemory,
		requestDuration,
		m.requestBytes,
		m.responseBytes,
		m.connections,
		m.refusals,
		m.traffic,
		m.produceErrors,
		panics,
	)
	return m
}

// observeRequest records how long a request took until its response was sent.
func (m *metrics) observeRequest(key kmsg.Key, duration time.Duration) {
	if histogram := m.requestDuration[key]; histogram != nil {
		histogram.Observe(duration.Seconds())
	}
}

func (m *metrics) refuse(reason string) { m.refusals.WithLabelValues(reason).Inc() }
