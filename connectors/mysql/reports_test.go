package mysql_test

import (
	"hash/crc32"
	"slices"
	"strings"
	"testing"

	"github.com/penstockio/penstock/connectors/internal/cdctest"
	"github.com/penstockio/penstock/connectors/mysql/internal/mysqltest"
	"github.com/penstockio/penstock/internal/test/tier"
)

//tier:long These tests run hand-written connectors with real servers.

const reportsDir = "testdata/reports"

// TestReports runs the situations that have broken readers of a binary log. testdata/reports/README.md describes the files.
//
// The cases of a flavor run one after the other on a server that no other test uses, so that they can change its global
// variables and purge its log.
//
//tier:slowrace It takes minutes with the race detector.
func TestReports(t *testing.T) {
	tier.In(t, tier.Full, tier.Oracle)
	reports := cdctest.ReadSituations(t, reportsDir)

	for _, flavor := range mysqltest.Flavors {
		t.Run(string(flavor), func(t *testing.T) {
			t.Parallel()
			server := mysqltest.StartServer(t, flavor)

			for _, report := range reports {
				if !runsOn(report, flavor) || isSlow(report) && !tier.IsLong() {
					continue
				}
				t.Run(report.Name, func(t *testing.T) { newReportRun(t, report, server).run() })
			}
		})
	}
}

// runsOn reports whether a case is run on a flavor. To save time, CI runs each on one of them only.
func runsOn(r cdctest.Situation, flavor mysqltest.Flavor) bool {
	if only, ok := r.Find("only"); ok {
		return only == string(flavor)
	}
	chosen := crc32.ChecksumIEEE([]byte(r.Name)) % uint32(len(mysqltest.Flavors))
	return tier.IsLong() || flavor == mysqltest.Flavors[chosen]
}

// isSlow reports whether a case takes long or depends on timing.
func isSlow(r cdctest.Situation) bool {
	sleeps := func(step cdctest.Step) bool { return strings.Contains(strings.ToUpper(step.Argument), "SLEEP(") }
	return r.Has("slow") || r.Has("own-server") || slices.ContainsFunc(r.Steps, sleeps)
}
