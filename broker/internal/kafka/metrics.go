package kafka

import (
	"strings"
	"time"

	"github.com/prometheus/client_golang/prometheus"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/penstockio/penstock/broker/internal/serving"
)

// The reasons in the metric of refusals that only this protocol has.
const (
	refusedLoginRequests = "login_requests"
	refusedLoginSize     = "login_request_size"
)

type metrics struct {
	serving.Refusals
	traffic         *traffic
	produceErrors   *prometheus.CounterVec
	requestBytes    prometheus.Counter
	responseBytes   prometheus.Counter
	requestDuration map[kmsg.Key]prometheus.Observer // looked up by label only once
}

func newMetrics(registerer prometheus.Registerer, s *Server) *metrics {
	factory := serving.Metrics{Registerer: registerer}
	requestDuration := prometheus.NewHistogramVec(prometheus.HistogramOpts{
		Name: "penstock_broker_request_seconds",
		Help: "Time from when the broker begins to handle a request until its response is sent, including waiting. " +
			"Fetches and joins wait on purpose.",
		Buckets: []float64{.0001, .0005, .001, .005, .01, .05, .1, .5, 1, 5, 30},
	}, []string{"request"})

	m := &metrics{
		traffic: newTraffic(s.topics),
		produceErrors: factory.Counters("penstock_broker_produce_errors_total",
			"Record batches that were refused, by Kafka's name of the error.", "error"),
		Refusals: factory.Refusals("penstock_broker_refusals_total",
			"Connections and requests that were refused, delayed or ended, by the limit or check that did it."),
		requestBytes:    factory.Counter("penstock_broker_request_bytes_total", "Bytes of requests."),
		responseBytes:   factory.Counter("penstock_broker_response_bytes_total", "Bytes of responses."),
		requestDuration: map[kmsg.Key]prometheus.Observer{},
	}
	for _, api := range apis {
		m.requestDuration[api.key] = requestDuration.WithLabelValues(strings.ToLower(api.key.Name()))
	}

	factory.Gauge("penstock_broker_fetch_memory_bytes",
		"Bytes of memory that responses to Fetch take, while they are read and sent.",
		s.fetchBudget.inUse)
	factory.Gauge("penstock_broker_request_memory_bytes",
		"Bytes of memory that pending requests take, without the first 32 KiB of each connection.",
		func() int { return int(s.requestBudget.inUse()) })
	factory.Gauge("penstock_broker_connections", "Open connections.", s.conns.Len)
	panics := prometheus.NewCounterFunc(prometheus.CounterOpts{
		Name: "penstock_broker_request_panics_total",
		Help: "Requests whose handler panicked: each is a bug. Please report it.",
	}, func() float64 { return float64(s.panics.Load()) })
	factory.Register(requestDuration, m.traffic, panics)
	return m
}

// observeRequest records how long a request took until its response was sent.
func (m *metrics) observeRequest(key kmsg.Key, duration time.Duration) {
	if histogram := m.requestDuration[key]; histogram != nil {
		histogram.Observe(duration.Seconds())
	}
}
