package pipelines

import (
	"database/sql"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"github.com/penstockio/penstock/internal/test/testenv"
	"github.com/penstockio/penstock/internal/test/tier"
)

func TestExampleFilesBecomeTables(t *testing.T) {
	tier.In(t, tier.Full)
	bin, err := testenv.Build("files", "jdbc")
	must(t, err)
	dir, source := t.TempDir(), "file://"+filepath.Join(testenv.Root(), "examples", "files", "exports")

	sync := exec.Command(filepath.Join(bin, "penstock"), "sync", source, "sqlite://"+dir+"/shop.db", "--data-dir", dir+"/state", "--once")
	output, err := sync.CombinedOutput()
	if err != nil {
		t.Fatalf("%v: %s", err, output)
	}
	t.Logf("%s", output)

	db, err := sql.Open("sqlite", dir+"/shop.db")
	must(t, err)
	defer db.Close()
	const query = "SELECT name || ' ' || amount || ' ' || day FROM orders o JOIN customers c ON c.id = o.customer WHERE o.id = 2"
	var got string
	if must(t, db.QueryRow(query).Scan(&got)); got != "Noël 19.99 2024-03-26" {
		t.Errorf("got %s", got)
	}
}

//tier:long It runs a pipeline or a copy into other targets than search and lakes.
func TestSyncWarnsOfEachTableAndNamesEachFileThatItLeavesOut(t *testing.T) {
	tier.In(t, tier.Full)
	bin, err := testenv.Build("files", "jdbc")
	must(t, err)
	dir, folder := t.TempDir(), t.TempDir()
	for name, content := range map[string]string{
		"titled.csv": "Orders\n\nid,n\n1,2\n", "gaps.csv": "n\n1\nNA\n", "old.tar": "x", "notes.pdf": "x",
	} {
		must(t, os.WriteFile(filepath.Join(folder, name), []byte(content), 0o600))
	}

	sync := exec.Command(filepath.Join(bin, "penstock"), "sync", "file://"+folder, "sqlite://"+dir+"/shop.db", "--data-dir", dir+"/state", "--once")
	output, err := sync.CombinedOutput()

	for _, want := range []string{
		"set the URL's parameter skip_lines", "set the URL's parameter null", `"old.tar" is not read`, `"notes.pdf" is not read`,
	} {
		if err != nil || !strings.Contains(string(output), want) {
			t.Errorf("%q is missing after %v: %s", want, err, output)
		}
	}
}

//tier:long It runs a pipeline or a copy into other targets than search and lakes.
func TestANewFileAddsItsRowsToTheTableThatTheTargetHas(t *testing.T) {
	tier.In(t, tier.Full)
	bin, err := testenv.Build("files", "jdbc")
	must(t, err)
	dir, folder := t.TempDir(), t.TempDir()
	must(t, os.Mkdir(filepath.Join(folder, "orders"), 0o700))
	addFile := func(name, content string) {
		must(t, os.WriteFile(filepath.Join(folder, "orders", name), []byte(content), 0o600))
		args := []string{"sync", "file://" + folder, "sqlite://" + dir + "/shop.db", "--data-dir", dir + "/state", "--once"}
		if output, err := exec.Command(filepath.Join(bin, "penstock"), args...).CombinedOutput(); err != nil {
			t.Fatalf("%v: %s", err, output)
		}
	}
	addFile("1.csv", "n\n1\n")
	db, err := sql.Open("sqlite", dir+"/shop.db")
	must(t, err)
	defer db.Close()
	_, err = db.Exec("UPDATE orders SET n = 0") // a load would undo this
	must(t, err)

	addFile("2.csv", "n\n2\n2\n")
	addFile("3.csv", "n\n3\n")

	var got string
	must(t, db.QueryRow("SELECT group_concat(n) FROM (SELECT n FROM orders ORDER BY n)").Scan(&got))
	if got != "0,2,2,3" {
		t.Errorf("the table has %s", got)
	}
}
