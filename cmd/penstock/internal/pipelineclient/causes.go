package pipelineclient

import (
	"maps"
	"slices"
	"strings"

	"github.com/penstockio/penstock/rest/api"
)

// One problem of a pipeline can show in four places: a warning of the validation, a condition, the line of its table for each
// target, and the error with which a command ends. A command prints the cause once, and refers to it in the other places.

const seeAbove = " (see above)"

// PrintedCauses records the causes that a command has printed, so that it does not repeat them.
// Its zero value is ready for use.
type PrintedCauses struct {
	current  map[string]bool // the printed causes of the problems that have not ended
	warnings []string        // the latest printed warnings, which may contain a cause
}

// addWarnings notes warnings that are about to be printed. It leaves out those that repeat a cause, and returns the others.
func (p *PrintedCauses) addWarnings(warnings []string) []string {
	const maxWarnings = 100
	for cause := range p.current {
		warnings = slices.DeleteFunc(warnings, func(warning string) bool { return strings.Contains(warning, cause) })
	}

	p.warnings = append(p.warnings, warnings...)
	p.warnings = p.warnings[max(len(p.warnings)-maxWarnings, 0):]
	return warnings
}

// once returns a line that ends with a cause, without the cause if that was printed before. The cause may be empty.
func (p *PrintedCauses) once(line, cause string) string {
	if cause == "" {
		return line
	}

	hasCause := func(warning string) bool { return strings.Contains(warning, cause) }
	wasPrinted := p.current[cause] || slices.ContainsFunc(p.warnings, hasCause)
	if p.current == nil {
		p.current = map[string]bool{}
	}
	p.current[cause], p.warnings = true, slices.DeleteFunc(p.warnings, hasCause)

	if wasPrinted {
		return p.without(line)
	}
	return line
}

// without returns a line without the cause at its end, if that was printed.
func (p *PrintedCauses) without(line string) string {
	shortest := line
	for cause := range p.current {
		if start, hasCause := strings.CutSuffix(line, cause); hasCause && len(start) < len(shortest) {
			shortest = start
		}
	}

	if shortest == line {
		return line
	}
	return strings.TrimRight(shortest, ":; ") + seeAbove
}

// keepOnly forgets all causes but the values of a map, so that a problem which comes back is explained again.
func (p *PrintedCauses) keepOnly(causes map[string]string) {
	lasting := map[string]bool{}
	for _, cause := range causes {
		lasting[cause] = true
	}
	maps.DeleteFunc(p.current, func(cause string, _ bool) bool { return !lasting[cause] })
}

// RepeatsCause reports whether a group of conditions only repeats the causes in the states of its tables.
func RepeatsCause(c api.ConditionGroup) bool {
	return slices.Contains([]string{"table-suspended", "table-paused", "table-failed"}, c.Code)
}

// NoteOnce prints the warnings that were not printed yet. Those of a validation come again as conditions, and a condition is
// missing for a moment when its task restarts.
func (s *Session) NoteOnce(warnings []string) {
	s.NoteWarnings(s.Causes.addWarnings(s.unnoted(warnings)))
}

func (s *Session) unnoted(warnings []string) (fresh []string) {
	const maxRemembered = 10_000
	for _, warning := range warnings {
		if len(s.noted) >= maxRemembered {
			clear(s.noted)
		}
		if !s.noted[warning] {
			s.noted[warning], fresh = true, append(fresh, warning)
		}
	}

	if s.holdsWarnings && len(s.held) < maxRemembered {
		s.held, fresh = append(s.held, fresh...), nil
	}
	return fresh
}

// HoldWarnings keeps the warnings about a pipeline back, since they may turn out to be wrong.
func (s *Session) HoldWarnings() { s.holdsWarnings = true }

// ReleaseWarnings prints the warnings that were kept back, and lets further ones through.
func (s *Session) ReleaseWarnings() {
	s.NoteWarnings(s.Causes.addWarnings(s.held))
	s.holdsWarnings, s.held = false, nil
}

// DropWarnings forgets the warnings that were kept back, and lets further ones through.
func (s *Session) DropWarnings() {
	for _, warning := range s.held {
		delete(s.noted, warning)
	}
	s.holdsWarnings, s.held = false, nil
}
