package access_test

import (
	"testing"

	"github.com/penstockio/penstock/internal/access"
)

func TestACLsOnMQTTFiltersNeedValidFilters(t *testing.T) {
	for name, isValid := range map[string]bool{"devices/%c/#": true, "*": true, "+/%u": true, "a#": false, "#/a": false, "a/*": false} {
		rule := access.Rule{Subject: "User:u", Operation: access.Read, Type: access.MQTTFilter, From: access.Any}
		rule.Name, rule.IsPrefix = access.ParsePattern(name)

		if err := rule.Check(); (err == nil) != isValid {
			t.Errorf("%q: got %v", name, err)
		}
	}
}
