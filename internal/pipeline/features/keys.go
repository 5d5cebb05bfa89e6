package features

import (
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/penstockio/penstock/internal/pipeline/pipelinefile"
	"github.com/penstockio/penstock/rest/api"
)

// use is a place in a file that asks for a feature.
type use struct {
	path  string
	value string // if only this value of the key asks for the feature
	part  *Part  // nil if the key belongs to no source or target
}

// finder returns the places in a file that ask for a feature.
type finder func(*Pipeline) []use

// The finders take keys such as "keep", which any value but the default sets, or such as "schema: full".

func topKey(keys ...string) finder {
	return func(p *Pipeline) []use { return usesIn(p.File, "", nil, keys) }
}

func sourceKey(keys ...string) finder {
	return func(p *Pipeline) (uses []use) {
		for _, s := range p.Sources {
			uses = append(uses, usesIn(s.Source, s.Path+".", s, keys)...)
		}
		return uses
	}
}

func targetKey(keys ...string) finder {
	return func(p *Pipeline) (uses []use) {
		for _, t := range p.Targets {
			uses = append(uses, usesIn(t.Target, t.Path+".", t, keys)...)
		}
		return uses
	}
}

// ruleKey finds only the first rule with the keys, since the others would get the same message.
func ruleKey(keys ...string) finder {
	return func(p *Pipeline) []use {
		for i, rule := range p.File.Tables {
			if uses := usesIn(rule, fmt.Sprintf("tables[%d].", i), nil, keys); len(uses) > 0 {
				return uses
			}
		}
		return nil
	}
}

func documentKey(keys ...string) finder {
	return func(p *Pipeline) (uses []use) {
		for _, name := range slices.Sorted(maps.Keys(p.File.Documents)) {
			uses = append(uses, usesIn(p.File.Documents[name], "documents."+name+".", nil, keys)...)
		}
		return uses
	}
}

// embeddedKey finds keys of embedded fields, on any level.
func embeddedKey(keys ...string) finder {
	var usesBelow func(path string, fields map[string]api.Embedding) []use
	usesBelow = func(path string, fields map[string]api.Embedding) (uses []use) {
		for _, name := range slices.Sorted(maps.Keys(fields)) {
			prefix := path + "embed." + name + "."
			uses = slices.Concat(uses, usesIn(fields[name], prefix, nil, keys), usesBelow(prefix, fields[name].Embed))
		}
		return uses
	}

	return func(p *Pipeline) (uses []use) {
		for _, name := range slices.Sorted(maps.Keys(p.File.Documents)) {
			uses = append(uses, usesBelow("documents."+name+".", p.File.Documents[name].Embed)...)
		}
		return uses
	}
}

var aggregateKeys = embeddedKey("count", "sum", "min", "max", "avg", "list")

// HasAggregates reports whether a document of a file has a count, a sum or another aggregate.
func HasAggregates(file api.Pipeline) bool { return len(aggregateKeys(&Pipeline{File: file})) > 0 }

func usesIn(section any, prefix string, part *Part, keys []string) (uses []use) {
	for _, key := range keys {
		key, wanted, _ := strings.Cut(key, ": ")
		if value, isSet := pipelinefile.Lookup(section, key); isSet && (wanted == "" || fmt.Sprint(value) == wanted) {
			uses = append(uses, use{prefix + key, wanted, part})
		}
	}
	return uses
}

// when keeps the places for which a condition holds.
func (find finder) when(holds func(*Pipeline, *Part) bool) finder {
	return func(p *Pipeline) []use {
		return slices.DeleteFunc(find(p), func(u use) bool { return !holds(p, u.part) })
	}
}

// targetsThat finds whole targets.
func targetsThat(matches func(api.PipelineTarget) bool) finder {
	return func(p *Pipeline) (uses []use) {
		for _, t := range p.Targets {
			if matches(t.Target) {
				uses = append(uses, use{path: t.Path, part: t})
			}
		}
		return uses
	}
}
