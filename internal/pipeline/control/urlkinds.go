package control

import (
	"fmt"
	"slices"
	"strings"

	"github.com/penstockio/penstock/internal/installation"
	"github.com/penstockio/penstock/internal/pipeline/features"
	"github.com/penstockio/penstock/internal/pipeline/pipelinefile"
	"github.com/penstockio/penstock/rest/api"
	"github.com/penstockio/penstock/runtime/plugins"
)

// URLKinds returns the kinds of a file's URLs. It leaves out those that are malformed, which [Compile] reports.
func URLKinds(file api.Pipeline) (kinds []plugins.URLKind) {
	add := func(classType, text string) {
		if url, err := pipelinefile.ParseURL(text); err == nil {
			kinds = append(kinds, plugins.URLKind{Type: classType, Scheme: url.Scheme})
		}
	}

	for _, server := range pipelinefile.Servers(file) {
		add("source", pipelinefile.SourceURL(pipelinefile.ForServer(file, server).Source))
	}
	for _, target := range file.Targets {
		add("sink", target.URL)
		if pipelinefile.HasFollower(target) {
			add("sink", pipelinefile.KafkaURL)
		}
	}
	return kinds
}

// schemesOf returns the schemes that the classes of a type take.
func (in Input) schemesOf(classType string) (schemes []string) {
	for _, class := range in.Classes {
		if class.Type() == classType && class.Capabilities != nil {
			for _, e := range class.Capabilities.Endpoints {
				schemes = append(schemes, e.Schemes...)
			}
		}
	}
	return schemes
}

// errNoPlugin returns why no class takes the URL of a source or a target.
func (in Input) errNoPlugin(part *features.Part) error {
	kind := plugins.URLKind{Type: "sink", Scheme: part.URL.Scheme}
	if part.IsSource {
		kind.Type = "source"
	}
	others := in.schemesOf(kind.Type)

	if i := slices.IndexFunc(in.Unavailable, func(p plugins.Problem) bool { return p.IsPluginFor(kind) }); i >= 0 {
		return fmt.Errorf("the plugin for %s:// is installed, but could not be started: %s",
			kind.Scheme, describeProblem(in.Unavailable[i]))
	}

	var err error
	switch command := installation.CommandForScheme(kind.Type, kind.Scheme); {
	case command != "":
		err = fmt.Errorf("%w, %s://: run `%s`, or see plugin.path (--plugin-path)", ErrUnknownScheme, kind.Scheme, command)
	case len(others) == 0:
		err = fmt.Errorf("%w, %.40s://, or any other: see plugin.path (--plugin-path)", ErrUnknownScheme, kind.Scheme)
	default:
		slices.Sort(others)
		err = fmt.Errorf("%w, %.40s://. Here it can begin with %s://",
			ErrUnknownScheme, kind.Scheme, strings.Join(others, "://, "))
	}

	// A file with another name may be the plugin.
	const maxNamed = 3
	for _, p := range in.Unavailable[:min(len(in.Unavailable), maxNamed)] {
		err = fmt.Errorf("%w. A plugin that may take it could not be started: %s", err, describeProblem(p))
	}
	if more := len(in.Unavailable) - maxNamed; more > 0 {
		err = fmt.Errorf("%w. The log names %d more (--log-level warn)", err, more)
	}
	return err
}

func describeProblem(p plugins.Problem) string {
	text := p.Err.Error()
	if !strings.Contains(text, p.Path) {
		text = p.Path + ": " + text
	}
	if p.IsTimeout() {
		text += ". If the machine is busy, try again"
	}
	return text
}
