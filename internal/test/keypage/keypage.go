// Package keypage lets tests write the lists of configuration keys in the documents, and check that they are up to date.
package keypage

import (
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"

	connectapi "github.com/penstockio/penstock/connect-api"
	"github.com/penstockio/penstock/internal/test/golden"
)

// Page is the part of a document that is made from the definitions of keys.
type Page struct{ strings.Builder }

// AddTable begins a section with a table.
func (p *Page) AddTable(title string, header ...string) {
	fmt.Fprintf(p, "\n## %s\n\n", title)
	p.AddRow(header...)
	p.WriteString(strings.Repeat("|---", len(header)) + "|\n")
}

// AddRow adds a row to the last table.
func (p *Page) AddRow(cells ...string) {
	for _, cell := range cells {
		p.WriteString("| " + strings.NewReplacer("|", `\|`, "\n", " ").Replace(cell) + " ")
	}
	p.WriteString("|\n")
}

// AddKeys adds a section that lists keys.
func (p *Page) AddKeys(title string, keys []connectapi.ConfigKey) {
	p.AddTable(title, "setting", "default", "meaning")
	p.addKeyRows(keys...)
}

func (p *Page) addKeyRows(keys ...connectapi.ConfigKey) {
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
			p.AddRow("`"+key.Name+"`", defaultValue, key.Doc)
		}
	}
}

// Compare checks a document in docs from its marker on. The marker is the command that writes it.
func (p *Page) Compare(t *testing.T, document, marker string) {
	path := pathOf(document)
	text, err := os.ReadFile(path)
	if err != nil {
		t.Fatal(err)
	}

	marker = "<!-- The rest is written by: " + marker + " -->\n"
	introduction, _, _ := strings.Cut(string(text), marker)
	golden.Compare(t, filepath.Join("..", path), []byte(introduction+marker+p.String()))
}

// CompareConnector checks the page of a connector. marker is the command that writes it.
func CompareConnector(t *testing.T, connector connectapi.Connector, marker string) {
	definition, err := connector.Definition()
	if err != nil {
		t.Fatal(err)
	}

	var page Page
	own, shared := splitShared(t, definition.Config.Keys())
	page.AddKeys("Settings", own)
	if page.WriteString("\nIt also has [the settings of all connectors](../reference/settings.md)"); shared != nil {
		page.WriteString(", and these [shared settings](../reference/settings.md#shared-settings): `" + strings.Join(shared, "`, `") + "`")
	}
	page.WriteString(".\n")

	if len(definition.OtherKeys) > 0 {
		page.AddTable("Other settings of the Java connectors", "pattern", "what happens")
	}
	for _, other := range definition.OtherKeys {
		effect := "works"
		if other.Refused != "" {
			effect = "refused: " + other.Refused
		} else if other.Ignored != "" {
			effect = "no effect: " + other.Ignored
		}
		page.AddRow("`"+other.Pattern+"`", effect)
	}

	suffix := "-sink"
	if definition.OpenSource != nil {
		suffix = "-source"
	}
	page.Compare(t, "connectors/"+strings.TrimSuffix(definition.Name, suffix)+suffix+".md", marker)
}

// SharedTitle is the title of the last section in settings.md, which has the settings that several connectors have in common.
const SharedTitle = "Shared settings"

// splitShared returns the names of the keys that have the very same row among the shared settings, and the other keys.
func splitShared(t *testing.T, keys []connectapi.ConfigKey) (own []connectapi.ConfigKey, shared []string) {
	text, err := os.ReadFile(pathOf("reference/settings.md"))
	if err != nil {
		t.Fatal(err)
	}
	_, section, _ := strings.Cut(string(text), "## "+SharedTitle)

	for _, key := range keys {
		var row Page
		if row.addKeyRows(key); row.Len() > 0 && strings.Contains(section, row.String()) {
			shared = append(shared, key.Name)
		} else {
			own = append(own, key)
		}
	}
	return own, shared
}

// pathOf returns the path of a document in docs, relative to the package of the test.
func pathOf(document string) string {
	const maxDepth = 8 // of that package
	path := filepath.Join("docs", document)
	for range maxDepth {
		if _, err := os.Stat(path); err != nil {
			path = filepath.Join("..", path)
		}
	}
	return path
}
