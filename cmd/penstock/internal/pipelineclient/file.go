package pipelineclient

import (
	"cmp"
	"context"
	"errors"
	"regexp"
	"slices"
	"strconv"
	"strings"

	"github.com/penstockio/penstock/cmd/penstock/internal/exit"
	"github.com/penstockio/penstock/cmd/penstock/internal/logins"
	"github.com/penstockio/penstock/internal/pipeline/features"
	"github.com/penstockio/penstock/internal/pipeline/pipelinefile"
	"github.com/penstockio/penstock/rest/api"
)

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
			return nil, exit.UsageErrorf("the URL of target %d: %v", i+1, err)
		}
		if slices.Contains(urls[:i], text) {
			return nil, exit.UsageErrorf("target %d is given twice", i+1)
		}

		if err := checkWebhooksAreKnown(text, urls, stored); err != nil {
			return nil, err
		}

		names := pipelinefile.TargetNames(api.Pipeline{Targets: stored})
		slices.SortStableFunc(names, func(a, b string) int { return len(a) - len(b) }) // the order in which they were numbered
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

// checkWebhooksAreKnown returns an error if a webhook is added or removed beside another that differs only in its hidden path. Only
// their order tells which is which, and a new one that took the name of another would not get the existing rows.
func checkWebhooksAreKnown(url string, given []string, stored map[string]api.PipelineTarget) error {
	if !pipelinefile.IsWebhook(api.PipelineTarget{URL: url}) {
		return nil
	}

	var before, now int
	for _, target := range stored {
		if pipelinefile.DifferOnlyInTLS(target.URL, url) {
			before++
		}
	}
	for _, other := range given {
		if pipelinefile.DifferOnlyInTLS(other, url) {
			now++
		}
	}

	if before > 0 && before != now {
		return exit.UsageErrorf("the pipeline has %d webhooks at %s, and the command has %d. Their paths are hidden, so it is not "+
			"known which is which: name the targets in a pipeline file, and run that with -f", before, pipelinefile.MaskedURL(url), now)
	}
	return nil
}

// ReadPipelineWith adjusts a file before it checks that, since its keys may depend on flags.
func (s *Session) ReadPipelineWith(
	ctx context.Context, path string, adjust func(api.Pipeline) (api.Pipeline, error),
) (api.Pipeline, error) {
	if strings.Contains(path, "://") {
		return api.Pipeline{}, exit.UsageErrorf("-f takes a file, and no URL")
	}
	text, err := s.ReadFile(ctx, path)
	if err != nil {
		return api.Pipeline{}, exit.UsageErrorf("%v", err)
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
		return p, exit.UsageErrorf("%s: %v", path, err)
	}
	return p, nil
}

var needsNoQuotes = regexp.MustCompile(`^[\w./:@+-]+$`)

// ShellQuoted quotes a word for a shell, if the word needs that.
func ShellQuoted(word string) string {
	if needsNoQuotes.MatchString(word) {
		return word
	}
	return "'" + strings.ReplaceAll(word, "'", `'\''`) + "'"
}
