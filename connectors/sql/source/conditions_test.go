package source

import (
	"testing"

	connectapi "github.com/penstockio/penstock/connect-api"
	"github.com/penstockio/penstock/connectors/sql/internal/sqldb"
)

//tier:long It runs a hand-written connector with real servers.
func TestCharactersThatTopicsCannotHaveBecomeUnderscores(t *testing.T) {
	onEach(t, servers, func(t *testing.T, db *database) {
		create := func(name string) {
			table := db.Dialect.QuoteTable(sqldb.TableName{Table: name})
			db.exec("CREATE TABLE "+table+" (id INT PRIMARY KEY)", "INSERT INTO "+table+" VALUES (1)")
		}
		create("price list")

		r := db.start(nil, "topic.prefix=shop.")
		r.await(1)
		create("price_list")

		if got := r.records[0].Topic; got != "shop.price_list" {
			t.Errorf("the topic is %q", got)
		}
		checkContains(t, db.findings("topic.prefix=shop."), "error", "price list", "both go to the topic shop.price_list")
	})
}

//tier:long It runs a hand-written connector with real servers.
func TestZeroDateThatCannotBeNullIsReported(t *testing.T) {
	db := newDatabase(t, sqldb.MariaDB)
	db.exec("CREATE TABLE t (id INT PRIMARY KEY, d DATE NOT NULL)", "INSERT IGNORE INTO t VALUES (1, '0000-00-00')")

	db.start(nil, replaces).awaitStatus("zero or impossible dates in column d")
}

func TestRouterThatExpectsTheTablesOwnNameStillGetsIt(t *testing.T) {
	rule := connectapi.TopicRule{Action: connectapi.RenameTopic, Pattern: "price list", Replacement: "prices"}
	shape := connectapi.RecordShape{Topics: []connectapi.TopicRule{rule}}

	for table, want := range map[string]string{"price list": "price list", "zone list": "zone_list"} {
		if got := (Config{}).topicBefore(shape, table); got != want {
			t.Errorf("%s: got %q, want %q", table, got, want)
		}
	}
}
