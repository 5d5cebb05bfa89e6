package e2e

import (
	"encoding/json"
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/penstockio/penstock/internal/test/testenv"
	"github.com/penstockio/penstock/internal/test/tier"
)

//tier:long These tests run hand-written connectors with real servers.

func TestOffsetsOfMySQLAreMovedOverASchemaChange(t *testing.T) {
	tier.In(t, tier.Full)
	t.Parallel()
	db := testenv.SharedMariaDB(t)
	db.Exec(t, "CREATE DATABASE moved; CREATE TABLE moved.t (a INT PRIMARY KEY, b INT); INSERT INTO moved.t VALUES (1, 10)")
	s := server(t, "mysql")
	s.Create(t, "shop", mysqlSource(db, "shop", "moved", nil))
	var rows []string
	awaitRows := func(more ...string) {
		t.Helper()
		rows = append(rows, more...)
		for i, record := range newTap(t, s, "shop.moved.t").count(t, time.Minute, len(rows)) {
			if !strings.Contains(string(record.Value), `"after":`+rows[i]) {
				t.Fatalf("event %d is %s, want %s", i, record.Value, rows[i])
			}
		}
	}
	awaitRows(`{"a":1,"b":10}`)

	var latest struct {
		Changes []struct{ New json.RawMessage }
	}
	answer := call(t, s, "PATCH", "/connectors/shop/offsets?dry_run=true", `{"to":"latest"}`)
	if err := json.Unmarshal([]byte(answer.body), &latest); err != nil || len(latest.Changes) != 1 {
		t.Fatalf("got %s, %v", answer.body, err)
	}
	db.Exec(t, "INSERT INTO moved.t VALUES (2, 20); ALTER TABLE moved.t MODIFY b INT FIRST; INSERT INTO moved.t VALUES (30, 3)")
	awaitRows(`{"a":2,"b":20}`, `{"b":30,"a":3}`)

	const patch = "PATCH /connectors/shop/offsets?stop=true "
	const given = `{"offsets":[{"partition":{"server":%q},"offset":%s}]}`
	expect(t, s, patch+`{"to":"2001-01-01T00:00:00Z"}`, 400, "does not reach back")
	expect(t, s, patch+fmt.Sprintf(given, "other", latest.Changes[0].New), 400, "topic.prefix")
	expect(t, s, patch+fmt.Sprintf(given, "shop", latest.Changes[0].New), 200)
	awaitRows(`{"a":2,"b":20}`, `{"b":30,"a":3}`)

	newShell(t, s.REST, s.Broker).expect(0, "connector offsets reset shop --yes")
	awaitRows(`{"b":10,"a":1}`, `{"b":20,"a":2}`, `{"b":30,"a":3}`)
}
