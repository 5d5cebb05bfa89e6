package plugins

import (
	"os"
	"regexp"
	"slices"
	"strings"
	"testing"
)

func TestPluginsInheritOnlyTheListedVariables(t *testing.T) {
	for _, name := range []string{"PSTEST_A_1", "PSTEST_B", "PSTEST_BB", "PSTEST_SECRET"} {
		t.Setenv(name, "x")
	}
	r := &Registry{}

	r.Inherit([]string{"PSTEST_A_*", "PSTEST_B"})

	if want := []string{"PSTEST_A_1=x", "PSTEST_B=x"}; !slices.Equal(r.inherited, want) {
		t.Errorf("plugins get %v, want %v", r.inherited, want)
	}
}

func TestTheManualsListPassesOnTheVariablesOfAzuresManagedIdentities(t *testing.T) {
	page, err := os.ReadFile("../../docs/targets/object-stores.md")
	if err != nil {
		t.Fatal(err)
	}
	list := regexp.MustCompile(`PENSTOCK_PLUGIN_ENVIRONMENT='(.*)'`).FindSubmatch(page)[1]
	names := []string{"IDENTITY_ENDPOINT", "IDENTITY_HEADER", "MSI_ENDPOINT", "MSI_SECRET", "IMDS_ENDPOINT"}
	for _, name := range names {
		t.Setenv(name, "x")
	}
	r := &Registry{}

	r.Inherit(strings.Split(string(list), ","))

	for _, name := range names {
		if !slices.Contains(r.inherited, name+"=x") {
			t.Errorf("plugins do not get %s", name)
		}
	}
}
