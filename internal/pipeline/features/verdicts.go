package features

import (
	"cmp"
	"errors"
	"slices"
	"strings"

	"github.com/penstockio/penstock/internal/pipeline/pipelinefile"
	"github.com/penstockio/penstock/rest/api"
)

// Finding says that a feature is refused, or has no effect.
type Finding struct {
	Feature *Feature
	Path    string // of its key in the file, such as targets.lake.keep; it is empty for a command
	Cause   string // a sentence without its period
	Remedy  string // the same; it may be empty for a command
}

func (f Finding) Error() string { return strings.TrimSuffix(f.Cause+". "+f.Remedy, ". ") }

// Findings are those of one file.
type Findings []Finding

func (all Findings) Error() string { return strings.Join(all.Texts(), "\n") }

// Texts returns the message of each finding.
func (all Findings) Texts() (texts []string) {
	for _, f := range all {
		texts = append(texts, f.Error())
	}
	return texts
}

// Messages returns the findings as a plan lists them.
func (all Findings) Messages() (messages []api.PlanMessage) {
	for _, f := range all {
		messages = append(messages, api.PlanMessage{Message: f.Error(), Path: f.Path, Remedy: f.Remedy})
	}
	return messages
}

// CheckFile returns all that is wrong with a file, as far as that is known without its plugins.
func CheckFile(file api.Pipeline) error { return checkWith(pipelinefile.Check, file) }

// CheckDraft is like [CheckFile] for a file that may have no targets yet.
func CheckDraft(file api.Pipeline) error { return checkWith(pipelinefile.CheckDraft, file) }

func checkWith(checkValues func(api.Pipeline) error, file api.Pipeline) error {
	err := checkValues(file)
	if errors.Is(err, pipelinefile.ErrName) { // paths would repeat the name, which may be a misplaced secret
		return err
	}
	return errors.Join(err, ResolveFile(file).Check())
}

// Check returns the refusals of the features that the file asks for as [Findings], or nil. It skips what depends on a
// missing plugin, whose absence the caller reports.
func (p *Pipeline) Check() error {
	if refusals := p.find(func(f *Feature) []need { return f.needs }, " "); len(refusals) > 0 {
		return refusals
	}
	return nil
}

// Warnings returns a finding for each key that can have no effect.
func (p *Pipeline) Warnings() Findings {
	return p.find(func(f *Feature) []need { return f.wants }, " has no effect: it ")
}

func (p *Pipeline) find(needsOf func(*Feature) []need, link string) (found Findings) {
	for _, f := range All {
		if f.in == nil {
			continue
		}
		for _, u := range f.in(p) {
			if n, part := p.firstUnmet(needsOf(f), u.part, hasPlugin); part != nil {
				found = append(found, f.explain(u, link, n, part))
			}
		}
	}
	return found
}

// hasPlugin reports whether it is known what the plugin of a part declares. A target for change events declares nothing.
func hasPlugin(part *Part) bool { return part.Class != nil || pipelinefile.HasFollower(part.Target) }

// Require returns a [Finding] unless the pipeline has all that a feature needs.
func (p *Pipeline) Require(f *Feature) error {
	if n, part := p.firstUnmet(f.needs, nil, func(*Part) bool { return p.hasPlugins }); part != nil {
		return f.explain(use{}, " ", n, part)
	}
	return nil
}

// firstUnmet returns the first need that is not met, with a part that lacks it. The part is nil if all are met. owner
// is the part that has the feature's key, or nil.
func (p *Pipeline) firstUnmet(needs []need, owner *Part, isKnown func(*Part) bool) (need, *Part) {
	for _, n := range needs {
		parts := p.Targets
		if n.side == ofSource {
			parts = p.Sources
		}
		if slices.Contains(parts, owner) {
			parts = []*Part{owner}
		}

		meets := func(part *Part) bool { return n.ofPlugin && !isKnown(part) || n.isMet(p, part) }
		lacking := slices.DeleteFunc(slices.Clone(parts), meets)
		if len(lacking) > 0 && (n.side != ofSomeTarget || len(lacking) == len(parts)) {
			return n, lacking[0]
		}
	}
	return need{}, nil
}

func (f *Feature) explain(u use, link string, n need, lacking *Part) Finding {
	var remedies []string
	switch {
	case f.flag != "":
		remedies = []string{"remove that key or the flag " + f.flag}
	case !f.isCommand:
		remedies = []string{"remove it"}
	}
	if n.instead != "" {
		remedies = append(remedies, n.instead)
	}
	remedy := strings.Join(remedies, ", or ")
	if remedy != "" {
		remedy = strings.ToUpper(remedy[:1]) + remedy[1:]
	}

	subject := strings.TrimSuffix(cmp.Or(u.path, f.Name)+": "+u.value, ": ")
	cause := strings.ReplaceAll(n.cause, "{part}", lacking.describe())
	return Finding{Feature: f, Path: u.path, Cause: subject + link + cause, Remedy: remedy}
}

// Verdict says what becomes of a feature.
type Verdict int

// The verdicts.
const (
	Works Verdict = iota
	HasNoEffect
	IsRefused
)

// VerdictOf returns what one source or target would make of a feature, if the other parts had all that it needs.
func (p *Pipeline) VerdictOf(f *Feature, part *Part) Verdict {
	lacks := func(n need) bool { return (n.side == ofSource) == part.IsSource && !n.isMet(p, part) }
	switch {
	case slices.ContainsFunc(f.needs, lacks):
		return IsRefused
	case slices.ContainsFunc(f.wants, lacks):
		return HasNoEffect
	}
	return Works
}

// NamesFor returns the names of the features that work with one source or target.
func (p *Pipeline) NamesFor(part *Part) (names []string) {
	for _, f := range All {
		if f.Page != "" && p.VerdictOf(f, part) == Works {
			names = append(names, f.Name)
		}
	}
	return names
}
