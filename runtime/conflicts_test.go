package runtime

import (
	"strings"
	"testing"

	"github.com/penstockio/penstock/runtime/plugins"
)

func TestSharedTopicPrefixIsAWarning(t *testing.T) {
	others := map[string]map[string]string{"a": {}, "b": {topicPrefixKey: "shop"}}

	for prefix, isShared := range map[string]bool{"": false, "crm": false, "shop": true} {
		v := &Validation{Class: &plugins.ConnectorClass{}}
		v.AddConflicts(map[string]string{topicPrefixKey: prefix}, others)

		if got := strings.Join(v.Warnings(), ""); strings.Contains(got, "has the same topic.prefix") != isShared {
			t.Errorf("prefix %q: the warnings are %q", prefix, got)
		}
	}
}
