package elasticsearch

import (
	"strings"
	"testing"

	connectapi "github.com/penstockio/penstock/connect-api"
	"github.com/penstockio/penstock/internal/testenv"
)

func TestTheStatusWarnsIfUpsertsKeepAColumnThatIsGone(t *testing.T) {
	es := testenv.SharedElasticsearch(t)
	for name, c := range map[string]struct {
		method, schemaName string
		warns, restarts    bool
	}{
		"upserted rows":   {"UPSERT", "shop.users.Value", true, false},
		"after a restart": {"UPSERT", "shop.users.Value", true, true},
		"replaced rows":   {"INSERT", "shop.users.Value", false, false},
		"partial updates": {"UPSERT", "profile", false, false},
	} {
		t.Run(name, func(t *testing.T) {
			ix := index(t)
			var r *run

			for _, column := range []string{"email", "mail"} {
				if r == nil || c.restarts {
					r = newRun(t, ix, es.URL, map[string]string{"write.method": c.method})
				}
				schema := connectapi.NewStruct(c.schemaName).Field(column, connectapi.StringSchema).MustBuild()
				r.write(t, rec{key: text("k"), value: structOf(t, schema, map[string]any{column: "a@x"})})
				r.flush(t)
			}

			if activity := r.host.activity.String(); strings.Contains(activity, "keeps the old values of email") != c.warns {
				t.Errorf("the task reports %q", activity)
			}
		})
	}
}
