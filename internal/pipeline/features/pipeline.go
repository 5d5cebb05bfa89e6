package features

import (
	"slices"

	connectapi "github.com/penstockio/penstock/connect-api"
	"github.com/penstockio/penstock/internal/pipeline/pipelinefile"
	"github.com/penstockio/penstock/rest/api"
	"github.com/penstockio/penstock/runtime/plugins"
)

// Pipeline is a pipeline file with its kind and its plugins.
type Pipeline struct {
	pipelinefile.Kind
	File api.Pipeline

	Sources []*Part // one for each server, sorted by name
	Targets []*Part // sorted by name

	hasPlugins bool // false if only the file is known
}

// Part is a source or a target.
type Part struct {
	Name string // of the server or the target; it is empty for the only source
	Path string // in the file, such as source, sources.eu or targets.lake
	Endpoint

	IsSource bool
	Source   api.PipelineSource
	Reading  pipelinefile.Reading // of a source
	Target   api.PipelineTarget
}

// Endpoint is a URL with the plugin that takes it.
type Endpoint struct {
	connectapi.Endpoint
	URL   *pipelinefile.URL       // nil if it is malformed or missing
	Class *plugins.ConnectorClass // nil if no plugin takes the URL
}

// Resolve describes a file with the classes of the installed plugins.
func Resolve(file api.Pipeline, classes []*plugins.ConnectorClass) *Pipeline {
	p := &Pipeline{Kind: pipelinefile.KindOf(file), File: file, hasPlugins: true}
	for _, server := range pipelinefile.Servers(file) {
		p.Sources = append(p.Sources, FindPart(file, pipelinefile.SourcePart(server), classes))
	}
	for _, name := range pipelinefile.TargetNames(file) {
		p.Targets = append(p.Targets, FindPart(file, name, classes))
	}
	return p
}

// ResolveFile describes a file whose plugins are not known yet. It takes for granted that they support everything.
func ResolveFile(file api.Pipeline) *Pipeline {
	p := Resolve(file, nil)
	p.hasPlugins = false
	return p
}

// FindPart describes the source or the target that has a name among [pipelinefile.PartNames].
func FindPart(file api.Pipeline, name string, classes []*plugins.ConnectorClass) *Part {
	server, isSource := pipelinefile.ServerOf(file, name)
	if !isSource {
		target := file.Targets[name]
		return &Part{Name: name, Path: "targets." + name, Endpoint: FindEndpoint(target.URL, "sink", classes), Target: target}
	}

	own := pipelinefile.ForServer(file, server)
	return &Part{
		Name:     server,
		Path:     name,
		Endpoint: FindEndpoint(pipelinefile.SourceURL(own.Source), "source", classes),
		IsSource: true,
		Source:   own.Source,
		Reading:  pipelinefile.KindOf(own).Reading,
	}
}

// FindEndpoint returns the first class of a type, "source" or "sink", that takes a URL.
func FindEndpoint(text, classType string, classes []*plugins.ConnectorClass) Endpoint {
	url, err := pipelinefile.ParseURL(text)
	if err != nil {
		return Endpoint{}
	}

	for _, class := range classes {
		if class.Type() != classType || class.Capabilities == nil {
			continue
		}
		for _, e := range class.Capabilities.Endpoints {
			if slices.Contains(e.Schemes, url.Scheme) {
				return Endpoint{e, url, class}
			}
		}
	}
	return Endpoint{URL: url}
}

// HasSetting reports whether the plugin declares a setting.
func (e Endpoint) HasSetting(key string) bool {
	if e.Class == nil {
		return false
	}
	_, exists := e.Class.Config.Key(key)
	return exists
}

// Can returns the capabilities of the plugin. Without a plugin there are none.
func (e Endpoint) Can() *connectapi.Capabilities {
	if e.Class == nil {
		return &connectapi.Capabilities{}
	}
	return e.Class.Capabilities
}

// describe returns the words with which a message names a part.
func (part *Part) describe() string {
	switch {
	case part.URL == nil || part.Reading == pipelinefile.FromConnector:
		return "a connector"
	case part.IsSource:
		return "a source with " + part.URL.Scheme + "://"
	}
	return "a target with " + part.URL.Scheme + "://"
}
