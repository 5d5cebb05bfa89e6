package main

import (
	"strings"
	"testing"

	"github.com/penstockio/penstock/cmd/penstock/internal/client"
)

func TestTheCommandsOfSimilarProgramsGetAdvice(t *testing.T) {
	for line, want := range map[string]string{
		"run --src-conn a --tgt-conn b":      "penstock copy SOURCE TARGET",
		"plan a b --columns id,n":            "--columns=id,total",
		"tables a":                           "penstock plan SOURCE",
		"copy a b --compression zstd":        "always compressed",
		"copy a b --mode append":             "--append, --upsert or --replace",
		"copy a b --schema-only":             "pg_dump --schema-only",
		"copy a b --partition-by day":        "partition_by",
		"copy a b --delimiter ; --quote all": "DuckDB's COPY",
		"copy a b --mode incremental":        "use polling: penstock sync SOURCE TARGET --changes poll",
		"copy a b --cast zip=text":           "--types zip=text",
		"copy a b --types zip":               "it must be like zip=text",
		"copy a b --types zip=text;drop":     "no name of a type",
		"copy a b --null NA --null -":        "give it once",
		"copy a b --query @missing.sql":      "open missing.sql",
	} {
		var printed strings.Builder
		root := rootCommand()
		root.SetArgs(strings.Fields(line))
		root.SetErr(&printed)

		if code := client.Execute(root); code != 2 || !strings.Contains(printed.String(), want) {
			t.Errorf("%s has exited with %d and %q, want 2 and %q", line, code, &printed, want)
		}
	}
}
