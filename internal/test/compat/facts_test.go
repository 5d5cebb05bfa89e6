package compat

import (
	"fmt"
	"maps"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"
	"unicode"
	"unicode/utf8"

	"github.com/google/go-cmp/cmp"

	"github.com/penstockio/penstock/internal/test/testenv"
)

// facts are what a test has observed: values by their subjects. An empty value says only that the subject exists.
// In a file, each fact is a line "subject = value", and the lines are sorted.
type facts map[string]string

const factSeparator = " = "

// add notes that a subject exists.
func (f facts) add(subject string) { f[subject] = "" }

// append adds a word to the value of a subject.
func (f facts) append(subject, word string) { f[subject] = strings.TrimSpace(f[subject] + " " + word) }

func (f facts) String() string {
	var text strings.Builder
	for _, subject := range slices.Sorted(maps.Keys(f)) {
		text.WriteString(subject)
		if value := f[subject]; value != "" {
			text.WriteString(factSeparator + value)
		}
		text.WriteString("\n")
	}
	return text.String()
}

func parseFacts(text string) facts {
	parsed := facts{}
	for line := range strings.Lines(text) {
		subject, value, _ := strings.Cut(strings.TrimSuffix(line, "\n"), factSeparator)
		parsed[subject] = value
	}
	return parsed
}

// brokenIn describes each fact of f that does not hold in current.
func (f facts) brokenIn(current facts) (problems []string) {
	for _, subject := range slices.Sorted(maps.Keys(f)) {
		value, exists := current[subject]
		switch released := f[subject]; {
		case !exists:
			problems = append(problems, "missing: "+subject)
		case released != "" && value != released:
			problems = append(problems, fmt.Sprintf("changed: %s: was %s, is %s", subject, released, value))
		}
	}
	return problems
}

// addedIn describes each subject of current that f lacks.
func (f facts) addedIn(current facts) (problems []string) {
	for _, subject := range slices.Sorted(maps.Keys(current)) {
		if _, exists := f[subject]; !exists {
			problems = append(problems, "unexpected: "+subject+factSeparator+current[subject])
		}
	}
	return problems
}

// baseline returns the facts in a file of the release. With -record it first writes the current ones there.
func (r release) baseline(t *testing.T, file string, current facts) facts {
	t.Helper()
	if isRecording() {
		check(t, os.WriteFile(r.path(file), []byte(current.String()), 0o644))
	}

	released := parseFacts(string(readFile(t, r.path(file))))
	if len(released) == 0 {
		t.Fatalf("the baseline %s is empty", file)
	}
	return released
}

// expectKept fails the test if a fact in one of the lists of names no longer holds. Additions pass. With -update it writes the list.
func expectKept(t *testing.T, file string, current facts) {
	t.Helper()
	path := filepath.Join(testdata, "names", file)
	if *updateFlag {
		check(t, os.WriteFile(path, []byte(current.String()), 0o644))
	}
	report(t, file, parseFacts(string(readFile(t, path))).brokenIn(current))
}

// expectSame fails the test unless the current facts are exactly those in a file of the release.
func (r release) expectSame(t *testing.T, file string, current facts) {
	t.Helper()
	released := r.baseline(t, file, current)
	report(t, file, append(released.brokenIn(current), released.addedIn(current)...))
}

// expectSameAfterResync is like expectSame for tables that the upgrade resyncs on purpose. On both sides, it replaces the matches
// of a pattern in the facts' names.
func (r release) expectSameAfterResync(t *testing.T, file string, current facts, pattern, replacement string) {
	t.Helper()
	changed := regexp.MustCompile(pattern)
	rewrite := func(all facts) facts {
		rewritten := facts{}
		for name, value := range all {
			rewritten[changed.ReplaceAllString(name, replacement)] = value
		}
		return rewritten
	}

	released := rewrite(r.baseline(t, file, current))
	current = rewrite(current)
	report(t, file, append(released.brokenIn(current), released.addedIn(current)...))
}

// awaitKept waits until the facts in a file of the release hold. It is for what a server reports with a delay.
func (r release) awaitKept(t *testing.T, file string, observe func(*testing.T) facts) {
	t.Helper()
	released := r.baseline(t, file, observe(t))

	var problems []string
	defer func() { report(t, file, problems) }()
	testenv.Eventually(t, patience, "the facts of "+file+" hold", func() bool {
		problems = released.brokenIn(observe(t))
		return len(problems) == 0
	})
}

func report(t *testing.T, file string, problems []string) {
	t.Helper()
	if len(problems) > 0 {
		t.Errorf("this tree is not compatible with %s; see internal/test/compat/doc.go:\n%s", file, strings.Join(problems, "\n"))
	}
}

// printable returns bytes as they are if they are a line of text, and otherwise in hexadecimal.
func printable(b []byte) string {
	text := string(b)
	if utf8.ValidString(text) && !strings.ContainsFunc(text, unicode.IsControl) {
		return text
	}
	return fmt.Sprintf("0x%x", b)
}

func TestFactsTellRemovalsAndChangesFromAdditions(t *testing.T) {
	released := parseFacts(facts{"kept": "a = b", "removed": "", "changed": "1", "got a value": ""}.String())
	current := facts{"kept": "a = b", "changed": "2", "got a value": "3", "new": "4"}

	problems := append(released.brokenIn(current), released.addedIn(current)...)

	want := []string{"changed: changed: was 1, is 2", "missing: removed", "unexpected: new = 4"}
	if diff := cmp.Diff(want, problems); diff != "" {
		t.Error(diff)
	}
}
