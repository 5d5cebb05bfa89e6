package postgres_test

import (
	"slices"
	"strings"
	"sync"
	"testing"

	"github.com/penstockio/penstock/connectors/internal/cdctest"
	"github.com/penstockio/penstock/internal/test/testenv"
	"github.com/penstockio/penstock/internal/test/tier"
)

//tier:long These tests run hand-written connectors with real servers.

const (
	reportsDir    = "testdata/reports"
	reportServers = 3

	// trustSuperuser saves the time that SCRAM takes. Other users need their passwords.
	trustSuperuser = "host all " + testenv.PostgresUser + " 127.0.0.1/32 trust"
)

// TestReports runs the situations that have broken readers of PostgreSQL's log. testdata/reports/README.md describes the
// files.
//
// Each server runs one case at a time, so that a case can create roles and keep transactions open.
func TestReports(t *testing.T) {
	tier.In(t, tier.Full, tier.Oracle)
	reports := cdctest.ReadSituations(t, reportsDir)
	queue := make(chan cdctest.Situation, len(reports))
	for _, report := range reports {
		if tier.IsLong() || !isSlowReport(report) {
			queue <- report
		}
	}
	close(queue)

	var runners sync.WaitGroup
	defer runners.Wait()
	for range reportServers {
		server := testenv.StartPostgresWith(t, testenv.PostgresOptions{HBA: []string{trustSuperuser}})
		runners.Go(func() {
			for report := range queue {
				t.Run(report.Name, func(t *testing.T) { newReportRun(t, report, server).run() })
			}
		})
	}
}

// isSlowReport reports whether a case takes long or depends on timing.
func isSlowReport(r cdctest.Situation) bool {
	sleeps := func(step cdctest.Step) bool { return strings.Contains(step.Argument, "pg_sleep(") }
	return r.Has("slow") || r.Has("replay") || needsOwnServer(r) || slices.ContainsFunc(r.Steps, sleeps)
}

func needsOwnServer(r cdctest.Situation) bool {
	return r.Has("own-server") || r.Has("version")
}
