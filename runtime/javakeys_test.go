package runtime

import (
	"testing"

	connectapi "github.com/penstockio/penstock/connect-api"
	"github.com/penstockio/penstock/runtime/plugins"
)

func TestOnlyMistakenKeysOfAJavaConnectorAreReported(t *testing.T) {
	class := &plugins.ConnectorClass{IsJava: true}
	class.OtherKeys = []connectapi.OtherKey{{Pattern: ".*"}}
	class.Config, _ = connectapi.NewConfigDef(connectapi.ConfigKey{Name: "column.exclude.list"}, connectapi.ConfigKey{Name: "slot.name"})

	for config, want := range map[string]string{
		"driver.socketTimeout=1 slot.name=a topic=t": "",
		"slot.nam=a":                               "warning",
		"errors.retry.timeot=1":                    "warning",
		"column.exclude.lst=a":                     "refused",
		"column.blacklist=a":                       "refused",
		"column.blacklist=a column.exclude.list=a": "warning",
	} {
		got := ""
		for _, key := range unusedKeys(configOf(config), class) {
			got += map[bool]string{false: "warning", true: "refused"}[key.IsRefused]
		}

		if got != want {
			t.Errorf("%s: got %q, want %q", config, got, want)
		}
	}
}
