package runtime

import (
	"context"
	"fmt"
	"maps"
	"slices"
	"strings"
	"sync"
	"time"

	connectapi "github.com/penstockio/penstock/connect-api"
	"github.com/penstockio/penstock/internal/plugin/host"
	"github.com/penstockio/penstock/internal/settingname"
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

	// The validation of a pipeline's source goes through all its tables, so it is repeated less often if they are many.
	validationPausePerHundredTables = 15 * time.Second
)

// showConfigWarnings lets the plugin validate the configuration, and puts the warnings into the connector's status. While
// there are any, it asks again now and then, since the user may mend them outside. It returns when none is left or ctx ends.
func (r *Runner) showConfigWarnings(
	ctx context.Context, process *host.Process, class *plugins.ConnectorClass, config map[string]string,
) {
	backoff := wait.Backoff{First: 5 * time.Second, Max: 5 * time.Minute}
	wasAway := false
	for {
		findings, isAnswered := r.configFindings(ctx, process, class, config)
		isAway := slices.ContainsFunc(findings, func(f connectapi.Finding) bool { return f.IsUnreachable })
		wasAway = wasAway || isAway

		// The tasks report most errors themselves. But a change that was accepted during an outage was never checked.
		var warnings []string
		isComplete := isAnswered
		for _, finding := range findings {
			isComplete = isComplete && len(finding.Errors) == 0
			if wasAway && !isAway {
				warnings = append(warnings, finding.Errors...)
			}
			warnings = append(warnings, finding.Warnings...)
		}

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
		if !wait.Sleep(ctx, min(time.Duration(r.tableCount.Load()/100)*validationPausePerHundredTables, backoff.Max)) {
			return
		}
	}
}

// configFindings returns what the plugin finds, in texts that name their keys and have no secrets.
func (r *Runner) configFindings(
	ctx context.Context, process *host.Process, class *plugins.ConnectorClass, config map[string]string,
) (findings []connectapi.Finding, isAnswered bool) {
	ctx, cancel := context.WithTimeout(ctx, taskConfigsTimeout)
	defer cancel()

	resolved, err := r.rt.secretsOf(r.name, config).Resolve(r.name, config, class.Config)
	if err != nil {
		return nil, false
	}
	r.logFilter.Add(resolved, class.Config)
	findings, isKnown := r.rt.validated.take(process, resolved.Values)
	if !isKnown {
		answer, err := process.Validate(r.rt.withShapeOf(ctx, resolved.Values), class.Name, resolved.Values)
		if err != nil {
			return nil, false
		}
		findings = answer.Findings
	}

	for _, finding := range findings {
		for _, texts := range [][]string{finding.Errors, finding.Warnings} {
			for i, text := range texts {
				text = withLabel(settingname.In(resolved.Values), finding.Key, resolved.Hide(text))
				texts[i] = policy.CutAtWord(providers.HideSalts(text), maxWarningBytes)
			}
		}
	}
	return findings, true
}

// validatedProcesses has what plugin processes have found in their last validation. A warm process runs its connector a moment
// after it has validated the configuration. To ask it again would repeat all its logins and queries while the tasks start.
type validatedProcesses struct {
	last sync.Map // of *host.Process to validated
}

type validated struct {
	config   map[string]string
	findings []connectapi.Finding
}

// remember keeps the findings about a resolved configuration until they are taken, or the process ends.
func (v *validatedProcesses) remember(process *host.Process, config map[string]string, findings []connectapi.Finding) {
	v.last.Store(process, validated{maps.Clone(config), findings})
	go func() {
		<-process.Done()
		v.last.Delete(process)
	}()
}

// take returns the findings of a process if they are about a configuration, and forgets them.
func (v *validatedProcesses) take(process *host.Process, config map[string]string) (_ []connectapi.Finding, isKnown bool) {
	stored, _ := v.last.LoadAndDelete(process)
	last, exists := stored.(validated)
	return last.findings, exists && maps.Equal(last.config, config)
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
