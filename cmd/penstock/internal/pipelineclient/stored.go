package pipelineclient

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"strings"

	"github.com/penstockio/penstock/cmd/penstock/internal/exit"
	"github.com/penstockio/penstock/internal/pipeline/pipelinefile"
	"github.com/penstockio/penstock/rest/api"
)

// Origin says how the user has given a pipeline.
type Origin struct {
	IsURLs bool // false for a file
	Chosen Selection
}

// AdjustToStored returns the file to apply, given what the data directory has.
func (s *Session) AdjustToStored(ctx context.Context, file api.Pipeline, from Origin, dataDir string) (api.Pipeline, error) {
	all, err := s.Worker.Pipelines(ctx)
	if err != nil || len(all) == 0 {
		return file, err
	}
	if back, isFound := s.findWayBack(ctx, file); isFound && from.IsURLs {
		return back, nil
	}
	if !slices.ContainsFunc(all, func(p api.PipelineStatus) bool { return p.Name == file.Name }) {
		return file, fmt.Errorf("the data directory has the pipeline %s, and this one is %s. "+
			"Choose another --data-dir, or delete that with: penstock pipeline delete %[1]s --data-dir %[3]s",
			all[0].Name, file.Name, ShellQuoted(dataDir))
	}
	if !from.IsURLs {
		return file, nil
	}

	stored, err := s.Worker.Pipeline(ctx, file.Name)
	if err != nil {
		return file, err
	}
	if err := checkNothingIsLost(stored); err != nil {
		return file, err
	}

	file = from.Chosen.withStored(file, stored)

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
		target.AllowsReplaced = given.AllowsReplaced || stored.Targets[name].AllowsReplaced
		target.Types = stored.Targets[name].Types
		file.Targets[name] = target
	}
	return file, nil
}

// FindStored returns the pipeline that reads the source of a file. Verify changes no pipeline, and creates none.
func (s *Session) FindStored(ctx context.Context, file api.Pipeline) (api.Pipeline, error) {
	all, err := s.Worker.Pipelines(ctx)
	if err != nil {
		return file, err
	}

	url := pipelinefile.FirstSource(file).URL
	all = slices.DeleteFunc(all, func(p api.PipelineStatus) bool { return !pipelinefile.IsSamePlace(url, p.Source.URL) })
	if len(all) == 0 {
		return file, exit.Errorf(exit.NotFound, "no pipeline there reads %s: name the --data-dir of its penstock sync",
			pipelinefile.MaskedURL(url))
	}
	hasEnded := func(p api.PipelineStatus) bool { return p.State == api.PipelineCutOver && len(p.Problems) == 0 }
	isWayBack := func(p api.PipelineStatus) bool { return strings.HasPrefix(p.Name, file.Name+"-back") && !hasEnded(p) }
	if at := slices.IndexFunc(all, isWayBack); at >= 0 && slices.ContainsFunc(all, hasEnded) { // the application has come back
		return s.Worker.Pipeline(ctx, all[at].Name)
	}
	named := slices.IndexFunc(all, func(p api.PipelineStatus) bool { return p.Name == file.Name })
	return s.Worker.Pipeline(ctx, all[max(named, 0)].Name)
}

// findWayBack returns the stored way back between the databases that some URLs name, with those URLs.
func (s *Session) findWayBack(ctx context.Context, urls api.Pipeline) (_ api.Pipeline, isFound bool) {
	stored, err := s.FindStored(ctx, urls)
	given, old := urls.Targets[pipelinefile.TargetNames(urls)[0]], stored.Targets[pipelinefile.OldName]
	if err != nil || !stored.IsWayBack || len(urls.Targets) > 1 || !pipelinefile.IsSamePlace(given.URL, old.URL) {
		return urls, false
	}

	stored.Source.URL, old.URL = urls.Source.URL, given.URL
	stored.Targets[pipelinefile.OldName] = old
	return stored, true
}
