package pipelines

import (
	"database/sql"
	"net/http"
	"net/http/httptest"
	"path/filepath"
	"testing"

	"github.com/johannesboyne/gofakes3"
	"github.com/johannesboyne/gofakes3/backend/s3mem"

	"github.com/penstockio/penstock/internal/test/s3policy"
	"github.com/penstockio/penstock/internal/test/tier"
)

func TestTheSameParametersAskForEncryptionInEachLake(t *testing.T) {
	tier.In(t, tier.Full)
	path := filepath.Join(t.TempDir(), "shop.db")
	db, err := sql.Open("sqlite", path)
	must(t, err)
	defer db.Close()
	_, err = db.ExecContext(t.Context(), "CREATE TABLE people (id INTEGER PRIMARY KEY); INSERT INTO people VALUES (1)")
	must(t, err)

	backend := s3mem.New()
	must(t, backend.CreateBucket("lake"))
	store := s3policy.DemandEncryption(gofakes3.New(backend).Server(), "aws:kms", "alias/lake")
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		r.Header.Del("X-Amz-Checksum-Crc32c") // the mock would send it with each part of the object
		store.ServeHTTP(w, r)
	}))
	defer server.Close()

	for format, plugin := range map[string]string{iceberg: iceberg, "delta": iceberg, "hudi": iceberg, parquet: "lake"} {
		t.Run(format, func(t *testing.T) {
			url := format + "+s3://id:secret@lake/" + format + "?region=us-east-1&endpoint=" + server.URL
			p := newPipelineOf(t, "sqlite://"+path, "jdbc", &target{url: url, plugin: plugin})

			p.expectExit(1, "set the URL's parameter sse to", "copy", "sqlite://"+path, url)
			p.expectExit(0, "people", "copy", "sqlite://"+path, url+"&sse=aws:kms&sse_key=alias/lake")
		})
	}
}
