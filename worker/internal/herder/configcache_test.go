package herder

import (
	"fmt"
	"testing"

	"github.com/penstockio/penstock/runtime/providers"
)

func TestATraceIsSearchedForSecretsOnce(t *testing.T) {
	searches := 0
	facts := configFacts{secrets: func() *providers.Resolved {
		searches++
		return providers.LiteralSecrets(map[string]string{"password": "opensesame"}, nil)
	}}

	for range 3 {
		if secret, plain := facts.hide("tried opensesame", 10), facts.hide("failed", 10); secret != "tried [hidden]" || plain != "failed" {
			t.Fatalf("got %q and %q", secret, plain)
		}
	}
	if searches != 2 {
		t.Errorf("there were %d searches", searches)
	}

	for i := range 100 {
		facts.hide(fmt.Sprint(i), 10)
	}
	if len(facts.traces) > 10 {
		t.Errorf("%d traces are kept", len(facts.traces))
	}
}
