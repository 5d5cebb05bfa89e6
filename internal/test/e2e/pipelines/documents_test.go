package pipelines

import (
	"bytes"
	"database/sql"
	"encoding/json"
	"fmt"
	"math/rand/v2"
	"net/http"
	"path/filepath"
	"slices"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/penstockio/penstock/internal/test/testenv"
	"github.com/penstockio/penstock/internal/test/tier"
	"github.com/penstockio/penstock/rest/api"
)

// createStore creates the tables of storeDocuments, with foreign keys that cascade.
func createStore(db *database) {
	const cascade = " ON DELETE CASCADE ON UPDATE CASCADE"
	db.exec(
		"CREATE TABLE customers (id INT PRIMARY KEY, name VARCHAR(40), pin VARCHAR(40))",
		"CREATE TABLE products (id INT PRIMARY KEY, title VARCHAR(40), stock INT)",
		"CREATE TABLE tags (label VARCHAR(9) PRIMARY KEY, weight INT)",
		`CREATE TABLE orders (id INT PRIMARY KEY, customer_id INT, state VARCHAR(9),
			FOREIGN KEY (customer_id) REFERENCES customers (id) ON DELETE SET NULL ON UPDATE CASCADE)`,
		`CREATE TABLE items (id INT PRIMARY KEY, order_id INT NOT NULL, product_id INT, place INT NOT NULL,
			FOREIGN KEY (order_id) REFERENCES orders (id)`+cascade+`, FOREIGN KEY (product_id) REFERENCES products (id)`+cascade+")",
		`CREATE TABLE order_tags (order_id INT, label VARCHAR(9), PRIMARY KEY (order_id, label),
			FOREIGN KEY (order_id) REFERENCES orders (id)`+cascade+`, FOREIGN KEY (label) REFERENCES tags (label)`+cascade+")",
	)
	if db.kind == postgres {
		db.exec(`CREATE INDEX ON orders (customer_id); CREATE INDEX ON items (order_id); CREATE INDEX ON items (product_id);
			CREATE INDEX ON order_tags (label); ALTER TABLE items REPLICA IDENTITY FULL`)
	}
}

const storeRows = `INSERT INTO customers VALUES (1, 'Ada', 'hidden'), (2, 'Grace', 'hidden');
	INSERT INTO products VALUES (1, 'Green apples', 5), (2, 'Plum', 5); INSERT INTO tags VALUES ('gift', 1), ('rush', 2);
	INSERT INTO orders VALUES (1, 1, 'new'), (2, 2, 'paid'), (3, NULL, 'new');
	INSERT INTO items VALUES (1, 1, 1, 1), (2, 1, 2, 2), (3, 2, 2, 1); INSERT INTO order_tags VALUES (1, 'gift'), (1, 'rush')`

const storeDocuments = `
tables:
  - {match: customers, exclude: [pin]}
  - {match: orders, where: 'row.state != "draft"'}
documents:
  orders:
    root: orders
    embed:
      customer: {table: customers}
      items: {table: items, columns: [id, place], order_by: place desc, embed: {product: {table: products}}}
      tags: {table: tags, through: order_tags}
`

// fileWith returns a pipeline file for useFile.
func (p *pipeline) fileWith(rest string) string {
	text := "name: shop\nsource: {url: 'SOURCE'}\ntargets:\n"
	for i := range p.targets {
		text += fmt.Sprintf("  t%d: {url: 'TARGET%[1]d'}\n", i)
	}
	return text + rest
}

// documentsBySQL has the database build storeDocuments, with the columns that its tables have now.
func documentsBySQL(db *database) []string {
	object := func(table, more string) string {
		var pairs []string
		for _, t := range db.tables() {
			for _, c := range t.columns {
				if t.name == table && c.name != "pin" {
					pairs = append(pairs, fmt.Sprintf("'%s', %s.%[1]s", c.name, table))
				}
			}
		}
		return db.either("JSON_OBJECT(", "json_build_object(") + strings.Join(pairs, ", ") + more + ")"
	}
	one := func(table, condition string) string {
		return fmt.Sprintf(db.either("JSON_EXTRACT((SELECT %s FROM %s WHERE %s), '$')", "(SELECT %s FROM %s WHERE %s)"),
			object(table, ""), table, condition)
	}
	many := func(element, order, from string) string {
		return fmt.Sprintf(db.either(
			"JSON_EXTRACT(CONCAT('[', COALESCE((SELECT GROUP_CONCAT(%s ORDER BY %s) FROM %s), ''), ']'), '$')",
			"coalesce((SELECT json_agg(%s ORDER BY %s) FROM %s), '[]')"), element, order, from)
	}

	item := db.either("JSON_OBJECT", "json_build_object") + "('id', items.id, 'place', items.place, 'product', " +
		one("products", "products.id = items.product_id") + ")"
	document := object("orders", ", 'customer', "+one("customers", "customers.id = orders.customer_id")+
		", 'items', "+many(item, "items.place DESC, items.id", "items WHERE items.order_id = orders.id")+
		", 'tags', "+many(object("tags", ""), "tags.label", "tags JOIN order_tags USING (label) WHERE order_id = orders.id"))

	_, rows := query(db.t, db.DB, db.either("SET group_concat_max_len = 1000000; ", "")+
		"SELECT "+document+" AS d FROM orders WHERE state <> 'draft'")
	var documents []string
	for _, r := range rows {
		documents = append(documents, r["d"])
	}
	return documents
}

// documentsIn returns the JSON of the documents called orders.
func (g *target) documentsIn(db *database) (documents []string) {
	t := db.t
	switch g.kind {
	case elasticsearch:
		for _, hit := range search(t, g.server, "orders", `{"size": 1000}`) {
			documents = append(documents, string(hit))
		}
	case iceberg:
		path := filepath.Join(strings.TrimPrefix(g.url, "iceberg://"), db.namespace, "orders")
		result, err := testenv.DuckDB("SELECT to_json(o)::VARCHAR FROM iceberg_scan('" + path + "') o")
		must(t, err)
		for _, values := range result.Rows {
			documents = append(documents, values[0])
		}
	default: // SQLite has JSON for the embedded fields
		columns, rows := g.read(sourceTable{name: "orders"})
		for _, r := range rows {
			document := map[string]any{}
			for _, name := range columns {
				if text, isSet := r[name]; !isSet {
					document[name] = nil
				} else if document[name] = text; json.Valid([]byte(text)) {
					document[name] = json.RawMessage(text)
				}
			}
			text, _ := json.Marshal(document)
			documents = append(documents, string(text))
		}
	}
	return documents
}

// search returns the sources of the hits of a request.
func search(t *testing.T, es *testenv.Elasticsearch, index, request string) (sources []json.RawMessage) {
	t.Helper()
	_, _, _ = es.Do("POST", "/"+index+"/_refresh", "")
	status, response, err := es.Do("POST", "/"+index+"/_search", request)
	if err != nil || status != http.StatusOK {
		t.Fatalf("searching %s: %d %s %v", index, status, response, err)
	}

	var page struct {
		Hits struct {
			Hits []struct {
				Source json.RawMessage `json:"_source"`
			}
		}
	}
	must(t, json.Unmarshal(response, &page))
	for _, hit := range page.Hits.Hits {
		sources = append(sources, hit.Source)
	}
	return sources
}

// normalized returns documents with sorted members, in sorted order.
func normalized(t *testing.T, documents []string) (all []string) {
	t.Helper()
	for _, text := range documents {
		var document any
		must(t, json.Unmarshal([]byte(text), &document))
		sorted, _ := json.Marshal(document)
		all = append(all, string(sorted))
	}
	slices.Sort(all)
	return all
}

func expectDocuments(db *database, targets ...*target) {
	t := db.t
	t.Helper()
	want := normalized(t, documentsBySQL(db))
	for _, g := range targets {
		got := normalized(t, g.documentsIn(db))
		if !slices.Equal(got, want) {
			without := func(a, b []string) string {
				return strings.Join(slices.DeleteFunc(slices.Clone(a), func(d string) bool { return slices.Contains(b, d) }), "\n")
			}
			t.Fatalf("%s has %d documents, and SQL %d. Only the target has\n%s\nOnly SQL has\n%s",
				g.kind, len(got), len(want), without(got, want), without(want, got))
		}
	}
}

func TestDocumentsUnderRandomChangesAndKills(t *testing.T) {
	tier.In(t, tier.Full)
	seed := testenv.Seed(t)
	t.Run(mariaDB, func(t *testing.T) { runDocuments(t, seed, mariaDB, 1, sqlite) })
	t.Run(postgres, func(t *testing.T) { runDocuments(t, seed+1, postgres, 1, iceberg) })
}

func TestDocumentsUnderRandomChangesAndKillsWithAllTargets(t *testing.T) {
	tier.In(t, tier.Chaos)
	for seed := *firstSeed; seed < *firstSeed+*seeds; seed++ {
		kind := sources[seed%3]
		t.Run(fmt.Sprint(seed, "-", kind), func(t *testing.T) { runDocuments(t, seed, kind, 3, elasticsearch, iceberg, sqlite) })
	}
}

// runDocuments makes changes in rounds. Only the first part of the last one has DDL, since a load would hide earlier mistakes.
func runDocuments(t *testing.T, seed uint64, kind string, rounds int, targets ...string) {
	const steps = 60
	db := newDatabase(t, kind)
	m, p := &model{Rand: rand.New(rand.NewPCG(seed, 0)), db: db}, newPipeline(db, targets...)
	defer func() {
		if t.Failed() {
			t.Logf("the statements were:\n%s", strings.Join(m.story, "\n"))
		}
	}()
	createStore(db)
	for range 15 {
		m.growStore()
	}
	p.useFile(db, p.fileWith(storeDocuments))

	for round := range rounds {
		p.start()
		p.awaitStreaming()
		stopVerifying := p.keepVerifying("shop")
		for step := range steps {
			if round == rounds-1 && step < steps/3 && m.IntN(6) == 0 {
				m.alterStore()
			}
			// In MySQL, most cascades lead to a verification, which would hide mistakes too.
			m.changeStore(kind == postgres || step < steps/2 && round == rounds-1)
			p.letWork(time.Duration(m.IntN(60)) * time.Millisecond)
			m.mayKill(p, steps)
		}
		stopVerifying()
		p.once()
		expectDocuments(db, p.targets...)
	}
	p.expectVerified()
}

func (m *model) label() string { return pick(m, "'gift'", "'rush'", "'big'", "'old'") }

func (m *model) growStore() {
	customer, product, order, label := m.IntN(6), m.IntN(6), m.IntN(15), m.label()
	m.try("INSERT INTO customers (id, pin) VALUES (%d, 'hidden')", customer)
	m.try("INSERT INTO products (id) VALUES (%d)", product)
	m.try("INSERT INTO tags (label) VALUES (%s)", label)
	m.try("INSERT INTO orders (id, customer_id, state) VALUES (%d, %d, 'new')", order, customer)
	m.try("INSERT INTO items (id, order_id, product_id, place) VALUES (%d, %d, %d, %d)", m.IntN(40), order, product, m.IntN(12))
	m.try("INSERT INTO order_tags VALUES (%d, %s)", order, label)
}

func (m *model) changeStore(cascades bool) {
	switch m.IntN(16) {
	case 0, 1:
		m.changeAnyColumn(pick(m, "customers", "products", "tags"))
	case 2:
		m.try("UPDATE orders SET state = %s WHERE id = %d", pick(m, "'new'", "'draft'", "'paid'"), m.IntN(15))
	case 3:
		m.try("UPDATE orders SET customer_id = NULLIF(%d, 5) WHERE id = %d", m.IntN(6), m.IntN(15))
	case 4, 5:
		m.try("UPDATE items SET order_id = %d WHERE id %% 8 = %d", m.IntN(15), m.IntN(8))
	case 6:
		m.try("UPDATE items SET product_id = NULLIF(%d, 5), place = %d WHERE id %% 8 = %d", m.IntN(6), m.IntN(12), m.IntN(8))
	case 7:
		m.try("DELETE FROM %s WHERE order_id = %d", pick(m, "items", "order_tags"), m.IntN(15))
	case 8:
		m.try("UPDATE order_tags SET order_id = %d WHERE order_id = %d", m.IntN(15), m.IntN(15))
	case 9:
		m.try(pick(m, "DELETE FROM orders WHERE id IN (%d, %d)", "UPDATE orders SET id = %d WHERE id = %d"), m.IntN(15), m.IntN(15))
	case 10, 11:
		if table := pick(m, "customers", "products"); cascades {
			m.try(pick(m, "DELETE FROM %s WHERE id = %[3]d", "UPDATE %s SET id = %d WHERE id = %d"), table, m.IntN(6), m.IntN(6))
			m.try("UPDATE tags SET label = %s WHERE label = %s", m.label(), m.label())
		}
	default:
		m.growStore()
	}
}

// ownColumns returns those of a table that no other refers to, and that no rule names.
func (m *model) ownColumns(table string) (columns []column) {
	for _, t := range m.db.tables() {
		if t.name == table {
			columns = slices.DeleteFunc(t.columns, func(c column) bool {
				return c.isKey || slices.Contains([]string{"pin", "state", "customer_id"}, c.name)
			})
		}
	}
	return columns
}

func (m *model) changeAnyColumn(table string) {
	if columns := m.ownColumns(table); len(columns) > 0 {
		c := pick(m, columns...)
		value := fmt.Sprint(m.IntN(100))
		if kindOf(c) == textKind {
			value = pick(m, "'Größe "+value+"'", "'it''s'", "NULL")
		}
		m.try("UPDATE %s SET %s = %s WHERE %s", table, c.name, value, map[bool]string{
			true: "label = " + m.label(), false: fmt.Sprint("id % 3 = ", m.IntN(3)),
		}[table == "tags"])
	}
}

func (m *model) alterStore() {
	table := pick(m, "customers", "products", "tags", "orders")
	columns := m.ownColumns(table)
	switch n := m.IntN(7); {
	case n < 2 || len(columns) == 0:
		m.try("ALTER TABLE %s ADD %s %s", table, m.name("c"), pick(m, "INT", "INT DEFAULT 7", "VARCHAR(20) DEFAULT 'x'"))
	case n == 2:
		m.try("ALTER TABLE %s RENAME COLUMN %s TO %s", table, pick(m, columns...).name, m.name("c"))
	case n == 3:
		m.try("ALTER TABLE %s DROP COLUMN %s", table, pick(m, columns...).name)
	case n == 4:
		m.try("TRUNCATE %s", pick(m, "items", "order_tags"))
	case n == 5:
		m.try("ALTER TABLE items ADD %s INT", m.name("c")) // which is not embedded
	default:
		m.try("ALTER TABLE items %s", m.db.either("MODIFY place BIGINT NOT NULL", "ALTER place TYPE BIGINT"))
	}
}

func TestDocumentsAreSearchedAndRebuiltWhenEdited(t *testing.T) {
	tier.In(t, tier.Chaos)
	searchAndRebuild(t, "elasticsearch", testenv.SharedElasticsearch(t))
}

func TestDocumentsInOpenSearch(t *testing.T) {
	tier.In(t, tier.Oracle)
	server, err := testenv.StartOpenSearch()
	must(t, err)
	t.Cleanup(server.Stop)
	searchAndRebuild(t, "opensearch", server)
}

func searchAndRebuild(t *testing.T, scheme string, es *testenv.Elasticsearch) {
	db := newDatabase(t, mariaDB)
	p := newPipelineOf(t, db.url, mySQL, newSearchTarget(t, scheme, es))
	createStore(db)
	db.exec(storeRows)
	byTitle := func(word string) int {
		return len(search(t, es, "orders", `{"query": {"nested": {"path": "items", "query": {"match": {"items.product.title": "`+word+`"}}}}}`))
	}

	shards := "number_of_shards: 2, "
	useAnalyzer := func(name string) {
		embedding := "{table: products, mapping: {title: {analyzer: " + name + "}}}"
		p.useFile(db, p.fileWith(strings.Replace(storeDocuments, "{table: products}", embedding, 1)+
			"    mapping: {state: {type: keyword}}\n    index_settings: {"+shards+"analysis.analyzer.exact.tokenizer: standard}\n"))
	}
	expectRefusal := func() {
		t.Helper()
		useAnalyzer("mistaken")
		if code, printed := p.tryOnce(); code == 0 || !strings.Contains(printed, "mistaken") || !strings.Contains(printed, "Correct mapping") {
			t.Fatalf("with an unknown analyzer, sync exits with %d: %s", code, printed)
		}
	}

	expectRefusal()
	p.useFile(db, p.fileWith(storeDocuments))
	p.once()
	expectDocuments(db, p.targets...)
	expectRefusal()
	if found := byTitle("green"); found != 1 {
		t.Errorf("the old index finds %d orders by a title", found)
	}

	useAnalyzer("exact")
	p.start()
	testenv.Eventually(t, patience, "the new index has the alias", func() bool { return byTitle("green") == 0 && byTitle("Green") == 1 })
	if states := search(t, es, "orders", `{"query": {"term": {"state": "paid"}}, "sort": "state"}`); len(states) != 1 {
		t.Errorf("the keyword finds %s", states)
	}

	p.awaitStreaming()
	_, _, err := es.Do("POST", "/orders/_update/1?refresh=true", `{"doc": {"customer": {"name": "Eve"}}}`)
	must(t, err)
	if code, printed := p.run("pipeline", "verify", "shop", "--repair"); code != 0 || !strings.Contains(printed, "repaired") {
		t.Errorf("verify has exited with %d, and printed %s", code, printed)
	}
	expectDocuments(db, p.targets...)

	p.kill()
	shards = ""
	useAnalyzer("exact")
	p.once()
	_, settings, err := es.Do("GET", "/orders/_settings", "")
	if err != nil || !bytes.Contains(settings, []byte(`"number_of_shards":"1"`)) {
		t.Errorf("a setting that was removed is still in force: %s, %v", settings, err)
	}
}

func TestPreviewAndMistakesInDocuments(t *testing.T) {
	tier.In(t, tier.Full)
	db, target := newDatabase(t, postgres), newTarget(t, sqlite)
	createStore(db)
	db.exec(storeRows, "CREATE TABLE notes (id INT PRIMARY KEY, order_id INT REFERENCES orders, body TEXT)",
		"ALTER TABLE notes ADD cost NUMERIC(5, 2) NOT NULL DEFAULT 'NaN'; INSERT INTO notes VALUES (9, 1, 'no decimal holds NaN')")
	s := startServer(db)
	s.file.Targets["copy"] = api.PipelineTarget{URL: target.url}
	s.file.Tables = []api.TableRule{{Match: "customers", Mask: map[string]string{"pin": "hash"}}}
	embed := map[string]api.Embedding{"customer": {Table: "customers", Columns: []string{"name", "pin"}}, "notes": {Table: "notes"}}
	s.file.Documents = map[string]api.Document{"orders": {Root: "orders", Embed: embed, MaxBytes: 500}}

	preview, err := s.Client().PreviewPipeline(t.Context(), s.file, 2)
	must(t, err)
	if found := preview.Samples[0].Documents; len(found) != 2 || !bytes.Contains(found[0], []byte(`"name":"Ada"`)) ||
		bytes.Contains(found[0], []byte("hidden")) || len(preview.Warnings) != 2 {
		t.Errorf("the preview has %s and the warnings %q", found, preview.Warnings)
	}

	_, err = s.Client().ApplyPipeline(t.Context(), s.file)
	const createIndex = `CREATE INDEX "notes_order_id" ON "public"."notes" ("order_id")`
	for _, remedy := range []string{createIndex, `ALTER TABLE "public"."notes" REPLICA IDENTITY FULL`} {
		if err == nil || !strings.Contains(err.Error(), remedy) {
			t.Fatalf("the error is %v, want one with %s", err, remedy)
		}
	}

	db.exec(createIndex)
	s.file.Source.ReplicaIdentity = "auto"
	s.apply()
	copied := openTarget(t, target)
	s.awaitIDs(copied, "orders", 3, 1+2+3)
	db.exec("INSERT INTO notes VALUES (1, 2, repeat('x', 600)); INSERT INTO orders VALUES (4, 1, 'new')")
	s.awaitIDs(copied, "orders", 3, 1+3+4)
	s.await("a condition names the large document", func(status api.PipelineStatus) bool {
		return slices.ContainsFunc(status.Source.Conditions, func(c api.ConditionGroup) bool {
			return c.Code == "document-too-large" && strings.Contains(c.Message, "id=2")
		})
	})
	s.await("the document counts as refused", func(status api.PipelineStatus) bool {
		return slices.ContainsFunc(status.Problems, func(p string) bool { return strings.Contains(p, "refused rows are left out") })
	})
	db.exec("DELETE FROM notes")
	s.awaitIDs(copied, "orders", 4, 1+2+3+4)
	s.await("the condition has ended", func(status api.PipelineStatus) bool {
		return !slices.ContainsFunc(status.Source.Conditions, func(c api.ConditionGroup) bool { return c.Code == "document-too-large" })
	})

	db.exec("ALTER TABLE notes RENAME TO remarks; INSERT INTO customers VALUES (3, 'Eve', '')")
	s.awaitIDs(copied, "customers", 3, 1+2+3)
	s.await("the documents are paused", func(status api.PipelineStatus) bool { return status.Counts[api.TablePaused] == 1 })
	db.exec("DELETE FROM orders WHERE id = 4; ALTER TABLE remarks RENAME TO notes")
	s.awaitIDs(copied, "orders", 3, 1+2+3)

	db.exec("ALTER TABLE customers DROP name; INSERT INTO customers VALUES (4, ''); INSERT INTO orders VALUES (5, 4, 'new')")
	s.awaitIDs(copied, "orders", 4, 1+2+3+5)
}

func TestALargeDocumentArrivesOrFailsTheCommands(t *testing.T) {
	tier.In(t, tier.Full)
	db := newDatabase(t, mariaDB)
	db.exec("CREATE TABLE products (id INT PRIMARY KEY)", "INSERT INTO products VALUES (1), (2)",
		"CREATE TABLE reviews (id INT PRIMARY KEY, product_id INT, body TEXT, FOREIGN KEY (product_id) REFERENCES products (id))",
		"INSERT INTO reviews SELECT seq, 1, REPEAT('x', 500) FROM seq_1_to_2300")
	p := newPipeline(db, sqlite)
	useLimit := func(limit string) {
		p.useFile(db, p.fileWith("documents: {products: {root: products, "+limit+"embed: {reviews: {table: reviews}}}}"))
	}

	useLimit("max_bytes: 1048576, ")
	if code, printed := p.run(slices.Concat([]string{"sync", "--once"}, p.args)...); code != 1 || !strings.Contains(printed, "id=1") {
		t.Errorf("with max_bytes, sync exits with %d: %s", code, printed)
	}
	if report := p.verify(); report.IsEqual || !strings.Contains(report.Tables[0].Cause, "id=1") {
		t.Errorf("with max_bytes, verify says %+v", report)
	}

	useLimit("")
	p.expectFailure("verify has found differences") // until the next verify
	if report := p.verify(); !report.IsEqual || report.Tables[0].TargetRows != 2 {
		t.Errorf("without max_bytes, verify says %+v", report)
	}
	p.once()
}

func TestOtherChangesPassALargeFanOutThatOutlastsARestart(t *testing.T) {
	tier.In(t, tier.Chaos)
	const orders = 60_000
	db := newDatabase(t, postgres)
	p := newPipeline(db, sqlite)
	createStore(db)
	db.exec(storeRows, fmt.Sprintf(`INSERT INTO orders SELECT n, 1, 'new' FROM generate_series(4, %d) n; ANALYZE`, orders))
	p.useFile(db, p.fileWith("documents: {orders: {root: orders, embed: {customer: {table: customers}}}}"))
	p.once()
	p.start()
	p.awaitStreaming()

	copied := openTarget(t, p.targets[0])
	var renamed int
	var state sql.NullString
	look := func() bool {
		return copied.QueryRow(`SELECT count(*), (SELECT state FROM orders WHERE id = 2) FROM orders
			WHERE customer LIKE '%Lovelace%'`).Scan(&renamed, &state) == nil
	}
	db.exec("UPDATE customers SET name = 'Lovelace' WHERE id = 1")
	testenv.Eventually(t, patience, "the fan-out has begun", func() bool { return look() && renamed > 0 })
	db.exec("UPDATE orders SET state = 'sent' WHERE id = 2")
	testenv.Eventually(t, patience, "the other change has arrived", func() bool { return look() && state.String == "sent" })
	if renamed >= orders-2 {
		t.Errorf("the other change has waited for all %d documents", renamed)
	}

	must(t, p.running.Process.Signal(syscall.SIGTERM)) // so that the offset has the task
	must(t, p.running.Wait())
	loads := strings.Count(p.output.String(), "resyncing")
	p.once()
	if !look() || renamed != orders-2 || strings.Count(p.output.String(), "resyncing") != loads {
		t.Errorf("after a restart, %d documents have the new name, want %d without a resync", renamed, orders-2)
	}
}

func TestTheLagCountsFromAChangeUntilItsLastDocumentIsWritten(t *testing.T) {
	tier.In(t, tier.Chaos)
	const orders = 50_000
	for kind, age := range map[string]time.Duration{mariaDB: time.Hour, postgres: 0} { // only MariaDB can backdate a commit
		t.Run(kind, func(t *testing.T) {
			db := newDatabase(t, kind)
			createStore(db)
			db.exec(storeRows, fmt.Sprintf("INSERT INTO orders SELECT seq, 1, 'new' FROM "+
				db.either("seq_4_to_%d", "generate_series(4, %d) seq; ANALYZE"), orders+2))
			s := startServer(db)
			copied := s.addSQLite("copy", "mirror")
			s.file.Documents = map[string]api.Document{"orders": {Root: "orders", Embed: map[string]api.Embedding{"customer": {Table: "customers"}}}}
			s.apply()
			s.awaitBarrier()

			lock, err := copied.Conn(t.Context())
			must(t, err)
			defer lock.Close()
			_, err = lock.ExecContext(t.Context(), "BEGIN IMMEDIATE")
			must(t, err)
			committed, rename := time.Now().Add(-age).Truncate(time.Second), "UPDATE customers SET name = 'Lovelace' WHERE id = 1"
			db.exec(db.either(fmt.Sprintf("SET STATEMENT timestamp = %d FOR %s", committed.Unix(), rename), rename))

			status := s.await("all documents wait", func(status api.PipelineStatus) bool {
				return stateOf(status, "orders", "copy").WaitingDocuments > orders*3/4 && lagOf(status, "orders") > age+time.Second
			})
			if state := stateOf(status, "orders", "copy"); state.WaitingDocuments > orders || lagOf(status, "orders") > time.Since(committed) {
				t.Errorf("%v after the change, the status is %+v", time.Since(committed), state)
			}
			if printed := s.command("pipeline", "status", "shop"); !strings.Contains(printed, "documents wait to be rewritten") {
				t.Errorf("the status is printed as\n%s", printed)
			}

			_, err = lock.ExecContext(t.Context(), "ROLLBACK")
			must(t, err)
			s.await("nothing waits", func(status api.PipelineStatus) bool {
				return stateOf(status, "orders", "copy").WaitingDocuments == 0 && lagOf(status, "orders") == 0
			})
			expectRows(t, copied, "SELECT count(*) FROM orders WHERE customer LIKE '%Lovelace%'", fmt.Sprint(orders))
		})
	}
}
