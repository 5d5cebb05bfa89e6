package cli

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"github.com/penstockio/penstock/cmd/penstock/internal/logins"
	"github.com/penstockio/penstock/internal/pipeline/features"
	"github.com/penstockio/penstock/internal/pipeline/pipelinefile"
	"github.com/penstockio/penstock/internal/wait"
	"github.com/penstockio/penstock/rest/api"
)

// cutoverGrace is how long sync keeps its server after a cutover, so that the command which has asked for that gets its report.
const cutoverGrace = 3 * time.Second

type syncOptions struct {
	file     string
	stored   string // the name of a pipeline in the data directory
	isOnce   bool
	isToShow bool
	adopts   bool
	targets  targetFlags
}

func (s *session) syncCommand() *cobra.Command {
	command := &cobra.Command{
		Use:   "sync {SOURCE TARGET... | -f FILE}",
		Short: "Keep the tables of targets equal to those of a database",
		Long: `Runs a server with one pipeline in the foreground. It checks the source, loads all tables, and follows
their changes. Run again with the same data directory, it resumes. A part of a URL may be ${env:VARIABLE} or
${file:PATH:KEY}.

With --once it opens no TCP port, and exits 0 when every target has all that was committed before it started. It exits 1 if a
table has failed or is paused, after it has finished the others, or if a server is unreachable for 60 s.`,
		Example: `  penstock sync 'mysql://cdc:${env:DB_PASSWORD}@db:3306/shop' iceberg:///var/lake --data-dir ./state
  penstock sync -f shop.yaml --data-dir ./state --once`,
	}

	var o syncOptions
	flags := command.Flags()
	flags.StringVarP(&o.file, "file", "f", "", "pipeline `file` in YAML or JSON, or - for stdin")
	flags.StringVar(&o.stored, "pipeline", "", "run the pipeline with this `name` as the data directory has it, in the place of URLs or a file")
	flags.BoolVar(&o.isOnce, "once", false, "end when the targets have caught up")
	flags.BoolVar(&o.isToShow, "print", false, "print the pipeline file, with references in place of passwords, and end")
	flags.BoolVar(&o.adopts, "adopt", false, "take over the targets' existing tables and replace their rows, as after a lost data directory")
	flags.String("data-dir", "", "`folder` for the pipeline's state (default: $"+dataDirVariable+" or ./"+defaultDataDir+")")
	o.targets.addTo(command)
	o.targets.selection.addTo(command)
	s.server.AddFlags(command, true)

	return s.local(command, func(ctx context.Context, args []string) error {
		file, err := s.fileOrName(ctx, o, args)
		if err != nil {
			return err
		}
		if o.adopts {
			file = withAdoption(file)
		}
		if o.isToShow {
			if err := o.targets.selection.checkQuery(file); err != nil {
				return err
			}
			return s.printPipelineFile(file)
		}

		server, err := s.server.Prepare(command, !o.isOnce)
		if err == nil {
			server.Expect(file)
			err = s.withServer(ctx, server, func(ctx context.Context) error { return s.sync(ctx, server, file, o) })
		}
		switch isInterrupted := errors.Is(err, context.Canceled) && ctx.Err() != nil; {
		case err == nil || isInterrupted && !o.isOnce:
			return nil
		case exitCodeOf(err) == exitUsage:
			return err
		case isInterrupted:
			return exitErrorf(exitFinding, "it was interrupted before the targets had caught up: run it again to resume")
		}
		return exitErrorf(exitFinding, "%w", err)
	})
}

// fileOrName returns the pipeline that sync is to run. With --pipeline, it has only a name.
func (s *session) fileOrName(ctx context.Context, o syncOptions, urls []string) (api.Pipeline, error) {
	if o.stored == "" {
		return s.pipelineToSync(ctx, o.file, urls, o.targets)
	}
	if len(urls) > 0 || o != (syncOptions{stored: o.stored, isOnce: o.isOnce}) {
		return api.Pipeline{}, usageErrorf("--pipeline runs a pipeline as it is stored: leave out the URLs, the file and the flags that change it")
	}
	return api.Pipeline{Name: o.stored}, nil
}

var notInName = regexp.MustCompile(`\$\{[^}]*\}|[^A-Za-z0-9_-]+`)

// nameFrom returns a name for a pipeline or a target that is like a text.
func nameFrom(text, fallback string) string {
	name := strings.Trim(notInName.ReplaceAllString(text, "_"), "_-")
	return cmp.Or(name[:min(len(name), pipelinefile.MaxNameBytes-2)], fallback)
}

// nameTargets names targets after the schemes of their URLs. One that a stored pipeline has keeps its name, since that marks the
// tables which it owns.
func nameTargets(urls []string, stored map[string]api.PipelineTarget) (map[string]api.PipelineTarget, error) {
	targets, unnamed := map[string]api.PipelineTarget{}, []string{}
	for i, text := range urls {
		if _, err := pipelinefile.ParseURL(text); err != nil {
			return nil, usageErrorf("the URL of target %d: %v", i+1, err)
		}
		if slices.Contains(urls[:i], text) {
			return nil, usageErrorf("target %d is given twice", i+1)
		}

		names := pipelinefile.TargetNames(api.Pipeline{Targets: stored})
		isSame := func(name string) bool {
			return pipelinefile.DifferOnlyInTLS(logins.WithoutReference(stored[name].URL), text) && targets[name].URL == ""
		}
		if at := slices.IndexFunc(names, isSame); at >= 0 {
			targets[names[at]] = api.PipelineTarget{URL: text}
		} else {
			unnamed = append(unnamed, text)
		}
	}

	for _, text := range unnamed {
		scheme, _, _ := strings.Cut(strings.ToLower(text), "://")
		scheme, _, _ = strings.Cut(scheme, "+")
		first := nameFrom(scheme, "target")

		name := first
		for n := 2; targets[name].URL != "" || name == pipelinefile.SourceName; n++ {
			name = first + strconv.Itoa(n)
		}
		targets[name] = api.PipelineTarget{URL: text}
	}
	return targets, nil
}

func (s *session) readPipeline(ctx context.Context, path string) (api.Pipeline, error) {
	return s.readPipelineWith(ctx, path, func(p api.Pipeline) (api.Pipeline, error) { return p, nil })
}

// readPipelineWith adjusts a file before it checks that, since its keys may depend on flags.
func (s *session) readPipelineWith(
	ctx context.Context, path string, adjust func(api.Pipeline) (api.Pipeline, error),
) (api.Pipeline, error) {
	if strings.Contains(path, "://") {
		return api.Pipeline{}, usageErrorf("-f takes a file, and no URL")
	}
	text, err := s.readFile(ctx, path)
	if err != nil {
		return api.Pipeline{}, usageErrorf("%v", err)
	}

	p, err := pipelinefile.Parse(text)
	if p.Copy != (api.PipelineCopy{}) {
		err = errors.New("copy: only penstock copy sets this key. Remove it")
	}
	if err == nil {
		p, err = adjust(p)
	}
	if err == nil {
		err = features.CheckFile(p)
	}
	if err != nil {
		return p, usageErrorf("%s: %v", path, err)
	}
	return p, nil
}

func (s *session) printPipelineFile(p api.Pipeline) error {
	p, variables := pipelinefile.WithVariables(p)
	if len(variables) > 0 {
		s.notef("The file has no passwords. To use it, set these variables: %s", strings.Join(variables, ", "))
	}
	if s.format == tableFormat {
		s.format = yamlFormat
	}
	return s.print(p, &table{rows: [][]string{{p.Name}}})
}

// sync applies a pipeline to the server of this process, and shows how it gets on.
func (s *session) sync(ctx context.Context, server PreparedServer, file api.Pipeline, o syncOptions) error {
	if err := features.ResolveFile(file).Require(features.Once); o.isOnce && err != nil {
		return usageErrorf("%v", err)
	}

	file, err := s.applyToSync(ctx, file, o, server.DataDir)
	if err != nil {
		return err
	}

	var status api.PipelineStatus
	if o.isOnce {
		if status, err = s.catchUp(ctx, file.Name); err == nil {
			err = s.expireIfDue(ctx, file)
		}
	} else {
		if server.RESTAddress != "" {
			s.notef("The console and the REST API are at %s.", server.RESTAddress)
		}
		status, err = s.follow(ctx, file.Name, func(now api.PipelineStatus) (bool, error) {
			return now.State == api.PipelineCutOver && len(now.Problems) == 0, nil
		})
		if status.State == api.PipelineCutOver && err == nil {
			s.notef("Pipeline %s was cut over.", file.Name)
			wait.Sleep(ctx, cutoverGrace)
			return nil
		}
		if exitCodeOf(err) == exitNotFound {
			s.notef("Pipeline %s was deleted.", file.Name)
			return nil
		}
	}

	if o.isOnce && err == nil && s.format == tableFormat {
		counts := cmp.Or(describeCounts(status), "there are no tables")
		err = s.printText(fmt.Sprintf("Pipeline %s has caught up: %s.\n", file.Name, counts))
	} else if o.isOnce && s.format != tableFormat && status.Name != "" {
		err = errors.Join(err, s.print(status, pipelinesTable(status)))
	}

	for _, r := range status.Resources {
		s.notef("The %s %s stays in the source, which keeps its changes for the next run. To drop it: "+
			"penstock pipeline delete %s --data-dir %s --yes", r.Kind, r.Name, file.Name, shellQuoted(server.DataDir))
	}
	return err
}

// applyToSync stores a pipeline, and returns it as it is stored.
func (s *session) applyToSync(ctx context.Context, file api.Pipeline, o syncOptions, dataDir string) (api.Pipeline, error) {
	if o.stored != "" {
		if err := s.requirePasswords(ctx); err != nil {
			return file, err
		}
		return s.worker.Pipeline(ctx, o.stored)
	}

	file, err := s.adjustToStored(ctx, file, origin{o.file == "", o.targets.selection}, dataDir)
	if err != nil {
		return file, err
	}
	if o.adopts { // the targets may have other names now
		file = withAdoption(file)
	}
	result, err := s.applyChecked(ctx, file, o.targets.selection)
	if err != nil {
		return file, err
	}
	s.noteOnce(result.Warnings)
	if o.adopts {
		if err := s.takeTablesBack(ctx, result); err != nil {
			return file, err
		}
	}
	return file, nil
}

// applyChecked applies a pipeline with the passwords of the databases' clients. It makes a plan, which takes time, only to check
// new patterns or after a refused login.
func (s *session) applyChecked(ctx context.Context, file api.Pipeline, chosen selection) (none api.PipelineResult, _ error) {
	if err := chosen.checkQuery(file); err != nil {
		return none, err
	}
	file = s.withPasswords(ctx, file)
	if _, err := s.restorePasswords(ctx); err != nil {
		return none, err
	}

	stored, _ := s.worker.Pipeline(ctx, file.Name) // it may be new
	if chosen.tables+chosen.excluded == "" || hasSameTables(file, stored) {
		result, err := s.worker.ApplyPipeline(ctx, file)
		if err == nil || len(loginsOf(file)) == 0 || !refusedPassword.MatchString(err.Error()) {
			return result, err
		}
	}

	plan, err := s.planWithLogins(ctx, &file)
	if err := cmp.Or(err, chosen.checkPatterns(plan)); err != nil {
		return none, err
	}
	if hasRefusedLogin(plan) {
		return none, errors.New(listProblems(describeProblems(plan, file)))
	}
	return s.worker.ApplyPipeline(ctx, file)
}

// origin says how the user has given a pipeline.
type origin struct {
	isURLs bool // false for a file
	chosen selection
}

// adjustToStored returns the file to apply, given what the data directory has.
func (s *session) adjustToStored(ctx context.Context, file api.Pipeline, from origin, dataDir string) (api.Pipeline, error) {
	all, err := s.worker.Pipelines(ctx)
	if err != nil || len(all) == 0 {
		return file, err
	}
	if back, isFound := s.findWayBack(ctx, file); isFound && from.isURLs {
		return back, nil
	}
	if !slices.ContainsFunc(all, func(p api.PipelineStatus) bool { return p.Name == file.Name }) {
		return file, fmt.Errorf("the data directory has the pipeline %s, and this one is %s. "+
			"Choose another --data-dir, or delete that with: penstock pipeline delete %[1]s --data-dir %[3]s",
			all[0].Name, file.Name, shellQuoted(dataDir))
	}
	if !from.isURLs {
		return file, nil
	}

	stored, err := s.worker.Pipeline(ctx, file.Name)
	if err != nil {
		return file, err
	}
	if err := checkNothingIsLost(stored); err != nil {
		return file, err
	}

	file = from.chosen.withStored(file, stored)

	var urls []string
	for _, name := range pipelinefile.TargetNames(file) {
		urls = append(urls, file.Targets[name].URL)
	}
	given := file.Targets[pipelinefile.TargetNames(file)[0]] // all have the same flags
	if file.Targets, err = nameTargets(urls, stored.Targets); err != nil {
		return file, err
	}

	file.Source.Changes = cmp.Or(file.Source.Changes, stored.Source.Changes)
	file.Source.Every = cmp.Or(file.Source.Every, stored.Source.Every)

	// A forgotten flag must not take the indexes or the types of a target away, or split its transactions.
	for name, target := range file.Targets {
		target.Schema = cmp.Or(given.Schema, stored.Targets[name].Schema)
		target.Consistency = cmp.Or(given.Consistency, stored.Targets[name].Consistency)
		target.Types = stored.Targets[name].Types
		file.Targets[name] = target
	}
	return file, nil
}

var needsNoQuotes = regexp.MustCompile(`^[\w./:@+-]+$`)

func shellQuoted(word string) string {
	if needsNoQuotes.MatchString(word) {
		return word
	}
	return "'" + strings.ReplaceAll(word, "'", `'\''`) + "'"
}
