// Package grafana holds dashboards to import into Grafana. Its test writes them: go test ./deploy/grafana -update.
//
// Grafana itself is not run by any test. One in internal/test/e2e asks a real Prometheus for each of their queries.
package grafana
