package pipelines

import (
	"context"
	"fmt"
	"math/rand/v2"
	"os"
	"slices"
	"strings"
	"sync"
	"syscall"
	"testing"
	"time"

	"github.com/penstockio/penstock/internal/test/testenv"
	"github.com/penstockio/penstock/internal/test/tier"
	"github.com/penstockio/penstock/internal/wait"
)

const totalBalance = "600"

// newBank returns a pipeline with two tables of accounts, between which money moves until stop is called.
func newBank(db *database) (p *pipeline, stop func()) {
	for _, name := range []string{"checking", "savings"} {
		db.exec("CREATE TABLE "+name+" (id INT PRIMARY KEY, balance INT)",
			"INSERT INTO "+name+" VALUES (0, 100), (1, 100), (2, 100)")
	}
	p = newPipeline(db, iceberg, sqlite)
	p.useFile(db, `{name: bank, source: {url: "SOURCE"}, targets: {lake: {url: "TARGET0", freshness: 3m}, copy: {url: "TARGET1"}}}`)

	ctx, cancel := context.WithCancel(db.t.Context())
	var transfers sync.WaitGroup
	transfers.Go(func() {
		for n := 0; wait.Sleep(ctx, 5*time.Millisecond); n++ {
			const transfer = "BEGIN; UPDATE checking SET balance = balance - 1 WHERE id = %d; " +
				"UPDATE savings SET balance = balance + 1 WHERE id = %d; COMMIT"
			if _, err := db.Exec(fmt.Sprintf(transfer, n%3, n/3%3)); err != nil {
				db.t.Error(err)
				return
			}
		}
	})
	stop = func() { cancel(); transfers.Wait() }
	db.t.Cleanup(stop)
	return p, stop
}

func (g *target) folder() string {
	_, rest, _ := strings.Cut(g.url, "://")
	folder, _, _ := strings.Cut(rest, "?")
	return folder
}

// taggedBalances returns for each tag its name, the number of its tables, the sum of both, and that of savings.
// pyiceberg reads them.
func taggedBalances(db *database, lake *target) [][]string {
	const script = `
import glob, re, pyarrow
from pyiceberg.table import StaticTable
sums = {}
for name in ("checking", "savings"):
    files = glob.glob(f"{location}/{name}/metadata/v*.metadata.json")
    table = StaticTable.from_metadata(max(files, key=lambda f: int(re.findall(r"v(\d+)", f)[-1])))
    for tag, ref in table.metadata.refs.items():
        if tag != "main":
            sums.setdefault(tag, []).append(sum(table.scan(snapshot_id=ref.snapshot_id).to_arrow()["balance"].to_pylist()))
result = pyarrow.Table.from_pylist([dict(tag=t, tables=len(s), total=sum(s), savings=s[-1]) for t, s in sorted(sums.items())])`

	result, err := testenv.RunLakeScript(script, lake.folder()+"/"+db.namespace, nil)
	must(db.t, err)
	for _, tag := range result.Rows {
		if tag[1] != "2" || tag[2] != totalBalance {
			db.t.Errorf("the tag %s is on %s tables with the sum %s, want 2 with %s", tag[0], tag[1], tag[2], totalBalance)
		}
	}
	return result.Rows
}

// expectOf runs a command below penstock pipeline, whose arguments have no spaces.
func (p *pipeline) expectOf(command string, code int, texts ...string) {
	p.t.Helper()
	p.expectPrinted(strings.Fields("pipeline "+command), code, texts...)
}

func TestWaitAndTagWorkBesideARunningSync(t *testing.T) {
	tier.In(t, tier.Full)
	db := newDatabase(t, postgres)
	p, stop := newBank(db)
	p.start()
	p.awaitStreaming()

	p.expectOf("tag bank 2027-01-31", 0, "tagged for 7d", "has no tags")
	p.expectOf("tag bank 2027-01-31", 4, "exists already", "--remove")
	p.expectOf("tag bank main", 4, "reserved")
	if tags := taggedBalances(db, p.targets[0]); len(tags) != 1 {
		t.Errorf("the tags are %v", tags)
	}

	stop()
	db.exec("CREATE TABLE empty (id INT PRIMARY KEY)", "DELETE FROM savings WHERE id = 0")
	p.expectOf("wait bank savings empty --target lake --within 1m", 0, "caught up")
	p.expectOf("wait bank saving", 2, "matches no table")
	p.expectOf("wait bank", 0, "caught up")
	expectEqual(db, p.targets...)

	p.expectOf("tag bank quiet --keep 1h", 0, "tagged for 1h")
	p.expectOf("tag bank quiet --remove", 0, "tag removed")
	p.expectOf("tag bank quiet --remove", 4, "no table has this tag")
	if tags := taggedBalances(db, p.targets[0]); len(tags) != 1 {
		t.Errorf("after a removal, the tags are %v", tags)
	}
}

func TestFiftyTagsHaveTheSameSumUnderTransfersAndKills(t *testing.T) {
	tier.In(t, tier.Chaos)
	for _, kind := range []string{postgres, mariaDB} {
		t.Run(kind, func(t *testing.T) {
			db, random := newDatabase(t, kind), rand.New(rand.NewPCG(testenv.Seed(t), 0))
			p, stop := newBank(db)
			p.start()
			p.awaitStreaming()

			var complete []string
			var usualTime time.Duration
			for attempt := 0; len(complete) < 50; attempt++ {
				if attempt == 150 {
					t.Fatalf("only %d tags are complete", len(complete))
				}
				name, began := fmt.Sprintf("t%03d", attempt), time.Now()
				var printed strings.Builder
				command := p.command(t.Context(), "pipeline", "tag", "bank", name)
				command.Stdout, command.Stderr = &printed, &printed
				must(t, command.Start())

				isKilled := attempt%4 == 3
				if isKilled { // the command has found the server by then, and would otherwise start its own
					time.Sleep(usualTime/3 + time.Duration(random.Int64N(int64(usualTime/2))))
					p.killAtRandom(random)
				}
				if err := command.Wait(); err == nil {
					complete = append(complete, name)
				} else if t.Logf("%s: %v: %s", name, err, &printed); !isKilled {
					t.Error("that tag has failed without a kill")
				}

				if !isKilled {
					usualTime = time.Since(began)
					continue
				}
				if !p.isListening() {
					p.kill()
					p.start()
				}
				p.awaitStreaming()
				p.expectOf("wait bank", 0, "caught up")
			}
			stop()
			p.kill()

			moments := map[string]bool{}
			for _, tag := range taggedBalances(db, p.targets[0]) {
				moments[tag[3]], complete = true, slices.DeleteFunc(complete, func(name string) bool { return name == tag[0] })
			}
			if len(complete) > 0 || len(moments) < 25 {
				t.Errorf("the tags %v are missing, and the others show %d different states", complete, len(moments))
			}
		})
	}
}

func TestATagThatAKillHasLeftOnSomeTablesIsRemoved(t *testing.T) {
	tier.In(t, tier.Chaos)
	db := newCustomers(t, postgres)
	p := newShopInto(db, "", iceberg, iceberg, iceberg, iceberg)
	p.start()
	p.awaitStreaming()
	countTagged := func(tag string) (count int) {
		for _, lake := range p.targets {
			folder := lake.folder() + "/public/customers/metadata/"
			version, _ := os.ReadFile(folder + "version-hint.text")
			if text, _ := os.ReadFile(fmt.Sprintf("%sv%s.metadata.json", folder, version)); strings.Contains(string(text), tag) {
				count++
			}
		}
		return count
	}

	for attempt := range 10 { // the kill may come too late
		name := fmt.Sprint("attempt", attempt)
		command := p.command(t.Context(), "pipeline", "tag", "shop", name)
		command.Stderr = p.output
		must(t, command.Start())
		testenv.Eventually(t, patience, "a table has the tag", func() bool { return countTagged(name) > 0 })
		p.kill()
		p.start()

		if command.Wait() != nil {
			if count := countTagged(name); count > 0 || !strings.Contains(p.output.String(), "incomplete, and is removed") {
				t.Errorf("%d tables still have the tag, or it was not reported", count)
			}
			return
		}
	}
	t.Error("no kill has interrupted a tag")
}

// killAtRandom kills a plugin of the running pipeline, or else its server, which it starts again.
func (p *pipeline) killAtRandom(random *rand.Rand) {
	if plugins := p.plugins(); len(plugins) > 0 && random.IntN(2) == 0 {
		_ = syscall.Kill(plugins[random.IntN(len(plugins))], syscall.SIGKILL) // it may have ended
		return
	}
	p.kill()
	p.start()
}

func TestATagNamesPausedTablesAndAResyncNamesTheTag(t *testing.T) {
	tier.In(t, tier.Oracle)
	db := newCustomers(t, mariaDB)
	db.exec("CREATE TABLE orders (id INT PRIMARY KEY, customer INT, FOREIGN KEY (customer) REFERENCES customers (id) ON DELETE CASCADE)",
		"INSERT INTO orders VALUES (1, 1), (2, 42)")
	p := newShopInto(db, "tables: [{match: customers, partition_by: [name]}, {match: orders}]", iceberg)
	p.once()
	db.exec("DELETE FROM customers WHERE id = 42")
	if code, printed := p.run("pipeline", "tag", "shop", "first"); code != 0 || strings.Contains(printed, "Not consistent") {
		t.Fatalf("after a cascade, tag exits with %d: %s", code, printed)
	}
	expectEqual(db, p.targets...)
	p.start()
	p.awaitStreaming()

	db.exec("ALTER TABLE customers DROP name")
	p.expectOf("wait shop", 1, "first --remove")
	p.expectOf("wait shop orders", 0, "caught up")
	p.expectOf("tag shop second", 1, "customers in target t0 (paused)")
	p.expectOf("tag shop first --remove", 0, "tag removed")

	p.once()
	expectEqual(db, p.targets...)
}
