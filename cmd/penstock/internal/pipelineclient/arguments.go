package pipelineclient

import (
	"context"
	"errors"
	"fmt"
	"path/filepath"
	"regexp"
	"slices"
	"strings"

	"github.com/penstockio/penstock/cmd/penstock/internal/addresses"
	"github.com/penstockio/penstock/cmd/penstock/internal/exit"
	"github.com/penstockio/penstock/internal/installation"
	"github.com/penstockio/penstock/internal/pipeline/pipelinefile"
	"github.com/penstockio/penstock/rest/api"
)

// PipelineToSync returns the pipeline that a file, or a source and its targets, stand for.
func (s *Session) PipelineToSync(ctx context.Context, path string, args []string, flags TargetFlags) (p api.Pipeline, err error) {
	if err := flags.check(); err != nil {
		return p, err
	}

	switch {
	case path != "" && flags.Selection != Selection{}:
		return p, exit.UsageErrorf("--tables, --exclude-tables, --columns, --query and --as can't be used with -f: " +
			"choose the tables in the file, under tables and queries")
	case path != "" && len(args) == 0:
		return s.ReadPipelineWith(ctx, path, func(p api.Pipeline) (api.Pipeline, error) { return s.resolveFile(p, flags) })
	case path == "" && len(args) == 1 && flags.IsOfCopy:
		return p, exit.UsageErrorf("give a target after the source: a URL, a folder, a file such as orders.csv, or - for standard output")
	case path != "" || len(args) < 2:
		return p, exit.UsageErrorf("give either the URL or path of a source and those of one or more targets, or -f FILE")
	}

	if p.Source.URL, err = s.resolveSource(args[0], flags); err != nil {
		return p, exit.UsageErrorf("the source: %v", err)
	}
	source, err := pipelinefile.ParseURL(p.Source.URL)
	if err != nil {
		return p, exit.UsageErrorf("the URL of the source: %v", err)
	}
	p.Name = nameFrom(databaseOf(source), "pipeline")

	urls := slices.Clone(args[1:])
	for i := range urls {
		if urls[i], err = s.resolveTarget(urls[i], flags); err != nil {
			return p, exit.UsageErrorf("target %d: %v", i+1, err)
		}
	}
	if p.Targets, err = nameTargets(urls, nil); err != nil {
		return p, err
	}

	chosen := flags.Selection
	if chosen.name != "" && chosen.Tables == "" {
		if addresses.CanBeOneTable(p.Source.URL) {
			p.Source.URL, chosen.Tables = pipelinefile.WithParameter(p.Source.URL, "table", addresses.GlobTable), addresses.GlobTable
		} else if source.Query["entry"] != "" {
			chosen.Tables = PatternList(tableOfFile(source))
		}
	}
	return chosen.applyTo(flags.applyTo(p))
}

var fileExtensions = regexp.MustCompile(`\.\w+(\.(gz|zst|bz2|zip))?$`)

// databaseOf returns the name of a source's database. That of SQLite or of a single file is the name of the file.
func databaseOf(source *pipelinefile.URL) string {
	switch {
	case source.System() == installation.SQLite:
		return strings.TrimSuffix(filepath.Base(source.Path), filepath.Ext(source.Path))
	case source.Query["entry"] != "":
		return fileExtensions.ReplaceAllString(source.Query["entry"], "")
	case source.Query["namespace"] != "" && source.Scheme == "file":
		return filepath.Base(source.Path)
	}
	return source.Database()
}

func (s *Session) resolveSource(text string, flags TargetFlags) (string, error) {
	url, err := addresses.Source(text)
	if err != nil {
		return "", err
	}
	if flags.IsOfCopy {
		if err := addresses.CheckSourceOfCopy(url); err != nil {
			return "", err
		}
		url = addresses.SourceOfCopy(url)
	}
	return s.logins.Complete(url)
}

func (s *Session) resolveTarget(text string, flags TargetFlags) (string, error) {
	url, err := addresses.Target(text)
	if err != nil {
		return "", err
	}
	isExport := url == addresses.Stdout || strings.HasPrefix(url, "file://")
	if isExport && !flags.IsOfCopy && url != text { // a plugin may take such a URL
		return "", errors.New("plain files can't follow changes. Write them once with penstock copy, or choose a SQLite file such " +
			"as shop.db, iceberg:///FOLDER for tables in Parquet, or parquet:///FOLDER for a history")
	}
	return s.logins.Complete(url)
}

// resolveFile applies the flags to a pipeline file, and turns its paths into URLs. A target with settings of its own may have
// its login there, so its URL stays.
func (s *Session) resolveFile(p api.Pipeline, flags TargetFlags) (_ api.Pipeline, err error) {
	p = flags.applyTo(p)
	p = pipelinefile.EditSources(p, func(part string, source *api.PipelineSource) {
		if source.URL != "" && err == nil {
			if source.URL, err = s.resolveSource(source.URL, flags); err != nil {
				err = fmt.Errorf("%s.url: %w", part, err)
			}
		}
	})
	if err != nil {
		return p, err
	}

	for _, name := range pipelinefile.TargetNames(p) {
		if target := p.Targets[name]; len(target.Config) == 0 || !strings.Contains(target.URL, "://") {
			if target.URL, err = s.resolveTarget(target.URL, flags); err != nil {
				return p, fmt.Errorf("targets.%.48s.url: %w", name, err)
			}
			p.Targets[name] = target
		}
	}
	return p, nil
}
