package compat

import (
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"github.com/penstockio/penstock/internal/test/testenv"
)

var (
	metricInDocument = regexp.MustCompile("(?m)^\\| `(penstock_\\w+)` \\| (\\w+) \\| ([\\w, ]*) \\|")
	metricInPage     = regexp.MustCompile(`(?m)^# TYPE (\w+) (\w+)$`)
)

// A server shows only the metrics that have a series at the moment. So this test reads docs/reference/metrics.md, which a test in
// internal/test/e2e generates from the collectors and compares with a running server.
func TestMetricsAreKept(t *testing.T) {
	t.Parallel()
	document := readFile(t, filepath.Join(testenv.Root(), "docs", "reference", "metrics.md"))

	current := facts{}
	for _, row := range metricInDocument.FindAllStringSubmatch(string(document), -1) {
		name, kind, labels := row[1], row[2], row[3]
		current[name] = kind
		for _, label := range strings.Fields(strings.ReplaceAll(labels, ",", " ")) {
			current.add(name + " has label " + label)
		}
	}

	expectKept(t, "metrics.txt", current)
}

// observeJMXMetrics returns the metrics that a busy server shows under the names of Kafka Connect and Debezium.
func (p *pipeline) observeJMXMetrics(t *testing.T) facts {
	current := facts{}
	for _, line := range metricInPage.FindAllStringSubmatch(string(get(t, p.server.REST+"/metrics/kafka-connect")), -1) {
		current[line[1]] = line[2]
	}
	return current
}
