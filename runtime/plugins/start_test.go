package plugins

import (
	"slices"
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
