package compat

import (
	"crypto/rand"
	"database/sql"
	"encoding/json"
	"net/http"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	_ "modernc.org/sqlite"

	"github.com/penstockio/penstock/internal/test/testenv"
	"github.com/penstockio/penstock/internal/test/tier"
	"github.com/penstockio/penstock/rest/api"
)

func TestReleasedPluginsRunAndCompile(t *testing.T) {
	tier.In(t, tier.Oracle)
	t.Setenv("CGO_ENABLED", "0")
	for _, commit := range []string{"3875fe76", "003cfae1", "8471712d", "2d25ad07", "21f591d1"} {
		t.Run(commit, func(t *testing.T) { runReleasedConnectors(t, testenv.CheckOut(t, commit)) })
	}
}

func runReleasedConnectors(t *testing.T, tree string) {
	server := testenv.NewPenstock(t, nil)
	for _, plugin := range []string{"mysql", "jdbc"} {
		run(t, tree, "go", "build", "-trimpath", "-o", filepath.Join(server.PluginPath, "penstock-connector-"+plugin), "./connectors/"+plugin+"/plugin")
	}

	example := filepath.Join(tree, "examples", "plugin-go")
	run(t, example, "go", "mod", "edit", "-replace", "github.com/penstockio/penstock="+testenv.Root())
	run(t, example, "go", "build", "-trimpath", "-mod=mod", "-o", os.DevNull, ".")

	db, path := testenv.SharedMariaDB(t), filepath.Join(t.TempDir(), "copy.db")
	db.Exec(t, "CREATE DATABASE released; CREATE TABLE released.t (id INT PRIMARY KEY, v TEXT); INSERT INTO released.t VALUES (1, 'a'), (2, 'b')")
	defer db.Exec(t, "DROP DATABASE released")
	server.Start(t)
	server.Create(t, "source", map[string]string{
		"connector.class": "mysql", "database.hostname": "127.0.0.1", "database.port": strings.TrimSpace(db.Exec(t, "SELECT @@port")),
		"database.user": "root", "database.include.list": "released", "topic.prefix": "old",
	})
	server.Create(t, "sink", map[string]string{
		"connector.class": "jdbc-sink", "topics": "old.released.t", "connection.url": "jdbc:sqlite:" + path, "table.name.format": "t",
		"insert.mode": "upsert", "pk.mode": "record_key", "delete.enabled": "true", "auto.create": "true",
	})

	awaitValues(t, path, "a,b")
	db.Exec(t, "DELETE FROM released.t WHERE id = 1; INSERT INTO released.t VALUES (3, 'c')")
	awaitValues(t, path, "b,c")
}

// TestReleasedPluginsWorkInAPipeline pairs a released source with a present sink, and the other way round. It then upgrades the
// released plugin, after which the pipeline loads in ranges.
func TestReleasedPluginsWorkInAPipeline(t *testing.T) {
	tier.In(t, tier.Oracle)
	t.Setenv("CGO_ENABLED", "0")
	for _, commit := range []string{"3c981030", "003cfae1", "8471712d", "2d25ad07", "21f591d1"} {
		t.Run(commit, func(t *testing.T) { pairWithPresentPlugins(t, testenv.CheckOut(t, commit)) })
	}
}

func pairWithPresentPlugins(t *testing.T, tree string) {
	for _, released := range []string{"mysql", "jdbc"} {
		t.Run(released, func(t *testing.T) {
			server := testenv.NewPenstock(t, []string{"mysql", "jdbc"})
			plugin, present := filepath.Join(server.PluginPath, "penstock-connector-"+released), filepath.Join(t.TempDir(), "present")
			check(t, os.Rename(plugin, present))
			run(t, tree, "go", "build", "-trimpath", "-o", plugin, "./connectors/"+released+"/plugin")

			db, name, path := testenv.SharedMariaDB(t), "released_"+strings.ToLower(rand.Text()), filepath.Join(t.TempDir(), "copy.db")
			db.Exec(t, "CREATE DATABASE "+name+"; USE "+name+"; CREATE TABLE t (id INT PRIMARY KEY, v TEXT); INSERT INTO t VALUES (1, 'a'), (2, 'b')")
			server.Start(t)
			_, err := server.Client().ApplyPipeline(t.Context(), api.Pipeline{
				Name:    "p",
				Source:  api.PipelineSource{URL: "mysql://root@127.0.0.1:" + strings.TrimSpace(db.Exec(t, "SELECT @@port")) + "/" + name},
				Targets: map[string]api.PipelineTarget{"copy": {URL: "sqlite://" + path}},
			})
			check(t, err)
			resync := func(statement, want string) {
				db.Exec(t, "SET sql_log_bin = 0; USE "+name+"; "+statement+"; SET sql_log_bin = 1")
				_, err := server.Client().ResyncPipeline(t.Context(), "p", api.PipelineRequest{})
				check(t, err)
				awaitValues(t, path, want)
			}

			awaitValues(t, path, "a,b")
			db.Exec(t, "INSERT INTO "+name+".t VALUES (3, 'c')")
			awaitValues(t, path, "a,b,c")
			resync("DELETE FROM t WHERE id = 1", "b,c")

			check(t, server.Stop())
			check(t, os.Rename(present, plugin))
			server.Start(t)
			testenv.Eventually(t, time.Minute, "the source loads in ranges", func() bool {
				response, err := http.Get(server.REST + "/connectors/p.source/config")
				check(t, err)
				defer response.Body.Close()
				var config map[string]string
				return json.NewDecoder(response.Body).Decode(&config) == nil && config["replica.loads"] == "ranges"
			})
			resync("DELETE FROM t WHERE id = 2", "c")
		})
	}
}

func awaitValues(t *testing.T, path, want string) {
	t.Helper()
	testenv.Eventually(t, time.Minute, "the copy has "+want, func() bool {
		target, err := sql.Open("sqlite", path)
		check(t, err)
		defer target.Close()
		var got string
		return target.QueryRow("SELECT group_concat(v ORDER BY id) FROM t").Scan(&got) == nil && got == want
	})
}
