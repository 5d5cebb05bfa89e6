package rest

import (
	"strconv"
	"time"

	"github.com/gin-gonic/gin"
	"github.com/prometheus/client_golang/prometheus"
)

// callMetrics count the calls of the interface by their rows in the table of rights, never by their paths.
type callMetrics struct {
	answers  *prometheus.CounterVec
	duration *prometheus.HistogramVec
}

// newCallMetrics returns the metrics. They are registered unless registry is nil.
func newCallMetrics(registry prometheus.Registerer) *callMetrics {
	m := &callMetrics{
		answers: prometheus.NewCounterVec(prometheus.CounterOpts{
			Name: "penstock_rest_calls_total",
			Help: "Requests to the REST interface, by their route and the status of the response.",
		}, []string{"route", "code"}),
		duration: prometheus.NewHistogramVec(prometheus.HistogramOpts{
			Name:    "penstock_rest_call_seconds",
			Help:    "Time to serve a request.",
			Buckets: []float64{.005, .025, .1, .5, 2.5, 10},
		}, []string{"route"}),
	}
	if registry != nil {
		registry.MustRegister(m.answers, m.duration)
	}
	return m
}

// observe is a step before the handlers.
func (m *callMetrics) observe(c *gin.Context) {
	began := time.Now()
	c.Next()

	route := "(other)" // callers can make up paths and methods
	if c.FullPath() != "" {
		route = rowOf(c.Request.Method, c.FullPath())
	}
	m.answers.WithLabelValues(route, strconv.Itoa(c.Writer.Status())).Inc()
	m.duration.WithLabelValues(route).Observe(time.Since(began).Seconds())
}
