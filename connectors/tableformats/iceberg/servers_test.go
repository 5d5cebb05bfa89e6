package iceberg

import (
	"maps"
	"path/filepath"
	"slices"
	"testing"

	"github.com/apache/iceberg-go"

	"github.com/penstockio/penstock/connectors/tableformats/internal/settings"
	"github.com/penstockio/penstock/internal/test/testenv"
	"github.com/penstockio/penstock/internal/test/tier"
)

// The tests in this file use the servers and libraries of others.

func TestApacheRESTCatalog(t *testing.T) {
	tier.In(t, tier.Oracle)
	start := func(t *testing.T) *lake {
		return newLake(t, config{"iceberg.catalog.type": "rest", "iceberg.catalog.uri": testenv.StartIcebergCatalog(t)})
	}

	t.Run("pyiceberg reads through it", func(t *testing.T) {
		l := start(t)
		l.changeAndRead(config{"type": "rest", "uri": l.config["iceberg.catalog.uri"]})
	})
	t.Run("life of a table", func(t *testing.T) { start(t).liveThroughATable() })
	t.Run("all types", func(t *testing.T) { start(t).writeAllTypes() })
	t.Run("tasks and zombies", func(t *testing.T) { start(t).compareWithModel() })
}

func TestMinIO(t *testing.T) {
	tier.In(t, tier.Oracle)
	server := testenv.StartMinIO(t, "lake")
	start := func(t *testing.T) *lake { return newS3Lake(t, server.URL, server.AccessKey, server.SecretKey) }

	t.Run("life of a table", func(t *testing.T) { start(t).liveThroughATable() })
	t.Run("tasks and zombies", func(t *testing.T) { start(t).compareWithModel() })
	t.Run("a wrong secret", func(t *testing.T) {
		l := start(t)
		must(t, settings.Validate(t.Context(), decode(t, l.config)))
		l.config["iceberg.catalog.s3.secret-access-key"] = "hunter2"
		wantFinding(t, l.config, "iceberg.catalog.warehouse", "SignatureDoesNotMatch")
	})
	t.Run("it is killed", func(outer *testing.T) {
		outer.Setenv("AWS_MAX_ATTEMPTS", "1")
		l := start(outer)
		task := l.start()
		task.commit(fruit.insert(1, "kiwi"))
		task.write(fruit.update(1, "plum").at(0, 1, 0))

		server.Kill()
		task.wantRetry()
		server.Restart(t)
		task.commit()

		l.wantRows("1|plum")
	})
}

// newS3Lake returns a lake in the bucket lake, with a catalog in SQLite.
func newS3Lake(t *testing.T, endpoint, accessKey, secret string) *lake {
	folder := t.TempDir()
	storage := config{"s3.endpoint": endpoint, "s3.region": "us-east-1", "s3.access-key-id": accessKey, "s3.secret-access-key": secret}
	values := config{
		"iceberg.catalog.type":      "sql",
		"iceberg.catalog.uri":       "sqlite:" + filepath.Join(folder, "catalog.db"),
		"iceberg.catalog.warehouse": "s3://lake" + folder,
	}
	for key, value := range storage {
		values["iceberg.catalog."+key] = value
	}
	return newLake(t, values)
}

func TestJavaReadsAnUpsertedAndCompactedTable(t *testing.T) {
	tier.In(t, tier.Oracle)
	forEachDeleteMode(t, func(l *lake) {
		l.config["iceberg.tables.default-partition-by"] = "bucket(id, 2)"
		wantInJava := func(rows map[int]string) {
			l.Helper()
			got, want := testenv.JavaIceberg(l, l.table(tableName).MetadataLocation()), slices.Sorted(maps.Values(rows))
			if !slices.Equal(got, want) {
				l.Fatalf("Java reads %q, want %q", got, want)
			}
		}
		task, rows := l.start(), map[int]string{}
		for id, row := range fill(task, 24) {
			rows[id] = row + "|NULL"
		}

		wider := newSource(1, "id", long, "name", text, "price", decimalSchema("9", 2))
		task.commit(numbered(24, wider.update(1, "new", decimal("1.50")), wider.delete(2, nil, nil))...)
		rows[1] = "1|new|1.50"
		delete(rows, 2)
		wantInJava(rows)

		if l.compact().RemovedFiles == 0 {
			l.Fatal("nothing was compacted")
		}
		task.commit(wider.update(3, "after", nil).at(0, 26, 0))
		rows[3] = "3|after|NULL"
		wantInJava(rows)
	})
}

// DuckDB 1.5.5 crashes on such a table, and pyiceberg reads no equality deletes.
func TestJavaReadsNoRowThatWasDeletedUnderAnotherPartitionSpec(t *testing.T) {
	tier.In(t, tier.Oracle)
	for _, before := range []string{"", "bucket(id, 2)"} {
		l := newLake(t, config{"iceberg.tables.delete-mode": "equality", "iceberg.tables.default-partition-by": before})
		l.start().commit(numbered(0, fruit.insert(1, "old"), fruit.insert(2, "old"), fruit.insert(3, "old"))...)
		tx := l.table(tableName).NewTransaction()
		must(t, tx.UpdateSpec(true).AddField("id", iceberg.TruncateTransform{Width: 100}, "hundreds").Commit())
		must1(tx.Commit(t.Context()))

		l.start().commit(numbered(3, fruit.update(1, "new"), fruit.delete(2, "old"))...)

		if got := testenv.JavaIceberg(l, l.table(tableName).MetadataLocation()); !slices.Equal(got, []string{"1|new", "3|old"}) {
			t.Errorf("after the partitions %q, Java reads %q", before, got)
		}
	}
}
