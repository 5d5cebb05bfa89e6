package service

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"reflect"
	"regexp"
	"slices"
	"strings"
	"sync"
	"time"

	connectapi "github.com/penstockio/penstock/connect-api"
	"github.com/penstockio/penstock/internal/access"
	"github.com/penstockio/penstock/internal/errs"
	"github.com/penstockio/penstock/internal/pipeline/control"
	"github.com/penstockio/penstock/internal/pipeline/features"
	"github.com/penstockio/penstock/internal/pipeline/pipelinefile"
	"github.com/penstockio/penstock/internal/pipeline/requests/plans"
	"github.com/penstockio/penstock/internal/pipeline/spec/streamspec"
	"github.com/penstockio/penstock/internal/pipeline/streamformat"
	"github.com/penstockio/penstock/internal/wait"
	"github.com/penstockio/penstock/rest/api"
	"github.com/penstockio/penstock/runtime"
	"github.com/penstockio/penstock/runtime/plugins"
	"github.com/penstockio/penstock/worker/topics"
)

// editor carries out what users ask of pipelines, on the leader. A user needs for a pipeline the ACLs that the same would
// need for each of its connectors.
type editor struct {
	*environment
	flows *flowSet

	changing wait.Mutexes // by pipeline; held while its record or its connectors are changed
}

// ownWork marks the context in which the worker changes the connectors of a pipeline itself.
type ownWork struct{}

// RefuseIfInPipeline returns an error if a user wants to change a connector of a pipeline, which would be undone.
func RefuseIfInPipeline(ctx context.Context, configs *topics.Config, connector string) error {
	if name := configs.PipelineOf(connector); name != "" && ctx.Value(ownWork{}) == nil {
		return errs.Errorf(errs.Invalid, "Connector %s belongs to pipeline %s. Change, pause or delete that instead, "+
			"with penstock pipeline or /pipelines/%s", connector, name, name)
	}
	return nil
}

func sourceOf(name string) string { return pipelinefile.ConnectorName(name, pipelinefile.SourceName) }

func connectorsOf(p topics.Pipeline) []string { return slices.Sorted(maps.Keys(p.Connectors)) }

func pipelineNotFound(name string) error {
	return errs.Errorf(errs.NotFound, "Pipeline %.100s not found", name)
}

// lock waits until nothing else changes a pipeline, and until this worker, which must lead, knows all that was written.
func (e *editor) lock(ctx context.Context, name string) (unlock func(), err error) {
	if err := e.changing.Lock(ctx, name); err != nil {
		return nil, err
	}
	if err := e.herder.WriteAsLeader(ctx, func(context.Context, *topics.ConfigWriter) error { return nil }); err != nil {
		e.changing.Unlock(name)
		return nil, err
	}
	return func() { e.changing.Unlock(name) }, nil
}

// find returns a pipeline on all of whose connectors the caller may do an operation. One that the caller may not see does not
// exist.
func (e *editor) find(ctx context.Context, name string, op access.Operation) (topics.Pipeline, error) {
	p, exists := e.configs.Pipeline(name)
	if !exists || !e.maySee(ctx, p) {
		return p, pipelineNotFound(name)
	}
	if p.Problem != nil {
		return p, errs.Errorf(errs.Failed, "%v", p.Problem)
	}
	return p, e.require(ctx, op, access.Connector, connectorsOf(p)...)
}

func (e *editor) maySee(ctx context.Context, p topics.Pipeline) bool {
	caller := e.herder.LimitedCaller(ctx)
	isHidden := func(connector string) bool { return !caller.IsAllowed(access.Describe, access.Connector, connector) }
	return caller == nil || !slices.ContainsFunc(append(connectorsOf(p), sourceOf(p.File.Name)), isHidden)
}

func (e *editor) require(ctx context.Context, op access.Operation, t access.ResourceType, names ...string) error {
	if caller := e.herder.LimitedCaller(ctx); caller != nil {
		for _, name := range names {
			if err := caller.Require(op, t, name); err != nil {
				return err
			}
		}
	}
	return nil
}

// store writes a pipeline in the place of the one that the caller has read under its lock. Another leader may have changed
// that since.
func (e *editor) store(ctx context.Context, before, after topics.Pipeline) error {
	return e.herder.WriteAsLeader(ctx, func(ctx context.Context, w *topics.ConfigWriter) error {
		if now, _ := e.configs.Pipeline(after.File.Name); !reflect.DeepEqual(now, before) {
			return errs.Errorf(errs.Rebalancing, "pipeline %s was changed meanwhile", after.File.Name)
		}
		if err := e.checkNamesAreFree(after); err != nil {
			return err
		}
		defer e.flows.wake.Set()
		return w.PutPipeline(ctx, after)
	})
}

// checkNamesAreFree returns an error if a connector that belongs to no pipeline has a name that a pipeline needs.
func (e *editor) checkNamesAreFree(p topics.Pipeline) error {
	if _, exists := e.configs.Get(p.File.Name); exists && p.IsConnector() && !e.IsConnectorPipeline(p.File.Name) {
		return connectorExists(p.File.Name)
	}
	for _, name := range connectorsOf(p) {
		if _, exists := e.configs.Get(name); exists && e.configs.PipelineOf(name) == "" {
			return errs.Errorf(errs.AlreadyExists, "Connector %s already exists, and the pipeline needs that name: "+
				"delete it, or name the pipeline or its target otherwise", name)
		}
	}
	return nil
}

// Pipeline returns the file of a pipeline, without its secrets.
func (e *editor) Pipeline(ctx context.Context, name string) (api.Pipeline, error) {
	p, err := e.find(ctx, name, access.Describe)
	return p.File, err
}

// CreatePipeline is like ApplyPipeline, but refuses a name that is taken.
func (e *editor) CreatePipeline(ctx context.Context, file api.Pipeline) (api.PipelineResult, error) {
	return e.apply(ctx, file, errs.Errorf(errs.AlreadyExists, "Pipeline %.100s already exists", file.Name))
}

// ApplyPipeline creates or changes a pipeline. It validates the connectors that are new or have changed, and stores all or nothing.
func (e *editor) ApplyPipeline(ctx context.Context, file api.Pipeline) (api.PipelineResult, error) {
	return e.apply(ctx, file, nil)
}

// apply returns ifExists if the pipeline exists, unless that is nil.
func (e *editor) apply(ctx context.Context, file api.Pipeline, ifExists error) (api.PipelineResult, error) {
	result := api.PipelineResult{Name: file.Name}
	if err := features.CheckFile(file); err != nil {
		return result, invalid(err)
	}
	unlock, err := e.lock(ctx, file.Name)
	if err != nil {
		return result, err
	}
	defer unlock()

	before, exists := e.configs.Pipeline(file.Name)
	if exists && ifExists != nil {
		return result, ifExists
	}
	return e.replace(ctx, before, pipelineEdit{file: file})
}

// pipelineEdit is what a user wants a pipeline to be.
type pipelineEdit struct {
	file api.Pipeline // it has passed features.CheckFile

	// These are set by a request for a connector.
	settings   map[string]string // that stand for the file
	isPartial  bool              // most of the settings are the stored ones
	firstState api.State         // of a new pipeline; empty: it runs
}

var errWayBack = errs.Errorf(errs.Invalid, "way_back: only penstock cutover --reverse can start such a pipeline. Use its data "+
	"directory, or remove the key and adopt the old tables, which loads them again")

// replace carries out an edit. The caller has locked the pipeline, and before is the zero value if that is new.
func (e *editor) replace(ctx context.Context, before topics.Pipeline, next pipelineEdit) (api.PipelineResult, error) {
	file, exists := next.file, before.File.Name != ""
	result := api.PipelineResult{Name: file.Name}
	if !exists && file.IsWayBack {
		return result, errWayBack
	}
	if err := e.checkChange(ctx, before, file); err != nil {
		return result, err
	}
	after, err := e.compile(ctx, before, file)
	if err != nil {
		return result, err
	}
	if result.Warnings, err = e.validate(ctx, before, after); err != nil {
		return result, err
	}
	if after, err = e.withRenames(ctx, before, after, file); err != nil {
		return result, err
	}

	isSame := reflect.DeepEqual(before.Connectors, after.Connectors) && pipelinefile.Equal(before.File, after.File)
	if !isSame || next.settings != nil {
		after = e.withSettings(before, after, next)
	}
	after.AwaitsFile = before.AwaitsFile && next.isPartial

	switch {
	case !exists:
		result.Result = "created"
		after.IsStopped = next.firstState == api.Stopped
		after.IsPaused = next.firstState == api.Paused || after.IsStopped
	case isSame:
		result.Result = "unchanged"
		isSameText := maps.Equal(before.Settings, after.Settings) && maps.Equal(before.PlainSettings, after.PlainSettings)
		if isSameText && before.AwaitsFile == after.AwaitsFile {
			return result, nil
		}
		return result, e.store(ctx, before, after)
	default:
		result.Result = "updated"
	}

	warnings, err := e.checkMappings(ctx, before, after)
	if result.Warnings = append(result.Warnings, warnings...); err != nil {
		return result, err
	}
	warnings, err = e.prepareObjects(ctx, after)
	if result.Warnings = append(result.Warnings, warnings...); err != nil {
		return result, err
	}

	if exists {
		err = e.skipEarlierRecords(ctx, before, after)
	} else {
		err = e.sendFirstBarrier(ctx, after)
	}
	if err != nil {
		return result, err
	}
	if err := e.store(ctx, before, after); err != nil {
		return result, err
	}
	e.log.Info("pipeline "+result.Result, "pipeline", file.Name)
	return result, nil
}

// withRenames compiles a file again if it hides anything new, and the source has renamed tables or columns. The sinks then also hide
// the former names, which waiting changes may have.
func (e *editor) withRenames(ctx context.Context, before, after topics.Pipeline, file api.Pipeline) (topics.Pipeline, error) {
	if before.ID == "" || pipelinefile.KindOf(file).ReadsTopics() || !control.HasOlderRules(before.File, file, nil) {
		return after, nil
	}

	stored, err := e.readAllStored(ctx, before)
	hasSent := func(server string) bool { return len(stored[server].Records) > 0 }
	if err != nil || !slices.ContainsFunc(pipelinefile.Servers(file), hasSent) {
		return after, err
	}

	sources := e.planSources(ctx, after, stored)
	for server, err := range sources.failures {
		if err != nil && hasSent(server) {
			return after, errs.Errorf(errs.Invalid, "%s can't say which of its columns were renamed, so changes that wait for a "+
				"target might keep values that the file now hides. Fix this cause, and apply the file again: %v",
				pipelinefile.SourcePart(server), err)
		}
	}

	if len(sources.renames) == 0 {
		return after, nil
	}
	return e.compile(ctx, before, file, sources.renames...)
}

// sendFirstBarrier creates the signal topic of a new pipeline. A source that misses it looks for it again only after a while.
func (e *editor) sendFirstBarrier(ctx context.Context, p topics.Pipeline) error {
	_, first := control.Request(control.State{}, control.Flow{}, time.Now())
	return e.flows.signal(ctx, p, first)
}

// skipEarlierRecords lets the targets that are added to a pipeline begin at the ends of its topics, so that they ask for loads.
// The earlier records may have columns that the present rules hide.
func (e *editor) skipEarlierRecords(ctx context.Context, before, after topics.Pipeline) error {
	added := slices.DeleteFunc(connectorsOf(after), func(name string) bool {
		_, exists := e.configs.Get(name)
		return exists || !runtime.IsReplica(after.Connectors[name]) || slices.Contains(sourcesOf(after), name)
	})
	if len(added) == 0 {
		return nil
	}

	own, err := e.topicsOf(ctx, before)
	tables := regexp.MustCompile("^" + streamformat.TopicPatternWithCommits(control.Prefix(before.File.Name, before.ID)))
	if pipelinefile.HasServers(before.File) {
		tables = regexp.MustCompile("^" + streamformat.TopicPatternOfServers(control.Prefix(before.File.Name, before.ID)))
	}
	if own = slices.DeleteFunc(own, func(topic string) bool { return !tables.MatchString(topic) }); err != nil || len(own) == 0 {
		return err
	}
	ends, err := e.admin.ListEndOffsets(ctx, own...)
	if err = errors.Join(err, ends.Error()); err != nil {
		return fmt.Errorf("finding where a new target begins to read: %w", err)
	}

	for _, name := range added {
		if err := e.admin.CommitAllOffsets(ctx, groupOf(name), ends.Offsets()); err != nil {
			return fmt.Errorf("storing where connector %s begins to read: %w", name, err)
		}
	}
	return nil
}

// checkChange returns an error unless the caller may replace a pipeline, which is the zero value if it is new, by a file.
func (e *editor) checkChange(ctx context.Context, before topics.Pipeline, file api.Pipeline) error {
	problems := []error{e.require(ctx, access.AlterConfigs, access.Connector, connectorsOf(before)...)}
	for _, name := range pipelinefile.PartNames(file) {
		if connector := pipelinefile.ConnectorName(file.Name, name); before.Connectors[connector] == nil {
			problems = append(problems, e.require(ctx, access.Create, access.Connector, connector))
		}
	}
	for server := range before.File.Sources {
		if _, stays := file.Sources[server]; !stays {
			problems = append(problems, e.require(ctx, access.Delete, access.Connector, sourceOn(file.Name, server)))
		}
	}
	for name := range before.File.Targets {
		if _, stays := file.Targets[name]; !stays {
			problems = append(problems, e.require(ctx, access.Delete, access.Connector, pipelinefile.ConnectorName(file.Name, name)))
		}
	}
	if err := errors.Join(problems...); err != nil {
		return err
	}

	switch err := control.CheckChange(before.File, file); {
	case before.Problem != nil:
		return errs.Errorf(errs.Failed, "%v", before.Problem)
	case before.Cutover != nil:
		return errCutOver(file.Name)
	case before.IsDeleting:
		return errs.Errorf(errs.AlreadyExists, "Pipeline %s is being deleted: try again when it is gone", file.Name)
	case err != nil:
		return errs.Errorf(errs.Invalid, "%v", err)
	}
	return nil
}

// compile returns the record of a file, with the configurations in the form in which the caller may store them.
func (e *editor) compile(
	ctx context.Context, before topics.Pipeline, file api.Pipeline, renames ...plans.Renames,
) (topics.Pipeline, error) {
	// Right after the start, the plugins are still being described. The limit is above the time that one has for its handshake,
	// and below that of a forwarded request.
	const pluginPatience = 50 * time.Second
	waitCtx, cancel := context.WithTimeout(ctx, pluginPatience)
	defer cancel()
	e.runtime.Plugins().AwaitURLs(waitCtx, control.URLKinds(file))

	file = pipelinefile.WithImpliedTLS(file)
	in, err := e.inputFor(before, pipelinefile.WithoutVerifyParameter(file), renames)
	if err != nil {
		return before, err
	}
	in.Unavailable = e.runtime.Plugins().Unavailable()
	configs, err := control.Compile(in)
	if err != nil {
		return before, invalid(err)
	}

	after := before
	after.ID, after.Predecessors, after.Connectors = in.ID, in.Predecessors, map[string]map[string]string{}
	named := []string{pipelinefile.SourceConnectorName} // the parts whose classes the file names
	for target := range file.Targets {
		named = append(named, pipelinefile.FollowerName(target))
	}
	for _, part := range named {
		if config := configs[part]; config != nil {
			_, _ = e.runtime.Plugins().Find(waitCtx, plugins.SelectorOf(config)) // the validation says if it is missing
		}
	}
	after.File = e.masked(file, func(part string) map[string]string { return configs[part] })
	for _, name := range slices.Sorted(maps.Keys(configs)) {
		connector := configs[name]["name"]
		stored := before.Connectors[connector]
		_, isServer := pipelinefile.ServerOf(file, name)
		if stored != nil && isServer && stored["connector.class"] != configs[name]["connector.class"] {
			return before, errs.Errorf(errs.Invalid,
				"%s.url: a pipeline can't move to another kind of database: create a new one", name)
		}
		if e.herder.LimitedCaller(ctx) == nil && runtime.HasLostOwner(e.secrets.Access, stored) { // a super user takes the pipeline over
			configs[name][runtime.OwnerKey] = ""
		}
		if after.Connectors[connector], err = e.herder.ConfigToStore(ctx, configs[name], stored); err != nil {
			return before, err
		}
	}

	if err := e.addModels(ctx, before, after); err != nil {
		return before, err
	}
	if err := e.checkRemoteState(after); err != nil {
		return before, err
	}

	after.Connectors, after.Removed = e.withLoads(after), control.FindRemoved(before.Removed, before.File, after.File)
	after.Retired = slices.DeleteFunc(slices.Concat(before.Retired, connectorsOf(before)), func(connector string) bool {
		return after.Connectors[connector] != nil
	})
	if caller := e.herder.LimitedCaller(ctx); caller != nil {
		return after, e.herder.CheckUserLimits(caller.User, slices.Collect(maps.Values(after.Connectors))...)
	}
	return after, nil
}

// masked returns a file without its secrets, which include the passwords of the plugins that its parts compile to.
func (e *editor) masked(file api.Pipeline, configOf func(part string) map[string]string) api.Pipeline {
	return pipelinefile.Masked(file, func(part string) *connectapi.ConfigDef {
		if follower := configOf(pipelinefile.FollowerName(part)); follower != nil {
			return e.runtime.KeysOf(follower)
		}
		return e.runtime.KeysOf(configOf(part))
	})
}

// inputFor returns what a file is compiled with. The id, the secret and the approvals are those of the stored pipeline, if there is one.
func (e *editor) inputFor(before topics.Pipeline, file api.Pipeline, renames []plans.Renames) (control.Input, error) {
	in := control.Input{ID: before.ID, Approved: map[string]string{}, Classes: e.runtime.Plugins().All()}
	in.Pipeline = features.Resolve(file, in.Classes)
	in.Site = control.SiteOf(e.clusterID, e.group)
	in.Namespace = control.NamespaceOf(file, before.Connectors)
	in.Claims = control.Claims(before.File, file, before.Connectors, time.Now())
	if before.ID == "" {
		predecessors, secret, err := e.inherit(file)
		in.ID, in.Predecessors, in.Secret = control.NewID(), predecessors, cmp.Or(secret, e.newSecretFor(file))
		return in, err
	}
	in.Predecessors = before.Predecessors

	in.StoredFile, in.Stored, in.Skipped = before.File, before.Connectors, map[string]string{}
	for name := range file.Targets {
		config := before.Connectors[pipelinefile.ConnectorName(file.Name, name)]
		in.Approved[name] = control.Approvals(before.File, file, config[control.ApprovedKey], time.Now())
		in.Skipped[name] = config[streamspec.SkippedKey]
	}
	source := sourcesOf(before)[0]
	in.HasOlderRules = control.HasOlderRules(before.File, file, before.Connectors[source])
	in.FormerNames = control.FindFormerNames(before.File, file, before.Connectors, renames...)
	sealed := map[string]string{streamspec.SecretKey: before.Connectors[source][streamspec.SecretKey]}
	plain, err := e.secrets.Keyring.Unseal(source, sealed)
	if err != nil {
		return in, errs.Errorf(errs.Failed, "opening the secret of pipeline %s: %v", file.Name, err)
	}
	in.Secret = cmp.Or(plain[streamspec.SecretKey], e.newSecretFor(file))
	return in, nil
}

// validate returns an error if a plugin refuses its configuration. That begins with the source's problems.
func (e *editor) validate(ctx context.Context, before, after topics.Pipeline) (warnings []string, err error) {
	problems, found, err := e.examine(ctx, before, after)
	if err != nil {
		return nil, err
	}

	var lines []string
	for i, problem := range problems {
		if i == 0 || problem.Subject != problems[i-1].Subject {
			subject, url := "the source", pipelinefile.SourceAddress(after.File)
			if target, isTarget := after.File.Targets[problem.Subject]; isTarget {
				subject, url = "target "+problem.Subject, pipelinefile.AddressOf(target)
			} else if server, _ := pipelinefile.ServerOf(after.File, problem.Subject); server != "" {
				subject, url = "server "+server, after.File.Sources[server].URL
			}
			lines = append(lines, fmt.Sprintf("%s can't be used (%s):", subject, url))
		}
		lines = append(lines, problem.Message)
	}
	if len(lines) > 0 {
		return nil, errs.Errorf(errs.Invalid, "%s", strings.Join(lines, "\n"))
	}

	warnings = e.resolve(after.File).Warnings().Texts()
	found = slices.Concat(found, e.warnOfRemovals(before, after), control.RenameWarnings(before.File, after.File))
	return append(warnings, describeMessages(after.File, found)...), e.checkDatabases(ctx, before, after)
}

// maxProcesses is how many plugins are asked about one pipeline at once.
const maxProcesses = 4

// examine has the plugins check the configurations that have changed, all at once. The messages of the source come first.
func (e *editor) examine(ctx context.Context, before, after topics.Pipeline) (problems, warnings []api.PlanMessage, err error) {
	names := pipelinefile.PartNames(after.File)
	results, failures := make([]*runtime.Validation, len(names)), make([]error, len(names))

	var validating sync.WaitGroup
	places := make(chan struct{}, maxProcesses)
	for i, name := range names {
		connector := pipelinefile.ConnectorName(after.File.Name, name)
		config, stored := after.Connectors[connector], before.Connectors[connector]
		if control.NeedsValidation(stored, config) {
			places <- struct{}{}
			validating.Go(func() {
				defer func() { <-places }()
				if results[i], failures[i] = e.herder.Examine(ctx, config, stored); failures[i] == nil {
					failures[i] = e.herder.CheckSealed(config)
				}
			})
		}
	}
	validating.Wait()
	if err := errors.Join(failures...); err != nil {
		return nil, nil, err
	}

	for i, result := range results {
		if result == nil {
			continue
		}
		subject, _, isFollower := strings.Cut(names[i], ".")
		if pipelinefile.HasServers(after.File) {
			subject, isFollower = names[i], false
		}
		if isFollower && result.Class != nil && result.Class.Sink == (names[i] == pipelinefile.SourceConnectorName) {
			message := "connector.class must name a sink, and not a source"
			if result.Class.Sink {
				message = "connector.class must name a source, and not a sink"
			}
			problems = append(problems, api.PlanMessage{Subject: subject, Message: message})
			continue
		}
		hints := control.HintsFor(after, subject, e.runtime.Plugins().All())
		add := func(messages []api.PlanMessage, texts []string) []api.PlanMessage {
			for _, text := range texts { // a plugin may attach the same text to several settings
				if m := (api.PlanMessage{Subject: subject, Message: hints.AddTo(text)}); !slices.Contains(messages, m) {
					messages = append(messages, m)
				}
			}
			return messages
		}
		problems, warnings = add(problems, result.Errors()), add(warnings, result.Warnings())
	}
	return problems, warnings, nil
}
