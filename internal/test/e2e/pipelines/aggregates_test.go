package pipelines

import (
	"bytes"
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"os"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/penstockio/penstock/internal/test/testenv"
	"github.com/penstockio/penstock/internal/test/tier"
	"github.com/penstockio/penstock/rest/api"
)

// createReviews creates the tables of reviewDocuments. No sum of views or of prices fits the type of its column.
func createReviews(db *database) {
	const cascade = " ON DELETE CASCADE ON UPDATE CASCADE"
	db.exec(
		"CREATE TABLE products (id INT PRIMARY KEY, title VARCHAR(40))",
		"CREATE TABLE authors (id INT PRIMARY KEY)",
		"CREATE TABLE tags (id INT PRIMARY KEY, name VARCHAR(9) NOT NULL DEFAULT 'new')",
		`CREATE TABLE product_tags (product_id INT, tag_id INT, PRIMARY KEY (product_id, tag_id),
			FOREIGN KEY (product_id) REFERENCES products (id)`+cascade+`, FOREIGN KEY (tag_id) REFERENCES tags (id)`+cascade+")",
		`CREATE TABLE reviews (id INT PRIMARY KEY, product_id INT, author_id INT, state VARCHAR(9) NOT NULL, stars INT,
			price DECIMAL(20, 2), weight DOUBLE PRECISION, written DATE, `+
			db.either("views BIGINT UNSIGNED, seen TIMESTAMP(6) NULL, fee DECIMAL(50, 20),", "views BIGINT, seen TIMESTAMPTZ, fee NUMERIC,")+`
			FOREIGN KEY (product_id) REFERENCES products (id)`+cascade+`, FOREIGN KEY (author_id) REFERENCES authors (id)`+cascade+")",
	)
	if db.kind == postgres {
		db.exec("CREATE INDEX ON reviews (product_id); CREATE INDEX ON product_tags (tag_id); ALTER TABLE reviews REPLICA IDENTITY FULL")
	}
}

const reviewDocuments = `
tables:
  - {match: reviews, where: 'row.state != "spam"'}
documents:
  products:
    root: products
    columns: [id]
    embed: &aggregates
      review_count: {table: reviews, count: true}
      stars: {table: reviews, sum: stars}
      rating: {table: reviews, avg: stars}
      revenue: {table: reviews, sum: price}
      mean_price: {table: reviews, avg: price}
      top_price: {table: reviews, max: price}
      fees: {table: reviews, sum: fee}
      views: {table: reviews, sum: views}
      most_views: {table: reviews, max: views}
      weight: {table: reviews, sum: weight}
      first_written: {table: reviews, min: written}
      last_seen: {table: reviews, max: seen}
      first_state: {table: reviews, min: state}
      tags: {table: tags, through: product_tags, list: name}
`

// nestedAggregates follows reviewDocuments.
const nestedAggregates = `  links:
    root: product_tags
    embed: {product: {table: products, embed: *aggregates}}
`

// expectAggregates compares the documents called products with what GROUP BY gives.
func expectAggregates(db *database, targets ...*target) {
	t := db.t
	t.Helper()
	documents := sourceTable{namespace: db.namespace, name: "products", columns: []column{{"id", "int", true}}}
	selected := "p.id"
	for _, c := range [][3]string{
		{"review_count", "bigint", "COUNT(r.id)"},
		{"stars", "bigint", "SUM(stars)"},
		{"rating", "double", db.either("AVG(stars * 1e0)", "AVG(stars::float8)")},
		{"revenue", "decimal", "SUM(price)"},
		{"mean_price", "decimal", "ROUND(AVG(CAST(price AS DECIMAL(40, 20))), 8)"},
		{"top_price", "decimal", "MAX(price)"},
		{"fees", "decimal", "SUM(fee)"},
		{"views", "decimal", "SUM(views)"},
		{"most_views", "bigint", "MAX(views)"},
		{"weight", "double", "SUM(weight)"},
		{"first_written", "date", "MIN(written)"},
		{"last_seen", "timestamp", "MAX(seen)"},
		{"first_state", "text", "MIN(state)"},
		{"tags", "text", "COALESCE((SELECT " + db.either("GROUP_CONCAT(name ORDER BY id)", "string_agg(name, ',' ORDER BY id)") +
			" FROM tags JOIN product_tags ON tag_id = id WHERE product_id = p.id), '')"},
	} {
		documents.columns, selected = append(documents.columns, column{name: c[0], dataType: c[1]}), selected+", "+c[2]+" AS "+c[0]
	}
	_, want := query(t, db.DB, "SELECT "+selected+
		" FROM products p LEFT JOIN reviews r ON r.product_id = p.id AND state <> 'spam' GROUP BY p.id")

	tagName := regexp.MustCompile(`tag\d+`) // each client has its own form for an array
	for _, g := range targets {
		withPlainLists := *g
		withPlainLists.read = func(table sourceTable) ([]string, []row) {
			columns, rows := g.read(table)
			if g.kind == parquet { // its history has the columns of all versions
				columns = nil
			}
			for _, r := range rows {
				if list, isSet := r["tags"]; isSet {
					r["tags"] = strings.Join(tagName.FindAllString(list, -1), ",")
				}
			}
			return columns, rows
		}
		withPlainLists.expect(t, documents, want)
	}
}

const reviewedProducts, reviewIDs = 8, 60

// growReviews leaves the last product without rows, and gives the one before it only nulls.
func (m *model) growReviews() {
	product, author, tag := m.IntN(reviewedProducts), m.IntN(6), m.IntN(9)
	m.try("INSERT INTO products (id) VALUES (%d)", product)
	m.try("INSERT INTO authors VALUES (%d)", author)
	m.try("INSERT INTO tags VALUES (%d, 'tag%d')", tag, m.IntN(100))
	if product >= reviewedProducts-2 {
		m.try("INSERT INTO reviews (id, product_id, state) VALUES (%d, %d, 'new')", m.IntN(reviewIDs), reviewedProducts-2)
		return
	}

	m.try("INSERT INTO product_tags VALUES (%d, %d)", product, tag)
	m.try("INSERT INTO reviews (id, product_id, author_id, state, stars, price, weight, written, views, seen, fee) "+
		"VALUES (%d, %d, %d, %s, %s, %s, %s, %s, %s, %s, %s)",
		m.IntN(reviewIDs), product, author, pick(m, "'new'", "'approved'", "'ok'", "'spam'"),
		pick(m, "NULL", "1", "5", "-3", "2147483647"),
		pick(m, "NULL", "0.01", "-7.35", "999999999999999999.99"),
		pick(m, "NULL", "0.5", "-2.25", "1024"),
		pick(m, "NULL", "'1969-12-31'", "'2024-02-29'", "'1999-01-09'"),
		pick(m, "NULL", "3", "9007199254740993", m.db.either("18446744073709551615", "9223372036854775807")),
		pick(m, "NULL", "'2024-01-01 10:00:00'", "'2024-01-01 10:00:00.000001'", "'2024-01-01 10:00:00.5'", "'2001-09-09 01:46:40'"),
		pick(m, "NULL", "10", "0.00000000000000000001", "-123456789012345678901234567890.5"))
}

func (m *model) changeReviews(cascades bool) {
	switch product := m.IntN(reviewedProducts - 2); m.IntN(12) {
	case 0, 1:
		m.try("UPDATE reviews SET product_id = NULLIF(%d, 0) WHERE id %% 20 = %d", product, m.IntN(20))
	case 2:
		m.try("UPDATE reviews SET state = %s WHERE id %% 20 = %d", pick(m, "'ok'", "'spam'"), m.IntN(20))
	case 3:
		m.try("UPDATE reviews SET stars = %s, price = -price WHERE product_id = %d", pick(m, "NULL", "4"), product)
	case 4:
		m.try("DELETE FROM reviews WHERE id %% 20 = %d", m.IntN(20))
	case 5:
		m.try("UPDATE tags SET name = 'tag%d' WHERE id = %d", m.IntN(100), m.IntN(9))
		m.try("DELETE FROM product_tags WHERE product_id = %d AND tag_id < 3", product)
	case 6:
		if cascades {
			m.try("DELETE FROM %s WHERE id = %d", pick(m, "products", "authors", "tags"), product)
			m.try("UPDATE products SET id = %d WHERE id = %d", product, m.IntN(reviewedProducts-2))
		}
	default:
		m.growReviews()
	}
}

//tier:long It kills and restarts a pipeline several times.
func TestAggregatesEqualGroupByUnderRandomChangesAndKills(t *testing.T) {
	tier.In(t, tier.Full)
	runAggregates(t, mariaDB, sqlite)
}

func TestAggregatesInAllTargets(t *testing.T) {
	tier.In(t, tier.Oracle)
	for _, kind := range []string{mySQL, postgres} {
		for _, targets := range [][]string{{elasticsearch, mongoDB, redis}, {iceberg, delta, hudi, parquet}, {postgres, clickHouse}, {mySQL}} {
			t.Run(kind+"-"+targets[0], func(t *testing.T) { runAggregates(t, kind, targets...) })
		}
	}
}

// runAggregates has cascades only among the first changes, since MySQL's repair of them would hide mistakes in the others.
func runAggregates(t *testing.T, kind string, targets ...string) {
	const steps = 40
	db := newDatabase(t, kind)
	m, p := newModel(t, testenv.Seed(t), db), newPipeline(db, targets...)
	createReviews(db)
	for range reviewIDs {
		m.growReviews()
	}
	documents := reviewDocuments
	if !slices.Contains(targets, mySQL) { // whose JSON rounds long numbers, which verify reports
		documents += nestedAggregates
	}
	p.useFile(db, p.fileWith(documents))
	p.once()
	expectAggregates(db, p.targets...)

	for _, cascades := range []bool{true, false} {
		p.start()
		p.awaitStreaming()
		if cascades {
			m.try("DELETE FROM authors WHERE id = 1")
		}
		for range steps {
			m.changeReviews(cascades)
			p.letWork(time.Duration(m.IntN(40)) * time.Millisecond)
			m.mayKill(p, steps)
		}
		p.once()
		expectAggregates(db, p.targets...)
	}
	p.expectVerified()
}

const twoReviews = `INSERT INTO products VALUES (1, 'Plum'), (2, 'Pear');
	INSERT INTO reviews (id, product_id, state, stars, price) VALUES (2, 1, 'ok', 4, 999999999999999999.99), (1, 1, 'new', 5, 0.02)`

func TestAggregatesInPreviewsRulesEditsAndRepairs(t *testing.T) {
	tier.In(t, tier.Full)
	db := newDatabase(t, postgres)
	createReviews(db)
	db.exec(twoReviews)
	s := startServer(db)
	copied := s.addSQLite("copy", "mirror")
	s.file.Tables = []api.TableRule{{Match: "reviews", Exclude: []string{"fee"}, Mask: map[string]string{"state": "hash"}}}
	embed := map[string]api.Embedding{"n": {Table: "reviews", Count: true}, "states": {Table: "reviews", List: "state"}}
	s.file.Documents = map[string]api.Document{"products": {Root: "products", Embed: embed}}

	for cause, field := range map[string]api.Embedding{
		"masks column state":     {Table: "reviews", Max: "state"},
		"has no column fee":      {Table: "reviews", Sum: "fee"},
		"but avg needs a number": {Table: "reviews", Avg: "written"},
	} {
		embed["total"] = field
		if _, err := s.Client().ApplyPipeline(t.Context(), s.file); err == nil || !strings.Contains(err.Error(), cause) {
			t.Errorf("the error is %v, want one with %q", err, cause)
		}
	}

	embed["total"] = api.Embedding{Table: "reviews", Sum: "price"}
	preview, err := s.Client().PreviewPipeline(t.Context(), s.file, 2)
	must(t, err)
	found := bytes.Join([][]byte{preview.Samples[0].Documents[0], preview.Samples[0].Documents[1]}, nil)
	const want = `"n":2,"states":\["\w{64}","\w{64}"\],"total":"?1000000000000000000\.01.*"n":0,"states":\[\],"total":null`
	if !regexp.MustCompile(want).Match(found) {
		t.Errorf("the preview has %s", found)
	}

	s.apply()
	s.awaitValue(copied, "SELECT count(*) FROM products WHERE total = '1000000000000000000.01'", 1)
	embed["total"] = api.Embedding{Table: "reviews", Sum: "stars"}
	s.apply()
	s.awaitValue(copied, "SELECT total FROM products WHERE id = 1", 9)
	s.awaitBarrier()

	_, err = copied.Exec("UPDATE products SET n = 7 WHERE id = 2")
	must(t, err)
	if printed := s.command("pipeline", "verify", "shop", "--repair"); !strings.Contains(printed, "repaired") {
		t.Errorf("verify has printed %s", printed)
	}
	expectRows(t, copied, "SELECT id, n FROM products ORDER BY id", "1,2 2,0")
}

func TestAggregatesInChangeEventsAndMeilisearch(t *testing.T) {
	tier.In(t, tier.Oracle)
	events := &output{}
	hook := httptest.NewServer(http.HandlerFunc(func(_ http.ResponseWriter, r *http.Request) { _, _ = io.Copy(events, r.Body) }))
	defer hook.Close()
	db, index := newDatabase(t, mariaDB), meilisearchServer{t, testenv.StartMeilisearch(t, meilisearchKey)}
	createReviews(db)
	db.exec(twoReviews)
	p := newPipelineOf(t, db.url, mySQL, &target{url: "webhook+" + hook.URL + "/events", plugin: "http"},
		&target{url: "meilisearch+http://:" + meilisearchKey + "@" + index.address, plugin: "meilisearch"}, &target{plugin: "events"})
	p.targets = p.targets[:2] // the webhook needs two plugins
	p.useFile(db, p.fileWith(reviewDocuments))

	p.once()

	for _, want := range []string{`"rating":4.5`, `"revenue":1000000000000000000.01`, `"review_count":0`, `"tags":[]`} {
		if !strings.Contains(events.String(), want) {
			t.Errorf("the events lack %s: %s", want, events)
		}
	}
	var found struct{ Hits []map[string]any }
	index.send(http.MethodPost, "/indexes/products/search", `{}`, &found)
	if hits := fmt.Sprint(found.Hits); !strings.Contains(hits, "rating:4.5") || !strings.Contains(hits, "stars:9") {
		t.Errorf("the index has %s", hits)
	}
	p.expectVerified()
}

// reviewsRead returns a counter of the rows that queries have read. PostgreSQL adds those of a session when it is idle or ends.
func (db *database) reviewsRead() (rows int) {
	must(db.t, db.QueryRow(db.either(
		"SELECT variable_value FROM information_schema.global_status WHERE variable_name = 'ROWS_SENT'",
		"SELECT seq_tup_read + idx_tup_fetch FROM pg_stat_user_tables WHERE relname = 'reviews'")).Scan(&rows))
	return rows
}

// peakMegabytes returns the most memory that one of the running plugins has had.
func (p *pipeline) peakMegabytes() (peak int) {
	for _, pid := range p.plugins() {
		status, err := os.ReadFile(fmt.Sprintf("/proc/%d/status", pid))
		must(p.t, err)
		_, text, _ := strings.Cut(string(status), "VmHWM:")
		var kilobytes int
		_, err = fmt.Sscan(text, &kilobytes)
		must(p.t, err)
		peak = max(peak, kilobytes>>10)
	}
	return peak
}

func TestAProductWithManyReviewsIsReadSeldomAndHoldsUpNothing(t *testing.T) {
	tier.In(t, tier.Chaos)
	const reviews, changes, period = 500_000, 1000, 10 * time.Second
	for _, kind := range []string{mariaDB, postgres} {
		t.Run(kind, func(t *testing.T) {
			db := newDatabase(t, kind)
			p := newPipeline(db, sqlite)
			db.exec("CREATE TABLE products (id INT PRIMARY KEY)", "INSERT INTO products VALUES (1), (2)",
				"CREATE TABLE reviews (id INT PRIMARY KEY, product_id INT, stars INT, body VARCHAR(400))",
				fmt.Sprintf("INSERT INTO reviews SELECT seq, 1, seq %% 5, REPEAT('x', 300) FROM "+
					db.either("seq_1_to_%d", "generate_series(1, %d) seq"), reviews),
				"CREATE INDEX of_product ON reviews (product_id)",
				db.either("ANALYZE TABLE reviews", "ALTER TABLE reviews REPLICA IDENTITY FULL; ANALYZE reviews"))
			p.useFile(db, p.fileWith(`documents: {products: {root: products, embed: {
				n: {table: reviews, on: {id: product_id}, count: true}, stars: {table: reviews, on: {id: product_id}, sum: stars},
				longest: {table: reviews, on: {id: product_id}, max: body}}}}`))
			p.start()
			p.awaitStreaming()
			p.expectWaitToEnd()
			copied := openTarget(t, p.targets[0])
			countOf := func(product int) (count int) {
				_ = copied.QueryRow("SELECT n FROM products WHERE id = ?", product).Scan(&count) // the sink may have locked the file
				return count
			}

			readBefore, began, written := db.reviewsRead(), time.Now(), make(chan time.Duration, 1)
			go func() {
				for i := 1; i <= changes; i++ {
					time.Sleep(time.Until(began.Add(time.Duration(i) * period / changes)))
					if _, err := db.Exec(fmt.Sprintf("INSERT INTO reviews VALUES (%d, 1, 5, '')", reviews+i)); err != nil {
						t.Error(err)
					}
				}
				written <- time.Since(began)
			}()

			// A review of the other product passes if it arrives before an earlier one of the large product.
			others, passed := 0, 0
			for len(written) == 0 {
				var last int
				must(t, db.QueryRow("SELECT max(id) FROM reviews").Scan(&last))
				others++
				db.exec(fmt.Sprintf("INSERT INTO reviews VALUES (%d, 2, 1, '')", -others))
				testenv.Eventually(t, patience, "the other product has its review", func() bool { return countOf(2) == others })
				if countOf(1) < last {
					passed++
				}
			}
			testenv.Eventually(t, patience, "all reviews are counted", func() bool { return countOf(1) == reviews+changes })

			peak := p.peakMegabytes()
			db.exec("UPDATE reviews SET product_id = 2 WHERE id = 4")
			testenv.Eventually(t, patience, "the review has moved", func() bool { return countOf(2) == others+1 })
			reads := float64(db.reviewsRead()-readBefore) / reviews
			p.once() // which kills it, probably before the large product is read again
			t.Logf("the reviews were read %.2f times, %d of %d others have passed, and a plugin took %d MB", reads, passed, others, peak)

			allowed := 5 * (<-written).Seconds() / period.Seconds() // a busy machine writes for longer
			if reads < 1 || reads > allowed+0.5 || passed <= others/2 || peak > 120 {
				t.Errorf("want at most %.1f reads, that most others pass, and far less memory than the reviews have", allowed)
			}
			_, want := query(t, db.DB, "SELECT product_id AS id, COUNT(*) AS n, SUM(stars) AS stars, MAX(body) AS longest FROM reviews GROUP BY 1")
			columns := []column{{"id", "int", true}, {"n", "int", false}, {"stars", "int", false}, {"longest", "text", false}}
			p.targets[0].expect(t, sourceTable{name: "products", columns: columns}, want)
		})
	}
}
