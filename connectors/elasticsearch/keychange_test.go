package elasticsearch

import (
	"fmt"
	"maps"
	"strings"
	"testing"
	"time"

	connectapi "github.com/penstockio/penstock/connect-api"
	"github.com/penstockio/penstock/internal/testenv"
)

// writeWithKey writes a record whose key is a struct of the given fields.
func (r *run) writeWithKey(t *testing.T, fields ...string) {
	t.Helper()
	builder, values := connectapi.NewStruct("key"), map[string]any{}
	for _, field := range fields {
		builder, values[field] = builder.Field(field, connectapi.Int32Schema), int32(1)
	}
	r.write(t, rec{key: structOf(t, builder.MustBuild(), values), value: jsonValue(`{}`)})
	r.flush(t)
}

// warning returns what the status of the task shows now.
func (r *run) warning() string {
	lines := strings.Split(strings.TrimSuffix(r.host.activity.String(), "\n"), "\n")
	return lines[len(lines)-1]
}

func (r *run) checkNoWarning(t *testing.T) {
	t.Helper()
	if warning := r.warning(); warning != "" {
		t.Fatalf("the status has the warning %q", warning)
	}
}

func TestChangedKeyFieldsAreShownUntilTheIndexIsRebuilt(t *testing.T) {
	es, ix := realServer(t), index(t)
	start := func(history string, more map[string]string) *run {
		config := map[string]string{"name": ix}
		maps.Copy(config, more)
		r := newRun(t, ix, es.URL, config)
		r.history = history
		return r
	}

	before := start("first", nil)
	before.writeWithKey(t, "id")
	before.checkNoWarning(t)

	after := start("second", nil) // noting a history must keep the note of the key
	after.writeWithKey(t, "id", "r")
	contains(t, after.warning(), "from (id) to (id, r)", "penstock connector reload "+ix+" --from-snapshot")
	contains(t, after.host.text.String(), "from (id) to (id, r)")
	contains(t, fmt.Sprint(do(t, es, "GET", "/"+ix+"/_mapping", "", 200)), "first:0", "second:1")

	for _, subscription := range []string{"topics", "topics.regex"} {
		idle := start("second", map[string]string{subscription: ix})
		if _, err := idle.Assigned(t.Context(), nil); err != nil {
			t.Fatal(err)
		}
		testenv.Eventually(t, 20*time.Second, "a task without records warns, with "+subscription, func() bool {
			return strings.Contains(idle.warning(), "from (id) to (id, r)")
		})
	}

	reload := reloadConfig(es.URL, ix, "keys")
	reload[snapshotSourceKey] = "source"
	start("second", reload).writeWithKey(t, "id", "r")
	mustFinishReload(t, reload)

	rebuilt := start("second", nil)
	rebuilt.recallWarnings()
	rebuilt.writeWithKey(t, "id", "r")
	rebuilt.checkNoWarning(t)
}

func TestOnlyKeyFieldsThatMakeTheIDCountAsAChange(t *testing.T) {
	es := realServer(t)
	all, chosen := newRun(t, index(t), es.URL, nil), newRun(t, index(t), es.URL, map[string]string{"key.fields": "id"})

	for _, r := range []*run{all, chosen} {
		r.writeWithKey(t, "id")
		r.writeWithKey(t, "id", "r")
	}

	contains(t, all.warning(), "from (id) to (id, r)")
	chosen.checkNoWarning(t)
}
