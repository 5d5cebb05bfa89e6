package acceptance

import (
	"fmt"
	"maps"
	"regexp"
	"slices"
	"strings"
	"testing"

	connectapi "github.com/penstockio/penstock/connect-api"
	"github.com/penstockio/penstock/internal/plugin/host"
)

// capabilityProblems returns where the capabilities of a connector contradict the rest of its description.
func capabilityProblems(d host.Description) (problems []string) {
	c := d.Capabilities
	if c == nil {
		return nil
	}
	if err := c.Check(); err != nil {
		problems = append(problems, err.Error())
	}

	isForSinks := c.AppendsOnly != "" || c.NeedsOrder != "" || c.DeletesOnTombstones != "" || c.StoresOffsets != "" ||
		c.CanRebuild != "" || c.CopySettings != nil || c.Removals != nil
	if d.Sink && c.Changes != nil || !d.Sink && isForSinks {
		problems = append(problems, "it has capabilities of the other kind of connector")
	}

	keys := slices.Collect(maps.Keys(c.CopySettings))
	for _, resource := range c.Resources {
		keys = append(keys, resource.Setting)
	}
	if c.CanRebuild != "" {
		keys = append(keys, connectapi.RebuildIDKey)
	}
	for _, key := range keys {
		if _, isDefined := d.Config.Key(key); !isDefined {
			problems = append(problems, fmt.Sprintf("its capabilities need the setting %s, which it does not have", key))
		}
	}
	return problems
}

var conditionCode = regexp.MustCompile(`^[a-z0-9]+(-[a-z0-9]+)*$`)

// conditionProblems returns what is wrong with a condition of a connector that has a configuration.
func conditionProblems(c connectapi.Condition, d host.Description, config map[string]string) (problems []string) {
	add := func(isWrong bool, problem string) {
		if isWrong {
			problems = append(problems, problem)
		}
	}
	add(!conditionCode.MatchString(c.Code), "its code is not in lower case with hyphens")
	add(c.Message == "", "it has no message")

	for _, key := range d.Config.Keys() {
		secret := config[key.Name]
		add(key.Type == connectapi.PasswordConfig && secret != "" && strings.Contains(c.Message, secret), "it shows "+key.Name)
	}

	switch remedy := c.Remedy; remedy.Action {
	case connectapi.ActionConfigure:
		add(len(remedy.Settings) == 0, "its remedy has no settings")
	case connectapi.ActionRunStatement:
		add(remedy.Statement == "", "its remedy has no statement")
	case connectapi.ActionResync:
		add(d.Sink && c.Subject.Topic == "", "its remedy is a resync, and its subject has no topic")
	}
	return problems
}

// checkConditions checks the form of all conditions that a task has reported. Data loss fails the test unless it is expected.
func (c *connector) checkConditions(t *testing.T, p *host.Process, report host.Report, expectsLoss bool) {
	t.Helper()
	for _, condition := range report.Status.Conditions {
		problems := conditionProblems(condition, c.description(t, p), c.config)
		if condition.Severity >= connectapi.SeverityDataLoss && !expectsLoss {
			problems = append(problems, "nothing has gone wrong")
		}
		if problems != nil {
			t.Errorf("the task has the condition %+v, but %s", condition, strings.Join(problems, ", and "))
		}
	}
}
