package pipeline

import (
	"fmt"
	"slices"
	"strings"
	"testing"

	"github.com/penstockio/penstock/connect-api/tablestream"
	"github.com/penstockio/penstock/internal/pipeline/pipelinefile"
	"github.com/penstockio/penstock/rest/api"
)

func TestServersKeepTheirNamesAndTheirNamespace(t *testing.T) {
	file := func(second, url string) api.Pipeline {
		return api.Pipeline{Name: "all", Sources: map[string]api.PipelineSource{"eu": {URL: "db://eu/shop"}, second: {URL: url}}}
	}
	alike, numbered := file("us", "db://us/shop"), file("us", "db://us/shop_2")
	stored := map[string]map[string]string{"all.sources.eu": {tablestream.NamespaceKey: "shop"}}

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
