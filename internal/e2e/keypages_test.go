package e2e

import (
	"fmt"
	"maps"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	connectapi "github.com/penstockio/penstock/connect-api"
	elasticsink "github.com/penstockio/penstock/connectors/elasticsearch"
	"github.com/penstockio/penstock/connectors/file"
	"github.com/penstockio/penstock/connectors/lake"
	"github.com/penstockio/penstock/connectors/mysql"
	"github.com/penstockio/penstock/internal/golden"
	"github.com/penstockio/penstock/runtime"
	"github.com/penstockio/penstock/runtime/convert"
	"github.com/penstockio/penstock/runtime/kafka"
	"github.com/penstockio/penstock/worker"
)

// generatedPage is the part of a document that is made from the definitions of keys.
type generatedPage struct{ strings.Builder }

func (p *generatedPage) addTable(title string, header ...string) {
	fmt.Fprintf(p, "\n## %s\n\n", title)
	p.addRow(header...)
	p.WriteString(strings.Repeat("|---", len(header)) + "|\n")
}

func (p *generatedPage) addRow(cells ...string) {
	for _, cell := range cells {
		p.WriteString("| " + strings.NewReplacer("|", `\|`, "\n", " ").Replace(cell) + " ")
	}
	p.WriteString("|\n")
}

func (p *generatedPage) addKeys(title string, keys []connectapi.ConfigKey) {
	p.addTable(title, "key", "default", "meaning")
	for _, key := range keys {
		defaultValue := ""
		if key.Required {
			defaultValue = "required"
		} else if key.Default != nil && *key.Default != "" {
			defaultValue = "`" + *key.Default + "`"
		}
		if len(key.OneOf) > 0 {
			key.Doc += " One of `" + strings.Join(key.OneOf, "`, `") + "`."
		}
		if key.OldName != "" {
			key.Doc += " Its old name `" + key.OldName + "` works, too."
		}
		if !key.Internal {
			p.addRow("`"+key.Name+"`", defaultValue, key.Doc)
		}
	}
}

func (p *generatedPage) compare(t *testing.T, document string) {
	const marker = "<!-- The rest is written by: go test ./internal/e2e -run PagesList -update -->\n"
	path := filepath.Join("../../docs", document)
	introduction, _, _ := strings.Cut(readFile(t, path), marker)
	golden.Compare(t, filepath.Join("..", path), []byte(introduction+marker+p.String()))
}

func TestPagesListTheKeysOfConnectors(t *testing.T) {
	for _, connector := range []connectapi.Connector{mysql.Source, elasticsink.Sink, lake.Sink, file.Source, file.Sink} {
		definition, err := connector.Definition()
		if err != nil {
			t.Fatal(err)
		}

		var page generatedPage
		page.addKeys("Keys", definition.Config.Keys())
		page.WriteString("\nIt also has [the keys of all connectors](../keys.md).\n")
		if len(definition.OtherKeys) > 0 {
			page.addTable("Other keys of the Java connectors", "pattern", "what happens")
		}
		for _, other := range definition.OtherKeys {
			effect := "works"
			if other.Refused != "" {
				effect = "refused: " + other.Refused
			} else if other.Ignored != "" {
				effect = "no effect: " + other.Ignored
			}
			page.addRow("`"+other.Pattern+"`", effect)
		}

		page.compare(t, "connectors/"+definition.Name+".md")
	}
}

func TestPagesListTheKeysOfTheFramework(t *testing.T) {
	var page generatedPage
	page.addKeys("Workers", worker.Keys())
	page.addTable("Keys of Kafka Connect's workers that have no effect", "key, or its beginning", "why")
	ignored := worker.ReasonsForIgnoring()
	for _, key := range slices.Sorted(maps.Keys(ignored)) {
		page.addRow("`"+key+"`", ignored[key])
	}

	sourceKeys, sinkKeys := runtime.FrameworkKeys(false), runtime.FrameworkKeys(true)
	page.addKeys("All connectors", keysWithout(sinkKeys, keysWithout(sinkKeys, sourceKeys)))
	page.addKeys("Sources", keysWithout(sourceKeys, sinkKeys))
	page.addKeys("Sinks", keysWithout(sinkKeys, sourceKeys))

	page.addTable("Kafka clients", "prefix", "settings that have an effect")
	for _, client := range []string{"producer", "consumer", "admin"} {
		var names []string
		for _, key := range kafka.ClientKeys(client) {
			names = append(names, "`"+key.Name+"`")
		}
		slices.Sort(names)
		page.addRow(fmt.Sprintf("`%s.`, `%[1]s.override.`", client), strings.Join(names, ", "))
	}

	for _, class := range slices.Sorted(slices.Values(convert.Classes())) {
		if definition, _ := convert.Definition(class); len(definition.Keys()) > 0 {
			page.addKeys(class, definition.Keys())
		}
	}

	page.compare(t, "keys.md")
}

func keysWithout(keys, others []connectapi.ConfigKey) []connectapi.ConfigKey {
	return slices.DeleteFunc(slices.Clone(keys), func(key connectapi.ConfigKey) bool {
		return slices.ContainsFunc(others, func(other connectapi.ConfigKey) bool { return other.Name == key.Name })
	})
}
