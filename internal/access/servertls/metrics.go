package servertls

import "github.com/prometheus/client_golang/prometheus"

// Metrics returns the metrics of a listener's certificates.
func (s *Server) Metrics(listener string) []prometheus.Collector {
	labels := prometheus.Labels{"listener": listener}

	expiry := prometheus.NewGaugeFunc(prometheus.GaugeOpts{
		Name:        "penstock_tls_expiry_timestamp_seconds",
		Help:        "When the listener's certificate expires.",
		ConstLabels: labels,
	}, func() float64 { return float64(s.Expiry().Unix()) })

	failing := prometheus.NewGaugeFunc(prometheus.GaugeOpts{
		Name:        "penstock_tls_reload_failing",
		Help:        "1 if the listener's files for TLS have changed and can't be used.",
		ConstLabels: labels,
	}, func() float64 {
		if s.HasProblem() {
			return 1
		}
		return 0
	})
	return []prometheus.Collector{expiry, failing}
}
