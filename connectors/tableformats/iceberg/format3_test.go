package iceberg

import (
	"fmt"
	"maps"
	"slices"
	"strings"
	"testing"

	"github.com/apache/iceberg-go"

	"github.com/penstockio/penstock/connect-api/replica"
	"github.com/penstockio/penstock/connect-api/table"
	"github.com/penstockio/penstock/connect-api/tablescan"
	"github.com/penstockio/penstock/connectors/tableformats/internal/icebergtarget"
	"github.com/penstockio/penstock/connectors/tableformats/internal/tables"
	"github.com/penstockio/penstock/internal/test/testenv"
	"github.com/penstockio/penstock/internal/test/tier"
)

// The tests that use forEachDeleteMode also run with format version 3.

var format3 = config{"iceberg.tables.auto-create-props.format-version": "3"}

// wantDeleteFiles checks the numbers of deletion vectors and of files with position deletes.
func (l *lake) wantDeleteFiles(vectors, others int) {
	l.Helper()
	all := l.contents().PositionDeletes
	old := slices.DeleteFunc(slices.Clone(all), func(f *tables.File) bool { return tables.IsVector(f) })

	total := l.table(tableName).Total("total-delete-files")
	if len(all)-len(old) != vectors || len(old) != others || total != int64(len(all)) {
		l.Fatalf("the table has %d vectors and %d other delete files, and counts %d; want %d and %d",
			len(all)-len(old), len(old), total, vectors, others)
	}
}

// insertFile commits one file with the ids from first to before end, which are also their offsets.
func insertFile(task *sinkTask, first, end int, rows map[int]string) {
	for id := first; id < end; id++ {
		task.write(fruit.insert(id, "old").at(0, int64(id), 0))
		rows[id] = fmt.Sprint(id, "|old")
	}
	task.commit()
}

// deleteRows commits deletes, and removes their rows from the expected ones.
func deleteRows(task *sinkTask, rows map[int]string, ids ...int) {
	for _, id := range ids {
		task.write(fruit.delete(id, nil).at(0, 1000+logPosition.Add(1), 0))
		delete(rows, id)
	}
	task.commit()
}

func (l *lake) upgrade() {
	tx := l.table(tableName).NewTransaction()
	must(l, tx.UpgradeFormatVersion(3))
	must1(tx.Commit(l.Context()))
}

func TestEachDataFileHasOneVectorWithAllItsDeletes(t *testing.T) {
	l := newLake(t, format3)
	l.config["iceberg.tables.auto-create-props.history.expire.max-snapshot-age-ms"] = "0"
	task, rows := l.start(), map[int]string{}
	insertFile(task, 0, 20, rows)
	insertFile(task, 20, 40, rows)

	deleteRows(task, rows, 0, 20) // one Puffin file has both vectors
	deleteRows(l.start(), rows, 1)
	deleteRows(task, rows, 2)
	l.expireAllButTheLastSnapshot()

	l.wantDeleteFiles(2, 0)
	l.wantRows(slices.Collect(maps.Values(rows))...)
}

func TestScanOfAVerificationLeavesOutTheRowsInVectors(t *testing.T) {
	l := newLake(t, format3)
	task, rows := l.start(), map[int]string{}
	insertFile(task, 0, 20, rows)
	deleteRows(task, rows, 0, 7)
	deleteRows(task, rows, 19)
	l.wantDeleteFiles(1, 0)
	columns := []replica.Column{{Name: "id", Type: table.TypeOf(integer)}, {Name: "name", Type: table.TypeOf(text)}}
	of := &replica.Table{Name: replica.Name{Namespace: "shop", Table: "fruit"}, Columns: columns}

	var got []string
	must(t, icebergtarget.New(l.catalog, icebergtarget.Options{}).Scan(t.Context(), of, columns, nil, func(row *tablescan.Row) error {
		got = append(got, fmt.Sprintf("%s|%s", row.Text(0), row.Text(1)))
		return nil
	}))

	if slices.Sort(got); !slices.Equal(got, slices.Sorted(maps.Values(rows))) {
		t.Errorf("the scan has %q", got)
	}
}

func TestUpgradedTableKeepsItsDeletes(t *testing.T) {
	l := newLake(t, nil)
	task, rows := l.start(), map[int]string{}
	insertFile(task, 0, 20, rows)
	insertFile(task, 20, 40, rows)
	deleteRows(task, rows, 0, 20)

	l.upgrade()
	deleteRows(task, rows, 1)
	l.wantDeleteFiles(1, 1)
	l.wantRows(slices.Collect(maps.Values(rows))...)

	l.compact()
	l.wantDeleteFiles(2, 0)
	l.wantRows(slices.Collect(maps.Values(rows))...)
}

func TestCompactionKeepsTheLineageOfRows(t *testing.T) {
	l := newLake(t, format3)
	task, rows := l.start(), map[int]string{}
	lineage := func() []string {
		query := "SELECT id, _row_id, _last_updated_sequence_number FROM iceberg_scan('%s') WHERE id < 12"
		return must1(testenv.DuckDB(fmt.Sprintf(query, l.table(tableName).MetadataLocation()))).Lines()
	}
	for first := 0; first < 12; first += 3 {
		insertFile(task, first, first+3, rows)
	}
	want := lineage()
	if !slices.Contains(want, "11|11|4") {
		t.Fatalf("the rows have the lineage %q", want)
	}

	for _, id := range []int{4, 5, 6, 7} { // the last round copies a copy
		deleteRows(task, rows, id)
		want = slices.DeleteFunc(want, func(line string) bool { return strings.HasPrefix(line, fmt.Sprint(id, "|")) })
		l.compact()

		if got := lineage(); !slices.Equal(got, want) {
			t.Fatalf("after the delete of %d the lineage is %q, want %q", id, got, want)
		}
	}
	l.wantDeleteFiles(0, 0)
}

func TestColumnsThatOnlyFormat3HasAreRefused(t *testing.T) {
	for words, column := range map[string]iceberg.NestedField{
		"default value": {ID: 1, Name: "n", Type: iceberg.PrimitiveTypes.Int32, InitialDefault: 5, WriteDefault: 5},
		"timestamp_ns":  {ID: 1, Name: "n", Type: &iceberg.ListType{ElementID: 2, Element: iceberg.PrimitiveTypes.TimestampNs}},
	} {
		l := newLake(t, nil)
		schema := iceberg.NewSchema(0, column)
		must(t, l.catalog.Create(t.Context(), tableName, schema, *iceberg.UnpartitionedSpec, config{"format-version": "3"}))

		_, err := l.catalog.Load(t.Context(), tableName, "main")

		wantError(t, err, words, "not supported")
	}
}

func TestLifeOfATableInFormat3(t *testing.T) {
	tier.In(t, tier.Full)
	t.Run("folder", func(t *testing.T) { newLake(t, format3).liveThroughATable() })
	t.Run("S3", func(t *testing.T) {
		l, _ := newFakeS3Lake(t)
		maps.Copy(l.config, format3)
		l.liveThroughATable()
	})
	t.Run("tasks and zombies", func(t *testing.T) { newLake(t, format3).compareWithModel() })
}

func TestApacheRESTCatalogAndSparkTakeFormat3(t *testing.T) {
	tier.In(t, tier.Oracle)
	l := newLake(t, config{"iceberg.catalog.type": "rest", "iceberg.catalog.uri": testenv.StartIcebergCatalog(t)})
	maps.Copy(l.config, format3)
	l.compareWithModel()
	if version := l.table(tableName).Metadata().FormatVersion(); version != 3 {
		t.Fatalf("the table has the format version %d", version)
	}

	l = newLake(t, format3)
	task, rows := l.start(), map[int]string{}
	insertFile(task, 0, 20, rows)
	deleteRows(task, rows, 0, 1, 2, 3, 4)
	l.compact()
	deleteRows(task, rows, 5)
	l.wantDeleteFiles(1, 0)

	got, err := testenv.Spark(t, l.table(tableName).Location(), "concat_ws('|', id, name)")
	if want := slices.Sorted(maps.Values(rows)); err != nil || !slices.Equal(got, want) {
		t.Errorf("Spark reads %q, want %q: %v", got, want, err)
	}
}
