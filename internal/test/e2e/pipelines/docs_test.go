package pipelines

import (
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"github.com/penstockio/penstock/internal/test/testenv"
	"github.com/penstockio/penstock/internal/test/tier"
)

func readFile(t *testing.T, path string) string {
	text, err := os.ReadFile(filepath.Join(testenv.Root(), path))
	must(t, err)
	return string(text)
}

func TestTheFirstCommandOfTheREADME(t *testing.T) {
	tier.In(t, tier.Full)
	g, readme := newGuide(t, "files", "lake"), readFile(t, "README.md")
	command, want := regexp.MustCompile(`penstock copy .*`).FindString(readme), fencedBlock.FindStringSubmatch(readme)[3]

	printed, err := g.run("unset PENSTOCK_URL\n" + command)

	if err != nil || !hasLines(printed, want) {
		t.Errorf("%s has printed\n%s%v; want\n%s", command, printed, err, want)
	}
}

// The commands run with --once, and with the addresses of the test's own servers.
func TestTheCommandsOfTheManual(t *testing.T) {
	tier.In(t, tier.Full)
	server, err := testenv.StartMariaDB()
	must(t, err)
	t.Cleanup(server.Stop)
	db := newDatabaseAt(t, mariaDB, server.Port, "shop")
	server.Exec(t, strings.Replace(readFile(t, "examples/demo/shop.sql"), "CREATE DATABASE shop;", "", 1))
	address := strings.TrimPrefix(db.url, "mysql://root@")

	for document, kind := range map[string]string{"README.md": iceberg, "docs/quickstart.md": postgres} {
		command := regexp.MustCompile(`(?m)^    bin/penstock sync (\S+@)\S+ (\w+)://\S+(?: --once)?$`).FindStringSubmatch(readFile(t, document))
		if command == nil || command[2] != kind {
			t.Fatalf("%s has the command %q, want one into %s", document, command, kind)
		}

		p := newPipeline(db, kind)
		p.args[0] = command[1] + address
		code, printed := p.tryOnce()
		if code != 0 {
			t.Fatalf("the command of %s has exited with %d", document, code)
		}
		for _, block := range fencedBlock.FindAllStringSubmatch(readFile(t, document), -1) {
			if block[2] == "text" && !hasLines(printed, block[3]) {
				t.Errorf("%s shows other lines than its command prints:\n%s", document, printed)
			}
		}

		db.exec("UPDATE customers SET name = CONCAT(name, '!')")
		p.once()
		expectEqual(db, p.targets...)
	}
}
