package features

import (
	"errors"
	"slices"
	"testing"

	"github.com/penstockio/penstock/internal/pipeline/pipelinefile"
	"github.com/penstockio/penstock/rest/api"
)

func parse(t *testing.T, text string) api.Pipeline {
	t.Helper()
	file, err := pipelinefile.Parse([]byte(text))
	if err != nil {
		t.Fatal(err)
	}
	return file
}

func TestARefusalHasItsPathAndItsRemedy(t *testing.T) {
	file := parse(t, `{name: p, sources: {eu: {url: "mysql://a/b"}, us: {url: "mysql://c/b", every: 1m}}, targets: {t: {url: "sqlite:///d"}}}`)

	refusals, _ := errors.AsType[Findings](CheckFile(file))

	const remedy = "Remove that key or the flag --every, or set source.changes to poll (--changes poll)"
	if len(refusals) != 1 || refusals[0].Path != "sources.us.every" || refusals[0].Remedy != remedy {
		t.Errorf("the refusals are %#v", refusals)
	}
}

func TestKeysThatAReleaseHasIgnoredGetWarnings(t *testing.T) {
	for text, want := range map[string][]string{
		`source: {url: "kafka://?topics=a"}, verify: {every: 1h}, loads: {readers: 2}`: {"loads.readers", "verify"},
		`source: {url: "mysql://a/b"}, topics: debezium, loads: {readers: 2}`:          {"loads.readers"},
		`source: {url: "mysql://a/b", changes: poll, compare_every: 1h}`:               {"source.compare_every"},
		`source: {url: "mysql://a/b"}, verify: {every: 1h}, loads: {readers: 2}`:       nil,

		`source: {url: "mysql://a/b", every: 1m}, copy: {step: load}, schema_changes: pause, tables: [{match: a, cursor: id}]`: {
			"source.every", "tables[0].cursor", "schema_changes",
		},
		`source: {url: "mysql://a/b", changes: poll, every: 1m, config: {replica.copy: alone}}`: {"source.every"},
	} {
		file := parse(t, `{name: p, targets: {t: {url: "sqlite:///d"}}, `+text+"}")

		var got []string
		for _, w := range ResolveFile(file).Warnings() {
			got = append(got, w.Path)
		}

		if err := CheckFile(file); err != nil || !slices.Equal(got, want) {
			t.Errorf("%s gives warnings for %q, want %q: %v", text, got, want, err)
		}
	}
}

func TestANewKindOfSourceHasNoFeatureThatItDoesNotDeclare(t *testing.T) {
	p := Resolve(parse(t, `{source: {url: "new://"}, tables: [{match: a}], documents: {d: {root: a}}, targets: {t: {}}}`), nil)
	p.Sources[0].Reading = pipelinefile.FromConnector + 1

	for _, f := range []*Feature{Polling, Queries, Once, Verify, Tag, Forget, Cutover} {
		if p.VerdictOf(f, p.Sources[0]) != IsRefused {
			t.Errorf("%s is not refused", f.Name)
		}
	}
	if p.Check() == nil { // which also looks up the key of each row
		t.Error("documents are not refused")
	}
}
