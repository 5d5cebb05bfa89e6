package control

import (
	"fmt"
	"strings"
	"testing"

	connectapi "github.com/penstockio/penstock/connect-api"
	"github.com/penstockio/penstock/internal/pipeline/features"
	"github.com/penstockio/penstock/internal/pipeline/pipelinefile"
	"github.com/penstockio/penstock/internal/pipeline/requests/plans"
	"github.com/penstockio/penstock/internal/pipeline/spec/streamspec"
	"github.com/penstockio/penstock/rest/api"
	"github.com/penstockio/penstock/runtime/plugins"
)

var lakeCapabilities = &connectapi.Capabilities{
	Endpoints:             []connectapi.Endpoint{{Schemes: []string{"files"}, Settings: map[string]string{"folder": "{path}"}}},
	PaysForRequests:       "folder=/bucket*",
	CommitIntervalSetting: "interval.ms",
	WritesPerCommit:       8,
	Advice:                []connectapi.Advice{{On: connectapi.OnRewrites, When: "vectors!=true", Text: "Use vectors"}},
}

// lakeInput returns the input for a pipeline whose only target has some keys.
func lakeInput(t *testing.T, keys string) Input {
	t.Helper()
	file, err := pipelinefile.Parse([]byte(`{name: shop, source: {url: "db://db/shop"}, targets: {lake: {` + keys + `}},
  tables: [{match: logs, freshness: 1h}, {match: "*"}]}`))
	if err != nil {
		t.Fatal(err)
	}

	settings, err := connectapi.ConfigOf[struct {
		Freshness string `connect:"replica.freshness.ms,default=" doc:"Freshness."`
		Rules     string `connect:"replica.freshness.rules,default=" doc:"Rules."`
		Budget    string `connect:"replica.writes.per.minute,default=" doc:"Budget."`
	}]()
	if err != nil {
		t.Fatal(err)
	}

	sink := &plugins.ConnectorClass{}
	sink.Name, sink.Sink, sink.Capabilities, sink.Config = "lake", true, lakeCapabilities, settings
	return Input{Pipeline: features.Resolve(file, []*plugins.ConnectorClass{sink}), ID: "id1"}
}

func (in Input) lakeConfig(t *testing.T) map[string]string {
	t.Helper()
	config, err := in.compileTarget(in.Targets[0])
	if err != nil {
		t.Fatal(err)
	}
	return config
}

const inBucket, inFolder = `url: "files:///bucket"`, `url: "files:///folder"`

func TestAutoIsTheDefaultOfANewTargetInABucket(t *testing.T) {
	for keys, want := range map[string]string{
		inBucket:                                 "300",
		inBucket + ", tasks: 4":                  "75",
		inBucket + ", freshness: 10s":            "",
		inBucket + ", config: {interval.ms: 50}": "",
		inFolder:                                 "",
	} {
		config := lakeInput(t, keys).lakeConfig(t)

		if got := config[streamspec.WriteBudgetKey]; got != want {
			t.Errorf("with %s the budget is %q, want %q", keys, got, want)
		}
		if got := config[streamspec.FreshnessRulesKey]; got != `[{"match":"logs","ms":3600000},{"match":"*"}]` {
			t.Errorf("with %s the rules are %s", keys, got)
		}
	}
}

func TestAStoredTargetKeepsItsDefaultFreshness(t *testing.T) {
	for _, c := range []struct {
		before, after, want string
		isOfEarlierRelease  bool
	}{
		{before: inBucket, after: inBucket, want: "300"},
		{before: inBucket, after: inBucket, isOfEarlierRelease: true},
		{before: inBucket, after: inBucket + ", tasks: 2", isOfEarlierRelease: true},
		{before: inBucket, after: inBucket + ", freshness: auto", isOfEarlierRelease: true, want: "300"},
		{before: inBucket + ", freshness: 1m", after: inBucket, want: "300"},
	} {
		before, after := lakeInput(t, c.before), lakeInput(t, c.after)
		after.StoredFile, after.Stored = before.File, map[string]map[string]string{"shop.lake": before.lakeConfig(t)}
		if c.isOfEarlierRelease {
			delete(after.Stored["shop.lake"], streamspec.WriteBudgetKey)
		}

		if got := after.lakeConfig(t)[streamspec.WriteBudgetKey]; got != c.want {
			t.Errorf("%+v gives the budget %q", c, got)
		}
	}
}

func TestAPlanCountsWritesAndSaysWhatWouldSaveMuch(t *testing.T) {
	for _, c := range []struct {
		keys   string
		tables int
		bytes  int64
		want   string
	}{
		{keys: inBucket, tables: 5, want: "[{lake auto 240 []}]"},
		{keys: inBucket, tables: 50, want: "[{lake auto 300 []}]"},
		{keys: inBucket, tables: 500, want: "[{lake auto 800 []}]"},
		{keys: inBucket + ", tasks: 2, config: {replica.writes.per.minute: 500}", tables: 50, want: "[{lake auto 1000 []}]"},
		{keys: inBucket + ", freshness: 10s", tables: 5, want: "[{lake 10s 240 []}]"},
		{keys: inBucket + ", config: {interval.ms: 30000}", tables: 50, want: "[{lake 30s 800 [With freshness: auto"},
		{keys: inBucket, tables: 1, bytes: 1 << 30, want: "[{lake auto 48 [Use vectors]}]"},
		{keys: inFolder, tables: 50, want: "[]"},
	} {
		in := lakeInput(t, c.keys)
		f := Forecast{
			File:       in.File,
			Resolved:   in.Pipeline,
			Source:     &plans.SourcePlan{Tables: make([]plans.PlannedTable, c.tables)},
			Targets:    map[string]map[string]plans.PlannedReplica{"lake": {}},
			Connectors: map[string]map[string]string{"shop.lake": in.lakeConfig(t)},
		}
		f.Source.Tables[0].Size.Bytes = c.bytes

		var plan api.PipelinePlan
		f.addWrites(&plan)

		if got := fmt.Sprint(plan.Writes); !strings.HasPrefix(got, c.want) {
			t.Errorf("%+v gives %s", c, got)
		}
	}
}

func TestTheStatusOnlySuggestsWhatATargetDoesNotHave(t *testing.T) {
	target := Side{Tables: map[string]connectapi.TableStatus{"a": {Table: "a", Commits: connectapi.TableCommits{RewrittenBytes: 34e6}}}}
	target.Traffic.WritesPerMinute = 5000

	fixed := CostAdvice(target, nil, lakeCapabilities)
	target.Tables["a"] = connectapi.TableStatus{Commits: connectapi.TableCommits{RewrittenBytes: 34e6, IsPaced: true}}
	tuned := CostAdvice(target, map[string]string{streamspec.WriteBudgetKey: "300", "vectors": "true"}, lakeCapabilities)

	const want = "the last commit of a has rewritten 34 MB of unchanged rows. Use vectors. With freshness: auto"
	if len(fixed) != 2 || fixed[0].Code != CodeManyWrites || !strings.HasPrefix(fixed[1].Message, want) || len(tuned) > 0 {
		t.Errorf("the conditions are %+v, and then %+v", fixed, tuned)
	}
}
