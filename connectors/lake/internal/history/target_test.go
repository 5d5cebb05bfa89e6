package history_test

import (
	"errors"
	"io"
	"math/big"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/parquet-go/parquet-go"

	"github.com/penstockio/penstock/connect-api/replica"
	"github.com/penstockio/penstock/connect-api/replica/replicatest"
	"github.com/penstockio/penstock/connectors/lake/internal/history"
)

func must(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

func readFile(t *testing.T, path string) (all []replicatest.Row) {
	file, err := os.Open(path)
	must(t, err)
	defer file.Close()

	reader := parquet.NewReader(file)
	fields, rows := reader.Schema().Fields(), make([]parquet.Row, reader.NumRows())
	count, err := reader.ReadRows(rows)
	if !errors.Is(err, io.EOF) {
		must(t, err)
	}

	for _, values := range rows[:count] {
		row := replicatest.Row{}
		for _, v := range values {
			field := fields[v.Column()]
			switch text := field.Type().String(); {
			case v.IsNull():
			case strings.HasPrefix(text, "DECIMAL(8,2)"):
				row[field.Name()] = big.NewRat(int64(v.Int32()), 100).FloatString(2)
			case strings.HasPrefix(text, "DECIMAL(12,3)"):
				row[field.Name()] = big.NewRat(v.Int64(), 1000).FloatString(3)
			default:
				row[field.Name()] = v.String()
			}
		}
		all = append(all, row)
	}
	return all
}

func TestHistoriesAddUpToTheirSources(t *testing.T) {
	root := t.TempDir()
	system := replicatest.System{
		Mode:  replica.History,
		Steps: 100,
		Open:  func(*testing.T) replica.Target { return history.New(root, history.Options{Version: "test"}) },
		Read: func(t *testing.T, table string) (rows []replicatest.Row) {
			paths, err := filepath.Glob(filepath.Join(root, strings.Replace(table, ".", "/", 1), "*.parquet"))
			must(t, err)
			for _, path := range paths {
				rows = append(rows, readFile(t, path)...)
			}
			return rows
		},
	}
	for seed := range uint64(3) {
		replicatest.Run(t, seed, system)
	}
}

func TestNamesStayWithinTheFolder(t *testing.T) {
	got := history.New("/", history.Options{Version: "test"}).TableName(replica.Name{Namespace: "..", Table: "../a=*"})
	if want := (replica.Name{Namespace: "t..", Table: "t.._a__"}); got != want {
		t.Errorf("got %v, want %v", got, want)
	}
}
