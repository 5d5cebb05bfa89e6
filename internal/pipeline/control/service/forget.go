package service

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	connectapi "github.com/penstockio/penstock/connect-api"
	"github.com/penstockio/penstock/internal/access"
	"github.com/penstockio/penstock/internal/errs"
	"github.com/penstockio/penstock/internal/pipeline/control"
	"github.com/penstockio/penstock/internal/pipeline/features"
	"github.com/penstockio/penstock/internal/pipeline/pipelinefile"
	"github.com/penstockio/penstock/internal/pipeline/requests/erasures"
	"github.com/penstockio/penstock/internal/pipeline/requests/tags"
	"github.com/penstockio/penstock/internal/pipeline/spec/streamspec"
	"github.com/penstockio/penstock/internal/wait"
	"github.com/penstockio/penstock/rest/api"
)

// forgetPlan is the plan of a job that forgets keys. It has them as the targets do, so a key that a rule hides is not
// stored.
type forgetPlan struct {
	Places       []erasures.Place `json:"places"`
	WithinMillis int64            `json:"within_ms"`
	RemovesTags  bool             `json:"remove_tags,omitempty"`

	AcceptsUnsearched bool `json:"accept_unsearched,omitempty"`

	// numbers has those of the user's keys that each topic may have. It is not stored, since a resumed job would miss the
	// keys that it has removed itself.
	numbers map[string][]int
}

// ForgetKeys starts a job that removes the past of some keys from all targets, or that only reports what it would remove.
func (r *jobRunner) ForgetKeys(ctx context.Context, name string, request api.ForgetRequest) (api.PipelineJob, error) {
	report := api.PipelineJob{Kind: api.JobForget}
	p, err := r.findRunning(ctx, name, access.Delete)
	if err != nil {
		return report, err
	}

	if err := r.requireFeature(p, features.Forget); err != nil {
		return report, err
	}

	within, err := parseTime("within", request.Within, defaultWithin)
	switch {
	case err != nil:
		return report, err
	case len(request.Keys) == 0 || len(request.Keys) > api.MaxForgottenKeys:
		return report, errs.Errorf(errs.Invalid, "Give from 1 to %d keys at a time", api.MaxForgottenKeys)
	}
	return r.startJob(ctx, p, report, func(j *job, ctx context.Context) error { return j.forget(ctx, request, within) })
}

func (j *job) forget(ctx context.Context, request api.ForgetRequest, within time.Duration) error {
	asking, cancel := context.WithTimeout(ctx, within)
	defer cancel()
	plan, err := j.locate(asking, request)
	if err != nil {
		return refusedError{err}
	}

	plan.WithinMillis, plan.RemovesTags = within.Milliseconds(), request.RemovesTags
	plan.AcceptsUnsearched = request.AcceptsUnsearched || !request.IsConfirmed // a preview claims no success
	if !request.IsConfirmed {
		return j.report(ctx, plan, j.survey(ctx, plan))
	}
	if err := j.storePlan(ctx, plan); err != nil {
		return err
	}
	return j.removeKeys(ctx, plan)
}

// locate asks the server of each key where the targets may have it.
func (j *job) locate(ctx context.Context, request api.ForgetRequest) (forgetPlan, error) {
	plan, servers := forgetPlan{numbers: map[string][]int{}}, pipelinefile.Servers(j.pipeline.File)
	keys, numbers := map[string][]map[string]string{}, map[string][]int{} // by server
	for i, key := range request.Keys {
		at := slices.IndexFunc(servers, func(server string) bool {
			return server == "" || strings.HasPrefix(key[streamspec.ShardColumn], streamspec.ShardPrefix(server))
		})
		if at < 0 {
			return plan, fmt.Errorf("key number %d needs a _shard that begins with one of the pipeline's servers. "+
				"Give it as the targets have it", i+1)
		}
		keys[servers[at]], numbers[servers[at]] = append(keys[servers[at]], key), append(numbers[servers[at]], i+1)
	}

	for _, server := range slices.Sorted(maps.Keys(keys)) {
		located, err := j.locateOn(ctx, server, erasures.Keys{Table: request.Table, Keys: keys[server]})
		if errors.Is(err, erasures.ErrRefused) {
			return plan, err
		} else if err != nil {
			return plan, fmt.Errorf("the source can't be asked whether it still has the keys: %w", err)
		}
		for _, place := range located.Places {
			plan.Places, plan.numbers[place.Topic] = append(plan.Places, place), numbers[server]
		}
	}
	return plan, nil
}

func (j *job) locateOn(ctx context.Context, server string, keys erasures.Keys) (erasures.Places, error) {
	if server == "" {
		return askSource(ctx, j, erasures.Locate, keys)
	}

	flows := j.local.pipelines.flows
	for flows.observe(j.local.members.on(server)).Source.Tables == nil { // its task may still be starting
		if !wait.Sleep(ctx, 100*time.Millisecond) {
			return erasures.Places{}, fmt.Errorf("server %s has not listed its tables", server)
		}
	}
	located, err := erasures.Locate.Call(ctx, sourceTask{j.runner.loads, j.pipeline, server}, keys)
	if err != nil {
		err = fmt.Errorf("among the keys of server %s: %w", server, err)
	}
	return located, err
}

// placeInTarget is what a job forgets at a time.
type placeInTarget struct {
	erasures.Place
	target   string
	numbers  []int // see forgetPlan
	findings []erasures.Finding
	err      error // why the job has given it up
}

// resumeForget carries out the stored plan from its start.
func (j *job) resumeForget(ctx context.Context) error {
	var plan forgetPlan
	if err := json.Unmarshal(j.Plan, &plan); err != nil {
		return fmt.Errorf("reading the plan of the job: %w", err)
	}
	return j.removeKeys(ctx, plan)
}

// removeKeys carries out a plan. A target that fails does not keep the others from forgetting.
func (j *job) removeKeys(ctx context.Context, plan forgetPlan) error {
	places := j.survey(ctx, plan)
	if names := tagsIn(places); len(names) > 0 && !plan.RemovesTags {
		return refusef("these tags have the rows: %s. To remove them from all tables, add --remove-tags", listOf(names))
	}
	j.removeTagsOf(ctx, places)

	for _, p := range places {
		if p.err == nil {
			p.err = j.forgetIn(ctx, p)
		}
	}
	return j.report(ctx, plan, places)
}

// whyOutOfReach returns why a target keeps what it has got, or "".
func (j *job) whyOutOfReach(target string) string {
	switch {
	case pipelinefile.GetsEvents(j.pipeline.File.Targets[target]):
		return "its topics and the consumers of its events"
	case j.runner.capabilitiesOfTarget(j.pipeline, target).AppendsOnly == connectapi.Always:
		return "its files are never rewritten"
	}
	return ""
}

// survey waits for the changes that are on their way to each target, and then finds the rows there. The source had
// deleted the rows before, and a target never takes a change again after it has committed a later barrier.
func (j *job) survey(ctx context.Context, plan forgetPlan) (places []*placeInTarget) {
	flow, _ := j.local.Observe()
	for _, target := range pipelinefile.TargetNames(j.pipeline.File) {
		if j.whyOutOfReach(target) != "" {
			continue
		}

		goal := control.Goal{Targets: []string{target}, AwaitsLoads: true}
		for _, place := range plan.Places {
			goal.Topics = append(goal.Topics, place.Topic)
		}
		waiting, cancel := context.WithTimeoutCause(ctx, time.Duration(plan.WithinMillis)*time.Millisecond, errTimeIsUp)
		err := j.awaitBarrier(waiting, goal)
		cancel()

		// A target that no longer takes a table may still have it.
		for _, place := range plan.Places {
			place.KeyCount = len(plan.numbers[place.Topic])
			p := &placeInTarget{Place: place, target: target, numbers: plan.numbers[place.Topic], err: err}
			if p.IsAbandoned = !keepsTable(flow, target, place.Topic, place.Name); err == nil {
				var found erasures.Findings
				found, p.err = askTarget(ctx, j, target, erasures.Survey, p.Place)
				p.findings = found.Tables
			}
			places = append(places, p)
		}
	}
	return places
}

func tagsIn(places []*placeInTarget) (names []string) {
	for _, p := range places {
		for _, f := range p.findings {
			names = slices.AppendSeq(names, maps.Keys(f.Tags))
		}
	}
	slices.Sort(names)
	return slices.Compact(names)
}

// removeTagsOf removes the tags that have the rows. A tag of a moment leaves all tables, since it is of no use on only
// some.
func (j *job) removeTagsOf(ctx context.Context, places []*placeInTarget) {
	isRemoved := map[string]bool{} // by moment and name
	for _, p := range places {
		own := []tags.Table{{Topic: p.Topic, Name: p.Name}}
		for _, f := range p.findings {
			for name, moment := range f.Tags {
				var err error
				if moment == "" {
					_, err = j.askAboutTag(ctx, p.target, tags.Remove, tags.Request{Tag: name, Tables: own})
				} else if !isRemoved[moment+name] {
					_, err = j.removeTag(ctx, tags.Request{Tag: name, Moment: moment})
				}
				isRemoved[moment+name], p.err = true, cmp.Or(p.err, err)
			}
		}
	}
}

// removeUntilClean removes the rows, and returns what the tables have of them afterwards. A compaction that was under way
// can still write a copy of a row, which it then fails to commit. So it tries again if something is left without a cause.
func (j *job) removeUntilClean(ctx context.Context, p *placeInTarget) (erasures.Findings, error) {
	const maxAttempts = 3
	for attempt := 1; ; attempt++ {
		if _, err := askTarget(ctx, j, p.target, erasures.Forget, p.Place); err != nil {
			return erasures.Findings{}, err
		}
		left, err := askTarget(ctx, j, p.target, erasures.Survey, p.Place)
		if err != nil || attempt == maxAttempts || !slices.ContainsFunc(left.Tables, p.hasUnexplainedTraces) {
			return left, err
		}

		if !wait.Sleep(ctx, time.Duration(attempt)*time.Second) {
			return left, ctx.Err()
		}
	}
}

// hasUnexplainedTraces reports whether a table has rows or files of the keys, and names no reason.
func (p *placeInTarget) hasUnexplainedTraces(f erasures.Finding) bool {
	// Without a key, any dead row counts as a trace, and a table that is written gets new ones all the time.
	hasFiles := f.Files > 0 && len(p.Keyless) == 0
	return f.Problem == "" && (f.Rows > 0 || hasFiles)
}

// forgetIn removes the rows, and notes what is left of them.
func (j *job) forgetIn(ctx context.Context, p *placeInTarget) error {
	if len(p.findings) == 0 {
		return nil
	}
	left, err := j.removeUntilClean(ctx, p)
	if err != nil {
		return err
	}

	for i, now := range left.Tables {
		if p.hasUnexplainedTraces(now) {
			now.Problem = fmt.Sprintf("%d rows and %d files are left. Run the command again", now.Rows, now.Files)
		}
		if at := slices.IndexFunc(p.findings, func(f erasures.Finding) bool { return f.Table == now.Table }); at >= 0 {
			left.Tables[i] = p.findings[at]
		}
		left.Tables[i].Problem = now.Problem
	}
	p.findings = left.Tables
	return nil
}

// report fills in the report, and returns an error if some of the rows may be left.
func (j *job) report(ctx context.Context, plan forgetPlan, places []*placeInTarget) error {
	stores, unlimited := j.ownStores(ctx, plan)
	j.Erasure = api.ErasureReport{
		Tags:       firstOf(tagsIn(places)),
		Unsearched: append(j.unsearched(places), unlimited...),
		OutOfReach: slices.Clone(outOfReach),
		OwnStores:  stores,
	}

	var result error
	for _, p := range places {
		if p.err != nil {
			p.findings = []erasures.Finding{{Table: p.Name.String(), Problem: p.err.Error()}}
		}
		if errors.Is(p.err, errTimeIsUp) {
			result = fmt.Errorf("%w for target %s. Run the command again when that has caught up", errTimeIsUp, p.target)
		}
		for _, f := range p.findings {
			j.Erasure.Tables = append(j.Erasure.Tables, erasedTable(p.target, f))
		}
	}

	missing := keysFoundNowhere(places)
	j.Erasure.MissingKeyCount, j.Erasure.MissingKeys = len(missing), missing[:min(len(missing), api.MaxMissingKeys)]

	if result == nil && slices.ContainsFunc(j.Erasure.Tables, hasProblem) {
		result = errors.New("some tables may keep values of the keys; the report says why")
	}
	if result == nil && len(j.Erasure.Unsearched) > 0 && !plan.AcceptsUnsearched {
		result = errors.New("the report names places that may have the rows, and were not searched. Remove the rows there " +
			"yourself, and add --accept-unsearched")
	}
	return result
}

// keysFoundNowhere returns the numbers of the keys that no table has. It returns none unless all tables could be searched.
func keysFoundNowhere(places []*placeInTarget) []int {
	isFound := map[int]bool{}
	for _, p := range places {
		for _, f := range p.findings {
			for i, number := range p.numbers {
				_, isUnseen := slices.BinarySearch(f.Unseen, i+1)
				isFound[number] = isFound[number] || !isUnseen
			}
		}
	}

	maps.DeleteFunc(isFound, func(_ int, is bool) bool { return is })
	return slices.Sorted(maps.Keys(isFound))
}

// unsearched returns the places that the pipeline knows, and from which a job removes nothing.
func (j *job) unsearched(searched []*placeInTarget) (places []string) {
	for _, target := range pipelinefile.TargetNames(j.pipeline.File) {
		if why := j.whyOutOfReach(target); why != "" {
			places = append(places, "target "+target+": "+why)
		}
	}
	if j.pipeline.File.Topics != "" {
		places = append(places, "the topics with Debezium's events, and their consumers")
	}
	for _, part := range j.pipeline.Removed {
		places = append(places, part+": no longer in the pipeline's file")
	}

	for _, p := range searched {
		for _, f := range p.findings {
			if f.SimilarRows > 0 {
				places = append(places, fmt.Sprintf("%s in %s: %d rows have one of the keys in another letter case or with other "+
					"trailing spaces. If the source ignores that difference, forget that spelling too", f.Table, p.target, f.SimilarRows))
			}
		}
	}
	return places
}

// outOfReach has the kinds of places that a pipeline can't know.
var outOfReach = []string{
	"rows under another key: an earlier key of the row, or the hash of a mask that was removed",
	"other tables with the rows, such as the copies that a migration or a rename before the last one has left",
	"backups, including those of Penstock, earlier versions in versioned buckets, and copies that others have made",
	"the free space, tombstones and logs of databases and search indexes, and the source's binlog or WAL",
}
