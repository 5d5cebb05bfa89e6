package layers

import (
	"go/scanner"
	"go/token"
	"io/fs"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/penstockio/penstock/internal/installation"
	"github.com/penstockio/penstock/internal/test/tier"
)

// connectorName matches the names of the bundled connectors and of their systems, and settings that only some of them have.
var connectorName = regexp.MustCompile(`(?i)elasticsearch|opensearch|iceberg|mysql|mariadb|postgres|datagen|blackhole|` +
	`clickhouse|\bdoris|starrocks|oceanbase|\bredis\b|(?-i:[vV]alkey)|mongo|delta.?lake|\bhudi|` +
	`meilisearch|rabbitmq|amqp|\bnats\b|(mqtt|rocketmq)-?(sink|source)|` +
	`jdbc-?(sink|source)|\bfile-(sink|source)\b|["'](lake|jdbc)["']|penstock lake|` +
	`slot\.name|topic\.prefix|database\.(server|hostname|dbname)|signal\.kafka\.topic|schema\.history\.internal|` +
	`behavior\.on\.null\.values|tombstones\.on\.delete|skipped\.operations|key\.ignore|pk\.mode|delivery\.guarantee`)

// The core goes by capabilities. Package topictables is exempt, since it reads the events of each Debezium connector.
//
//tier:slowrace It takes a minute with the race detector.
func TestTheCoreNamesNoConnector(t *testing.T) {
	tier.In(t, tier.Full)
	checked := map[string]int{}
	for _, folder := range []string{
		"runtime", "worker", "rest", "internal/pipeline/control", "internal/pipeline/verify", "internal/pipeline/embedding",
		"internal/pipeline/eventwriter", "internal/pipeline/topicreader", "internal/pipeline/pipelineconnector",
	} {
		err := fs.WalkDir(os.DirFS(projectRoot), folder, func(path string, entry fs.DirEntry, err error) error {
			if err != nil {
				return err
			}
			if entry.IsDir() && slices.Contains([]string{"testdata", "test", "node_modules", "dist", "topictables"}, entry.Name()) {
				return fs.SkipDir
			}

			for _, text := range codeOf(t, path) {
				checked[filepath.Ext(path)]++
				if name := connectorName.FindString(text); name != "" {
					t.Errorf("%s names %s: have the plugin declare a capability instead", path, name)
				}
			}
			return nil
		})
		if err != nil {
			t.Fatal(err)
		}
	}

	if checked[".go"] == 0 || checked[".tsx"] == 0 {
		t.Errorf("only this was checked: %v", checked)
	}
}

// The command line and pipeline files name systems in their help and their errors. But they must not compare or list schemes, or a
// new system would have to be added to each such place.
func TestTheCoreTakesSchemesFromTheTableOfSystems(t *testing.T) {
	var names []string
	for _, system := range installation.Systems {
		for _, scheme := range system.Schemes {
			// These are ordinary words too. Topics and webhooks are served by the worker itself.
			if name, _, _ := strings.Cut(scheme, "+"); !slices.Contains([]string{"file", "kafka", "webhook"}, name) {
				names = append(names, name)
			}
		}
	}
	name := "(" + strings.Join(names, "|") + ")"
	scheme := regexp.MustCompile(`^.` + name + `(\+[a-z+]*)?(:/*)?.$|[(|]` + name + `\|` + name + `[|)]`)

	checked := 0
	for _, folder := range []string{"cmd/penstock", "internal/pipeline/pipelinefile", "internal/pipeline/features"} {
		err := fs.WalkDir(os.DirFS(projectRoot), folder, func(path string, _ fs.DirEntry, err error) error {
			for _, text := range codeOf(t, path) {
				isString := strings.HasPrefix(text, `"`) || strings.HasPrefix(text, "`")
				if checked++; isString && scheme.MatchString(text) {
					t.Errorf("%s has the scheme %s: take it from internal/installation/systems.go", path, text)
				}
			}
			return err
		})
		if err != nil {
			t.Fatal(err)
		}
	}

	if checked == 0 || !scheme.MatchString(`"meilisearch+http"`) || !scheme.MatchString("`^(mysql|mariadb)`") {
		t.Errorf("the test can't find a scheme; it has checked %d texts", checked)
	}
}

// codeOf returns the identifiers and literals of a Go file that is no test, and the lines of a file of the console.
func codeOf(t *testing.T, path string) (texts []string) {
	switch extension := filepath.Ext(path); {
	case extension == ".ts" || extension == ".tsx":
		return strings.Split(readDocument(t, path), "\n")
	case extension != ".go" || strings.HasSuffix(path, "_test.go"):
		return nil
	}

	source := []byte(readDocument(t, path))
	var s scanner.Scanner
	s.Init(token.NewFileSet().AddFile(path, -1, len(source)), source, nil, 0)
	for _, kind, text := s.Scan(); kind != token.EOF; _, kind, text = s.Scan() {
		if kind.IsLiteral() {
			texts = append(texts, text)
		}
	}
	return texts
}
