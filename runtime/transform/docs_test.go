package transform

import (
	"bytes"
	"fmt"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	connectapi "github.com/penstockio/penstock/connect-api"
	"github.com/penstockio/penstock/internal/test/golden"
	"github.com/penstockio/penstock/runtime/transform/internal/apache"
	"github.com/penstockio/penstock/runtime/transform/internal/busrules"
	"github.com/penstockio/penstock/runtime/transform/internal/confluent"
	"github.com/penstockio/penstock/runtime/transform/internal/debezium"
	"github.com/penstockio/penstock/runtime/transform/internal/smt"
)

const (
	document       = "../../docs/connectors/transforms.md"
	generatedBelow = "<!-- The rest is written by: go test ./runtime/transform -update -->\n"
)

func TestDocumentListsAllClassesAndKeys(t *testing.T) {
	text, err := os.ReadFile(document)
	if err != nil {
		t.Fatal(err)
	}
	introduction, _, _ := strings.Cut(string(text), generatedBelow)

	page := bytes.NewBufferString(introduction + generatedBelow)
	writeClasses(page, "Kafka's transforms", apache.Transforms())
	writeClasses(page, "Predicates", slices.Concat(apache.Predicates(), busrules.Predicates()))
	writeClasses(page, "Debezium's transforms", debezium.Transforms())
	writeClasses(page, "Confluent's transforms", confluent.Transforms())
	writeClasses(page, "Transforms of event buses", busrules.Transforms())

	golden.Compare(t, filepath.Join("..", document), page.Bytes())
}

func writeClasses[T any](page *bytes.Buffer, title string, classes []smt.Class[T]) {
	variants := map[string][]smt.Class[T]{}
	for _, class := range classes {
		name, _, _ := strings.Cut(shortName(class.Name), "$")
		variants[name] = append(variants[name], class)
	}

	fmt.Fprintf(page, "\n## %s\n", title)
	for _, name := range slices.Sorted(maps.Keys(variants)) {
		class := variants[name][0]
		fmt.Fprintf(page, "\n### %s\n\n`%s`", name, class.Name)
		for _, other := range variants[name][1:] {
			fmt.Fprintf(page, ", `%s`", strings.TrimPrefix(shortName(other.Name), name))
		}
		fmt.Fprintf(page, "\n\n%s\n", class.Doc)
		writeKeys(page, class.Definition.Keys())
	}
}

func writeKeys(page *bytes.Buffer, keys []connectapi.ConfigKey) {
	if len(keys) > 0 {
		page.WriteString("\n| key | default | meaning |\n|---|---|---|\n")
	}

	for _, key := range keys {
		var defaultValue string
		if key.Required {
			defaultValue = "required"
		} else if key.Default != nil && *key.Default != "" {
			defaultValue = "`" + *key.Default + "`"
		}

		meaning := strings.ReplaceAll(key.Doc, "$", `\$`)
		if len(key.Suggested) > 0 {
			meaning += " One of `" + strings.Join(key.Suggested, "`, `") + "`."
		}
		fmt.Fprintf(page, "| `%s` | %s | %s |\n", key.Name, defaultValue, meaning)
	}
}
