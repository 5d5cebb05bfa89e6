package runtime

import (
	"maps"
	"sync"

	"github.com/prometheus/client_golang/prometheus"
	"github.com/prometheus/procfs"

	"github.com/penstockio/penstock/internal/plugin/host"
	"github.com/penstockio/penstock/internal/wait"
)

// processMetrics measures the plugin processes of connectors when it is asked.
type processMetrics struct {
	resident *prometheus.Desc
	cpu      *prometheus.Desc

	mu          sync.Mutex
	byConnector map[string]*host.Process // the last one that was started
}

func newProcessMetrics() *processMetrics {
	labels := []string{"connector"}
	return &processMetrics{
		resident: prometheus.NewDesc("penstock_plugin_resident_bytes",
			"Memory of the connector's plugin process, with the processes that it has started.", labels, nil),
		cpu: prometheus.NewDesc("penstock_plugin_cpu_seconds_total",
			"CPU time of the connector's plugin process, without the processes that it has started, such as a JVM.",
			labels, nil),
		byConnector: map[string]*host.Process{},
	}
}

func (m *processMetrics) set(connector string, process *host.Process) {
	m.mu.Lock()
	defer m.mu.Unlock()
	m.byConnector[connector] = process
}

func (m *processMetrics) forget(connector string) {
	m.mu.Lock()
	defer m.mu.Unlock()
	delete(m.byConnector, connector)
}

// Describe implements [prometheus.Collector].
func (m *processMetrics) Describe(descs chan<- *prometheus.Desc) {
	descs <- m.resident
	descs <- m.cpu
}

// Collect implements [prometheus.Collector]. It leaves out processes that have ended, and all on a system without /proc.
func (m *processMetrics) Collect(values chan<- prometheus.Metric) {
	m.mu.Lock()
	processes := maps.Clone(m.byConnector)
	m.mu.Unlock()

	fs, err := procfs.NewDefaultFS()
	if err != nil {
		return
	}
	for connector, process := range processes {
		proc, err := fs.Proc(process.PID())
		if err != nil {
			continue
		}
		stat, err := proc.Stat()
		if err != nil || wait.IsClosed(process.Done()) {
			continue
		}

		resident := float64(process.ResidentBytes())
		values <- prometheus.MustNewConstMetric(m.resident, prometheus.GaugeValue, resident, connector)
		values <- prometheus.MustNewConstMetric(m.cpu, prometheus.CounterValue, stat.CPUTime(), connector)
	}
}
