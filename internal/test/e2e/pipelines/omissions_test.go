package pipelines

import (
	"slices"
	"strings"
	"testing"

	"go.mongodb.org/mongo-driver/v2/bson"
	"go.mongodb.org/mongo-driver/v2/mongo/options"

	"github.com/penstockio/penstock/internal/test/testenv/mongotest"
	"github.com/penstockio/penstock/internal/test/tier"
)

// expectPrinted runs a command, and fails the test unless that exits with a code and prints some texts.
func (p *pipeline) expectPrinted(args []string, wantCode int, texts ...string) {
	p.t.Helper()
	code, printed := p.run(args...)
	if code != wantCode || slices.ContainsFunc(texts, func(text string) bool { return !strings.Contains(printed, text) }) {
		p.t.Errorf("%s has exited with %d, want %d and %q in:\n%s", args[0], code, wantCode, texts, printed)
	}
}

func TestVerifyNamesWhatItHasNotCompared(t *testing.T) {
	tier.In(t, tier.Full)
	db := newDatabase(t, postgres)
	db.exec(`CREATE TABLE t (id INT PRIMARY KEY, pin TEXT, ratio FLOAT8, amount NUMERIC(8,2));
		INSERT INTO t VALUES (1, 'a', 'NaN', 1), (2, 'b', 'Infinity', 'NaN'), (3, 'c', 1, 1);
		CREATE TABLE plain (id INT PRIMARY KEY); CREATE VIEW summary AS SELECT count(*) FROM t`)
	p := newPipeline(db, mariaDB)
	p.useFile(db, `{name: shop, source: {url: "SOURCE"}, tables: [{match: t, exclude: [pin]}, {match: "*"}], 
		targets: {copy: {url: "TARGET0", schema: full, allow_replaced: true}}}`)

	const view = "public.summary is not replicated"
	p.expectPrinted(slices.Concat([]string{"sync", "--once"}, p.args), 0, view)
	p.expectPrinted([]string{"pipeline", "status"}, 0, view)
	p.expectPrinted(append([]string{"verify"}, p.args...), 0, view, "equal*",
		"column pin: it is not compared, because a rule excludes it",
		"column ratio: values were replaced in 2 of the rows",
		"column amount of public.t holds no NaN")

	if plain := p.verify().Tables[0]; plain.Table != "public.plain" || len(plain.Exceptions) > 0 {
		t.Errorf("verify says %+v", plain)
	}
}

func TestTimeSeriesCollectionsAreListedAsPaused(t *testing.T) {
	tier.In(t, tier.Full)
	s := newMongoSource(t, mongotest.Options{})
	s.insert("devices", 1)
	shop := s.server.Client.Database("shop")
	must(t, shop.CreateCollection(t.Context(), "readings", options.CreateCollection().SetTimeSeriesOptions(options.TimeSeries().SetTimeField("t"))))
	must(t, shop.CreateView(t.Context(), "latest", "devices", bson.A{}))

	const series, view = "shop.readings is a time series collection", "shop.latest is not replicated"
	s.expectPrinted(slices.Concat([]string{"sync", "--once"}, s.args), 1, series, view)
	s.expectPrinted(append([]string{"verify"}, s.args...), 1, series, view)

	must(t, shop.Collection("readings").Drop(t.Context()))
	s.once()
}

func TestChangesOfAShardKeyReachTheTarget(t *testing.T) {
	tier.In(t, tier.Full)
	router := mongotest.StartSharded(t)
	s := mongoSource{newPipelineOf(t, router.URI()+"/shop", mongoDB, newTarget(t, sqlite)), router}
	for _, command := range []bson.D{
		{{Key: "enableSharding", Value: "shop"}, {Key: "primaryShard", Value: "config"}},
		{{Key: "shardCollection", Value: "shop.c"}, {Key: "key", Value: bson.M{"zone": 1}}},
		{{Key: "moveRange", Value: "shop.c"}, {Key: "min", Value: bson.M{"zone": 10}}, {Key: "toShard", Value: "second"}},
	} {
		must(t, router.Client.Database("admin").RunCommand(t.Context(), command).Err())
	}
	moves := [][2]int{{1, 2}, {1, 11}, {11, 1}, {11, 12}} // within a shard, and to the other one
	for id, move := range moves {
		_, err := s.collection("c").InsertOne(t.Context(), bson.D{{Key: "_id", Value: id}, {Key: "zone", Value: move[0]}})
		must(t, err)
	}
	s.once()

	for id, move := range moves {
		_, err := s.collection("c").UpdateOne(t.Context(), bson.M{"_id": id, "zone": move[0]}, bson.M{"$set": bson.M{"zone": move[1]}})
		must(t, err)
	}
	s.once()

	s.expectEqual()
}

func TestAKeyThatARuleNamesMustBeUnique(t *testing.T) {
	tier.In(t, tier.Full)
	db := newDatabase(t, mariaDB)
	db.exec(`CREATE TABLE t (id INT NOT NULL, v INT); INSERT INTO t VALUES (1, 1), (2, 2), (2, 3);
		CREATE TABLE other (id INT PRIMARY KEY); INSERT INTO other VALUES (1)`)
	p := newPipeline(db, sqlite, iceberg)
	p.useFile(db, `{name: shop, source: {url: "SOURCE"}, tables: [{match: t, key: [id]}, {match: "*"}],
targets: {copy: {url: "TARGET0"}, lake: {url: "TARGET1"}}}`)

	cause := "the key (id) that a rule gives table " + db.name + ".t is not unique"
	p.expectPrinted(slices.Concat([]string{"sync", "--once"}, p.args), 1,
		cause, "is paused in target copy", "is paused in target lake")

	db.exec("DELETE FROM t WHERE v = 3")
	p.once()
	expectEqual(db, p.targets...)
}
