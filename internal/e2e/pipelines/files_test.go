package pipelines

import (
	"database/sql"
	"os/exec"
	"path/filepath"
	"testing"

	"github.com/penstockio/penstock/internal/testenv"
	"github.com/penstockio/penstock/internal/tier"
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
