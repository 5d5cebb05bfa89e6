package e2e

import (
	"database/sql"
	"fmt"
	"maps"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/penstockio/penstock/internal/test/testenv"
	"github.com/penstockio/penstock/internal/test/tier"
)

func TestSinksApplyATruncationOrStopAndNameBothChoices(t *testing.T) {
	tier.In(t, tier.Full)
	t.Parallel()
	const topic = "p.shop.t"
	event := func(op string, id int) *kgo.Record {
		row := fmt.Sprintf(`{"id":%d}`, id)
		rows := map[string]string{"c": `null,"after":` + row, "d": row + `,"after":null`, "t": `null,"after":null`}[op]
		r := value(topic, `{"before":`+rows+`,"source":{"connector":"mysql","name":"p","db":"shop","table":"t","ts_ms":1},"op":"`+op+`"}`)
		if op != "t" {
			r.Key = []byte(row)
		}
		return r
	}

	s := server(t, "jdbc")
	sh := newShell(t, s.REST, s.Broker)
	produce(t, s, event("c", 1))
	start := func(name string, settings config) {
		maps.Copy(settings, config{
			"connector.class":                "jdbc-sink",
			"topics":                         topic,
			"connection.url":                 "jdbc:sqlite:" + filepath.Join(s.Dir, name+".db"),
			"table.name.format":              "t",
			"insert.mode":                    "upsert",
			"pk.mode":                        "record_key",
			"auto.create":                    "true",
			"errors.tolerance":               "all",
			"key.converter":                  jsonConverter,
			"key.converter.schemas.enable":   "false",
			"value.converter":                jsonConverter,
			"value.converter.schemas.enable": "false",
		})
		s.Create(t, name, settings)
	}
	awaitRows := func(name, want string) {
		t.Helper()
		db, err := sql.Open("sqlite", filepath.Join(s.Dir, name+".db")+"?_pragma=busy_timeout(10000)")
		if err != nil {
			t.Fatal(err)
		}
		defer db.Close()
		testenv.Eventually(t, time.Minute, name+" has the rows "+want, func() bool {
			var got string
			return db.QueryRow("SELECT group_concat(id, ' ') FROM t").Scan(&got) == nil && got == want
		})
	}
	start("events", config{"delete.enabled": "true"})
	start("rows", config{"delete.enabled": "true", "transforms": "u", "transforms.u.type": "ExtractNewRecordState"})
	start("untold", config{})

	produce(t, s, event("t", 0), event("c", 2), event("c", 3), event("d", 3), event("c", 4))

	awaitRows("events", "2 4")
	awaitRows("rows", "2 4")
	sh.await("connector status untold", "truncate.enabled=false to keep the rows")
	awaitRows("untold", "1")

	patch := func(key string) {
		if _, err := s.Client().PatchConfig(t.Context(), "untold", map[string]*string{key: new("false")}); err != nil {
			t.Fatal(err)
		}
	}
	patch("truncate.enabled")
	sh.await("connector status untold", "delete.enabled=false to keep them")
	patch("delete.enabled")
	awaitRows("untold", "1 2 3 4")

	info, err := s.Client().PatchConfig(t.Context(), "events", map[string]*string{})
	if shown := info.Config; err != nil || strings.Contains(fmt.Sprint(shown), "truncat") {
		t.Errorf("the configuration is shown as %v, %v", shown, err)
	}
}
