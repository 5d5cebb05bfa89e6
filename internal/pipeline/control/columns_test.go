package control

import (
	"fmt"
	"strings"
	"testing"

	connectapi "github.com/penstockio/penstock/connect-api"
	"github.com/penstockio/penstock/connect-api/tablestream"
	"github.com/penstockio/penstock/internal/pipeline/requests/plans"
	"github.com/penstockio/penstock/internal/pipeline/spec/streamspec"
	"github.com/penstockio/penstock/internal/pipeline/streamformat"
	"github.com/penstockio/penstock/rest/api"
	"github.com/penstockio/penstock/runtime/plugins"
)

func TestNewNamesAreRefusedWhereATargetNeedsThoseOfTheSource(t *testing.T) {
	declared, err := connectapi.NewConfigDef(connectapi.ConfigKey{Name: streamspec.SchemaKey})
	if err != nil {
		t.Fatal(err)
	}
	withSchemas := func(source, sink *plugins.ConnectorClass) { source.Config, sink.Config = declared, declared }

	for _, c := range []struct {
		rule, target, top string
		want              string
	}{
		{"", "names: lower", "", "<nil>"},
		{"columns: [a]", "schema: full", "", "<nil>"},
		{"rename: {a: b}", "schema: full", "", "rename can't be used with the full schema"},
		{"", "schema: full, names: lower", "", "names can't be used with the full schema"},
		{"rename: {a: b}", "", "way_back: true", "rename can't be used on the way back"},
	} {
		const file = `{name: shop, source: {url: "db://db/shop"}, tables: [{match: t, %s}], targets: {t: {url: "files:///t", %s}}, %s}`
		if _, err := compile(t, fmt.Sprintf(file, c.rule, c.target, c.top), withSchemas); !strings.Contains(fmt.Sprint(err), c.want) {
			t.Errorf("%s %s %s gives %v, want %s", c.rule, c.target, c.top, err, c.want)
		}
	}
}

func TestOnlyAnEditThatHidesConcernsWaitingChanges(t *testing.T) {
	with := func(r api.TableRule) api.Pipeline { return api.Pipeline{Tables: []api.TableRule{r}} }
	before := with(api.TableRule{Columns: []string{"a", "b"}})

	if HasOlderRules(before, with(api.TableRule{Columns: []string{"a", "b"}, Rename: map[string]string{"a": "c"}}), nil) {
		t.Error("a rename counts as hiding")
	}
	if !HasOlderRules(before, with(api.TableRule{Columns: []string{"a"}}), nil) {
		t.Error("a shorter list does not count as hiding")
	}
	extracting := api.TableRule{Columns: []string{"a", "b"}, Extract: map[string]api.Extraction{"ssn": {From: "c"}}}
	if !HasOlderRules(with(extracting), before, nil) {
		t.Error("a removed extraction does not count as hiding")
	}
}

func TestANameOfAnAddedColumnIsACollision(t *testing.T) {
	var planned plans.PlannedTable
	planned.Definition = &tablestream.Definition{Columns: []tablestream.Column{{Name: "_OP"}, {Name: "_Deleted"}}}
	history := plans.PlannedReplica{Table: "t", Columns: []plans.ReplicaColumn{{Name: "_op", Role: "op"}}}

	got := findCollisions("lower", []plans.PlannedTable{planned}, map[string]plans.PlannedReplica{"": history})

	if len(got) != 1 || !strings.Contains(got[0], "_op (which Penstock adds) and _OP") {
		t.Errorf("the collisions are %q", got)
	}
}

func TestAProposedTypeMatchesOnlyItsColumn(t *testing.T) {
	for want, columns := range map[string][]tablestream.Column{
		"{column: public.t.total, to": {{Name: "total"}, {Name: "price"}},
		"{column: public.t.raw, to":   {{Name: "raw", RenamedFrom: "total"}, {Name: "total", RenamedFrom: "price"}},
		`{column: "public.t.a?b", to`: {{Name: "a*b"}, {Name: "a_and_b"}},
		`{column: "public.t.no?", to`: {{Name: "no."}},
		"also match another column":   {{Name: "a", RenamedFrom: "b"}, {Name: "b", RenamedFrom: "a"}},
	} {
		planned := plans.PlannedTable{Name: tablestream.Name{Namespace: "public", Table: "t"}}
		planned.Definition = &tablestream.Definition{Columns: columns}
		f := Forecast{Source: &plans.SourcePlan{Tables: []plans.PlannedTable{planned}}}

		if got := f.proposeDecimal(planned, columns[0]); !strings.Contains(got, want) {
			t.Errorf("the proposal is %s, want %s", got, want)
		}
	}
}

func TestTheRefusalOfACopyNamesTheTableAndItsWaitingColumns(t *testing.T) {
	var f Forecast
	f.File.Copy.Step = "load"
	planned := plans.PlannedTable{
		Name:        tablestream.Name{Namespace: "public", Table: "t"},
		Waiting:     []streamformat.WaitingColumn{{Name: "a", Reason: "it is new"}, {Name: "b", Reason: "it is generated"}},
		MoreWaiting: 3,
	}

	got := f.describeTable(planned)

	const want = "table public.t may have hidden values: a (it is new), b (it is generated), and 3 more."
	if !strings.Contains(got.Problem, want) || got.MoreWaitingColumns != 3 {
		t.Errorf("the problem is %q, and %d columns are not listed", got.Problem, got.MoreWaitingColumns)
	}
}
