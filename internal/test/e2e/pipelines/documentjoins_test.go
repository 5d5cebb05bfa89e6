package pipelines

import (
	"bytes"
	"fmt"
	"testing"

	"github.com/penstockio/penstock/internal/test/tier"
	"github.com/penstockio/penstock/rest/api"
)

func TestTextsAreJoinedAsTheDatabaseJoinsThem(t *testing.T) {
	tier.In(t, tier.Full)
	type join struct{ parentType, parentValue, childType, childValue string }
	for kind, joins := range map[string][]join{
		postgres: {
			{"CHAR(3)", "DE", "VARCHAR(3)", "DE"},
			{"VARCHAR(3)", "DE", "CHAR(3)", "DE"},
			{"CHAR(5)", "DE", "CHAR(9)", "DE"},
			{"TEXT COLLATE loose", "DE", "TEXT COLLATE loose", "de"},
			{"TEXT", ` {"a\", NULL}''`, "TEXT", ` {"a\", NULL}''`},
			{"TEXT", "NULL", "TEXT", "NULL"},
			{"TEXT", "", "TEXT", ""},
		},
		mariaDB: {
			{"VARCHAR(3) COLLATE utf8mb4_bin", "DE", "VARCHAR(3) COLLATE utf8mb4_bin", "DE "},
			{"VARCHAR(3) COLLATE utf8mb4_general_ci", "DE", "VARCHAR(3) COLLATE utf8mb4_general_ci", "de"},
		},
	} {
		t.Run(kind, func(t *testing.T) {
			db := newDatabase(t, kind)
			if kind == postgres {
				db.exec("CREATE COLLATION loose (provider = icu, locale = 'und-u-ks-level2', deterministic = false)")
			}
			s := startServer(db)
			s.file.Targets["copy"] = api.PipelineTarget{URL: newTarget(t, sqlite).url}
			s.file.Documents = map[string]api.Document{}
			for i, j := range joins {
				country, city := fmt.Sprint("country", i), fmt.Sprint("city", i)
				db.exec(
					fmt.Sprintf("CREATE TABLE %s (code %s PRIMARY KEY, name TEXT)", country, j.parentType),
					fmt.Sprintf("CREATE TABLE %s (name VARCHAR(9) PRIMARY KEY, code %s, FOREIGN KEY (code) REFERENCES %s (code))",
						city, j.childType, country),
					fmt.Sprintf("INSERT INTO %s VALUES ('%s', 'Germany')", country, j.parentValue),
					fmt.Sprintf("INSERT INTO %s VALUES ('Bonn', '%s')", city, j.childValue),
				)
				s.file.Documents[city] = api.Document{Root: city, Embed: map[string]api.Embedding{"country": {Table: country}}}
				s.file.Documents[country] = api.Document{Root: country, Embed: map[string]api.Embedding{"cities": {Table: city}}}
			}

			preview, err := s.Client().PreviewPipeline(t.Context(), s.file, 1)
			must(t, err)
			if len(preview.Samples) != 2*len(joins) {
				t.Fatalf("the preview has %d samples, want %d", len(preview.Samples), 2*len(joins))
			}
			for _, sample := range preview.Samples {
				if found := sample.Documents[0]; !bytes.Contains(found, []byte("Bonn")) || !bytes.Contains(found, []byte("Germany")) {
					t.Errorf("document %s lacks a row: %s", sample.Name, found)
				}
			}
		})
	}
}
