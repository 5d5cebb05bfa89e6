package pipelinefile

import (
	"cmp"
	"errors"
	"fmt"
	"maps"
	"regexp"
	"slices"
	"strings"

	"github.com/penstockio/penstock/connect-api/tablestream"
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

var sourcePath = regexp.MustCompile(`(?m)^source\.`)

// InServer returns an error about the result of [ForServer], with the paths that its keys have in the real file.
func InServer(server string, err error) error {
	if err == nil {
		return nil
	}
	return errors.New(sourcePath.ReplaceAllLiteralString(err.Error(), SourcePart(server)+"."))
}

// checkServers is [CheckDraft] for a pipeline with several servers.
func checkServers(p api.Pipeline) error {
	switch {
	case !Equal(api.Pipeline{Source: p.Source}, api.Pipeline{}):
		return errors.New("a pipeline has either source or sources. Give each server all its keys under sources")
	case len(p.Sources) > maxServers:
		return fmt.Errorf("sources: a pipeline can have %d. Divide them among several pipelines", maxServers)
	}

	for _, server := range Servers(p) {
		if err := checkName(sourcesKey, server); err != nil {
			return err
		}
		if err := cmp.Or(InServer(server, CheckDraft(ForServer(p, server))), checkServer(p, server)); err != nil {
			return err
		}
	}
	return checkKeysForServers(p)
}

func checkServer(p api.Pipeline, server string) error {
	switch own, path := ForServer(p, server), SourcePart(server); {
	case server != strings.ToLower(server): // it becomes a part of topics
		return fmt.Errorf("%s: write the name of a server in lower case", path)
	case ReadsTopics(own):
		return fmt.Errorf("%s: only databases can be merged. Read topics or a connector with the key source", path)
	case Polls(own) != Polls(p):
		return fmt.Errorf("%s.changes: all servers need the same value", path)
	case own.Source.Config[tablestream.LoadsKey] != "":
		return fmt.Errorf("%s.config: the pipeline decides %s itself; remove it", path, tablestream.LoadsKey)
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

// ErrSameDatabase returns the error about two servers that are one database.
func ErrSameDatabase(first, second string) error {
	return fmt.Errorf("sources: %s and %s read the same database, so the targets would get its rows twice. Remove one of them",
		first, second)
}

// checkKeysForServers refuses the keys that can't keep their promises with several servers.
func checkKeysForServers(p api.Pipeline) error {
	var problems []error
	refuse := func(isSet bool, key, reason string) {
		if isSet {
			problems = append(problems, fmt.Errorf("%s can't be used with sources, since %s. Remove it, or give each server a "+
				"pipeline of its own", key, reason))
		}
	}

	const ofEvents = "change events can't say that only one server was truncated or resynced"
	refuse(len(p.Documents) > 0, "documents", "documents have no column _shard")
	refuse(len(p.Models) > 0, "models", "vectors are kept for one source")
	refuse(p.Loads != api.LoadLimits{}, "loads", "merged servers are not loaded in ranges")
	refuse(p.Topics != "", "topics", ofEvents)
	refuse(p.IsWayBack, "way_back", "there is no cutover")

	for _, name := range TargetNames(p) {
		t, path := p.Targets[name], "targets."+name
		refuse(GetsEvents(t), path, ofEvents)
		refuse(t.Consistency == tablestream.Transactional, path+".consistency",
			"the servers' transactions have no common order")
		refuse(t.Schema != "" && t.Schema != tablestream.RowsSchema, path+".schema", "a merged table has no single schema")
		refuse(len(t.Types) > 0, path+".types", "the servers' types may differ")
		refuse(t.HasSyncedAt, path+".synced_at", "the servers' rows would not appear in the order of that column")
		refuse(t.Keep != "", path+".keep", "past rows expire only in tables with one source")
		refuse(t.Tasks > 1, path+".tasks", "one task has to write all parts of a table")
	}
	return errors.Join(problems...)
}
