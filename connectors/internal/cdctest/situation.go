package cdctest

import (
	"os"
	"path/filepath"
	"regexp"
	"strconv"
	"strings"
	"testing"
)

// Situation is a parsed file of statements and directives. A statement ends with a semicolon at the end of a line. A
// directive is a line that begins with "-- @".
type Situation struct {
	Name  string // kind/name
	Steps []Step
}

// Step is a directive of a situation. A statement is a step with the directive "sql".
type Step struct {
	Line      int
	Directive string
	Argument  string // successive lines of @expect are one step, with newlines between their arguments
}

// Find returns the argument of the first step with a directive.
func (s Situation) Find(directive string) (argument string, ok bool) {
	for _, step := range s.Steps {
		if step.Directive == directive {
			return step.Argument, true
		}
	}
	return "", false
}

// Has reports whether a step has a directive.
func (s Situation) Has(directive string) bool {
	_, ok := s.Find(directive)
	return ok
}

// MayChangeColumns reports whether tables or the configuration are changed after the connector's first start.
func (s Situation) MayChangeColumns() bool {
	hasStarted := false
	for _, step := range s.Steps {
		hasStarted = hasStarted || step.Directive == "start" || step.Directive == "hold-snapshot"
		if hasStarted && (step.Directive == "config" || columnChangePattern.MatchString(step.Argument)) {
			return true
		}
	}
	return false
}

var columnChangePattern = regexp.MustCompile(`(?i)\b(ALTER|RENAME)\b`)

// ReadSituations reads the files kind/name.sql below a folder.
func ReadSituations(t testing.TB, dir string) []Situation {
	paths, err := filepath.Glob(dir + "/*/*.sql")
	if err != nil || len(paths) == 0 {
		t.Fatalf("finding the situations in %s: %d found, %v", dir, len(paths), err)
	}

	var situations []Situation
	for _, path := range paths {
		name := strings.TrimSuffix(strings.TrimPrefix(path, dir+"/"), ".sql")
		situations = append(situations, Situation{Name: name, Steps: readSteps(t, path)})
	}
	return situations
}

func readSteps(t testing.TB, path string) []Step {
	var steps []Step
	var statement string
	for i, line := range readLines(t, path) {
		text, isDirective := strings.CutPrefix(line, "-- @")
		isComment := line == "" || strings.HasPrefix(line, "--")
		switch {
		case isDirective && statement != "":
			t.Fatalf("%s:%d: the statement before this line has no semicolon", path, i+1)
		case isDirective:
			directive, argument, _ := strings.Cut(text, " ")
			steps = appendStep(steps, Step{Line: i + 1, Directive: directive, Argument: argument})
		case isComment && statement == "":
		case strings.HasSuffix(line, ";"):
			steps = append(steps, Step{Line: i + 1, Directive: "sql", Argument: statement + strings.TrimSuffix(line, ";")})
			statement = ""
		default:
			statement += line + "\n"
		}
	}
	if statement != "" {
		t.Fatalf("%s: the last statement has no semicolon", path)
	}
	return steps
}

func appendStep(steps []Step, step Step) []Step {
	if last := len(steps) - 1; last >= 0 && step.Directive == "expect" && steps[last].Directive == "expect" {
		steps[last].Argument += "\n" + step.Argument
		return steps
	}
	return append(steps, step)
}

func readLines(t testing.TB, path string) []string {
	text, err := os.ReadFile(path)
	if err != nil {
		t.Fatal(err)
	}
	return strings.Split(string(text), "\n")
}

// NumberStatement replaces $i in a statement with a number.
func NumberStatement(statement string, i int) string {
	return strings.ReplaceAll(statement, "$i", strconv.Itoa(i))
}

// ContainsWords reports whether a text contains each of the words, which are separated by spaces.
func ContainsWords(text, words string) bool {
	for word := range strings.FieldsSeq(words) {
		if !strings.Contains(text, word) {
			return false
		}
	}
	return true
}
