package addresses

import (
	"fmt"
	"os"
	"strings"
	"testing"
)

// expect compares a result with a text, or an error with a part of it that follows "!".
func expect(t *testing.T, given, got string, err error, want string) {
	t.Helper()
	folder, _ := os.Getwd()
	part, wantsError := strings.CutPrefix(want, "!")
	if wantsError && (err == nil || !strings.Contains(err.Error(), part) || strings.Contains(err.Error(), "secret")) ||
		!wantsError && (err != nil || strings.ReplaceAll(got, folder, "/DIR") != want) {
		t.Errorf("%s gives %q and %v, want %s", given, got, err, want)
	}
}

func TestSourcesMeanWhatTheyLookLike(t *testing.T) {
	t.Chdir(t.TempDir())
	for name, content := range map[string]string{
		"a b&c.csv": "a\n1\n", "data": `[{"a":1}]`, "100%.bak": "SQLite format 3\x00", "shop.db": "", "duck.db": "12345678DUCK", "x.sql": "--",
	} {
		os.WriteFile(name, []byte(content), 0o600)
	}

	for given, want := range map[string]string{
		"a b&c.csv":           "file:///DIR?namespace=public&entry=a%20b%26c.csv",
		"*.csv?header=false":  "file:///DIR?header=false&namespace=public&entry=%2A.csv",
		"file://data":         "file:///DIR?namespace=public&entry=data&format=jsonl",
		".":                   "file:///DIR?namespace=public",
		"100%.bak":            "sqlite:///DIR/100%25.bak",
		"sqlite:///shop.db":   "sqlite:///DIR/shop.db",
		"jdbc:sqlite:shop.db": "sqlite:///DIR/shop.db",
		"duck.db":             "!EXPORT DATABASE",
		"x.sql":               "!is a dump",
		"none.csv":            "!no such file",
		"app:secret@db/shop":  "!neither a path nor a URL",

		"file:///": "file:///",
		"postgres://a:${env:P}!@db/shop?sslmode=require":         "postgres://a:${env:P}!@db/shop?sslmode=require",
		"postgresql+psycopg2://a@db/shop":                        "postgresql://a@db/shop",
		"mysql+pymysql://a:${env:P}@db/shop?charset=utf8mb4":     "mysql://a:${env:P}@db/shop",
		"jdbc:postgresql://db/shop?user=a&password=b@c&ssl=true": "postgresql://a:b%40c@db/shop?sslmode=verify-full",
		"jdbc:mysql://db:1/shop?user=a&useSSL=false":             "mysql://a@db:1/shop?ssl-mode=disabled",
		"jdbc:mariadb://db/x?user=a&useSSL=true":                 "mariadb://a@db/x?ssl-mode=required&ssl-verify-server-cert=true",
		`host=::1 dbname='my shop' user=o\'b`:                    "postgres://o%27b@[::1]/my%20shop",
	} {
		got, err := Source(given)
		expect(t, given, got, err, want)
	}

	const object = "s3://b/x/a.csv?region=r"
	expect(t, object, SourceOfCopy(object), nil, "s3://b/x/?region=r&entry=a.csv&namespace=public")
}

func TestTargetsMeanWhatTheyLookLike(t *testing.T) {
	t.Chdir(t.TempDir())
	os.Mkdir("old.csv", 0o700)

	for given, want := range map[string]string{ // a target and --format
		"out":                         "parquet:///DIR/out  .parquet",
		"2024.01.31 csv.gz":           "parquet:///DIR/2024.01.31  .csv.gz",
		"old.csv":                     "parquet:///DIR/old.csv  .parquet",
		"example.com/":                "parquet:///DIR/example.com  .parquet",
		"new/A.B.CSV.gz":              "parquet:///DIR/new A.B.CSV.gz .csv.gz",
		"a.txt jsonl":                 "parquet:///DIR a.txt .jsonl",
		"-":                           " stdout .csv",
		"s3://my.bucket":              "parquet+s3://my.bucket  .parquet",
		"gs://b/a.csv?anonymous=true": "parquet+gs://b/?anonymous=true a.csv .csv",
		"shop.db":                     "sqlite:///DIR/shop.db",
		"sqlite:shop.db":              "sqlite:///DIR/shop.db",
		"parquet:///x":                "parquet:///x",
		"x.duckdb":                    "!./export",
		"x.xlsx":                      "!--escape-formulas",
		"x.orc":                       "!parquet, csv, tsv or jsonl",
		"x.csv parquet":               "!differ",
		"x.csv.xz":                    "!.gz or .zst",
		"x.parquet.gz":                "!compressed within",
	} {
		text, format, _ := strings.Cut(given, " ")
		got, _ := Target(text)
		e, err := ExportOf(got, format)
		if e != nil {
			got = fmt.Sprintf("%s %s %s", e.URL, e.File, e.Extension())
		}
		expect(t, given, got, err, want)
	}
}
