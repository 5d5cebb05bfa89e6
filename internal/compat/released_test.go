package compat

import (
	"database/sql"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
	"time"

	_ "modernc.org/sqlite"

	"github.com/penstockio/penstock/internal/testenv"
	"github.com/penstockio/penstock/internal/tier"
)

// checkOut returns a folder with the tree of a release.
func checkOut(t *testing.T, commit string) string {
	if exec.Command("git", "-C", testenv.Root(), "cat-file", "-e", commit).Run() != nil {
		t.Skipf("this clone lacks the commit %s", commit)
	}
	folder, archive := t.TempDir(), filepath.Join(t.TempDir(), "tree.tar")
	run(t, testenv.Root(), "git", "archive", "-o", archive, commit)
	run(t, folder, "tar", "xf", archive)
	return folder
}

func TestReleasedPluginsRunAndCompile(t *testing.T) {
	tier.In(t, tier.Oracle)
	t.Setenv("CGO_ENABLED", "0")
	tree := checkOut(t, "3875fe76")
	server := testenv.NewPenstock(t, nil)
	for _, plugin := range []string{"mysql", "jdbc"} {
		run(t, tree, "go", "build", "-trimpath", "-o", filepath.Join(server.PluginPath, "penstock-connector-"+plugin), "./connectors/"+plugin+"/plugin")
	}

	example := filepath.Join(tree, "examples", "plugin-go")
	run(t, example, "go", "mod", "edit", "-replace", "github.com/penstockio/penstock="+testenv.Root())
	run(t, example, "go", "build", "-trimpath", "-mod=mod", "-o", os.DevNull, ".")

	db, path := testenv.SharedMariaDB(t), filepath.Join(t.TempDir(), "copy.db")
	db.Exec(t, "CREATE DATABASE released; CREATE TABLE released.t (id INT PRIMARY KEY, v TEXT); INSERT INTO released.t VALUES (1, 'a'), (2, 'b')")
	server.Start(t)
	server.Create(t, "source", map[string]string{
		"connector.class": "mysql", "database.hostname": "127.0.0.1", "database.port": strings.TrimSpace(db.Exec(t, "SELECT @@port")),
		"database.user": "root", "database.include.list": "released", "topic.prefix": "old",
	})
	server.Create(t, "sink", map[string]string{
		"connector.class": "jdbc-sink", "topics": "old.released.t", "connection.url": "jdbc:sqlite:" + path, "table.name.format": "t",
		"insert.mode": "upsert", "pk.mode": "record_key", "delete.enabled": "true", "auto.create": "true",
	})

	await := func(want string) {
		testenv.Eventually(t, time.Minute, "the copy has "+want, func() bool {
			target, err := sql.Open("sqlite", path)
			check(t, err)
			defer target.Close()
			var got string
			return target.QueryRow("SELECT group_concat(v ORDER BY id) FROM t").Scan(&got) == nil && got == want
		})
	}
	await("a,b")
	db.Exec(t, "DELETE FROM released.t WHERE id = 1; INSERT INTO released.t VALUES (3, 'c')")
	await("b,c")
}
