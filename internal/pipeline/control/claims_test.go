package control

import (
	"strings"
	"testing"
	"time"

	"github.com/penstockio/penstock/internal/pipeline/streamformat"
	"github.com/penstockio/penstock/rest/api"
)

func TestAClaimIsRenewedOnlyForANewTargetOrOtherAdoptedTables(t *testing.T) {
	with := func(adopted ...string) api.Pipeline {
		return api.Pipeline{Name: "shop", Targets: map[string]api.PipelineTarget{"lake": {Adopt: adopted}}}
	}
	stored := map[string]map[string]string{"shop.lake": {streamformat.ClaimKey: "5/job"}}

	for name, c := range map[string]struct {
		before, after api.Pipeline
		now           int64
		want          string
	}{
		"a new target":        {api.Pipeline{}, with(), 9, "9/"},
		"the same file":       {with("*"), with("*"), 9, "5/job"},
		"adopt is removed":    {with("*"), with(), 9, "5/job"},
		"adopt is added":      {with(), with("*"), 9, "9/"},
		"the clock went back": {with("a"), with("*"), 2, "6/"},
	} {
		if got := Claims(c.before, c.after, stored, time.UnixMilli(c.now))["lake"]; !strings.HasPrefix(got, c.want) {
			t.Errorf("%s: the claim is %s, want %s", name, got, c.want)
		}
	}
}
