package pipelineclient

import (
	"testing"

	"github.com/penstockio/penstock/rest/api"
)

func TestURLsNeverStandForAPipelineWithOtherSettings(t *testing.T) {
	for name, change := range map[string]func(*api.Pipeline){
		"schema_changes": func(p *api.Pipeline) { p.SchemaChanges = "pause" },
		"loads":          func(p *api.Pipeline) { p.Loads.Readers = 1 },
		"ssh":            func(p *api.Pipeline) { p.Source.SSH.Host = "bastion" },
		"secret":         func(p *api.Pipeline) { p.Targets["a"] = api.PipelineTarget{Secret: "whsec_1"} },
	} {
		p := api.Pipeline{Tables: []api.TableRule{{Match: "orders"}}, Targets: map[string]api.PipelineTarget{"a": {Schema: "full"}}}
		if !fitsFlags(p) {
			t.Fatal("a plain selection does not fit the flags")
		}
		if change(&p); fitsFlags(p) {
			t.Errorf("URLs would remove %s", name)
		}
		if p.Tables = nil; checkNothingIsLost(p) == nil {
			t.Errorf("URLs would remove %s from a pipeline without rules", name)
		}
	}
}

func TestARepeatedFlagKeepsTheStoredName(t *testing.T) {
	stored := api.Pipeline{Tables: []api.TableRule{{Match: "orders", To: "o"}}, Queries: map[string]api.Query{"large": {SQL: "SELECT 1"}}}
	given := api.Pipeline{Tables: []api.TableRule{{Match: "public.orders"}}, Queries: map[string]api.Query{defaultQueryName: {SQL: "SELECT 2"}}}

	p := Selection{}.withStored(given, stored)

	if p.Tables[0].To != "o" || len(p.Queries) != 1 || p.Queries["large"].SQL != "SELECT 2" {
		t.Errorf("it has the rules %+v and the queries %+v", p.Tables, p.Queries)
	}
}

func TestAQueryCanGetTheDefaultNameBack(t *testing.T) {
	flags := Selection{query: "SELECT 2", name: defaultQueryName}
	given, err := flags.applyTo(api.Pipeline{})

	p := flags.withStored(given, api.Pipeline{Queries: map[string]api.Query{"large": {SQL: "SELECT 1"}}})

	if err != nil || len(p.Queries) != 1 || p.Queries[defaultQueryName].SQL != "SELECT 2" {
		t.Errorf("it has the queries %+v (%v)", p.Queries, err)
	}
}
