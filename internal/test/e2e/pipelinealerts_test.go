package e2e

import (
	"fmt"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/penstockio/penstock/internal/test/testenv"
	"github.com/penstockio/penstock/rest/api"
)

// pauseAfterLoad creates the pipeline shop for a source with one table, and pauses it when that table is streaming.
func pauseAfterLoad(t *testing.T, s *testenv.Penstock, source api.PipelineSource) {
	t.Helper()
	target := api.PipelineTarget{URL: "sqlite://" + filepath.Join(t.TempDir(), "copy.db")}
	file := api.Pipeline{Name: "shop", Source: source, Targets: map[string]api.PipelineTarget{"copy": target}}
	if _, err := s.Client().ApplyPipeline(t.Context(), file); err != nil {
		t.Fatal(err)
	}

	watched{Penstock: s}.awaitStreaming(t, 1)
	want(t, s, 200, "POST", "/pipelines/shop/pause", "")
	testenv.Eventually(t, time.Minute, "the source is paused", func() bool {
		status, err := s.Client().Status(t.Context(), "shop.source")
		return err == nil && len(status.Tasks) == 1 && status.Tasks[0].State == api.Paused
	})
}

// watchAfterRestart stops a server, and watches it from its next start on. A paused source then has no task.
func watchAfterRestart(t *testing.T, s *testenv.Penstock) watched {
	t.Helper()
	if err := s.Stop(); err != nil {
		t.Fatal(err)
	}
	return watch(t, s)
}

func provokePausedSlot(t *testing.T) watched {
	postgres := testenv.StartPostgresWith(t, testenv.PostgresOptions{Settings: []string{"max_slot_wal_keep_size=1MB"}})
	psql(t, postgres, "CREATE TABLE t (id int PRIMARY KEY, filler text)")
	w := watch(t, newServer(t, "postgres", "jdbc"))
	pauseAfterLoad(t, w.Penstock, api.PipelineSource{
		URL:    postgres.URL("postgres"),
		Config: map[string]string{"slot.check.interval.ms": "100"},
	})

	psql(t, postgres, "INSERT INTO t SELECT n, repeat('x', 1000) FROM generate_series(1, 40000) n")
	return w
}

func provokeUnwatchedSlot(t *testing.T) watched {
	postgres := testenv.StartPostgresWith(t, testenv.PostgresOptions{})
	psql(t, postgres, "CREATE TABLE t (id int PRIMARY KEY)")
	s := server(t, "postgres", "jdbc")
	pauseAfterLoad(t, s, api.PipelineSource{URL: postgres.URL("postgres")})

	return watchAfterRestart(t, s)
}

func provokeExpiringBinlog(t *testing.T) watched {
	db, err := testenv.StartMariaDB()
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(db.Kill)
	db.Exec(t, "SET GLOBAL binlog_expire_logs_seconds=20; CREATE DATABASE shop; CREATE TABLE shop.t (id INT PRIMARY KEY)")

	s := server(t, "mysql", "jdbc")
	pauseAfterLoad(t, s, api.PipelineSource{URL: fmt.Sprintf("mysql://root@127.0.0.1:%d/shop", db.Port)})
	testenv.Eventually(t, time.Minute, "the retention is stored", func() bool {
		return strings.Contains(call(t, s, "GET", "/metrics", "").body, "penstock_pipeline_log_retention_used_ratio{")
	})

	return watchAfterRestart(t, s)
}
