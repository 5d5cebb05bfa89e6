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

// check returns why a new schema is not compatible with earlier ones, which are sorted from the latest to the first. It
// returns nil if it is.
func (l Level) check(schema schemas.Parsed, earlier []schemas.Parsed) []string {
	if !l.isTransitive() && len(earlier) > 1 {
		earlier = earlier[:1]
	}

	readsEarlier := l == Backward || l == BackwardTransitive || l == Full || l == FullTransitive
	isReadByEarlier := l == Forward || l == ForwardTransitive || l == Full || l == FullTransitive
	for _, other := range earlier {
		var problems []string
		if readsEarlier {
			problems = appendDescriptions(problems, schema.CheckReads(other), "new", "old")
		}
		if isReadByEarlier {
			problems = appendDescriptions(problems, other.CheckReads(schema), "old", "new")
		}
		if len(problems) > 0 {
			return problems
		}
	}
	return nil
}

func appendDescriptions(dst []string, problems []schemas.Problem, reader, writer string) []string {
	for _, p := range problems {
		dst = append(dst, p.Describe(reader, writer))
	}
	return dst
}

// joinProblems returns problems as Confluent's registry writes them.
func joinProblems(problems []string) string { return "[" + strings.Join(problems, ", ") + "]" }
