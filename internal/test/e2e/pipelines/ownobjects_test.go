package pipelines

import (
	"fmt"
	"strings"
	"testing"

	"go.mongodb.org/mongo-driver/v2/bson"
	"go.mongodb.org/mongo-driver/v2/mongo/options"

	"github.com/penstockio/penstock/internal/test/testenv"
	"github.com/penstockio/penstock/internal/test/testenv/mongotest"
	"github.com/penstockio/penstock/internal/test/tier"
)

const changeKey = "ALTER TABLE t DROP CONSTRAINT t_pkey, ADD PRIMARY KEY (id, zip)"

func TestAResyncKeepsTriggersInMySQLOrPausesFirst(t *testing.T) {
	tier.In(t, tier.Full)
	db, visible, hidden, user := newZipTable(t), newDatabase(t, mariaDB), newDatabase(t, mariaDB), newName()
	hidden.exec("CREATE USER "+user+"@'127.0.0.1'",
		"GRANT SELECT, INSERT, UPDATE, DELETE, CREATE, ALTER, DROP, INDEX, REFERENCES ON "+hidden.name+".* TO "+user+"@'127.0.0.1'")
	p := newPipelineOf(t, db.url, postgres, targetIn(visible), targetIn(hidden))
	p.useFile(db, `{name: shop, source: {url: 'SOURCE'},
		targets: {visible: {url: 'TARGET0'}, hidden: {url: '`+strings.Replace(hidden.url, "root", user, 1)+`'}}}`)
	p.once()
	for _, into := range []*database{visible, hidden} {
		into.exec("CREATE TABLE audit (id INT)", "CREATE TRIGGER seen AFTER INSERT ON t FOR EACH ROW INSERT INTO audit VALUES (NEW.id)")
	}

	db.exec(rewriteZips)
	p.once()
	db.exec("INSERT INTO t VALUES (4, 'later')")
	p.once()

	expectEqual(db, p.targets...)
	expectRows(t, visible.DB, "SELECT id FROM audit WHERE id = 4", "4")
	expectRows(t, hidden.DB, "SELECT id FROM audit WHERE id = 4", "4")

	db.exec(changeKey)
	p.expectFailure("Drop its triggers")
	visible.exec("DROP TRIGGER seen")
	hidden.exec("DROP TRIGGER seen", "GRANT TRIGGER ON "+hidden.name+".* TO "+user+"@'127.0.0.1'")
	p.once()
	expectEqual(db, p.targets...)
}

func TestAResyncKeepsTheObjectsOfAUserInClickHouseOrPausesFirst(t *testing.T) {
	tier.In(t, tier.Oracle)
	db, server := newZipTable(t), testenv.SharedClickHouse(t)
	db.exec("ALTER TABLE t ADD at TIMESTAMP DEFAULT '2100-01-01', ADD unwanted INT")
	g := clickHouseTarget(t, server)
	run := func(statement string) string {
		return fmt.Sprint(server.MustQuery(t, strings.ReplaceAll(statement, "@", databaseOf(g)+".")))
	}
	p := newPipelineOf(t, db.url, postgres, g)
	p.once()
	run("ALTER TABLE @t MODIFY SETTING deduplicate_merge_projection_mode = 'rebuild'")
	run("ALTER TABLE @t ADD PROJECTION by_time (SELECT id, at ORDER BY at)")
	run("ALTER TABLE @t MODIFY TTL toDateTime(assumeNotNull(at)) + INTERVAL 1 DAY")

	db.exec("ALTER TABLE t DROP unwanted, ADD added FLOAT DEFAULT random();" + rewriteZips)
	p.once()
	db.exec("DELETE FROM t WHERE id = 3")
	p.once()

	expectEqual(db, g)
	if shown := run("SHOW CREATE TABLE @t"); !strings.Contains(shown, "TTL ") || !strings.Contains(shown, "PROJECTION by_time") {
		t.Fatalf("after the resync the table is %s", shown)
	}

	run("CREATE MATERIALIZED VIEW @ids ENGINE = MergeTree ORDER BY id AS SELECT id FROM @t")
	db.exec(changeKey)
	p.expectFailure("materialized views ids")
	run("DROP VIEW @ids")
	p.expectFailure("needs another sorting key")
	run("ALTER TABLE @t REMOVE TTL")
	run("ALTER TABLE @t DROP PROJECTION by_time")
	p.once()
	expectEqual(db, g)
}

func TestAResyncKeepsTheValidatorAndTheCollationOfACollection(t *testing.T) {
	tier.In(t, tier.Oracle)
	db, server := newZipTable(t), mongotest.Start(t, mongotest.Options{})
	db.exec("CREATE TABLE sorted (id INT PRIMARY KEY); CREATE TABLE words (id TEXT PRIMARY KEY); INSERT INTO words VALUES ('a'), ('A')")
	g, copied := mongoTarget(t, server), server.Client.Database("copy")
	collation := &options.Collation{Locale: "de", Strength: 2, NumericOrdering: true}
	for _, name := range []string{"sorted", "words"} {
		must(t, copied.CreateCollection(t.Context(), name, options.CreateCollection().SetCollation(collation)))
	}
	validate := func(kinds ...string) {
		validator := bson.M{"zip": bson.M{"$type": kinds}}
		must(t, copied.RunCommand(t.Context(), bson.D{{Key: "collMod", Value: "t"}, {Key: "validator", Value: validator}}).Err())
	}
	p := newPipelineOf(t, db.url, postgres, g)
	p.useFile(db, `{name: shop, source: {url: 'SOURCE'}, targets: {copy: {url: 'TARGET0', adopt: true}}}`)

	p.expectFailure("its collection has a collation")
	must(t, copied.Collection("words").Drop(t.Context()))
	p.once()
	validate("number")
	db.exec(rewriteZips)
	p.expectFailure("validation")
	validate("number", "string")
	p.once()

	expectEqual(db, g)
	for name, want := range map[string]string{"t": `"string"`, "sorted": `"numericOrdering": true`} {
		found, err := copied.ListCollectionSpecifications(t.Context(), bson.M{"name": name})
		if must(t, err); !strings.Contains(found[0].Options.String(), want) {
			t.Errorf("collection %s has the options %s, want %s", name, found[0].Options, want)
		}
	}
}
