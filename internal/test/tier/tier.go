// Package tier lets a test declare in which suites it runs.
//
// A test without a declaration runs in make test. Any other test begins with a call of [In]:
//
//	func TestReplicaSurvivesKills(t *testing.T) {
//		tier.In(t, tier.Chaos)
//
// The command in the folder suite reads these calls from the source, so the call must stand in the test function itself
// and name the tiers directly. Plain go test runs the tiers Quick and Full. TEST_TIER=oracle adds one of the others,
// and PENSTOCK_SLOW=1 adds Oracle and Clients.
//
// The comment //tier:full, followed by its reason, moves all tests of a package from make test to make test-full.
//
// The comment //tier:long, followed by its reason, moves tests of the tiers Quick and Full out of CI, and into make oracle. It holds
// for a test if it is part of its doc comment, and otherwise for its file. Plain go test and make matrix still run such tests.
//
// make chaos runs the tiers Quick and Full with the race detector. For a package with the comment //tier:race, make race does.
// Two comments, each followed by its reason, exempt a test if they are part of its doc comment, and otherwise its package:
//
//	//tier:slowrace   only make chaos runs it with the race detector
//	//tier:norace     it never runs with the race detector
package tier

import (
	"os"
	"slices"
	"strconv"
	"testing"
)

// A Tier is a set of tests that run together.
type Tier string

const (
	// Quick is the tier of make test: unit tests, and the main job against real servers.
	Quick Tier = "quick"
	// Full has the other tests that CI runs, with make test-full.
	Full Tier = "full"
	// Chaos has the tests that kill processes many times. make chaos runs them.
	Chaos Tier = "chaos"
	// Seeds has the random tests that make chaos repeats with many seeds.
	Seeds Tier = "seeds"
	// Oracle has the comparisons with other software, and tests that are too slow for CI. make oracle runs them.
	Oracle Tier = "oracle"
	// Clients has the tests of other Kafka clients and tools. make clients runs them.
	Clients Tier = "clients"
	// Browser has the tests of the console in Chromium. make console-test runs them.
	Browser Tier = "browser"
)

// All lists the tiers.
var All = []Tier{Quick, Full, Chaos, Seeds, Oracle, Clients, Browser}

// Variable is the environment variable that names the tier of a run. A server would take one that begins with PENSTOCK_
// for a setting.
const Variable = "TEST_TIER"

// RunVariable is the environment variable that identifies one run of a suite. Its tests build each program only once.
const RunVariable = "TEST_RUN"

// In declares the tiers of a test, and skips the test if none of them is selected.
func In(t testing.TB, first Tier, more ...Tier) {
	t.Helper()
	if name := os.Getenv(Variable); name != "" && !slices.Contains(All, Tier(name)) {
		t.Fatalf("%s=%s: the tiers are %v", Variable, name, All)
	}

	if !IsSelected(first) && !slices.ContainsFunc(more, IsSelected) {
		t.Skipf("set %s=%s to run it", Variable, first)
	}
}

// IsSelected reports whether the tests of a tier run.
func IsSelected(tier Tier) bool {
	if tier == Quick || tier == Full || tier == Tier(os.Getenv(Variable)) {
		return true
	}
	return (tier == Oracle || tier == Clients) && os.Getenv("PENSTOCK_SLOW") != ""
}

// IsLong reports whether a test that belongs to several tiers should run at its full length, which is too much for CI.
func IsLong() bool {
	return slices.ContainsFunc([]Tier{Chaos, Seeds, Oracle, Clients}, IsSelected)
}

// Kills returns how often a test should kill a process: many times in the tier Chaos, and otherwise a few times.
// PENSTOCK_KILLS overrides both.
func Kills(few, many int) int {
	if n, err := strconv.Atoi(os.Getenv("PENSTOCK_KILLS")); err == nil {
		return n
	}
	if IsSelected(Chaos) {
		return many
	}
	return few
}
