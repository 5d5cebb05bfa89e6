package main

import (
	"io"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"testing/fstest"
)

var sample = fstest.MapFS{
	"a/a_test.go": {Data: []byte(`package a
//tier:race It has goroutines.

func TestMain(m *testing.M) {}
func TestPlain(t *testing.T) {}
func ExampleA() {}
func BenchmarkA(b *testing.B) {}
func TestKills(t *testing.T) { tier.In(t, tier.Full, tier.Chaos) }
func TestModel(t *testing.T) { tier.In(t, tier.Quick, tier.Seeds) }
func TestPeer(t *testing.T) { tier.In(t, tier.Oracle) }
//tier:slowrace It computes.
func TestLong(t *testing.T) {}
//tier:long It needs a server.
func TestMoved(t *testing.T) {}
`)},
	"slow/moved_test.go": {Data: []byte(`package slow
//tier:long These tests need a server.

func TestMoved(t *testing.T) { tier.In(t, tier.Full) }
func TestOther(t *testing.T) { tier.In(t, tier.Clients) }
`)},
	"e2e/e2e_test.go": {Data: []byte(`package e2e
//tier:norace It starts processes.

func TestMainJob(t *testing.T) {}
func TestServers(t *testing.T) { tier.In(t, tier.Full) }
`)},
	"slow/slow_test.go": {Data: []byte(`package slow
//tier:full It needs a server.

func TestPlain(t *testing.T) {}
//tier:norace It starts processes.
func TestPeer(t *testing.T) { tier.In(t, tier.Quick, tier.Oracle) }
`)},
	"a/testdata/other_test.go": {Data: []byte("not Go")},
}

func planOf(t *testing.T, suite string) []job {
	t.Helper()
	packages, err := scan(sample)
	if err != nil {
		t.Fatal(err)
	}
	return suites[suite].plan(packages)
}

func describe(jobs []job) string {
	var lines []string
	for _, j := range jobs {
		lines = append(lines, j.pass.name+" "+j.folder+" "+strings.Join(j.tests, " "))
	}
	return strings.Join(lines, "; ")
}

func TestSuitesHaveTheTestsThatDeclareThem(t *testing.T) {
	for suite, want := range map[string]string{
		"test":      "quick a TestPlain ExampleA TestModel TestLong; quick e2e TestMainJob",
		"test-full": "full slow TestPlain TestPeer; full a TestKills; full e2e TestServers",
		"race":      "race a TestPlain ExampleA TestKills TestModel",
		"chaos":     "chaos a TestKills; seeds a TestModel; race a TestLong TestMoved; race slow TestMoved TestPlain",
		"oracle":    "oracle a TestPeer; oracle slow TestPeer; long a TestMoved; long slow TestMoved",
	} {
		if got := describe(planOf(t, suite)); got != want {
			t.Errorf("%s runs %q, want %q", suite, got, want)
		}
	}
}

func TestATierThatCannotBeReadIsAnError(t *testing.T) {
	for source, want := range map[string]string{
		"func TestA(t *testing.T) { tier.In(t, chosen) }":               "a/a_test.go: TestA: the arguments",
		"func helper(t *testing.T) { tier.In(t, tier.Oracle) }":         "a/a_test.go: tier.In must be called by",
		"func TestA(t *testing.T) { if a { tier.In(t, tier.Oracle) } }": "a/a_test.go: tier.In must be called by",
	} {
		_, err := scan(fstest.MapFS{"a/a_test.go": {Data: []byte("package a\n" + source)}})

		if err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%s: got %v, want %q", source, err, want)
		}
	}
}

func TestARunContinuesWithWhatHasNotPassed(t *testing.T) {
	path, jobs := filepath.Join(t.TempDir(), "results", "chaos"), planOf(t, "chaos")
	event := func(action, test string) string { return `{"Action":"` + action + `","Test":"` + test + `"}` + "\n" }
	open := func() *results {
		passed, err := openResults(path, false)
		if err != nil {
			t.Fatal(err)
		}
		return passed
	}
	runWith := func(outputs ...string) (left string) {
		r := &report{printer: io.Discard, passed: open()}
		for i, output := range outputs {
			if err := r.copyEvents(jobs[i], strings.NewReader(output)); err != nil {
				t.Fatal(err)
			}
		}
		return describe(resume(jobs, open()))
	}

	left := runWith(event("pass", "TestKills/one")+event("fail", "TestKills"), strings.Repeat(event("pass", "TestModel"), 19),
		event("pass", "TestLong")+event("pass", "TestMoved"), event("pass", "TestMoved")+event("pass", "TestPlain"))
	if want := "chaos a TestKills; seeds a TestModel"; left != want {
		t.Errorf("after a failure and 19 of 20 seeds, %q is left, want %q", left, want)
	}

	left = runWith(event("skip", "TestKills"), strings.Repeat(event("pass", "TestModel"), 20))
	if want := "chaos a TestKills"; left != want {
		t.Errorf("after a skip, %q is left, want %q", left, want)
	}

	if left = runWith(event("pass", "TestKills")); left != describe(jobs) {
		t.Errorf("after all tests have passed, the next run has only %q", left)
	}
}

// Without this, a declaration could take a test out of every suite.
func TestEveryTestOfTheProjectIsInASuite(t *testing.T) {
	packages, err := scan(os.DirFS("../../../.."))
	if err != nil {
		t.Fatal(err)
	}

	planned := map[string][]string{}
	for _, s := range suites {
		for _, j := range s.plan(packages) {
			planned[j.folder] = append(planned[j.folder], j.tests...)
		}
	}

	for _, p := range packages {
		for _, test := range p.tests {
			if !slices.Contains(planned[p.folder], test.name) {
				t.Errorf("no suite runs %s/%s", p.folder, test.name)
			}
		}
	}
}

func TestASplitJobKeepsEachTestOnce(t *testing.T) {
	whole := job{tests: []string{"a", "b", "c", "d", "e"}}

	if jobs := whole.split(3); len(jobs) != 3 || !slices.Equal(testsOf(jobs), testsOf([]job{whole})) {
		t.Errorf("the jobs are %v", jobs)
	}
}
