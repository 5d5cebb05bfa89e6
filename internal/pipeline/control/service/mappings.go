package service

import (
	"context"
	"slices"
	"strings"
	"time"

	"github.com/penstockio/penstock/internal/errs"
	"github.com/penstockio/penstock/internal/pipeline/control"
	"github.com/penstockio/penstock/internal/pipeline/pipelinefile"
	"github.com/penstockio/penstock/rest/api"
	"github.com/penstockio/penstock/worker/topics"
)

// checkMappings has the search targets check the mappings and index settings of a file, if those are new to them. That takes a
// plan, since only the source knows the columns. Only a server's refusal is an error. Any other failure is a warning, because
// an edit must be possible during an outage.
func (e *editor) checkMappings(ctx context.Context, before, after topics.Pipeline) (warnings []string, _ error) {
	const patience = 20 * time.Second

	resolved := e.resolve(after.File)
	targets := control.TargetsWithNewMappings(before.File, resolved)
	if len(targets) == 0 || resolved.IsCopy() { // a copy has made its plan, and may be able to read its source only once
		return nil, nil
	}

	ctx, cancel := context.WithTimeout(ctx, patience)
	defer cancel()
	stored, err := e.readAllStored(ctx, before)
	if err != nil {
		return []string{"the mappings were not checked: " + err.Error()}, nil
	}

	var plan api.PipelinePlan
	forecast := e.forecast(ctx, after, stored, targets, &plan)
	failures := plan.Problems
	for i := range failures {
		failures[i].Message = "the mappings were not checked: " + failures[i].Message
	}

	refusals, unchecked := forecast.MappingChecks()
	if len(refusals) > 0 {
		return nil, errs.Errorf(errs.Invalid, "%s", strings.Join(describeMessages(after.File, refusals), "\n"))
	}
	return describeMessages(after.File, slices.Concat(failures, unchecked)), nil
}

// describeMessages returns a line for each message, which begins with its subject as the status names it.
func describeMessages(file api.Pipeline, messages []api.PlanMessage) (lines []string) {
	for _, m := range messages {
		if server, _ := pipelinefile.ServerOf(file, m.Subject); server != "" {
			m.Subject = server
		}
		lines = append(lines, strings.TrimPrefix(m.Subject+": "+m.Message, ": "))
	}
	return lines
}
