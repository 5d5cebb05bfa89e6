package reload

import (
	"errors"
	"fmt"
	"strings"
	"testing"

	connectapi "github.com/penstockio/penstock/connect-api"
	"github.com/penstockio/penstock/connectors/elasticsearch/internal/config"
	"github.com/penstockio/penstock/internal/test/shapetest"
)

func settingsOf(t *testing.T, values map[string]string) *config.Settings {
	t.Helper()
	values["connection.url"] = "http://127.0.0.1:1"
	definition, definitionErr := connectapi.ConfigOf[config.Config]()
	cfg, decodeErr := connectapi.DecodeConfig[config.Config](definition, values)
	set, err := config.Check(cfg, shapetest.Of(values))
	if err := errors.Join(definitionErr, decodeErr, err); err != nil {
		t.Fatal(err)
	}
	return set
}

func TestASnapshotOnlyShrinksAnIndexThatMirrorsItsTable(t *testing.T) {
	const onNullKey = "behavior.on.null.values"

	for _, c := range []struct {
		settings map[string]string
		newCount int64
		want     string
	}{
		{map[string]string{onNullKey: "delete"}, 60, ""},
		{map[string]string{onNullKey: "delete"}, 40, "less than half"},
		{map[string]string{onNullKey: "delete", connectapi.RebuildLacksDeletesKey: "true"}, 99, "archive"},
		{map[string]string{onNullKey: "ignore"}, 99, "archive"},
		{map[string]string{"key.ignore": "true"}, 99, "history"},
		{map[string]string{onNullKey: "delete", "topics": "a", "topic.key.ignore": "a"}, 99, "history"},
	} {
		err := New(nil, settingsOf(t, c.settings)).checkSnapshotLosesNothing("orders", 100, c.newCount)

		if (err == nil) != (c.want == "") || !strings.Contains(fmt.Sprint(err), c.want) {
			t.Errorf("%v with %d documents: got %v, want %q", c.settings, c.newCount, err, c.want)
		}
	}
}
