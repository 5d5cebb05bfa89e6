package pipelines

import (
	"context"
	"fmt"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/penstockio/penstock/internal/test/testenv"
	"github.com/penstockio/penstock/internal/test/tier"
)

func TestGuideFromMySQLToIceberg(t *testing.T) {
	tier.In(t, tier.Oracle)
	g, store := newGuide(t, mySQL, iceberg), testenv.StartMinIO(t, "lake")
	g.startMySQL()
	g.replace("http://127.0.0.1:9000", store.URL, "my-access-key", store.AccessKey, "my-secret-key", store.SecretKey)
	g.replace("python -", filepath.Join(testenv.Cache(), "venv/bin/python")+" -")

	g.follow("pipelines/mysql-to-iceberg.md")
}

func TestGuideFromMySQLToElasticsearch(t *testing.T) {
	tier.In(t, tier.Oracle)
	g := newGuide(t, mySQL, elasticsearch)
	g.startMySQL()
	g.replace("http://127.0.0.1:9200", newTarget(t, elasticsearch).server.URL)

	g.follow("pipelines/mysql-to-elasticsearch.md")
}

func TestGuideFromPostgreSQLToClickHouse(t *testing.T) {
	tier.In(t, tier.Oracle)
	g := newGuide(t, postgres, clickHouse)
	g.replace(":5432", fmt.Sprint(":", testenv.StartPostgresWith(t, testenv.PostgresOptions{}).Port))
	g.replace(":8123", fmt.Sprint(":", testenv.SharedClickHouse(t).Port))
	g.replace("loader-secret", testenv.ClickHousePassword, "loader", testenv.ClickHouseUser)

	g.follow("pipelines/postgres-to-clickhouse.md")
}

func TestGuideToMigration(t *testing.T) {
	tier.In(t, tier.Oracle)
	g := newGuide(t, mySQL, "jdbc")
	g.startMySQL()
	g.replace(":5432", fmt.Sprint(":", testenv.StartPostgres(t)))

	g.follow("pipelines/migration.md")
}

func TestGuideToProduction(t *testing.T) {
	tier.In(t, tier.Oracle)
	g := newGuide(t, mySQL, iceberg)
	g.startMySQL()
	g.replace("/tmp/lake", t.TempDir())

	g.follow("operation/production.md")
}

// guide follows a page of the manual as a reader would, with the addresses of the test's own servers.
type guide struct {
	t            *testing.T
	folder       string // the working directory, and the reader's home
	bin          string
	rest         string   // the address of the REST API
	replacements []string // pairs of a text in the page and what stands for it here
	exports      string   // the lines of the page that have set variables so far

	running *exec.Cmd // the command in the reader's first shell, or nil
	printed *output   // by that command
}

func newGuide(t *testing.T, plugins ...string) *guide {
	t.Helper()
	testenv.NeedServers(t)
	bin, err := testenv.Build(plugins...)
	must(t, err)

	g := &guide{t: t, folder: testenv.TempDir("psguide"), bin: bin, rest: fmt.Sprint("127.0.0.1:", testenv.FreePort())}
	must(t, os.Symlink(filepath.Join(testenv.Root(), "examples"), filepath.Join(g.folder, "examples")))
	g.replace("127.0.0.1:8083", g.rest)
	return g
}

func (g *guide) replace(pairs ...string) { g.replacements = append(g.replacements, pairs...) }

func (g *guide) startMySQL() {
	server, err := testenv.StartMySQL()
	must(g.t, err)
	g.t.Cleanup(server.Stop)
	g.replace(":3306", fmt.Sprint(":", server.Port), "-P 3306", fmt.Sprint("-P ", server.Port))
}

var (
	// fencedBlock has the groups prose, language and code.
	fencedBlock = regexp.MustCompile("(?s)(.*?)```(\\w+)\n(.*?)```\n")

	savedAs        = regexp.MustCompile("Save this as `([^`]+)`")
	exportLine     = regexp.MustCompile(`(?m)^export .*\n`)
	endlessCommand = regexp.MustCompile(`^penstock (sync|server) .*--data-dir \w+\n$`)
)

// follow goes through the fenced blocks of a page. It saves those in YAML, and runs those for the shell. A block of text is
// what the commands before it must print.
func (g *guide) follow(page string) {
	defer g.interrupt()
	text := strings.NewReplacer(g.replacements...).Replace(readFile(g.t, "docs/"+page))
	blocks := fencedBlock.FindAllStringSubmatch(text, -1)

	for i, block := range blocks {
		prose, language, code := block[1], block[2], block[3]
		if strings.Contains(prose, "Press Ctrl-C") {
			g.interrupt()
		}

		switch {
		case language == "text":
		case language == "yaml" && savedAs.MatchString(prose):
			g.save(savedAs.FindStringSubmatch(prose)[1], code)
		case language != "sh":
			g.t.Fatalf("%s has a block that the test can't follow:\n%s", page, code)
		case endlessCommand.MatchString(code):
			g.start(code)
		case i+1 < len(blocks) && blocks[i+1][2] == "text":
			g.await(code, blocks[i+1][3])
		default:
			g.mustRun(code)
		}
	}
}

func (g *guide) save(name, text string) {
	must(g.t, os.WriteFile(filepath.Join(g.folder, name), []byte(text), 0o600))
}

func (g *guide) mustRun(script string) {
	if printed, err := g.run(script); err != nil {
		g.t.Fatalf("%v from\n%s%s", err, script, printed)
	}
}

func (g *guide) command(ctx context.Context, script string) *exec.Cmd {
	cmd := exec.CommandContext(ctx, "bash", "-euo", "pipefail", "-c", g.exports+script)
	cmd.Dir = g.folder
	cmd.Env = append(os.Environ(), "PATH="+g.bin+":"+os.Getenv("PATH"), "HOME="+g.folder, "XDG_CACHE_HOME="+g.folder,
		"PENSTOCK_URL=http://"+g.rest, "AWS_EC2_METADATA_DISABLED=true")
	cmd.SysProcAttr = &syscall.SysProcAttr{Pdeathsig: syscall.SIGKILL}
	cmd.WaitDelay = time.Second
	return cmd
}

func (g *guide) run(script string) (printed string, err error) {
	ctx, cancel := context.WithTimeout(g.t.Context(), 4*time.Minute)
	defer cancel()

	text, err := g.command(ctx, script).CombinedOutput()
	g.exports += strings.Join(exportLine.FindAllString(script, -1), "")
	return string(text), err
}

// await repeats commands until they succeed and print all the lines of a text, since a pipeline needs time to catch up.
func (g *guide) await(script, want string) {
	var printed string
	defer func() { g.t.Logf("$ %s%s", script, printed) }()

	testenv.Eventually(g.t, 2*time.Minute, script+"prints\n"+want, func() bool {
		var err error
		printed, err = g.run(script)
		return err == nil && hasLines(printed, want)
	})
}

// hasLines reports whether a command has printed all the lines of a text, in any order.
func hasLines(printed, want string) bool {
	lines := strings.Split(printed, "\n")
	isMissing := func(line string) bool { return !slices.Contains(lines, line) }
	return !slices.ContainsFunc(strings.Split(strings.TrimSpace(want), "\n"), isMissing)
}

// start starts a command that runs until it is interrupted, and waits until its server is ready.
func (g *guide) start(line string) {
	script := fmt.Sprintf("exec %s --rest-listen %s --broker-listen 127.0.0.1:%d", strings.TrimSpace(line), g.rest, testenv.FreePort())
	printed := &output{}
	g.t.Cleanup(func() { g.t.Logf("$ %s%s", line, printed) })

	g.running, g.printed = g.command(context.Background(), script), printed
	g.running.Stdout, g.running.Stderr = printed, printed
	must(g.t, g.running.Start())
	g.awaitServer()
}

func (g *guide) awaitServer() {
	testenv.Eventually(g.t, 2*time.Minute, "the server is ready", func() bool {
		response, err := http.Get("http://" + g.rest + "/health")
		if err != nil {
			return false
		}
		defer response.Body.Close()
		return response.StatusCode == http.StatusOK
	})
}

// interrupt does what Ctrl-C does in the reader's first shell.
func (g *guide) interrupt() {
	if g.running != nil {
		_ = g.running.Process.Signal(os.Interrupt)
		_ = g.running.Wait()
		g.running = nil
	}
}
