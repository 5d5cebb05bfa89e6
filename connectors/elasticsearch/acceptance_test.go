package elasticsearch

import (
	"fmt"
	"testing"

	"github.com/tidwall/gjson"

	connectapi "github.com/penstockio/penstock/connect-api"
	"github.com/penstockio/penstock/connect-api/acceptance"
	"github.com/penstockio/penstock/internal/test/testenv"
	"github.com/penstockio/penstock/internal/test/tier"
)

//tier:long It runs a hand-written connector with real servers.
func TestAcceptance(t *testing.T) {
	tier.In(t, tier.Full)
	es := testenv.SharedElasticsearch(t)
	bin, err := plugin()
	if err != nil {
		t.Fatal(err)
	}
	for _, schema := range []bool{false, true} {
		t.Run(fmt.Sprintf("schema=%v", schema), func(t *testing.T) {
			do(t, es, "DELETE", "/acceptance?ignore_unavailable=true", "", 200)
			s := connectapi.NewStruct("v").Field("n", connectapi.Int32Schema).MustBuild()
			acceptance.Run(t, acceptance.Sink{
				Binary: bin, Connector: "elasticsearch",
				Config: map[string]string{"connection.url": es.URL},
				Wrong:  map[string]string{"connection.url": es.URL, "write.method": "APPEND"}, WrongKey: "write.method",
				Record: func(i int) (key, value connectapi.Value) {
					if schema {
						return number(int64(i)), structOf(t, s, map[string]any{"n": int32(i)})
					}
					return text(fmt.Sprint(i)), jsonValue(`{"n":%d}`, i)
				},
				Bad: func() (key, value connectapi.Value) { return text("bad"), jsonValue(`1`) },
				Check: func(t *testing.T, n int) {
					docs := documents(t, es, "acceptance")
					for i := range n {
						if docs[fmt.Sprint(i)]["n"] != float64(i) {
							t.Fatalf("record %d of %d: %v", i, n, docs[fmt.Sprint(i)])
						}
					}
				},
			})
		})
	}
}

func TestAcceptanceOfTables(t *testing.T) {
	tier.In(t, tier.Full)
	es := testenv.SharedElasticsearch(t)
	bin, err := plugin()
	if err != nil {
		t.Fatal(err)
	}

	acceptance.Run(t, acceptance.Table{
		Binary:    bin,
		Connector: "elasticsearch",
		Config:    map[string]string{"connection.url": es.URL, "behavior.on.null.values": "DELETE"},
		Flattens:  true,
		Rows: func(t *testing.T, topic string) (rows []acceptance.Row) {
			do(t, es, "POST", "/"+topic+"/_refresh", "", 200)
			_, reply, err := es.Do("GET", "/"+topic+"/_search?size=10000", "")
			if err != nil {
				t.Fatal(err)
			}

			for _, source := range gjson.GetBytes(reply, "hits.hits.#._source").Array() { // it keeps all digits
				row := acceptance.Row{}
				for name, value := range source.Map() {
					if value.Type != gjson.Null {
						row[name] = value.String()
					}
				}
				rows = append(rows, row)
			}
			return rows
		},
	})
}
