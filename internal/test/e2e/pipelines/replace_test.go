package pipelines

import (
	"os"
	"path/filepath"
	"slices"
	"testing"

	"github.com/penstockio/penstock/internal/test/tier"
)

func TestReplaceKeepsThePrimaryKeyAndNotNull(t *testing.T) {
	tier.In(t, tier.Full)
	testReplaceKeepsConstraints(t, postgres, mariaDB, sqlite)
}

func TestReplaceKeepsThePrimaryKeyAndNotNullInMySQL(t *testing.T) {
	tier.In(t, tier.Oracle)
	testReplaceKeepsConstraints(t, mySQL)
}

func testReplaceKeepsConstraints(t *testing.T, kinds ...string) {
	var all []*sqlTarget
	var targets []*target
	for _, kind := range kinds {
		g := newSQLTarget(&database{t: t, namespace: "public"}, kind)
		g.run(`CREATE TABLE t (id BIGINT PRIMARY KEY, name TEXT NOT NULL, zip INT, gone INT NOT NULL);
			CREATE TABLE pairs (n INT, code VARCHAR(9), PRIMARY KEY (code, n));
			CREATE TABLE parent (id INT PRIMARY KEY, name VARCHAR(9) NOT NULL);
			CREATE TABLE child (id INT, FOREIGN KEY (id) REFERENCES parent (id));
			INSERT INTO t VALUES (9, 'old', 0, 0); INSERT INTO parent VALUES (1, 'old'); INSERT INTO child VALUES (1)`)
		all, targets = append(all, g), append(targets, g.target)
	}
	folder := t.TempDir()
	p := newPipelineOf(t, "file://"+folder, "files", targets...)
	replace := slices.Concat([]string{"copy", "--replace"}, p.args)
	write := func(name, text string) { must(t, os.WriteFile(filepath.Join(folder, name), []byte(text), 0o600)) }

	t.Log("Rows that break a constraint leave all tables as they were.")
	write("parent.csv", "id,name\n1,new\n2,other\n")
	write("t.csv", "id,name,zip\n1,a,10115\n2,,10117\n")
	p.expectPrinted(replace, 1, "are as they were", "keeps the NOT NULL of column name")
	write("t.csv", "id,name,zip\n1,1.10,10115\n2,1.5,N1\n")
	write("pairs.csv", "n,code\n1,a\n1,a\n")
	p.expectPrinted(replace, 1, "are as they were", "keeps its primary key (code, n)")
	for _, g := range all {
		g.expectRows("SELECT name FROM t UNION ALL SELECT name FROM parent", "old old")
	}

	write("pairs.csv", "n,code\n1,a\n2,a\n")
	p.expectPrinted(replace, 0, "dropped column gone", "changed column zip from")
	for _, g := range all {
		g.expectRows("SELECT * FROM t ORDER BY id", "1,1.10,10115 2,1.5,N1")
		if g.kind == sqlite {
			g.expectRows("SELECT type FROM pragma_table_info('pairs')", "INT VARCHAR(9)")
		} else {
			g.expectRefusal("INSERT INTO pairs VALUES (3000000000, 'a')")
			g.expectRefusal("INSERT INTO parent VALUES (7, 'far too long')")
		}
		g.expectRows("SELECT * FROM pairs ORDER BY n", "1,a 2,a")
		g.expectRows("SELECT * FROM parent ORDER BY id", "1,new 2,other")
		for _, refused := range []string{
			"t VALUES (1, 'c', 0)", "t VALUES (3, NULL, 0)", "pairs VALUES (1, 'a')", "parent VALUES (1, 'c')", "parent VALUES (3, NULL)",
		} {
			g.expectRefusal("INSERT INTO " + refused)
		}
		g.run("INSERT INTO t VALUES (3, 'c', NULL); INSERT INTO pairs VALUES (1, 'b'); INSERT INTO child VALUES (2)")
	}
}

//tier:long It runs a pipeline or a copy into other targets than search and lakes.
func TestReplaceFromSeveralServersKeepsConstraints(t *testing.T) {
	tier.In(t, tier.Full, tier.Oracle)
	eu, us := newDatabase(t, postgres), newDatabase(t, postgres)
	f := newFleet(eu, us, sqlite)
	f.execOnAll("CREATE TABLE keyed (id INT PRIMARY KEY, name TEXT); INSERT INTO keyed VALUES (1, 'new')",
		"CREATE TABLE loose (id INT, name TEXT); INSERT INTO loose VALUES (1, 'new')")

	for _, kind := range []string{postgres, mariaDB, sqlite} {
		g := newSQLTarget(eu, kind)
		g.run(`CREATE TABLE keyed (id INT PRIMARY KEY, name TEXT NOT NULL);
			CREATE TABLE loose (id INT PRIMARY KEY, name TEXT NOT NULL); INSERT INTO loose VALUES (9, 'old')`)
		f.targets = []*target{g.target}
		f.read("eu", "us")

		if tier.IsLong() { // the command waits for the swap to be tried again
			us.exec("UPDATE loose SET id = 1")
			f.expectRun("copy --replace", 1, "keeps its primary key (id)")
			g.expectRows("SELECT name FROM loose", "old")
		}

		us.exec("UPDATE loose SET id = 2")
		f.expectRun("copy --replace", 0, "Copied 2 tables with 4 rows")
		g.expectRows("SELECT id, name FROM loose UNION ALL SELECT id, name FROM keyed ORDER BY id", "1,new 1,new 1,new 2,new")
		const values = " (_shard, id, name) VALUES "
		g.expectRefusal("INSERT INTO keyed" + values + "('x', 3, NULL)")
		g.expectRefusal("INSERT INTO loose" + values + "('x', 3, NULL)")
		g.expectRefusal("INSERT INTO loose" + values + "('x', 2, 'twin')")
		g.run("INSERT INTO keyed" + values + "('x', 1, 'a'); INSERT INTO loose" + values + "('x', 3, 'a')")
	}
}
