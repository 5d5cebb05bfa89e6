package compat

import (
	"slices"
	"strings"
	"testing"

	"github.com/penstockio/penstock/rest/api"
)

// observeWarnings says which connectors still show their lasting warning from before the upgrade, and that none has a
// warning about anything but the altered table. A connector that misreads its stored state often only warns.
// The wording of a warning is no fact.
func (p *pipeline) observeWarnings(t *testing.T) facts {
	states, err := p.server.Client().ExpandedConnectors(t.Context())
	check(t, err)

	current := facts{}
	for name, state := range states {
		if state.Status == nil {
			continue
		}
		if slices.ContainsFunc(state.Status.EarlierWarnings, namesAlteredTable) {
			current.add(name + " has an earlier warning about the table " + alteredTable)
		}

		current[name+" has other warnings"] = "none"
		if others := slices.DeleteFunc(warningsOf(state.Status), namesAlteredTable); len(others) > 0 {
			current[name+" has other warnings"] = strings.Join(others, " ")
		}
	}
	return current
}

func namesAlteredTable(warning string) bool { return strings.Contains(warning, alteredTable) }

// warningsOf returns what the tasks of a connector warn of, now or from earlier runs.
func warningsOf(status *api.StateInfo) []string {
	if status == nil {
		return nil
	}

	warnings := slices.Clone(status.EarlierWarnings)
	for _, task := range status.Tasks {
		warnings = append(warnings, strings.FieldsFunc(task.Warning, func(r rune) bool { return r == '\n' })...)
	}
	return warnings
}
