package e2e

import (
	"encoding/base64"
	"encoding/json"
	"fmt"
	"math/rand/v2"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/penstockio/penstock/internal/test/testenv"
	"github.com/penstockio/penstock/internal/test/tier"
	"github.com/penstockio/penstock/rest/api"
)

// searchToTheEnd returns the keys of all records that the steps of a search find.
func searchToTheEnd(t *testing.T, s *testenv.Penstock, topic string, search api.Search) (keys []string) {
	t.Helper()
	for {
		body, _ := json.Marshal(search)
		var step api.SearchResult
		want(t, s, 200, "POST", "/api/v1/topics/"+topic+"/search", string(body)).into(t, &step)
		for _, record := range step.Records {
			keys = append(keys, strings.Trim(record.Key, `"`))
		}
		if search.Cursor = step.Cursor; step.Cursor == "" {
			return keys
		}
	}
}

func TestASearchFindsEachRecordOnce(t *testing.T) {
	tier.In(t, tier.Full)
	t.Parallel()
	s := server(t)
	want(t, s, 201, "POST", "/api/v1/topics/t", `{"partitions": 4}`)
	random := rand.New(rand.NewPCG(testenv.Seed(t), 1))
	var records []*kgo.Record
	var all, rare []string
	for i := range 3000 {
		key, text := fmt.Sprintf("k%04d", i), "hay"
		if all = append(all, key); random.IntN(40) == 0 {
			rare, text = append(rare, key), "a Needle"
		}
		at := time.Now().Add(time.Duration(random.IntN(1000)) * time.Millisecond) // not in the order of the offsets
		records = append(records, &kgo.Record{
			Topic: "t", Partition: int32(random.IntN(5) % 3), Key: []byte(key), Value: []byte(text), Timestamp: at,
		})
	}
	produce(t, s, records...)

	for _, from := range []string{api.Latest, api.Earliest} {
		everything := searchToTheEnd(t, s, "t", api.Search{From: from, Limit: 200})
		needles := searchToTheEnd(t, s, "t", api.Search{From: from, Text: "NEEDLE", Limit: 7})

		slices.Sort(everything)
		slices.Sort(needles)
		if !slices.Equal(everything, all) || !slices.Equal(needles, rare) {
			t.Errorf("from %s: found %d of %d records, and %d of %d needles", from, len(everything), len(all), len(needles), len(rare))
		}
	}
}

func TestTheCallsOfTheConsoleShowOnlyWhatTheCallerMaySee(t *testing.T) {
	tier.In(t, tier.Full)
	t.Parallel()
	s := newServer(t, "file")
	password := filepath.Join(s.Dir, "password")
	write(t, password, "admin-password")
	s.Env = []string{"PENSTOCK_BOOTSTRAP_USER=admin", "PENSTOCK_BOOTSTRAP_PASSWORD_FILE=" + password}
	s.Start(t)
	as := func(user string, code int, line, body string) string {
		t.Helper()
		method, path, _ := strings.Cut(line, " ")
		login := "Basic " + base64.StdEncoding.EncodeToString([]byte(user+":"+user+"-password"))
		got := call(t, s, method, path, body, "Authorization", login)
		if got.code != code {
			t.Fatalf("%s as %s: %d %s, want %d", line, user, got.code, got.body, code)
		}
		return got.body
	}
	create := func(name string, cfg config) {
		body, _ := json.Marshal(cfg)
		as("admin", 201, "PUT /connectors/"+name+"/config", string(body))
	}

	write(t, filepath.Join(s.Dir, "in"), "line\n")
	create("private-source", fileSource(filepath.Join(s.Dir, "in"), "shared"))
	create("public", fileSink(filepath.Join(s.Dir, "out"), "shared"))
	as("admin", 201, "POST /api/v1/topics/private-topic", `{}`)
	as("admin", 201, "POST /api/v1/access/users", `{"name": "eve", "password": "eve-password"}`)
	as("admin", 204, "PATCH /api/v1/access/rules", `{"add": [
		{"subject": "User:eve", "op": "describe", "type": "connector", "name": "public", "from": "*"},
		{"subject": "User:eve", "op": "describe", "type": "cluster", "name": "kafka-cluster", "from": "*"},
		{"subject": "User:eve", "op": "describe", "type": "topic", "name": "shared", "from": "*"}]}`)
	testenv.Eventually(t, time.Minute, "the sink names its source", func() bool {
		return strings.Contains(as("admin", 200, "GET /api/v1/connectors/public", ""), "private-source")
	})

	for _, path := range []string{"overview", "connectors", "connectors/public", "node?tasks=true", "topics", "topics/shared"} {
		if !strings.Contains(as("admin", 200, "GET /api/v1/"+path, ""), "private") {
			t.Errorf("%s has nothing to hide", path)
		}
		if body := as("eve", 200, "GET /api/v1/"+path, ""); strings.Contains(body, "private") {
			t.Errorf("%s shows too much: %s", path, body)
		}
	}
	if body := as("eve", 200, "GET /api/v1/groups", ""); strings.Contains(body, "connect-public") {
		t.Errorf("the groups are %s", body)
	}
	as("eve", 403, "POST /api/v1/topics/shared/search", `{}`)
	as("admin", 403, "POST /api/v1/topics/connect-configs/search", `{}`)
	as("admin", 403, "DELETE /api/v1/topics/connect-configs", "")
}

func TestAnyWorkerShowsTheTrafficOfAll(t *testing.T) {
	tier.In(t, tier.Full)
	t.Parallel()
	all := workers(t, 2)
	s, in := all[0], filepath.Join(all[0].Dir, "in")
	write(t, in, strings.Repeat("line\n", 100))
	s.Create(t, "in", fileSource(in, "lines"))
	s.Create(t, "out", fileSink(filepath.Join(s.Dir, "out"), "lines"))

	for _, w := range all {
		testenv.Eventually(t, time.Minute, "both connectors have records and a history", func() bool {
			var list api.Page[api.ConnectorSummary]
			var series api.Series
			want(t, w, 200, "GET", "/api/v1/connectors?health=HEALTHY", "").into(t, &list)
			want(t, w, 200, "GET", "/api/v1/series", "").into(t, &series)

			hasRecords := func(rate *float64) bool { return rate != nil && *rate > 0 }
			add(t, in, "line\n") // a task that has moved counts from 0
			return list.Total == 2 && list.Items[0].Records > 0 && list.Items[1].Records > 0 &&
				slices.ContainsFunc(series.In, hasRecords) && slices.ContainsFunc(series.Out, hasRecords)
		})
		testenv.Eventually(t, time.Minute, "both workers answer, and one leads", func() bool {
			body := want(t, w, 200, "GET", "/api/v1/workers", "").body
			return strings.Count(body, `"memory_bytes"`) == 2 && strings.Count(body, `"leader":true`) == 1
		})
	}

	testenv.Eventually(t, time.Minute, "a group with members is not set back", func() bool { // it has none while the task moves
		return call(t, s, "PATCH", "/api/v1/groups/connect-out/offsets", `{"to": "earliest", "dry_run": true}`).code == 400
	})
	want(t, s, 204, "PUT", "/connectors/out/stop", "")
	testenv.Eventually(t, time.Minute, "the group is set back", func() bool {
		return call(t, s, "PATCH", "/api/v1/groups/connect-out/offsets", `{"to": "earliest"}`).code == 200
	})
	if offset := committed(t, s, "connect-out", "lines"); offset != 0 {
		t.Errorf("the group is at %d", offset)
	}
	var group api.GroupDetails
	if want(t, s, 200, "GET", "/api/v1/groups/connect-out", "").into(t, &group); group.Lag < 100 {
		t.Errorf("the group is %+v", group)
	}
}
