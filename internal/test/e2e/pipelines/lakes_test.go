package pipelines

import (
	"errors"
	"fmt"
	"net/url"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/penstockio/penstock/internal/test/testenv"
	"github.com/penstockio/penstock/internal/test/tier"
)

const (
	delta        = "delta"
	deltaVectors = "delta2" // as penstock sync names a second target with the scheme
	hudi         = "hudi"
)

func lakeTarget(t *testing.T, kind, folder string) *target {
	format, hasVectors := strings.CutSuffix(kind, "2")
	g := &target{kind: kind, url: format + "://" + folder, plugin: iceberg, read: lakeReader(t, format, folder, nil)}
	if hasVectors {
		g.url += "?deletion_vectors=true"
	}
	return g
}

// lakeReader returns a function for target.read. A table that can't be read has no rows and a column that names the error.
func lakeReader(t *testing.T, format, location string, options map[string]string) func(sourceTable) ([]string, []row) {
	testenv.Need(t, "lake-readers")
	return func(table sourceTable) ([]string, []row) {
		result, err := testenv.ReadLakeTable(format, location+"/"+table.namespace+"/"+table.name, options)
		if err != nil {
			return []string{"that can't be read: " + err.Error()}, nil
		}
		return result.Columns, rowsOf(table, result)
	}
}

func TestDeltaAndHudiUnderRandomChangesAndFiftyKills(t *testing.T) {
	tier.In(t, tier.Chaos)
	runModelUntilKilled(t, testenv.Seed(t), postgres, delta, deltaVectors, hudi)
}

func TestDeltaAndHudiHoldValuesOfAllTypes(t *testing.T) {
	tier.In(t, tier.Oracle)
	expectAllTypesVerified(t, delta, hudi)
}

func TestQuietTablesAreResyncedWhenTheirFolderComesBackEmpty(t *testing.T) {
	tier.In(t, tier.Chaos)
	for _, format := range []string{delta, hudi} {
		t.Run(format, func(t *testing.T) {
			t.Parallel()
			folder := t.TempDir()
			expectResyncAfterLoss(newDatabase(t, postgres), lakeTarget(t, format, folder), func() { must(t, os.RemoveAll(folder)) })
		})
	}
}

func TestDeltaAndHudiInS3LoseNothingInAnOutage(t *testing.T) {
	tier.In(t, tier.Chaos)
	db, store := newDatabase(t, postgres), testenv.StartMinIO(t, "lake")
	options := map[string]string{
		"aws_endpoint": store.URL, "aws_allow_http": "true", "aws_region": "us-east-1",
		"aws_access_key_id": store.AccessKey, "aws_secret_access_key": store.SecretKey,
	}
	var targets []*target
	for _, format := range []string{delta, hudi} {
		address := fmt.Sprintf("%[1]s+s3://%[2]s@lake/%[1]s?endpoint=%[3]s", format, url.UserPassword(store.AccessKey, store.SecretKey), store.URL)
		targets = append(targets, &target{kind: format, url: address, plugin: iceberg, read: lakeReader(t, format, "s3://lake/"+format, options)})
	}
	db.exec("CREATE TABLE notes (id INT PRIMARY KEY, note TEXT)", "INSERT INTO notes VALUES (1, 'a'), (2, 'b'), (3, 'c')")
	p := newPipelineOf(t, db.url, postgres, targets...)
	p.start()
	p.awaitStreaming()

	store.Kill()
	db.exec("UPDATE notes SET note = 'changed' WHERE id = 1", "DELETE FROM notes WHERE id = 2", "ALTER TABLE notes RENAME TO memos")
	testenv.Eventually(t, 2*patience, "the status names the outage", func() bool {
		text, _ := p.command(t.Context(), "pipeline", "status", "-o", "json").Output()
		return strings.Contains(string(text), "connection refused")
	})
	store.Restart(t)

	for _, g := range targets {
		testenv.Eventually(t, 2*patience, g.kind+" has the changes", func() bool { return g.countDifferences(db, db.tables()[0]) == 0 })
	}
	p.expectVerified()
}

func TestTheExamplesForDeltaAndHudiRun(t *testing.T) {
	tier.In(t, tier.Oracle)
	for _, format := range []string{delta, hudi} {
		folder := t.TempDir()
		runExample(t, "examples/"+format+"/shop.yaml", lakeTarget(t, format, folder), "/tmp/lake", folder)
	}
}

func TestADeltaTableIsResyncedAfterAnotherWriterHasOverwrittenACommit(t *testing.T) {
	tier.In(t, tier.Oracle)
	db, folder := newDatabase(t, postgres), t.TempDir()
	g := lakeTarget(t, deltaVectors, folder)
	db.exec("CREATE TABLE notes (id INT PRIMARY KEY, note TEXT)", "INSERT INTO notes VALUES (1, 'a'), (2, 'b'), (3, 'c')")
	p := newPipelineOf(t, db.url, postgres, g)
	commit := func(statements ...string) []string {
		db.exec(statements...)
		p.once()
		paths, err := filepath.Glob(filepath.Join(folder, "*", "notes", "_delta_log", "*.json"))
		must(t, err)
		return paths
	}
	earlier := commit()
	withUpdate := commit("UPDATE notes SET note = 'lost' WHERE id = 1")
	commit("INSERT INTO notes VALUES (4, 'd')")

	for _, path := range withUpdate[len(earlier):] {
		if text, err := os.ReadFile(path); err != nil || strings.Contains(string(text), `"add":`) {
			must(t, errors.Join(err, os.WriteFile(path, []byte(`{"commitInfo":{"operation":"OPTIMIZE"}}`), 0o600)))
		}
	}
	if g.countDifferences(db, db.tables()[0]) == 0 {
		t.Fatal("the table has lost nothing")
	}
	p.start()

	testenv.Eventually(t, 2*patience, "the update is back", func() bool { return g.countDifferences(db, db.tables()[0]) == 0 })
	p.awaitStreaming()
	p.expectVerified()
}
