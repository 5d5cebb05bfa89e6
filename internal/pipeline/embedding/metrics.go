package embedding

import (
	"errors"
	"net/http"

	"github.com/prometheus/client_golang/prometheus"
)

// Metrics are those of all embedders of a worker. It is a [prometheus.Collector].
type Metrics struct {
	requests, tokens, embedded, reused *prometheus.CounterVec
}

// NewMetrics returns metrics without series.
func NewMetrics() *Metrics {
	counter := func(name, help string, labels ...string) *prometheus.CounterVec {
		options := prometheus.CounterOpts{Name: "penstock_pipeline_model_" + name, Help: help}
		return prometheus.NewCounterVec(options, append([]string{"pipeline", "model"}, labels...))
	}
	return &Metrics{
		requests: counter("requests_total", "Requests to an embedding model, by their result: ok, throttled, refused or failed.", "result"),
		tokens:   counter("tokens_total", "Tokens that the server of an embedding model has reported."),
		embedded: counter("embedded_texts_total", "Texts for which an embedding model has returned a vector."),
		reused:   counter("reused_vectors_total", "Vectors that rows have got without a request, since their texts were known."),
	}
}

func (m *Metrics) all() []*prometheus.CounterVec {
	return []*prometheus.CounterVec{m.requests, m.tokens, m.embedded, m.reused}
}

// Describe implements [prometheus.Collector].
func (m *Metrics) Describe(descs chan<- *prometheus.Desc) {
	for _, c := range m.all() {
		c.Describe(descs)
	}
}

// Collect implements [prometheus.Collector].
func (m *Metrics) Collect(values chan<- prometheus.Metric) {
	for _, c := range m.all() {
		c.Collect(values)
	}
}

// Forget removes the series of a pipeline.
func (m *Metrics) Forget(pipeline string) {
	for _, c := range m.all() {
		c.DeletePartialMatch(prometheus.Labels{"pipeline": pipeline})
	}
}

// counters are the series of one model.
type counters struct {
	requests                 *prometheus.CounterVec
	tokens, embedded, reused prometheus.Counter
}

func (m *Metrics) of(pipeline, model string) *counters {
	labels := prometheus.Labels{"pipeline": pipeline, "model": model}
	return &counters{m.requests.MustCurryWith(labels), m.tokens.With(labels), m.embedded.With(labels), m.reused.With(labels)}
}

func (c *counters) countRequest(err error, tokens int) {
	result := "failed"
	switch status, isStatus := errors.AsType[*statusError](err); {
	case err == nil:
		result = "ok"
	case isRefusal(err):
		result = "refused"
	case isStatus && status.Code == http.StatusTooManyRequests:
		result = "throttled"
	}
	c.requests.WithLabelValues(result).Inc()
	c.tokens.Add(float64(tokens))
}
