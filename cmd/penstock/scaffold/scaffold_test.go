package scaffold

import (
	"errors"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"github.com/penstockio/penstock/internal/test/tier"
)

// Except in make oracle, only the imports are resolved: the same tests run in the folders of the templates.
func TestNewModuleWorksAsItIs(t *testing.T) {
	tier.In(t, tier.Quick, tier.Oracle)
	for _, pluginType := range []string{"source", "sink"} {
		parent := t.TempDir()
		if err := (Plugin{Name: "journal", Type: pluginType, SDK: FindSDK()}).Write(parent); err != nil {
			t.Fatal(err)
		}

		command := exec.Command("go", "list", "-test", "-deps")
		if tier.IsLong() {
			command = exec.Command("go", "test", "-trimpath", "-vet=off")
		}
		command.Dir = filepath.Join(parent, "journal")

		if output, err := command.CombinedOutput(); err != nil {
			t.Errorf("%s: %v\n%s", pluginType, err, output)
		}
	}
}

func TestWithoutACloneTheModuleRequiresAVersion(t *testing.T) {
	tier.In(t, tier.Quick, tier.Oracle)
	parent, plugin := t.TempDir(), Plugin{Name: "journal", Type: "sink", Version: "v1.2.3"}

	if err := errors.Join(plugin.Validate(), plugin.Write(parent)); err != nil {
		t.Fatal(err)
	}

	text, err := os.ReadFile(filepath.Join(parent, "journal", "go.mod"))
	if want := "module example.com/journal\n\ngo 1.27.0\n\nrequire " + sdkModule + " v1.2.3\n"; string(text) != want {
		t.Errorf("got %q and %v, want %q", text, err, want)
	}
}

func TestExistingFolderIsRefused(t *testing.T) {
	tier.In(t, tier.Quick, tier.Oracle)
	parent, name := filepath.Split(t.TempDir())

	err := Plugin{Name: name, Type: "sink", SDK: FindSDK()}.Write(parent)

	if !errors.Is(err, os.ErrExist) {
		t.Errorf("the error is %v", err)
	}
}

func TestWrongDescriptionsAreRefused(t *testing.T) {
	tier.In(t, tier.Quick, tier.Oracle)
	for _, p := range []Plugin{
		{Name: "../journal", Type: "sink", SDK: FindSDK()},
		{Name: "journal", Type: "transform", SDK: FindSDK()},
		{Name: "journal", Type: "sink", SDK: filepath.Join(FindSDK(), "tools")},
	} {
		if p.Validate() == nil {
			t.Errorf("%+v is accepted", p)
		}
	}
}

func TestGuideShowsTheCodeOfNewPlugins(t *testing.T) {
	tier.In(t, tier.Quick, tier.Oracle)
	guide, err := os.ReadFile("../../../docs/connectors/writing-connectors.md")
	if err != nil {
		t.Fatal(err)
	}
	files := map[string]string{}
	if err := (Plugin{Name: "journal", Type: "source"}).addCode(files); err != nil {
		t.Fatal(err)
	}
	code := files["main.go"] + files["task.go"] + files["offsets.go"] + files["main_test.go"]
	if err := (Plugin{Name: "lines", Type: "sink"}).addCode(files); err != nil {
		t.Fatal(err)
	}
	code += files["main.go"]
	for _, name := range []string{"main.go", "schema.go", "rows.go", "main_test.go"} {
		example, err := os.ReadFile("../../../examples/table-sink/" + name)
		if err != nil {
			t.Fatal(err)
		}
		code += string(example)
	}

	blocks := regexp.MustCompile("(?s)```go\n(.*?)```").FindAllStringSubmatch(string(guide), -1)

	if len(blocks) == 0 {
		t.Error("the guide has no code")
	}
	for _, block := range blocks {
		if !strings.Contains(code, block[1]) {
			t.Errorf("the template does not have this code of the guide:\n%s", block[1])
		}
	}
}
