package compat

import (
	"encoding/json"
	"fmt"
	"net/http"
	"net/url"
	"os"
	"path/filepath"
	"testing"

	"github.com/tidwall/gjson"

	"github.com/penstockio/penstock/internal/test/testenv"
	"github.com/penstockio/penstock/internal/test/tier"
	"github.com/penstockio/penstock/rest/api"
)

const createComparedTables = `
	USE shop;
	CREATE TABLE stock (id INT PRIMARY KEY, n INT);
	INSERT INTO stock SELECT seq, seq FROM seq_1_to_3000;

	CREATE TABLE places (id INT PRIMARY KEY, zip VARCHAR(9));
	INSERT INTO places VALUES (1, '1010'), (2, 'SW1A 1AA'), (3, 'K1A 0B1');

	CREATE TABLE people (id INT PRIMARY KEY, email VARCHAR(40), email_lower VARCHAR(40) AS (lower(email)) STORED);
	INSERT INTO people (id, email) VALUES (1, 'Ada@example.org');
	CREATE TABLE offices (id INT PRIMARY KEY, email VARCHAR(40));
	INSERT INTO offices VALUES (1, 'oslo@example.org');`

// bucketSync is a run of `penstock sync` whose data directory is in a bucket.
type bucketSync struct {
	*replicaServer
	bucket *bucket
	search searchIndices
	file   string // of the pipeline
}

// TestAStateInABucketContinues upgrades a [bucketSync]. Its pipeline is in the middle of a comparison, and Elasticsearch has refused
// two of its documents. It also has a masked column, a column that is generated from it, and a namesake in another table.
func TestAStateInABucketContinues(t *testing.T) {
	tier.In(t, tier.Full)
	t.Parallel()

	store := func(t *testing.T, w workspace) {
		db := &mariaDB{}
		s := newBucketSync(t, w, db, db.start(t))
		db.exec(t, createComparedTables)
		s.startUnlimited(t)
		s.catchUp(t, "shop")
		s.awaitRefused(t, 2)
		s.storeHalfOfAComparison(t)
		db.save(t, w)
		s.bucket.save(t, w)
		s.search.save(t, w)
	}

	forEachArchive(t, "comparisons", store, func(t *testing.T, w workspace, r release) {
		db := &mariaDB{}
		s := newBucketSync(t, w, db, db.restore(t, w))
		s.bucket.restore(t, w)
		s.search.restore(t, w)
		lastWrite := s.lastWrite(t)
		db.exec(t, `
			USE shop;
			UPDATE stock SET n = 0 WHERE id = 1;
			UPDATE places SET zip = '2020' WHERE id = 2;
			INSERT INTO people (id, email) VALUES (2, 'Bob@example.org');
			INSERT INTO offices VALUES (2, 'lima@example.org');`)

		s.startUnlimited(t)
		s.catchUp(t, "shop")
		s.awaitRefused(t, 1)

		current := facts{}
		s.addSQLite(t, current, "mirror", "stock", "SELECT count(*), sum(n) FROM stock")
		s.addSQLite(t, current, "mirror", "stock was not loaded",
			"SELECT count(*) < 100 AS is_true FROM stock WHERE _synced_at > '"+lastWrite+"'")
		s.addSQLite(t, current, "mirror", "people", "SELECT id, email FROM people")
		s.addSQLite(t, current, "mirror", "offices", "SELECT id, email FROM offices")
		s.addDocuments(t, current)
		r.expectSame(t, "comparisons.txt", current)
	})
}

func newBucketSync(t *testing.T, w workspace, db *mariaDB, port int) *bucketSync {
	s := &bucketSync{
		bucket: startBucket(t),
		search: newSearchIndices(t, "places*,penstock_replica.*"),
		file:   filepath.Join(t.TempDir(), "shop.yaml"),
	}
	search, err := url.Parse(s.search.url)
	check(t, err)

	store := s.bucket.server
	state := "s3://" + bucketName + "/state?region=us-east-1&endpoint=" + store.URL
	sync := testenv.NewSync(t, state, []string{"mysql", "jdbc", "elasticsearch"}, "--file", s.file, "--config", writeSettings(t))
	sync.Env = []string{
		fmt.Sprint("DATABASE_PORT=", port),
		"SEARCH_PORT=" + search.Port(),
		"AWS_ACCESS_KEY_ID=" + store.AccessKey,
		"AWS_SECRET_ACCESS_KEY=" + store.SecretKey,
		"AWS_EC2_METADATA_DISABLED=true",
		"PENSTOCK_SECRETS_KEY=MDEyMzQ1Njc4OWFiY2RlZjAxMjM0NTY3ODlhYmNkZWY=",
	}
	s.replicaServer = &replicaServer{Penstock: sync, db: db, workspace: w}
	return s
}

func (s *bucketSync) pipeline(rowsPerSecond int) api.Pipeline {
	return api.Pipeline{
		Name:   "shop",
		Source: api.PipelineSource{URL: s.urlOf("shop")},
		Loads:  api.LoadLimits{Readers: 1, RowsPerSecond: rowsPerSecond},
		Tables: []api.TableRule{
			{Match: "people", Mask: map[string]string{"email": "hash"}},
			{Match: "places", Mapping: map[string]map[string]string{"zip": {"type": "integer", "ignore_malformed": "false"}}},
			{Match: "*"},
		},
		Targets: map[string]api.PipelineTarget{
			"mirror": {URL: "sqlite://" + s.workspace.path("mirror.db"), HasSyncedAt: true},
			"search": {URL: "elasticsearch+http://127.0.0.1:${env:SEARCH_PORT}", Tables: []string{"places"}},
		},
	}
}

// startUnlimited starts the run with a file that does not limit loads and comparisons.
func (s *bucketSync) startUnlimited(t *testing.T) {
	content, err := json.Marshal(s.pipeline(0))
	check(t, err)
	check(t, os.WriteFile(s.file, content, 0o600))
	s.Start(t)
}

func (s *bucketSync) awaitRefused(t *testing.T, count int64) {
	s.await(t, "shop", fmt.Sprint(count, " documents are left out"), func(table api.PipelineTable) bool {
		state, isIndexed := table.Targets["search"]
		return !isIndexed || state.LeftOutRows == count && !state.AwaitsRows
	})
}

// storeHalfOfAComparison stops the run when it has compared the first ranges of a table in which some rows differ.
func (s *bucketSync) storeHalfOfAComparison(t *testing.T) {
	s.db.exec(t, `
		SET sql_log_bin = 0;
		UPDATE shop.stock SET n = -n WHERE id % 500 = 0;
		DELETE FROM shop.stock WHERE id % 700 = 0;
		SET sql_log_bin = 1;`)
	s.apply(t, s.pipeline(20))
	_, err := s.Client().ResyncPipeline(t.Context(), "shop", api.PipelineRequest{Tables: []string{"stock"}, Compares: true})
	check(t, err)

	s.await(t, "shop", "some rows are compared", func(table api.PipelineTable) bool {
		state := table.Targets["mirror"]
		return table.Name != "shop.stock" || state.IsCompared && state.Rows >= 200 && state.Rows < 2000
	})
	check(t, s.Stop())
}

// lastWrite returns the time at which the last row of the compared table was written.
func (s *bucketSync) lastWrite(t *testing.T) (written string) {
	db := s.openSQLite(t, "mirror")
	defer db.Close()
	check(t, db.QueryRow("SELECT max(_synced_at) FROM stock").Scan(&written))
	return written
}

// addDocuments adds the documents with their index, which would have another name after a load.
func (s *bucketSync) addDocuments(t *testing.T, current facts) {
	call(t, http.MethodPost, s.search.url+"/places/_refresh", "")
	for _, hit := range gjson.GetBytes(get(t, s.search.url+"/places/_search"), "hits.hits").Array() {
		current["search "+hit.Get("_index").Str+" "+hit.Get("_id").Str] = hit.Get("_source.zip").String()
	}
}
