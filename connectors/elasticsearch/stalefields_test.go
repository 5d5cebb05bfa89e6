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
		warns              bool
	}{
		"upserted rows":   {"UPSERT", "shop.users.Value", true},
		"replaced rows":   {"INSERT", "shop.users.Value", false},
		"partial updates": {"UPSERT", "profile", false},
	} {
		t.Run(name, func(t *testing.T) {
			r := newRun(t, index(t), es.URL, map[string]string{"write.method": c.method})

			for _, column := range []string{"email", "mail"} {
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
