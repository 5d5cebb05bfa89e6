package pipelines

import (
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/penstockio/penstock/internal/test/testenv"
	"github.com/penstockio/penstock/internal/test/tier"
)

// exampleSource is a module of its own, so it can only use what the plugins of users can.
const exampleSource = "examples/table-source"

func runGoInExample(t *testing.T, args ...string) {
	t.Helper()
	cmd := exec.CommandContext(t.Context(), "go", args...)
	cmd.Dir, cmd.Env = filepath.Join(testenv.Root(), exampleSource), append(os.Environ(), "CGO_ENABLED=0")
	if printed, err := cmd.CombinedOutput(); err != nil {
		t.Fatalf("go %s: %v\n%s", args[0], err, printed)
	}
}

func TestTheSourceOfTheGuideRunsInAPipeline(t *testing.T) {
	tier.In(t, tier.Full)
	guide, err := os.ReadFile(filepath.Join(testenv.Root(), "docs", "sources", "writing-sources.md"))
	must(t, err)
	program := filepath.Join(t.TempDir(), "main.go")
	must(t, os.WriteFile(program, []byte(strings.TrimPrefix(strings.Split(string(guide), "```")[1], "go")), 0o600))
	copied := newTarget(t, sqlite)
	p := newPipelineOf(t, "squares:///?count=100", copied.plugin, copied)
	runGoInExample(t, "build", "-trimpath", "-o", filepath.Join(p.folder, "plugins", "penstock-connector-squares"), program)

	expectActions(t, p.plan(), "squares:create")
	for _, count := range []int{100, 120} {
		p.args[0] = fmt.Sprint("squares:///?count=", count)
		p.once()
		if _, rows := copied.read(sourceTable{name: "squares"}); len(rows) != count {
			t.Errorf("the target has %d rows, want %d", len(rows), count)
		}
	}
	p.expectVerified()
}

func TestTheExampleSourceRunsInAPipeline(t *testing.T) {
	tier.In(t, tier.Full)
	journal := filepath.Join(t.TempDir(), "shop.jsonl")

	sample, err := os.ReadFile(filepath.Join(testenv.Root(), exampleSource, "shop.jsonl"))
	must(t, err)
	file, err := os.Create(journal)
	must(t, err)
	defer file.Close()
	fmt.Fprintf(file, "%s", sample)

	copied := newTarget(t, sqlite)
	expectRows := func(want string) {
		t.Helper()
		_, rows := copied.read(sourceTable{name: "customers"})
		var got []string
		for _, r := range rows {
			got = append(got, r["id"]+r["name"]+r["email"]+r["city"])
		}
		if slices.Sort(got); strings.Join(got, " ") != want {
			t.Fatalf("the target has %q, want %s", got, want)
		}
	}

	p := newPipelineOf(t, "journal://"+journal, copied.plugin, copied)
	runGoInExample(t, "test", "-trimpath", "-vet=off", ".")
	runGoInExample(t, "build", "-trimpath", "-o", filepath.Join(p.folder, "plugins", "penstock-connector-journal"), ".")
	p.useFile(&database{url: p.args[0]}, `
name: shop
source: {url: 'SOURCE'}
tables: [{match: customers, exclude: [email], allow: [city]}]
targets: {copy: {url: 'TARGET0'}}`)

	expectActions(t, p.plan(), "customers:create")
	p.once()
	expectRows("1Ada 2Ben")

	fmt.Fprintln(file, `{"table": "customers", "put": [2, "Bea", "bea@example.com"]}`)
	fmt.Fprintln(file, `{"table": "customers", "put": [4, "Dan", null]}`)
	fmt.Fprintln(file, `{"table": "customers", "delete": 1}`)
	expectActions(t, p.plan(), "customers:keep")
	p.once()
	expectRows("2Bea 4Dan")
	p.expectVerified()

	copied.exec("UPDATE customers SET name = 'wrong' WHERE id = 4")
	if p.verify().IsEqual {
		t.Error("verify has missed a wrong row")
	}
	p.verify("--repair")
	expectRows("2Bea 4Dan")

	fmt.Fprintln(file, `{"table": "customers", "create": ["id int", "name text", "email text", "city text"]}`)
	fmt.Fprintln(file, `{"table": "customers", "put": [5, "Eve", "eve@example.com", "Oslo"]}`)
	p.once()
	expectRows("5EveOslo")
}
