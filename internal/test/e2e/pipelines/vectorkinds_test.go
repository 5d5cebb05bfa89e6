package pipelines

import (
	"net/http"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/penstockio/penstock/internal/test/testenv/mongotest"
	"github.com/penstockio/penstock/internal/test/tier"
)

func TestFilesHaveVectors(t *testing.T) {
	tier.In(t, tier.Oracle)
	t.Parallel()
	folder, server := t.TempDir(), startModel(t)
	must(t, os.WriteFile(filepath.Join(folder, "products.csv"), []byte("id,title\n1,kettle\n2,pan\n"), 0o600))
	p := newPipelineOf(t, "file://"+folder, "files", newTarget(t, sqlite))
	const rule = "tables: [{match: products, key: [id], vectors: {meaning: {model: small, text: row.title}}}]"
	p.useFile(&database{url: "file://" + folder}, p.fileWith(modelsAt(server, "model: m, api_key: k, dimensions: 2")+rule))

	p.once()

	expectRows(t, openTarget(t, p.targets[0]), "SELECT id, json_array_length(meaning) FROM products ORDER BY id", "1,2 2,2")
}

func TestCollectionsHaveVectors(t *testing.T) {
	tier.In(t, tier.Oracle)
	t.Parallel()
	s, server := newMongoSource(t, mongotest.Options{}), startModel(t)
	s.insert("products", 1)
	const rule = "tables: [{match: products, vectors: {meaning: {model: small, text: row.document}}}]"
	s.useFile(&database{url: s.args[0]}, s.fileWith(modelsAt(server, "model: m, api_key: k")+rule))

	s.once()
	s.insert("products", 2)
	s.once()

	expectRows(t, openTarget(t, s.targets[0]), "SELECT _id, json_array_length(meaning) FROM products ORDER BY _id", "1,4 2,4")
	s.expectVerified()
}

func TestATransactionalTargetAndAHistoryWaitForTheirVectors(t *testing.T) {
	tier.In(t, tier.Oracle)
	t.Parallel()
	db, server := newDatabase(t, postgres), startModel(t)
	db.exec(`CREATE TABLE products (id INT PRIMARY KEY, title TEXT, story TEXT); CREATE TABLE plain (id INT PRIMARY KEY);
		INSERT INTO products VALUES (1, 'kettle', 'boils')`)
	p := newPipeline(db, postgres, sqlite)
	whole, history := openTarget(t, p.targets[0]), openTarget(t, p.targets[1])
	options := strings.NewReplacer("'TARGET0'", "'TARGET0', consistency: transactional, schema: full", "'TARGET1'", "'TARGET1', mode: history")
	p.useFile(db, options.Replace(p.fileWith(modelsAt(server, "model: m")+"tables: ["+productRule+", {match: plain}]")))
	p.once()

	server.SetIntercept(failWith(http.StatusServiceUnavailable))
	db.exec("BEGIN; UPDATE products SET story = 'whistles'; INSERT INTO plain VALUES (1); COMMIT")
	if code, printed := p.tryOnce(); code != 1 || !strings.Contains(printed, "model small") {
		t.Errorf("sync --once ends with %d and %s", code, printed)
	}
	expectRows(t, whole, "SELECT count(*) FROM plain", "0")

	server.SetIntercept(nil)
	p.once()
	expectRows(t, whole, "SELECT count(*) FROM plain", "1")
	expectVectors(db, "m", "products", productTexts, p.targets[0])
	expectRows(t, history, "SELECT count(DISTINCT meaning) FROM products", "2")
}
