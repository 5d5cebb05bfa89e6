package runtime

import (
	"context"
	"fmt"
	"strings"
	"time"

	"github.com/penstockio/penstock/connect-api/host"
	"github.com/penstockio/penstock/internal/wait"
	"github.com/penstockio/penstock/runtime/plugins"
	"github.com/penstockio/penstock/runtime/policy"
	"github.com/penstockio/penstock/runtime/providers"
)

// A plugin's validation can warn, for example of a mask that matches no column. Whoever posts a configuration without
// validating it first would never learn of that, so the connector's status shows these warnings.

const (
	maxShownWarnings = 20
	maxWarningBytes  = 1 << 10
)

// showConfigWarnings lets the plugin validate the configuration, and puts the warnings into the connector's status. While
// there are any, it asks again now and then, since the user may mend them outside. It returns when none is left or ctx ends.
func (r *Runner) showConfigWarnings(
	ctx context.Context, process *host.Process, class *plugins.ConnectorClass, config map[string]string,
) {
	backoff := wait.Backoff{First: 5 * time.Second, Max: 5 * time.Minute}
	for {
		warnings, isComplete := r.configWarnings(ctx, process, class, config)
		if isComplete || len(warnings) > 0 {
			r.schedule(func() {
				if ctx.Err() == nil {
					r.statuses.setConfigWarnings(warnings)
				}
			})
		}

		if isComplete && len(warnings) == 0 || !wait.Sleep(ctx, backoff.Next()) {
			return
		}
	}
}

// configWarnings returns the plugin's warnings. isComplete is false after an error, such as a database that is away.
// The tasks report such errors themselves.
func (r *Runner) configWarnings(
	ctx context.Context, process *host.Process, class *plugins.ConnectorClass, config map[string]string,
) (warnings []string, isComplete bool) {
	ctx, cancel := context.WithTimeout(ctx, taskConfigsTimeout)
	defer cancel()

	resolved, err := r.rt.cfg.Secrets.Resolve(r.name, config, class.Config)
	if err != nil {
		return nil, false
	}
	r.logFilter.Add(resolved, class.Config)
	answer, err := process.Validate(ctx, class.Name, resolved.Values)
	if err != nil {
		return nil, false
	}

	isComplete = true
	for _, finding := range answer.Findings {
		isComplete = isComplete && len(finding.Errors) == 0
		for _, text := range finding.Warnings {
			warnings = append(warnings, policy.CutAtWord(providers.HideSalts(withKey(finding.Key, resolved.Hide(text))), maxWarningBytes))
		}
	}
	return warnings, isComplete
}

// joinWarnings returns the first warnings, one in each line.
func joinWarnings(warnings []string) string {
	var lines []string
	for i, warning := range warnings {
		if i == maxShownWarnings {
			lines = append(lines, fmt.Sprintf("there are %d more warnings; penstock connector validate shows all", len(warnings)-i))
			break
		}
		lines = append(lines, strings.ReplaceAll(warning, "\n", " "))
	}
	return strings.Join(lines, "\n")
}
