package pipelinefile

import (
	"cmp"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/penstockio/penstock/internal/pipeline/spec/streamspec"
	"github.com/penstockio/penstock/rest/api"
)

// A pipeline with the key sources reads several servers. So that most code can treat all pipelines alike, one with the key
// source counts as having one server, whose name is empty.

const (
	sourcesKey = "sources"
	maxServers = 64
)

// HasServers reports whether a pipeline has the key sources.
func HasServers(p api.Pipeline) bool { return len(p.Sources) > 0 }

// Servers returns the names of a pipeline's servers, sorted. There is at least one.
func Servers(p api.Pipeline) []string {
	if !HasServers(p) {
		return []string{""}
	}
	return slices.Sorted(maps.Keys(p.Sources))
}

// SourcePart returns the name that a server has among [PartNames], which is also its path in the file.
func SourcePart(server string) string {
	if server == "" {
		return SourceName
	}
	return sourcesKey + "." + server
}

// ServerOf is the reverse of [SourcePart]. It reports false if a part of a pipeline is no server.
func ServerOf(p api.Pipeline, part string) (server string, isServer bool) {
	if server, isServer = strings.CutPrefix(part, sourcesKey+"."); isServer && HasServers(p) {
		return server, true
	}
	return "", part == SourceName
}

// ForServer returns a pipeline as if one of its servers were its only source.
func ForServer(p api.Pipeline, server string) api.Pipeline {
	if server != "" {
		p.Source, p.Sources = p.Sources[server], nil
	}
	return p
}

// FirstSource returns the source of the first server. All servers are of one kind, and get their changes in the same way.
func FirstSource(p api.Pipeline) api.PipelineSource { return ForServer(p, Servers(p)[0]).Source }

// EditSources returns a copy of a pipeline in which a function has changed the source of each server.
func EditSources(p api.Pipeline, edit func(part string, source *api.PipelineSource)) api.Pipeline {
	if !HasServers(p) {
		edit(SourceName, &p.Source)
		return p
	}

	p.Sources = maps.Clone(p.Sources)
	for _, server := range Servers(p) {
		source := p.Sources[server]
		edit(SourcePart(server), &source)
		p.Sources[server] = source
	}
	return p
}

// checkSources checks the key source or sources.
func checkSources(p api.Pipeline) error {
	switch {
	case !HasServers(p):
		return checkSource(SourceName, p.Source)
	case !Equal(api.Pipeline{Source: p.Source}, api.Pipeline{}):
		return errors.New("a pipeline has either source or sources. Give each server all its keys under sources")
	case len(p.Sources) > maxServers:
		return fmt.Errorf("sources: a pipeline can have %d. Divide them among several pipelines", maxServers)
	}

	for _, server := range Servers(p) {
		if err := checkName(sourcesKey, server); err != nil {
			return err
		}
		if err := cmp.Or(checkSource(SourcePart(server), p.Sources[server]), checkServer(p, server)); err != nil {
			return err
		}
	}
	return nil
}

func checkServer(p api.Pipeline, server string) error {
	switch own, path := ForServer(p, server), SourcePart(server); {
	case server != strings.ToLower(server): // it becomes a part of topics
		return fmt.Errorf("%s: write the name of a server in lower case", path)
	case KindOf(own).Polls() != KindOf(p).Polls():
		return fmt.Errorf("%s.changes: all servers need the same value", path)
	case own.Source.Config[streamspec.LoadsKey] != "":
		return fmt.Errorf("%s.config: the pipeline decides %s itself; remove it", path, streamspec.LoadsKey)
	}

	if first := FindServer(p, p.Sources[server]); first != server {
		return ErrSameDatabase(first, server)
	}
	return nil
}

// FindServer returns the first of several servers that has the address of a source, or "".
func FindServer(p api.Pipeline, source api.PipelineSource) string {
	for _, server := range Servers(p) {
		if own := p.Sources[server]; own.SSH.Host == source.SSH.Host && IsSamePlace(own.URL, source.URL) {
			return server
		}
	}
	return ""
}

// SharesSource reports whether two pipelines read at least one place in common, whoever logs in.
func SharesSource(a, b api.Pipeline) bool {
	if len(a.Source.Connector) > 0 || len(b.Source.Connector) > 0 {
		return SourceAddress(a) == SourceAddress(b) // only the connector knows which settings say where it reads
	}

	for _, first := range Servers(a) {
		for _, second := range Servers(b) {
			if IsSamePlace(ForServer(a, first).Source.URL, ForServer(b, second).Source.URL) {
				return true
			}
		}
	}
	return false
}

// ErrSameDatabase returns the error about two servers that are one database.
func ErrSameDatabase(first, second string) error {
	return fmt.Errorf("sources: %s and %s read the same database, so the targets would get its rows twice. Remove one of them",
		first, second)
}
