package control

import (
	"fmt"
	"slices"
	"strings"
	"testing"

	connectapi "github.com/penstockio/penstock/connect-api"
	"github.com/penstockio/penstock/internal/pipeline/pipelinefile"
	"github.com/penstockio/penstock/internal/pipeline/spec/streamspec"
	"github.com/penstockio/penstock/rest/api"
)

func TestServersKeepTheirNamesAndTheirNamespace(t *testing.T) {
	file := func(second, url string) api.Pipeline {
		return api.Pipeline{Name: "all", Sources: map[string]api.PipelineSource{"eu": {URL: "db://eu/shop"}, second: {URL: url}}}
	}
	alike, numbered := file("us", "db://us/shop"), file("us", "db://us/shop_2")
	stored := map[string]map[string]string{"all.sources.eu": {streamspec.NamespaceKey: "shop"}}

	got := []string{NamespaceOf(alike, nil), NamespaceOf(numbered, nil), NamespaceOf(numbered, stored)}
	if want := []string{"shop", "all", "shop"}; !slices.Equal(got, want) {
		t.Errorf("the namespaces are %q, want %q", got, want)
	}

	for want, after := range map[string]api.Pipeline{
		"<nil>":                      numbered,
		"us can't be renamed to usa": file("usa", "db://us/shop"),
		"between source and sources": pipelinefile.ForServer(alike, "eu"),
	} {
		if got := fmt.Sprint(CheckChange(alike, after)); !strings.Contains(got, want) {
			t.Errorf("the change to %v gives %s, want %s", after.Sources, got, want)
		}
	}
}

func TestAPartOfAnAbsentServerFailsInAllTargetsIfOnlyOneReportsIt(t *testing.T) {
	const topic = "shop.abcdefghij.us.table.shop.orders"
	reporting := Side{Name: "a", Tables: map[string]connectapi.TableStatus{topic: {Topic: topic}}}
	f := Flow{Prefix: "shop.abcdefghij.us", HasServers: true, Targets: []Side{reporting, {Name: "b"}}}
	own := api.PipelineStatus{
		Source: api.PipelineConnector{State: api.Failed},
		Tables: []api.PipelineTable{{Topic: topic, Targets: map[string]api.TableState{"a": {State: api.TableStreaming}}}},
	}

	tables := WithAbsentTables(f, own, []string{topic})

	if len(tables) != 1 || tables[0].Targets["a"].State != api.TableFailed || tables[0].Targets["b"].State != api.TableFailed {
		t.Errorf("the tables are %+v", tables)
	}
}
