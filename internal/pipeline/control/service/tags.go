package service

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"regexp"
	"slices"
	"strings"
	"time"

	connectapi "github.com/penstockio/penstock/connect-api"
	"github.com/penstockio/penstock/connect-api/tablestream"
	"github.com/penstockio/penstock/internal/access"
	"github.com/penstockio/penstock/internal/errs"
	"github.com/penstockio/penstock/internal/pipeline/control"
	"github.com/penstockio/penstock/internal/pipeline/features"
	"github.com/penstockio/penstock/internal/pipeline/pipelinefile"
	"github.com/penstockio/penstock/internal/pipeline/requests/tags"
	"github.com/penstockio/penstock/rest/api"
	"github.com/penstockio/penstock/worker/topics"
)

const (
	defaultWithin    = "10m"
	defaultTagKeep   = "7d"
	tablesPerRequest = 500
)

var tagName = regexp.MustCompile(`^\w[\w.:+-]{0,127}$`)

// tagPlan is the plan of a job that sets or removes a tag. After an interruption, both remove it.
type tagPlan struct {
	Moment string `json:"moment,omitempty"` // empty if the job removes the tag
}

// TagPipeline starts a job that tags one moment of the source in all targets that have tags, or that removes a tag.
func (r *jobRunner) TagPipeline(ctx context.Context, name string, request api.TagRequest) (api.PipelineJob, error) {
	report := api.PipelineJob{Kind: api.JobTag, Tag: api.TagReport{Name: request.Tag}}
	p, err := r.findRunning(ctx, name, access.Alter)
	if err != nil {
		return report, err
	}
	keep, err := parseTime("keep", request.Keep, defaultTagKeep)
	if err != nil {
		return report, err
	}
	within, err := parseTime("within", request.Within, defaultWithin)
	if err != nil {
		return report, err
	}
	if err := r.checkTag(p, request); err != nil {
		return report, err
	}

	_, report.Tag.Untagged = r.taggedTargets(p)
	return r.startJob(ctx, p, report, func(j *job, ctx context.Context) error {
		if !request.Removes {
			return j.tag(ctx, keep, within)
		}
		return j.untag(ctx)
	})
}

func (r *jobRunner) checkTag(p topics.Pipeline, request api.TagRequest) error {
	const maxForeignName = 1000
	name := request.Tag
	isReserved := name == "main" || strings.HasPrefix(name, "penstock-")

	switch {
	case request.Removes && name != "" && len(name) <= maxForeignName:
		return r.requireFeature(p, features.Untag)
	case !tagName.MatchString(name) || isReserved:
		return errs.Errorf(errs.Invalid, "The tag %.150q is not valid. Use up to 128 letters, digits and the signs _ . : + -, "+
			"as in 2027-01-31. The names main and penstock-* are reserved", name)
	}
	return r.requireFeature(p, features.Tag)
}

// taggedTargets returns the targets that have tags, and the others.
func (r *jobRunner) taggedTargets(p topics.Pipeline) (tagged, others []string) {
	for _, name := range pipelinefile.TargetNames(p.File) {
		if r.capabilitiesOfTarget(p, name).TagsVersions {
			tagged = append(tagged, name)
		} else {
			others = append(others, name)
		}
	}
	return tagged, others
}

// tag makes the tag. The id of the job is also that of the moment.
func (j *job) tag(ctx context.Context, keep, within time.Duration) error {
	waiting, cancel := context.WithTimeoutCause(ctx, within, errTimeIsUp)
	defer cancel()
	byTarget, err := j.commitMoment(waiting)
	if err != nil {
		if cause := context.Cause(waiting); cause != nil && !errors.Is(err, cause) {
			err = cause
		}
		return fmt.Errorf("no table has got the tag: %w", err)
	}

	if err := j.storePlan(ctx, tagPlan{Moment: j.ID}); err != nil {
		return err
	}
	counts, request := map[string]int{}, tags.Request{Tag: j.Tag.Name, Moment: j.ID, KeepMillis: keep.Milliseconds()}
	for target, tables := range byTarget {
		counts[target], request.Tables = len(tables), tables
		lacking, err := j.askAboutTag(ctx, target, tags.Set, request)
		if len(lacking) > 0 {
			err = fmt.Errorf("in target %s, these tables have not committed at the moment, as after a restart or a resync: %s",
				target, listOf(lacking))
		}
		if err != nil {
			return j.undoTag(ctx, err)
		}
	}

	j.Tag.Tables = counts
	return nil
}

// commitMoment has the tables commit at one moment, and returns them by their targets.
func (j *job) commitMoment(ctx context.Context) (map[string][]tags.Table, error) {
	// The first barrier also waits for earlier cascades and documents, so that the tag has all that penstock pipeline wait
	// would.
	targets, _ := j.runner.taggedTargets(j.pipeline)
	if err := j.awaitBarrier(ctx, control.Goal{Targets: targets}); err != nil {
		return nil, err
	}
	sent, err := askSource(ctx, j, tags.SendMoment, tags.Moment{ID: j.ID})
	if err != nil {
		return nil, fmt.Errorf("in the source: %w", err)
	}

	flow, _ := j.local.Observe()
	byTarget, inconsistent := map[string][]tags.Table{}, map[string][]string{}
	for _, target := range targets {
		if halted := keptBy(flow, target, sent.Halted); len(halted) > 0 {
			return nil, fmt.Errorf("table %s is loading or paused in the source", halted[0].Name)
		}

		byTarget[target] = keptBy(flow, target, sent.Tables)
		having, err := j.askAboutTag(ctx, target, tags.Find, tags.Request{Tag: j.Tag.Name, Tables: byTarget[target]})
		if err != nil {
			return nil, err
		}
		if len(having) > 0 {
			return nil, refusef("it exists already in target %s, on %s. Choose another name, or run %s",
				target, listOf(having), j.removalCommand())
		}

		for _, t := range byTarget[target] {
			if t.Inconsistency != "" && !slices.Contains(inconsistent[t.Inconsistency], t.Name.String()) {
				inconsistent[t.Inconsistency] = append(inconsistent[t.Inconsistency], t.Name.String())
			}
		}
	}

	for reason, names := range inconsistent {
		j.Tag.Inconsistent = append(j.Tag.Inconsistent, listOf(names)+": "+reason)
	}
	return byTarget, j.awaitBarrier(ctx, control.Goal{Targets: targets})
}

// keptBy returns those of some tables that a target keeps.
func keptBy(flow control.Flow, target string, tables []tags.Table) []tags.Table {
	return slices.DeleteFunc(slices.Clone(tables), func(t tags.Table) bool {
		return !keepsTable(flow, target, t.Topic, t.Name)
	})
}

func keepsTable(flow control.Flow, target, topic string, name tablestream.Name) bool {
	return slices.ContainsFunc(flow.Targets, func(side control.Side) bool {
		return side.Name == target && flow.Keeps(side, connectapi.TableStatus{Topic: topic, Table: name.String()})
	})
}

// askAboutTag makes a request for any number of tables, and adds its warning to the report.
func (j *job) askAboutTag(ctx context.Context, target string, m tags.Method, r tags.Request) (names []string, _ error) {
	for r.Tables = range slices.Chunk(r.Tables, tablesPerRequest) {
		result, err := askTarget(ctx, j, target, m, r)
		if err != nil {
			return nil, err
		}
		names = append(names, result.Names...)

		warning := "target " + target + ": " + result.Warning
		if result.Warning != "" && !slices.Contains(j.Tag.Warnings, warning) {
			j.Tag.Warnings = append(j.Tag.Warnings, warning)
		}
	}
	return names, nil
}

func (j *job) removalCommand() string {
	return fmt.Sprintf("penstock pipeline tag %s %s --remove", j.Pipeline, j.Tag.Name)
}

// untag removes a tag, and refuses if no table had it. A resumed job does not, since it may have removed the tag itself.
func (j *job) untag(ctx context.Context) error {
	if err := j.storePlan(ctx, tagPlan{}); err != nil {
		return err
	}
	if err := j.resumeTag(ctx); err != nil {
		return err
	}
	return checkRemoval(j.Tag.Tables)
}

// checkRemoval returns a refusal unless some target had tables with the tag.
func checkRemoval(tablesByTarget map[string]int) error {
	for _, count := range tablesByTarget {
		if count > 0 {
			return nil
		}
	}
	return refusef("no table has this tag. Check its name; it may also have expired or been removed")
}

func (j *job) resumeTag(ctx context.Context) (err error) {
	var plan tagPlan
	if err := json.Unmarshal(j.Plan, &plan); err != nil {
		return fmt.Errorf("reading the plan of the job: %w", err)
	}
	if plan.Moment != "" {
		return j.undoTag(ctx, errors.New("its job was interrupted"))
	}

	j.Tag.Tables, err = j.removeTag(ctx, tags.Request{Tag: j.Tag.Name})
	return err
}

// undoTag removes a tag that not all tables may have, and returns the error for the user.
func (j *job) undoTag(ctx context.Context, cause error) error {
	if _, err := j.removeTag(ctx, tags.Request{Tag: j.Tag.Name, Moment: j.ID}); err != nil {
		return fmt.Errorf("the tag is incomplete: %w. Removing it has failed too: %w. Run %s", cause, err, j.removalCommand())
	}
	return fmt.Errorf("the tag was incomplete, and is removed: %w. Run the command again", cause)
}

// removeTag removes a tag from all tables, and returns how many had it in each target.
func (j *job) removeTag(ctx context.Context, request tags.Request) (map[string]int, error) {
	flow, err := j.awaitListing(ctx)
	if err != nil {
		return nil, err
	}
	for topic, table := range flow.AllTables() {
		request.Tables = append(request.Tables, tags.Table{Topic: topic, Name: flow.NameOf(table)})
	}

	var problems []error
	counts := map[string]int{}
	targets, _ := j.runner.taggedTargets(j.pipeline)
	for _, target := range targets {
		removed, err := j.askAboutTag(ctx, target, tags.Remove, request)
		counts[target], problems = len(removed), append(problems, err)
	}
	return counts, errors.Join(problems...)
}
