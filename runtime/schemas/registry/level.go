package registry

import (
	"slices"
	"strings"

	"github.com/penstockio/penstock/runtime/schemas"
)

// Level says which earlier versions of a subject a new one must be compatible with, and how.
type Level string

// The levels. Those that are not transitive look only at the latest version.
const (
	None               Level = "NONE"
	Backward           Level = "BACKWARD" // the new schema reads data of earlier ones
	BackwardTransitive Level = "BACKWARD_TRANSITIVE"
	Forward            Level = "FORWARD" // earlier schemas read data of the new one
	ForwardTransitive  Level = "FORWARD_TRANSITIVE"
	Full               Level = "FULL" // both
	FullTransitive     Level = "FULL_TRANSITIVE"

	defaultLevel = Backward
)

var levels = []Level{None, Backward, Forward, Full, BackwardTransitive, ForwardTransitive, FullTransitive}

// parseLevel parses the name of a level, ignoring case.
func parseLevel(text string) (Level, error) {
	level := Level(strings.ToUpper(text))
	if !slices.Contains(levels, level) {
		return "", schemas.Errorf(schemas.InvalidLevel, "Invalid compatibility level. Valid values are none, backward, "+
			"forward, full, backward_transitive, forward_transitive, and full_transitive")
	}
	return level, nil
}

func (l Level) isTransitive() bool { return strings.HasSuffix(string(l), "_TRANSITIVE") }

// check returns why a new schema is not compatible with an earlier one. It returns nil if it is.
func (l Level) check(schema, earlier schemas.Parsed) (problems []string) {
	if l == Backward || l == BackwardTransitive || l == Full || l == FullTransitive {
		problems = appendDescriptions(problems, schema.CheckReads(earlier), "new", "old")
	}
	if l == Forward || l == ForwardTransitive || l == Full || l == FullTransitive {
		problems = appendDescriptions(problems, earlier.CheckReads(schema), "old", "new")
	}
	return problems
}

func appendDescriptions(dst []string, problems []schemas.Problem, reader, writer string) []string {
	for _, p := range problems {
		dst = append(dst, p.Describe(reader, writer))
	}
	return dst
}

// joinProblems returns problems as Confluent's registry writes them.
func joinProblems(problems []string) string { return "[" + strings.Join(problems, ", ") + "]" }
