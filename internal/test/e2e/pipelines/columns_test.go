package pipelines

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"go.mongodb.org/mongo-driver/v2/bson"

	"github.com/penstockio/penstock/internal/test/testenv"
	"github.com/penstockio/penstock/internal/test/testenv/mongotest"
	"github.com/penstockio/penstock/internal/test/tier"
)

// expectInLake compares the result of a query, in which @ stands for a table in Iceberg.
func (g *target) expectInLake(t *testing.T, table, query, want string) {
	t.Helper()
	result, err := testenv.DuckDB(strings.ReplaceAll(query, "@", fmt.Sprintf("iceberg_scan('%s/%s')", g.folder(), table)))
	if got := fmt.Sprint(result.Rows); got != want {
		t.Errorf("%s gives %s, want %s: %v", query, got, want, err)
	}
}

// proposedKey returns the only proposal of the plan as YAML, for a rule or a target whose keys are indented by four.
func (p *pipeline) proposedKey() string {
	p.t.Helper()
	proposals := p.plan().Proposals
	if len(proposals) != 1 {
		p.t.Fatalf("the plan proposes %v", proposals)
	}
	return "    " + proposals[0].Key + ":\n      " + strings.Join(proposals[0].Entries, "\n      ") + "\n"
}

func TestDuckDBSumsAPlainNumericExactly(t *testing.T) {
	tier.In(t, tier.Full)
	db := newDatabase(t, postgres)
	db.exec("CREATE TABLE orders (id INT PRIMARY KEY, total NUMERIC)",
		"INSERT INTO orders SELECT n, n * 1234567890123456.789 + n * 0.000000001 FROM generate_series(-9, 3000) n")
	const file = "name: shop\nsource: {url: 'SOURCE'}\ntargets:\n  lake:\n    url: 'TARGET0'\n"
	p := newPipeline(db, iceberg)
	p.useFile(db, file)

	p.useFile(db, file+p.proposedKey())
	p.expectOutput("1000 rows have up to 19 digits before the point, and 9 after it", "would then stop its table")
	p.once()
	db.exec("UPDATE orders SET total = 0.1 WHERE id < 5", "INSERT INTO orders VALUES (4000, NULL)")
	p.once()

	_, sums := query(t, db.DB, "SELECT sum(total)::text AS sum FROM orders")
	p.targets[0].expectInLake(t, "public/orders", "SELECT sum(total)::text FROM @", "[["+sums[0]["sum"]+"]]")

	db.exec("UPDATE orders SET total = 1 / 3.0 WHERE id = 7")
	if code, _ := p.tryOnce(); code != 1 {
		t.Errorf("sync has exited with %d for a value that is too long", code)
	}
	p.expectOutput(`in the row with id = "7", column total`, "it would be rounded")
}

func TestDuckDBGroupsACollectionByANestedField(t *testing.T) {
	tier.In(t, tier.Oracle)
	server := mongotest.Start(t, mongotest.Options{})
	buyer, at := bson.NewObjectID(), time.Date(1969, time.July, 21, 2, 56, 0, 0, time.UTC)
	insert := func(city any, price string) {
		total, _ := bson.ParseDecimal128(price)
		order := bson.M{"address": bson.M{"city": city}, "total": total, "placedAt": at, "buyer": buyer}
		_, err := server.Client.Database("shop").Collection("orders").InsertOne(t.Context(), order)
		must(t, err)
	}
	insert("Bonn", "0.10")
	insert("Rome", "5")
	insert(7, "1")

	const file = "name: shop\nsource: {url: 'SOURCE'}\ntargets: {lake: {url: 'TARGET0'}}\ntables:\n  - match: orders\n"
	source := &database{url: server.URI() + "/shop"}
	p := newPipelineOf(t, source.url, mongoDB, newTarget(t, iceberg))
	p.useFile(source, file)
	p.useFile(source, file+p.proposedKey()+"    columns: [_id]\n    partition_by: [address_city]")
	p.once()
	insert("Bonn", "0.20")
	p.once()

	lake := p.targets[0]
	lake.expectInLake(t, "shop/orders", "SELECT address_city, sum(total)::text FROM @ GROUP BY 1 ORDER BY 1",
		"[[7 1.000000000] [Bonn 0.300000000] [Rome 5.000000000]]")
	lake.expectInLake(t, "shop/orders", "SELECT DISTINCT buyer, epoch_ms(placed_at) FROM @", fmt.Sprint([][]any{{buyer.Hex(), at.UnixMilli()}}))
	p.expectVerified()
}

func TestEditsVerifyAndForgetFollowTheRulesForColumns(t *testing.T) {
	tier.In(t, tier.Full)
	db, _ := newSQLiteSource(t)
	db.exec(`CREATE TABLE PageViews (Token CHAR(32) PRIMARY KEY, CustNo INT, Price TEXT, Details TEXT);
		INSERT INTO PageViews VALUES ('2024-01-01 10:00:00', 1, '01.50', '{"city": "Bonn"}'),
			('2024-01-02 10:00:00', 2, NULL, '{"city": "zzgone"}')`)
	const file = `{name: shop, source: {url: 'SOURCE', changes: poll},
  tables: [{match: PageViews, columns: [Token, CustNo, Price], rename: {Token: SeenAt, CustNo: %s},
    extract: {city: {from: Details, path: city, type: text}}, partition_by: [CustNo]}],
  targets: {
    a: {url: 'TARGET0', names: snake_case, types: &types [{column: "*.Token", to: timestamptz}, {column: "*.Price", to: "decimal(9,2)"}]},
    b: {url: 'TARGET1', names: snake_case, types: *types, mode: history},
    c: {url: 'TARGET2', names: %s}}}`
	p := newPipelineOf(t, db.url, "jdbc", newTarget(t, iceberg), newTarget(t, iceberg), newTarget(t, sqlite))
	p.useFile(db, fmt.Sprintf(file, "client", "lower"))
	p.once()

	p.useFile(db, fmt.Sprintf(file, "client", "snake_case"))
	if problems := fmt.Sprint(p.plan().Problems); !strings.Contains(problems, "names can't be changed") {
		t.Errorf("other names have the problems %s", problems)
	}
	p.useFile(db, fmt.Sprintf(file, "CustomerID", "lower"))
	plan := p.plan()
	expectActions(t, plan, "PageViews:alter:alter:alter")
	if got := fmt.Sprint(plan.Tables[0].Targets["a"].PartitionBy); got != "[customer_id]" {
		t.Errorf("the table is partitioned by %s", got)
	}

	p.start()
	p.awaitStreaming()
	db.exec("DELETE FROM PageViews WHERE CustNo = 2")
	p.expectPrinted([]string{"pipeline", "forget", "shop", "PageViews", "Token=2024-01-02 10:00:00", "--yes", "--must-find"}, 0, "and checked")
	p.targets[2].exec("UPDATE pageviews SET customerid = 9")
	if report := fmt.Sprint(p.verify("--repair")); !strings.Contains(report, "CustomerID") {
		t.Errorf("verify should name the column that differs: %s", report)
	}
	p.expectVerified()
	p.kill()

	const query = "SELECT epoch(seen_at)::int, customer_id, price::text, city FROM @"
	p.targets[0].expectInLake(t, "main/page_views", query, "[[1704103200 1 1.50 Bonn]]")
	p.targets[1].expectInLake(t, "main/page_views", query+" WHERE _op IN ('r', 'd')", "[[1704103200 1 1.50 Bonn]]") // it had no resync
	for _, g := range p.targets[:2] {
		if files := filesWithForgotten(t, g.folder()); len(files) > 0 {
			t.Errorf("these files have forgotten values: %v", files)
		}
	}
}

func TestNamesThatCollideAreReportedAndKeptApart(t *testing.T) {
	tier.In(t, tier.Full)
	db, _ := newSQLiteSource(t)
	db.exec(`CREATE TABLE MyItems (CustNo INT, cust_no INT); INSERT INTO MyItems VALUES (1, 2);
		CREATE TABLE my_items (n INT); INSERT INTO my_items VALUES (3)`)
	p := newPipelineOf(t, db.url, "jdbc", newTarget(t, sqlite))
	p.useFile(db, "{name: shop, source: {url: 'SOURCE', changes: poll}, targets: {t: {url: 'TARGET0', names: snake_case}}}")

	plan := p.plan()
	p.once()

	p.expectOutput("would both be my_items", "would both be cust_no")
	for i, want := range []string{"cust_no:2 cust_no_2:1]", "n:3]"} {
		name := plan.Tables[i].Targets["t"].Table
		if _, rows := p.targets[0].read(sourceTable{name: name}); len(rows) != 1 || !strings.HasSuffix(fmt.Sprint(rows[0]), want) {
			t.Errorf("table %s has %v, want %s", name, rows, want)
		}
	}
}

func TestCommandsTakeColumnsAndExportsTakeTypes(t *testing.T) {
	tier.In(t, tier.Full)
	db, _ := newSQLiteSource(t)
	db.exec("CREATE TABLE a (id INTEGER PRIMARY KEY, NetPrice TEXT, pin TEXT); INSERT INTO a VALUES (1, '2.5', 'secret')")
	p := newCopies(t, "jdbc")

	p.expectStdout("id,NetPrice\r\n1,2.5\r\n", db.url, "-", "--columns", "id,NetPrice")
	p.copy(1, "columns must list it", db.url, "-", "--columns", "pin")
	p.expectPrinted([]string{"plan", db.url, p.pathOf("b.db"), "--changes", "poll", "--columns=pin"}, 1, "columns must list it")

	p.useFile(db, `{name: shop, source: {url: 'SOURCE'}, targets: {t: {url: '`+p.pathOf("a.parquet")+`', names: snake_case,
  types: [{column: a.NetPrice, to: "decimal(20,2)"}]}}}`)
	p.copy(0, "Copied")
	if got := fmt.Sprint(inDuckDB(t, "SELECT typeof(net_price) || net_price FROM '"+p.pathOf("a.parquet")+"'")); got != "[DECIMAL(20,2)2.50]" {
		t.Errorf("the export has %s", got)
	}

	copied := newTarget(t, sqlite)
	for _, flags := range [][]string{{"--columns", "id"}, {"--tables", "a"}} { // the second run keeps the list
		p.args = append([]string{db.url, copied.url, "--changes", "poll"}, flags...)
		p.once()
	}
	if columns, _ := copied.read(sourceTable{name: "a"}); fmt.Sprint(columns) != "[id]" {
		t.Errorf("the target has the columns %v", columns)
	}
}

func TestATableThatARulePausesStaysAsItIsInItsTargets(t *testing.T) {
	tier.In(t, tier.Full)
	db, _ := newSQLiteSource(t)
	for _, name := range []string{"renamed", "extracted", "rekeyed", "relisted"} {
		db.exec("CREATE TABLE "+name+" (id INTEGER PRIMARY KEY, a TEXT, b INT)", "INSERT INTO "+name+` VALUES (1, '{"n":5}', 2)`)
	}
	const file = `{name: shop, source: {url: 'SOURCE', changes: poll},
  targets: {a: {url: 'TARGET0', mode: history}, b: {url: 'TARGET1', mode: soft_delete}},
  tables: [{match: renamed, rename: {a: x, %s}}, {match: extracted, extract: {x: {from: a, path: n, type: int}}, %s},
    {match: rekeyed, columns: [id, a, %s]}, {match: relisted, columns: [id, a]}]}`
	p := newPipelineOf(t, db.url, "jdbc", newTarget(t, sqlite), newTarget(t, sqlite))
	p.useFile(db, fmt.Sprintf(file, "", "", ""))
	p.once()
	history, softDeletes := openTarget(t, p.targets[0]), openTarget(t, p.targets[1])
	definitions := func() string {
		const text = "SELECT sql FROM sqlite_schema WHERE tbl_name NOT LIKE '_penstock%' ORDER BY name"
		return fmt.Sprint(query(t, history, text)) + fmt.Sprint(query(t, softDeletes, text))
	}
	before := definitions()

	db.exec(`ALTER TABLE renamed ADD x TEXT DEFAULT 'new'; ALTER TABLE extracted ADD x TEXT DEFAULT 'new';
		DROP TABLE rekeyed; CREATE TABLE rekeyed (id INTEGER, a TEXT, b INT PRIMARY KEY); INSERT INTO rekeyed VALUES (1, 'new', 2);
		ALTER TABLE relisted DROP a; ALTER TABLE relisted RENAME b TO a`)
	for range 2 { // a restarted source no longer knows the former definitions
		code, _ := p.tryOnce()
		if after := definitions(); code != 1 || after != before {
			t.Fatalf("sync has exited with %d, and the targets have\n%s, want\n%s", code, after, before)
		}
	}

	p.useFile(db, strings.Replace(fmt.Sprintf(file, "x: y", "columns: [id, a, b]", "b"), ", {match: relisted, columns: [id, a]}", "", 1))
	p.once()

	expectRows(t, history, "SELECT x, y FROM renamed WHERE _op = 'r' ORDER BY _row_number", `{"n":5},NULL {"n":5},new`)
	expectRows(t, history, "SELECT x FROM extracted WHERE _op = 'r' ORDER BY _row_number", "5 5")
	expectRows(t, softDeletes, "SELECT x, y FROM renamed", `{"n":5},new`)
	expectRows(t, softDeletes, "SELECT id, a, b FROM rekeyed", "1,new,2")
}
