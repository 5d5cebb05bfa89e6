package pipelines

import (
	"context"
	"encoding/json"
	"fmt"
	"net/http"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/penstockio/penstock/internal/test/testenv"
	"github.com/penstockio/penstock/internal/test/tier"
	"github.com/penstockio/penstock/rest/api"
)

// gatedSearch is a search target behind a proxy, which can hold a rebuild up.
type gatedSearch struct {
	*target
	t *testing.T

	stagedRequests atomic.Int64 // the bulk requests for staging indices that have passed
	limit          atomic.Int64 // the server is too busy for further ones
	isFull         atomic.Bool  // it has no room for another index
	hasSeenSecret  atomic.Bool  // it is always too busy for a request with heldSecret
}

const heldSecret = "s3cret"

func newGatedSearch(t *testing.T, scheme string, es *testenv.Elasticsearch) *gatedSearch {
	g := &gatedSearch{target: newSearchTarget(t, scheme, es), t: t}
	g.release()

	newIndex := regexp.MustCompile(`_replica\.[0-9a-f]{12}$`)
	putBehindProxy(t, g.target, func(w http.ResponseWriter, r *http.Request, body []byte) bool {
		const refusal = `{"error": {"type": %q, "reason": %q}}`
		switch isStaged := strings.HasSuffix(r.URL.Path, ".staging/_bulk"); {
		case strings.Contains(string(body), heldSecret):
			g.hasSeenSecret.Store(true)
			fallthrough
		case isStaged && g.stagedRequests.Load() >= g.limit.Load():
			http.Error(w, fmt.Sprintf(refusal, "es_rejected_execution_exception", "the queue is full"), http.StatusTooManyRequests)
			return true
		case r.Method == http.MethodPut && newIndex.MatchString(r.URL.Path) && g.isFull.Load():
			const reason = "this cluster currently has [9]/[9] maximum normal shards open"
			http.Error(w, fmt.Sprintf(refusal, "validation_exception", reason), http.StatusBadRequest)
			return true
		case isStaged:
			g.stagedRequests.Add(1)
		}
		return false
	})
	g.url = scheme + strings.TrimPrefix(g.url, elasticsearch)
	return g
}

func (g *gatedSearch) holdAfter(requests int64) { g.limit.Store(g.stagedRequests.Load() + requests) }
func (g *gatedSearch) release()                 { g.limit.Store(1 << 62) }

func (g *gatedSearch) get(path string) string {
	_, text, _ := g.server.Do("GET", path, "")
	return string(text)
}

// indices returns the names of all indices that a table has, including hidden ones.
func (g *gatedSearch) indices(table string) []string {
	return strings.Fields(g.get("/_cat/indices/" + table + "_replica.*?expand_wildcards=all&h=index&s=index"))
}

func (g *gatedSearch) awaitStaging(table string) {
	g.t.Helper()
	testenv.Eventually(g.t, patience, "a second index is being filled", func() bool { return len(g.indices(table)) == 2 })
}

// awaitDocument waits until the document with an id has some text, and returns it.
func (g *gatedSearch) awaitDocument(table string, id int, text string) (source string) {
	g.t.Helper()
	testenv.Eventually(g.t, patience, fmt.Sprintf("document %d has %s", id, text), func() bool {
		source = g.get(fmt.Sprintf("/%s/_source/%d", table, id))
		return strings.Contains(source, text)
	})
	return source
}

// count returns how many documents a query finds, or -1.
func (g *gatedSearch) count(table, query string) int {
	found := struct{ Count int }{-1}
	if status, text, err := g.server.Do("POST", "/"+table+"/_count", `{"query":`+query+`}`); err == nil && status == http.StatusOK {
		_ = json.Unmarshal(text, &found)
	}
	return found.Count
}

// edit changes the file of a running pipeline, checks the actions of its plan, and applies it.
func (p *pipeline) edit(db *database, rest, wantedActions string) (printed string) {
	p.t.Helper()
	p.useFile(db, p.fileWith(rest))
	expectActions(p.t, p.plan(), wantedActions)
	code, printed := p.run(slices.Concat([]string{"pipeline", "apply"}, p.args)...)
	if code != 0 {
		p.t.Fatalf("apply has exited with %d", code)
	}
	return printed
}

// awaitAll returns when all targets stream, and have all that the source has now.
func (p *pipeline) awaitAll() {
	p.t.Helper()
	p.expect(0, []string{"pipeline", "wait", "shop"})
}

// generationsIn returns the numbers of all loads that the states of an Iceberg table have had.
func generationsIn(db *database, lake *target, table string) (generations []string) {
	folder := filepath.Join(strings.TrimPrefix(lake.url, "iceberg://"), db.namespace, table, "metadata")
	files, err := filepath.Glob(filepath.Join(folder, "*.metadata.json"))
	must(db.t, err)
	for _, file := range files {
		text, _ := os.ReadFile(file) // an old one may have just expired
		for _, match := range regexp.MustCompile(`generation\\*":(\d+)`).FindAllSubmatch(text, -1) {
			generations = append(generations, string(match[1]))
		}
	}
	if generations == nil {
		db.t.Fatalf("%s has no state", folder)
	}
	return slices.Compact(slices.Sorted(slices.Values(generations)))
}

func startOpenSearch(t *testing.T) *testenv.Elasticsearch {
	server, err := testenv.StartOpenSearch()
	must(t, err)
	t.Cleanup(server.Stop)
	return server
}

func TestSearchStaysFreshWhileAnAnalyzerIsEdited(t *testing.T) {
	tier.In(t, tier.Full)
	editAnalyzerUnderWrites(t, newGatedSearch(t, elasticsearch, testenv.SharedElasticsearch(t)), 6000)
}

func TestSearchStaysFreshWhileAnAnalyzerOfManyDocumentsIsEdited(t *testing.T) {
	tier.In(t, tier.Chaos)
	editAnalyzerUnderWrites(t, newGatedSearch(t, elasticsearch, testenv.SharedElasticsearch(t)), 200_000)
}

func TestEditsOfMappingsInOpenSearch(t *testing.T) {
	tier.In(t, tier.Oracle)
	server := startOpenSearch(t)
	t.Run("analyzer", func(t *testing.T) { editAnalyzerUnderWrites(t, newGatedSearch(t, "opensearch", server), 6000) })
	t.Run("costs", func(t *testing.T) { editAtItsCost(t, newGatedSearch(t, "opensearch", server)) })
	t.Run("refusals", func(t *testing.T) { refuseAndTakeBack(t, newGatedSearch(t, "opensearch", server)) })
	t.Run("documents", func(t *testing.T) { refuseDocumentsAndTakeBack(t, newGatedSearch(t, "opensearch", server)) })
	t.Run("fields", func(t *testing.T) { renameAndHideFields(t, newGatedSearch(t, "opensearch", server)) })
	t.Run("shards", func(t *testing.T) { sizeIndices(t, postgres, newGatedSearch(t, "opensearch", server)) })
}

// The user has exactly the privileges that the manual lists.
func TestEditsOfMappingsNeedNoFurtherPrivilege(t *testing.T) {
	tier.In(t, tier.Oracle)
	server, err := testenv.StartElasticsearch("", "ES_USER=admin:correct-horse")
	must(t, err)
	t.Cleanup(server.Stop)
	server.URL = strings.Replace(server.URL, "//", "//admin:correct-horse@", 1)

	for path, body := range map[string]string{
		"/_security/user/writer": `{"password": "battery-staple", "roles": ["writer"]}`,
		"/_security/role/writer": `{"cluster": ["monitor"], "indices": [{"privileges": ["manage", "read", "write"],
			"names": ["orders", "orders_*", "penstock_replica.states"]}]}`,
	} {
		if status, answer, err := server.Do("PUT", path, body); err != nil || status != http.StatusOK {
			t.Fatalf("PUT %s: %s %v", path, answer, err)
		}
	}

	index := newGatedSearch(t, elasticsearch, server)
	index.url = strings.Replace(index.url, "//", "//writer:battery-staple@", 1)
	refuseAndTakeBack(t, index)
}

func editAnalyzerUnderWrites(t *testing.T, index *gatedSearch, orders int) {
	db, lake := newDatabase(t, mariaDB), newTarget(t, iceberg)
	db.exec(`CREATE TABLE customers (id INT PRIMARY KEY, name VARCHAR(40));
		CREATE TABLE orders (id INT PRIMARY KEY, customer_id INT, version INT, FOREIGN KEY (customer_id) REFERENCES customers (id));
		CREATE TABLE items (id INT PRIMARY KEY, order_id INT, title VARCHAR(40), FOREIGN KEY (order_id) REFERENCES orders (id));
		INSERT INTO customers SELECT seq, CONCAT('customer ', seq) FROM seq_1_to_100`,
		fmt.Sprintf("INSERT INTO orders SELECT seq, 1 + seq %% 100, 0 FROM seq_1_to_%d", orders),
		"INSERT INTO items SELECT id, id, 'Green-Apples' FROM orders")
	const file = "documents: {orders: {root: orders, embed: {customer: {table: customers}, items: {table: items%s}}}}"
	const byWholeWord = `{"nested": {"path": "items", "query": {"term": {"items.title": "Green-Apples"}}}}`
	p := newPipelineOf(t, db.url, mySQL, index.target, lake)
	p.useFile(db, p.fileWith(fmt.Sprintf(file, "")))
	p.once()
	loads, first := generationsIn(db, lake, "orders"), index.indices("orders")

	var version atomic.Int64
	var background sync.WaitGroup
	ctx, stop := context.WithCancel(t.Context())
	defer background.Wait()
	defer stop()
	orderOf := func(version int64) int { return int(1 + version*7919%int64(orders)) }
	background.Go(func() {
		for next := int64(1); ctx.Err() == nil && next < int64(orders); next++ { // no order is changed twice
			if _, err := db.Exec("UPDATE orders SET version = ? WHERE id = ?", next, orderOf(next)); err != nil {
				t.Error(err)
			}
			version.Store(next)
			time.Sleep(20 * time.Millisecond)
		}
	})
	background.Go(func() {
		for ; ctx.Err() == nil; time.Sleep(20 * time.Millisecond) {
			if found := index.count("orders", `{"match_all": {}}`); found != orders {
				t.Errorf("a search finds %d of %d documents", found, orders)
				return
			}
		}
	})
	expectAllChangesInOldIndex := func() {
		t.Helper()
		last := version.Load()
		testenv.Eventually(t, patience, "the old index has all changes", func() bool {
			return index.count(first[0], fmt.Sprintf(`{"range": {"version": {"gte": 1, "lte": %d}}}`, last)) == int(last)
		})
	}

	p.start()
	p.awaitStreaming()
	index.holdAfter(int64(orders / 6000))
	p.edit(db, fmt.Sprintf(file, ", mapping: {title: {analyzer: whitespace}}"), "orders:resync:keep")
	index.awaitStaging("orders")
	testenv.Eventually(t, patience, "some documents are loaded", func() bool { return index.stagedRequests.Load() >= index.limit.Load() })
	expectAllChangesInOldIndex()

	p.kill()
	p.start()
	testenv.Eventually(t, patience, "the pipeline runs", p.isListening)
	expectAllChangesInOldIndex()
	if found := index.count("orders", byWholeWord); found != 0 {
		t.Errorf("the old analyzer finds %d documents", found)
	}

	index.release()
	testenv.Eventually(t, 10*patience, "the new analyzer finds all documents", func() bool {
		return index.count("orders", byWholeWord) == orders
	})
	p.awaitAll()
	second := index.indices("orders")

	db.exec("ALTER TABLE customers MODIFY name VARCHAR(60)", "UPDATE customers SET name = REPEAT('x', 60) WHERE id = 2")
	index.awaitDocument("orders", 1, strings.Repeat("x", 60))
	stop()
	background.Wait()
	p.awaitAll()

	p.expectVerified()
	if now := index.indices("orders"); len(now) != 1 || !slices.Equal(now, second) {
		t.Errorf("after a wider column the indices are %v, want %v", now, second)
	}
	if now := generationsIn(db, lake, "orders"); !slices.Equal(now, loads) {
		t.Errorf("the lake has had the loads %v, want only %v", now, loads)
	}
}

func TestAnEditOfAnIndexCostsWhatItMust(t *testing.T) {
	tier.In(t, tier.Full)
	editAtItsCost(t, newGatedSearch(t, elasticsearch, testenv.SharedElasticsearch(t)))
}

func editAtItsCost(t *testing.T, index *gatedSearch) {
	db := newDatabase(t, mariaDB)
	db.exec(`CREATE TABLE authors (id INT PRIMARY KEY, name VARCHAR(40)); INSERT INTO authors VALUES (1, 'Ada Lovelace');
		CREATE TABLE books (id INT PRIMARY KEY, title TEXT, author_id INT, FOREIGN KEY (author_id) REFERENCES authors (id));
		INSERT INTO books VALUES (1, 'Green Apples', 1)`)
	p := newPipelineOf(t, db.url, mySQL, index.target, newTarget(t, sqlite))
	fileWith := func(mapping, settings string) string {
		return fmt.Sprintf("tables: [{match: books, mapping: {title: {%s}}, index_settings: {%s}}]\n"+
			"documents: {shelf: {root: books, index_settings: {%[2]s}, embed: {author: {table: authors, mapping: {name: {%[1]s}}}}}}",
			mapping, settings)
	}
	p.useFile(db, p.fileWith(fileWith("analyzer: standard", "")))
	p.start()
	p.awaitStreaming()
	p.targets[1].exec("UPDATE books SET title = ''; UPDATE shelf SET title = ''") // a resync would bring the titles back

	for _, c := range []struct{ mapping, settings, action, interval, field, word, hits string }{
		{"analyzer: standard", "refresh_interval: 5s", "alter", `"5s"`, "", "GREEN ADA", "1"},
		{"analyzer: standard, search_analyzer: whitespace", "", "alter", "{}", "", "GREEN ADA", ""},
		{"analyzer: standard", "", "alter", "{}", "", "GREEN ADA", "1"},
		{"analyzer: standard, fields.words.type: text, fields.words.analyzer: simple", "", "resync", "{}", ".words", "GREEN ADA", "1"},
	} {
		before := index.indices("*")
		p.edit(db, fileWith(c.mapping, c.settings), fmt.Sprintf("books:%s:keep shelf:%[1]s:keep", c.action))
		testenv.Eventually(t, patience, "the edit is in effect", func() bool {
			for _, table := range p.plan().Tables {
				if planned := table.Targets["t0"]; planned.Action != api.PlanKeep || planned.Cause != "" {
					return false
				}
			}
			return true
		})
		p.awaitAll()

		for table, field := range map[string]string{"books": "title", "shelf": "author.name"} {
			index.expectHits(t, table, fmt.Sprintf(`{"match": {"%s%s": %q}}`, field, c.field, c.word), c.hits)
			if got := index.get("/" + table + "/_settings/index.refresh_interval"); !strings.Contains(got, c.interval) {
				t.Errorf("with %q, %s has the settings %s", c.settings, table, got)
			}
		}
		if after := index.indices("*"); slices.Equal(before, after) != (c.action == "alter") {
			t.Errorf("%+v has turned the indices %v into %v", c, before, after)
		}
	}
	expectRows(t, openTarget(t, p.targets[1]), "SELECT length(b.title || s.title) FROM books b, shelf s", "0")
}

func TestARefusedMappingStopsNothingAndIsTakenBackWithoutALoad(t *testing.T) {
	tier.In(t, tier.Full)
	refuseAndTakeBack(t, newGatedSearch(t, elasticsearch, testenv.SharedElasticsearch(t)))
}

func refuseAndTakeBack(t *testing.T, index *gatedSearch) {
	db := newDatabase(t, mariaDB)
	db.exec("CREATE TABLE orders (id INT PRIMARY KEY, note TEXT); INSERT INTO orders VALUES (1, 'first')")
	p := newPipelineOf(t, db.url, mySQL, index.target)
	const plain, misspelt = "tables: [{match: orders}]", "tables: [{match: orders, mapping: {note: {analyzer: englsh}}}]"
	p.useFile(db, p.fileWith(plain))
	p.start()
	p.awaitStreaming()
	first := index.indices("orders")
	expectChange := func(note string) {
		t.Helper()
		db.exec("UPDATE orders SET note = '" + note + "'")
		index.awaitDocument("orders", 1, note)
	}
	takeBack := func() {
		t.Helper()
		p.edit(db, plain, "orders:keep")
		p.awaitStreaming()
		index.release()
		p.awaitAll()
		if now := index.indices("orders"); !slices.Equal(now, first) || index.stagedRequests.Load() > 0 {
			t.Fatalf("the indices are %v after %d loaded requests, want %v", now, index.stagedRequests.Load(), first)
		}
	}

	for file, message := range map[string]string{
		misspelt: "englsh",
		"tables: [{match: orders, index_settings: {refresh_interval: soon}}]": "soon",
	} {
		p.useFile(db, p.fileWith(file))
		p.expect(1, slices.Concat([]string{"plan"}, p.args), message, "Correct mapping")
		p.expect(4, slices.Concat([]string{"pipeline", "apply"}, p.args), message, "Correct mapping")
	}
	if now := index.indices("orders"); !slices.Equal(now, first) {
		t.Errorf("the checks have left the indices %v", now)
	}

	t.Log("A check that fails for another reason only warns. The old index goes on while there is no new one.")
	index.isFull.Store(true)
	if printed := p.edit(db, misspelt, "orders:resync"); !strings.Contains(printed, "not checked") {
		t.Errorf("apply has printed %s", printed)
	}
	p.awaitStatus("the table fails", func(status api.PipelineStatus) bool {
		state := stateOfTable(status, "orders", "t0")
		return state.State == api.TableFailed && strings.Contains(state.Cause, "max_shards_per_node")
	})
	expectChange("second")
	index.isFull.Store(false)
	takeBack()

	t.Log("So it does during a rebuild that has not ended.")
	index.holdAfter(0)
	p.edit(db, strings.Replace(misspelt, "englsh", "simple", 1), "orders:resync")
	index.awaitStaging("orders")
	expectChange("third")
	takeBack()

	expectChange("fourth")
	p.expectVerified()
}

func TestTheLiveIndexGoesOnWhileItsSuccessorRefusesDocuments(t *testing.T) {
	tier.In(t, tier.Full)
	refuseDocumentsAndTakeBack(t, newGatedSearch(t, elasticsearch, testenv.SharedElasticsearch(t)))
}

func refuseDocumentsAndTakeBack(t *testing.T, index *gatedSearch) {
	db := newDatabase(t, mariaDB)
	db.exec(`CREATE TABLE places (id INT PRIMARY KEY, zip TEXT); INSERT INTO places VALUES (1, '10115'), (2, 'SW1A 1AA');
		CREATE TABLE orders (id INT PRIMARY KEY, note TEXT, place_id INT, FOREIGN KEY (place_id) REFERENCES places (id));
		INSERT INTO orders SELECT seq, 'new', 1 FROM seq_1_to_1500`)
	p := newPipelineOf(t, db.url, mySQL, index.target)
	const file = "documents: {orders: {root: orders, embed: {place: {table: places%s}}}}"
	p.useFile(db, p.fileWith(fmt.Sprintf(file, "")))
	p.start()
	p.awaitStreaming()
	first := index.indices("orders")

	// With one refused document only the swap fails, and with many the load does.
	for _, c := range []struct {
		refused int
		cause   string
	}{{1, "so the old table stays"}, {1200, "more rows than the 1000"}} {
		db.exec(fmt.Sprint("UPDATE orders SET place_id = 2 WHERE id <= ", c.refused))
		p.edit(db, fmt.Sprintf(file, ", "+strictZip), "orders:resync")
		p.awaitStatus("the rebuild fails", func(status api.PipelineStatus) bool {
			state := stateOfTable(status, "orders", "t0")
			return state.State == api.TableFailed && strings.Contains(state.Cause, c.cause)
		})
		indices, note := index.indices("orders"), fmt.Sprint("refused ", c.refused)

		db.exec("UPDATE orders SET note = '" + note + "' WHERE id IN (1, 1500)")
		index.awaitDocument("orders", 1, note)
		index.awaitDocument("orders", 1500, note)
		if now := index.indices("orders"); !slices.Equal(now, indices) {
			t.Errorf("another load has turned the indices %v into %v", indices, now)
		}

		p.edit(db, fmt.Sprintf(file, ""), "orders:keep")
		p.awaitStreaming()
		p.expectVerified()
		if now := index.indices("orders"); !slices.Equal(now, first) {
			t.Fatalf("after the edit was taken back the indices are %v, want %v", now, first)
		}
	}
}

func TestTheLiveIndexKeepsADocumentWhoseNewMaskItRefuses(t *testing.T) {
	tier.In(t, tier.Full)
	db, index := newDatabase(t, mariaDB), newGatedSearch(t, elasticsearch, testenv.SharedElasticsearch(t))
	db.exec("CREATE TABLE orders (id INT PRIMARY KEY, zip VARCHAR(20), v INT)",
		"INSERT INTO orders SELECT seq, '10115', 0 FROM "+db.series(100), "UPDATE orders SET zip = NULL WHERE id = 2")
	p := newPipelineOf(t, db.url, mySQL, index.target)
	p.useFile(db, p.fileWith("tables: [{match: orders, "+strictZip+"}]"))
	p.start()
	p.awaitStreaming()

	index.holdAfter(0)
	p.useFile(db, p.fileWith("tables: [{match: orders, mask: {zip: hash}}]"))
	p.expect(0, slices.Concat([]string{"pipeline", "apply"}, p.args))
	index.awaitStaging("orders")
	db.exec("UPDATE orders SET v = 7 WHERE id = 1")
	db.exec("UPDATE orders SET v = 7 WHERE id = 2")
	index.awaitDocument("orders", 2, `"v":7`)
	db.exec("UPDATE orders SET v = 8 WHERE id = 2") // it is written after all steps of the batch before
	index.awaitDocument("orders", 2, `"v":8`)
	index.awaitDocument("orders", 1, `"v":0`)

	index.release()
	p.awaitAll()
	index.awaitDocument("orders", 1, `"v":7`)
}

func TestAFirstIndexGetsItsShardsByTheEstimateOfTheSource(t *testing.T) {
	tier.In(t, tier.Full)
	for _, kind := range []string{postgres, mySQL} {
		t.Run(kind, func(t *testing.T) {
			sizeIndices(t, kind, newGatedSearch(t, elasticsearch, testenv.SharedElasticsearch(t)))
		})
	}
}

// sizeIndices gives two small tables the statistics of large ones.
func sizeIndices(t *testing.T, kind string, index *gatedSearch) {
	db := newDatabase(t, kind)
	db.exec("CREATE TABLE orders (id INT PRIMARY KEY)", "INSERT INTO orders VALUES (1)",
		"CREATE TABLE items (id INT, order_id INT, PRIMARY KEY (order_id, id), FOREIGN KEY (order_id) REFERENCES orders (id))",
		"INSERT INTO items VALUES (1, 1)")
	for table, bytes := range map[string]int64{"orders": 40e9, "items": 70e9} {
		if kind == postgres {
			db.exec(fmt.Sprintf("UPDATE pg_class SET relpages = %d WHERE oid = '%s'::regclass", bytes/8192, table))
			continue
		}
		db.exec(fmt.Sprintf("UPDATE mysql.innodb_table_stats SET n_rows = 1000, clustered_index_size = %d "+
			"WHERE database_name = DATABASE() AND table_name = '%s'", bytes/16384, table), "FLUSH TABLE "+table)
	}
	p := newPipelineOf(t, db.url, db.either(mySQL, postgres), index.target)
	p.useFile(db, p.fileWith("tables: [{match: orders}, {match: items, index_settings: {number_of_shards: 1}}]\n"+
		"documents: {carts: {root: orders, embed: {items: {table: items}}}}"))

	p.once()

	for table, want := range map[string]string{"orders": "2", "items": "1", "carts": "4"} {
		if got := strings.TrimSpace(index.get("/_cat/indices/" + table + "?h=pri")); got != want {
			t.Errorf("%s has %s shards, want %s", table, got, want)
		}
	}
}

func TestTheLiveIndexKeepsItsFieldNamesAndGetsNoHiddenValue(t *testing.T) {
	tier.In(t, tier.Full)
	renameAndHideFields(t, newGatedSearch(t, elasticsearch, testenv.SharedElasticsearch(t)))
}

func renameAndHideFields(t *testing.T, index *gatedSearch) {
	db := newDatabase(t, mariaDB)
	db.exec(`CREATE TABLE people (id INT PRIMARY KEY, name TEXT NOT NULL, town TEXT NOT NULL, email TEXT NOT NULL);
		CREATE TABLE tags (id INT PRIMARY KEY, order_id INT, label TEXT, KEY (order_id));
		CREATE TABLE orders (id INT PRIMARY KEY, person_id INT, state TEXT, FOREIGN KEY (person_id) REFERENCES people (id));
		INSERT INTO people VALUES (1, 'Ada', 'Oslo', 'old'); INSERT INTO orders SELECT seq, 1, 'new' FROM seq_1_to_2000;
		INSERT INTO tags VALUES (1, 1, 'gift')`)
	p := newPipelineOf(t, db.url, mySQL, index.target)
	p.useFile(db, p.fileWith("tables: [{match: people}]\ndocuments: {orders: {root: orders, embed: {person: {table: people}}}}"))
	p.start()
	p.awaitStreaming()
	expectSource := func(table, change, awaited, want string) {
		t.Helper()
		db.exec(change)
		if got := index.awaitDocument(table, 1, awaited); !strings.Contains(got, want) {
			t.Errorf("the old index of %s has %s, want %s", table, got, want)
		}
	}
	finish := func() {
		t.Helper()
		index.release()
		p.awaitAll()
		p.expectVerified()
		index.holdAfter(0)
	}

	index.holdAfter(0)
	db.exec("ALTER TABLE people RENAME COLUMN name TO full_name, DROP COLUMN town")
	index.awaitStaging("people")
	const renamed = `{"id":1,"name":"Grace","town":null,"email":"old"}`
	expectSource("people", "UPDATE people SET full_name = 'Grace'", "Grace", renamed)
	index.awaitDocument("orders", 1, `"person":`+renamed)
	finish()

	// This change waits in its topics until the rules hide one of its values.
	db.exec("UPDATE people SET full_name = 'Wendy', email = '" + heldSecret + "'")
	testenv.Eventually(t, patience, "the change waits", index.hasSeenSecret.Load)

	// Each order is changed once while the edit is applied. The documents can't be made until the new table is defined.
	var changed atomic.Int64
	var writing sync.WaitGroup
	ctx, stop := context.WithCancel(t.Context())
	writing.Go(func() {
		for ; ctx.Err() == nil && changed.Load() < 2000; time.Sleep(10 * time.Millisecond) {
			if _, err := db.Exec("UPDATE orders SET state = 'paid' WHERE id = ?", changed.Add(1)); err != nil {
				t.Error(err)
			}
		}
	})
	defer writing.Wait()
	defer stop()
	p.edit(db, "tables: [{match: people, exclude: [email]}]\n"+
		"documents: {orders: {root: orders, embed: {buyer: {table: people}, tags: {table: tags, on: {id: order_id}}}}}",
		"orders:resync people:resync")
	index.awaitStaging("orders")
	stop()
	writing.Wait()

	testenv.Eventually(t, patience, "the old index has all changes", func() bool {
		return index.count("orders", `{"match": {"state": "paid"}}`) == int(changed.Load())
	})
	index.awaitDocument("people", 1, `"full_name":"Wendy"`)
	const hidden = `{"id":1,"full_name":"Eve","email":null}`
	expectSource("people", "UPDATE people SET full_name = 'Eve', email = 'new'", "Eve", hidden)
	index.awaitDocument("orders", 1, `"person":`+hidden+"}")
	finish()
	index.awaitDocument("orders", 1, `"tags":[{"id":1,"order_id":1,"label":"gift"}]`)
}
