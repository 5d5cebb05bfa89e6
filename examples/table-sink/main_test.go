package main

import (
	"bytes"
	"database/sql"
	"os"
	"path/filepath"
	"testing"

	"github.com/penstockio/penstock/connect-api/acceptance"
	"github.com/penstockio/penstock/connect-api/plugintest"
	"github.com/penstockio/penstock/internal/test/tier"
)

func TestMain(m *testing.M) { plugintest.Main(m, nil) }

func TestAcceptance(t *testing.T) {
	tier.In(t, tier.Full)
	file := filepath.Join(t.TempDir(), "replica.db")
	db, err := sql.Open("sqlite", file)
	if err != nil {
		t.Fatal(err)
	}
	defer db.Close()

	acceptance.Run(t, acceptance.Table{
		Binary:    plugintest.BuildIn(t, ".", "."),
		Connector: "sqlite-replica",
		Config:    map[string]string{"file": file},
		Truncates: true,
		Rows: func(t *testing.T, topic string) []acceptance.Row {
			return acceptance.Query(t, db, "SELECT * FROM "+quote(topic))
		},
	})
}

func TestTheSinkHasFewerThan300Lines(t *testing.T) {
	lines := 0
	for _, name := range []string{"main.go", "schema.go", "rows.go"} {
		code, err := os.ReadFile(name)
		if err != nil {
			t.Fatal(err)
		}
		lines += bytes.Count(code, []byte("\n"))
	}

	if lines >= 300 {
		t.Errorf("it has %d lines, and the guide promises fewer than 300", lines)
	}
}
