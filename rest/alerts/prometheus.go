package alerts

import (
	"fmt"
	"strings"
)

// PrometheusRules returns the rules as a file for Prometheus.
func PrometheusRules(speed Speed) string {
	var file strings.Builder
	file.WriteString("# The alerts of Penstock; see docs/reference/alerts.md. This file is written by go test ./rest/alerts -update.\n")
	file.WriteString("groups:\n  - name: penstock\n    rules:\n")

	for _, r := range rules {
		message := r.fillMessage(func(label string) string { return "{{ $labels." + label + " }}" })
		fmt.Fprintf(&file, ruleFormat,
			r.name, r.when.promQL(speed), speed.promQL(r.lasting), r.severity, r.summary, message, r.advice)
	}
	return file.String()
}

const ruleFormat = `      - alert: %s
        expr: '%s'
        for: %s
        labels:
          severity: %s
        annotations:
          summary: %q
          description: %q
          advice: %q
`
