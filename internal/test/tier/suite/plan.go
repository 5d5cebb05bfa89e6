package main

import (
	"cmp"
	"slices"

	"github.com/penstockio/penstock/internal/test/tier"
)

// A suite is what one target of the Makefile runs.
type suite struct {
	passes     []pass
	jobsAtOnce int
	isLong     bool // it can be resumed, and prints each test
}

// A pass runs some tests in one way.
type pass struct {
	name     string
	tier     tier.Tier // the value of [tier.Variable]
	includes func(test) bool
	hasRace  bool
	count    int // how often each test runs, if more than once
}

// The suites of CI run more jobs than a small machine has cores, since many tests wait for servers. The long suites run one
// at a time, since some of their tests need an idle machine.
var suites = map[string]suite{
	"test": {jobsAtOnce: 4, passes: []pass{
		{name: "quick", tier: tier.Quick, includes: func(t test) bool { return t.isIn(tier.Quick) && !t.isLong }},
	}},
	"test-full": {jobsAtOnce: 3, passes: []pass{
		{name: "full", tier: tier.Full, includes: func(t test) bool { return t.isIn(tier.Full) && !t.isLong }},
	}},
	"race": {jobsAtOnce: 3, passes: []pass{racePass(raceInOwnSuite)}},
	"chaos": {jobsAtOnce: 1, isLong: true, passes: []pass{
		passOf(tier.Chaos),
		{name: "seeds", tier: tier.Seeds, includes: func(t test) bool { return t.isIn(tier.Seeds) }, count: 20},
		racePass(raceInChaos),
	}},
	"oracle": {jobsAtOnce: 1, isLong: true, passes: []pass{
		passOf(tier.Oracle),
		{name: "long", tier: tier.Full, includes: func(t test) bool { return t.isLong && t.isQuickOrFull() }},
	}},
	"clients":      {jobsAtOnce: 1, isLong: true, passes: []pass{passOf(tier.Clients)}},
	"console-test": {jobsAtOnce: 1, passes: []pass{passOf(tier.Browser)}},
}

func passOf(wanted tier.Tier) pass {
	return pass{name: string(wanted), tier: wanted, includes: func(t test) bool { return t.isIn(wanted) }}
}

func racePass(mode raceMode) pass {
	includes := func(t test) bool { return t.race == mode && t.isQuickOrFull() }
	return pass{name: "race", tier: tier.Full, includes: includes, hasRace: true}
}

func (t test) isIn(wanted tier.Tier) bool { return slices.Contains(t.tiers, wanted) }

func (t test) isQuickOrFull() bool { return t.isIn(tier.Quick) || t.isIn(tier.Full) }

// A job is one call of go test.
type job struct {
	pass   pass
	folder string
	tests  []string
	isPart bool // other jobs run tests of its package at the same time
}

// A testID names a test in a pass.
type testID struct{ pass, folder, name string }

func (id testID) String() string { return id.pass + " " + id.folder + "/" + id.name }

// plan returns a job for each pass and package. Within a pass, those with the most tests come first, so that the suite
// does not end with one long job.
func (s suite) plan(packages []*testPackage) (jobs []job) {
	for _, pass := range s.passes {
		first := len(jobs)
		for _, p := range packages {
			j := job{pass: pass, folder: p.folder}
			for _, t := range p.tests {
				if pass.includes(p.applyDirectives(t)) {
					j.tests = append(j.tests, t.name)
				}
			}
			if p.isSplit && pass.tier == tier.Full {
				jobs = append(jobs, j.split(s.jobsAtOnce)...)
			} else if len(j.tests) > 0 {
				jobs = append(jobs, j)
			}
		}
		slices.SortStableFunc(jobs[first:], func(a, b job) int { return cmp.Compare(len(b.tests), len(a.tests)) })
	}
	return jobs
}

// split shares the tests of a job out among up to so many jobs. The comment //tier:split asks for that in a package whose
// tests run one after another, and together would outlast all other jobs.
func (j job) split(count int) (jobs []job) {
	for tests := range slices.Chunk(j.tests, len(j.tests)/count+1) {
		part := j
		part.tests, part.isPart = tests, true
		jobs = append(jobs, part)
	}
	return jobs
}

func (j job) id(name string) testID { return testID{j.pass.name, j.folder, name} }

// filterJobs returns the jobs with only those tests for which keep returns true.
func filterJobs(jobs []job, keep func(testID) bool) (kept []job) {
	for _, j := range jobs {
		j.tests = slices.DeleteFunc(slices.Clone(j.tests), func(name string) bool { return !keep(j.id(name)) })
		if len(j.tests) > 0 {
			kept = append(kept, j)
		}
	}
	return kept
}

func testsOf(jobs []job) (ids []testID) {
	for _, j := range jobs {
		for _, name := range j.tests {
			ids = append(ids, j.id(name))
		}
	}
	return ids
}
