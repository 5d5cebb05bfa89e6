package pipelines

import (
	"crypto/sha256"
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"maps"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/penstockio/penstock/internal/test/testenv/mongotest"
	"github.com/penstockio/penstock/internal/test/tier"
	"github.com/penstockio/penstock/rest/api"
)

// plan runs penstock plan, and checks that its exit code agrees with the plan.
func (p *pipeline) plan() (plan api.PipelinePlan) {
	p.t.Helper()
	text, err := p.command(p.t.Context(), slices.Concat([]string{"plan", "-o", "json"}, p.args)...).Output()
	fmt.Fprintf(p.output, "$ penstock plan\n%s", text)

	code := 0
	if exit, hasExited := errors.AsType[*exec.ExitError](err); hasExited {
		code, err = exit.ExitCode(), nil
		fmt.Fprintf(p.output, "%s", exit.Stderr)
	}
	must(p.t, errors.Join(err, json.Unmarshal(text, &plan)))
	if plan.IsOK != (code == 0) || code > 1 {
		p.t.Errorf("the plan has ok=%t, and the command has exited with %d", plan.IsOK, code)
	}
	return plan
}

// expectActions compares the actions of a plan, as in "orders:create items:pause", with one action for each target.
func expectActions(t *testing.T, plan api.PipelinePlan, want string) {
	t.Helper()
	var tables []string
	for _, table := range plan.Tables {
		text := table.Name[strings.LastIndexByte(table.Name, '.')+1:]
		for _, target := range slices.Sorted(maps.Keys(table.Targets)) {
			text += ":" + table.Targets[target].Action
		}
		tables = append(tables, text)
	}

	if got := strings.Join(tables, " "); got != want || len(plan.Problems) > 0 {
		t.Errorf("the plan has the actions %q and the problems %v, want %q", got, plan.Problems, want)
	}
}

// digestOf returns a text that changes with any file or folder within some folders.
func digestOf(t *testing.T, folders ...string) string {
	t.Helper()
	var text strings.Builder
	for _, folder := range folders {
		must(t, filepath.WalkDir(folder, func(path string, entry fs.DirEntry, err error) error {
			var content []byte
			if err == nil && entry.Type().IsRegular() && entry.Name() != "reserve" {
				content, err = os.ReadFile(path)
			}
			fmt.Fprintf(&text, "%s %.4x\n", path, sha256.Sum256(content))
			return err
		}))
	}
	return text.String()
}

const plannedFile = `
name: shop
source: {url: "SOURCE"}
tables:
  - {match: customers, exclude: [pin], mask: {email: hash}, add: {domain: 'row.email.split("@")[1]'}}
  - {match: "orders_*", to: orders}
  - {match: "*notes"}
targets:
  copy: {url: "TARGET0"}
`

func TestPlanForetellsWhatSyncDoesAndChangesNothing(t *testing.T) {
	tier.In(t, tier.Full)
	for _, kind := range []string{mariaDB, postgres} {
		t.Run(kind, func(t *testing.T) {
			db := newDatabase(t, kind)
			db.exec(`CREATE TABLE customers (id INT PRIMARY KEY, email VARCHAR(40), pin INT, score DOUBLE PRECISION, tag UUID);
				CREATE TABLE orders_1 (id INT PRIMARY KEY); CREATE TABLE orders_2 (id INT PRIMARY KEY);
				CREATE TABLE notes (id INT PRIMARY KEY); CREATE TABLE logs (id INT PRIMARY KEY);
				CREATE VIEW v_notes AS SELECT * FROM notes;
				INSERT INTO orders_1 VALUES (1), (2); INSERT INTO orders_2 VALUES (1)`,
				db.either("ANALYZE TABLE orders_1, orders_2", "ANALYZE"))
			p := newPipeline(db, sqlite)
			p.useFile(db, plannedFile)
			state, targetFolder := filepath.Join(p.folder, "state"), filepath.Dir(strings.TrimPrefix(p.targets[0].url, "sqlite://"))

			// A new pipeline.
			before := digestOf(t, targetFolder)
			plan := p.plan()
			expectActions(t, plan, "customers:create notes:create orders:create")
			if _, err := os.Stat(state); err == nil || digestOf(t, targetFolder) != before {
				t.Errorf("the plan has made a data directory, or has changed the target to\n%s", digestOf(t, targetFolder))
			}
			orders := plan.Tables[2]
			if orders.Rows != 3 || orders.Bytes <= 0 || !slices.Equal(orders.Key, []string{"_shard", "id"}) {
				t.Errorf("the merged table has %d rows, %d bytes and the key %q", orders.Rows, orders.Bytes, orders.Key)
			}
			p.expectPrinted(append([]string{"plan"}, p.args...), 0,
				"email is hashed; pin is left out; domain is added", "logs: no rule matches it", "v_notes: ",
				db.either("Nothing was changed", "replication slot penstock_<id>_shop"))
			columns := plan.Tables[0].Targets["copy"].Columns
			score, tag := columns[2], columns[3]
			if !tag.IsConverted || score.IsConverted || (score.Losses != nil) != (kind == postgres) {
				t.Errorf("SQLite has no UUIDs, and no NaN, which only PostgreSQL has. The plan says %+v", columns)
			}
			if kind == postgres {
				expectRows(t, db.DB, "SELECT (SELECT count(*) FROM pg_publication) + count(*) FROM pg_replication_slots "+
					"WHERE database = current_database()", "0")
			}

			// The tables get the names and the types of the plan.
			p.once()
			copied := openTarget(t, p.targets[0])
			for _, table := range plan.Tables {
				var columns []string
				for _, c := range table.Targets["copy"].Columns {
					columns = append(columns, c.Name+","+c.Type)
				}
				query := "SELECT name, type FROM pragma_table_info('" + table.Targets["copy"].Table + "')"
				expectRows(t, copied, query, strings.Join(columns, " "))
			}

			// An edit, while the pipeline is stopped.
			before = digestOf(t, state)
			expectActions(t, p.plan(), "customers:keep notes:keep orders:keep")
			edited := strings.NewReplacer("email: hash", `email: hash, score: "null"`, `{match: "*notes"}`,
				"{match: notes, to: memos}\n  - {match: logs}").Replace(plannedFile)
			p.useFile(db, edited)
			expectActions(t, p.plan(), "customers:resync logs:create memos:alter orders:keep")
			if digestOf(t, state) != before {
				t.Error("the plan has changed the data directory")
			}

			p.once()
			expectActions(t, p.plan(), "customers:keep logs:keep memos:keep orders:keep")

			// The data directory is lost.
			must(t, os.RemoveAll(state))
			expectActions(t, p.plan(), "customers:pause logs:pause memos:pause orders:pause")
			p.args = append(p.args, "--adopt")
			expectActions(t, p.plan(), "customers:adopt logs:adopt memos:adopt orders:adopt")
		})
	}
}

func TestPlanOfARunningPipelineKnowsItsRenamedColumnsAndItsDocuments(t *testing.T) {
	tier.In(t, tier.Full)
	db, target := newDatabase(t, postgres), newTarget(t, sqlite)
	db.exec(`CREATE TABLE customers (id INT PRIMARY KEY, pin INT); INSERT INTO customers VALUES (1, 1);
		CREATE TABLE orders (id INT PRIMARY KEY, customer INT REFERENCES customers); CREATE INDEX ON orders (customer);
		CREATE TABLE events (id INT)`)
	s := startServer(db)
	plan := func() api.PipelinePlan {
		t.Helper()
		plan, err := s.Client().PlanPipeline(t.Context(), s.file)
		must(t, err)
		return plan
	}

	// Without targets the plan describes the source. It would pause the table that has no replica identity.
	if got := plan(); got.IsOK || len(got.Tables) != 3 || !strings.Contains(got.Tables[1].Problem, "replica_identity: auto") {
		t.Errorf("the plan without targets is %+v", got)
	}

	s.file.Source.ReplicaIdentity, s.file.Targets["copy"] = "auto", api.PipelineTarget{URL: target.url}
	s.file.Tables = []api.TableRule{{Match: "customers", Exclude: []string{"pin"}}, {Match: "events"}}
	s.file.Documents = map[string]api.Document{
		"buyers": {Root: "customers", Embed: map[string]api.Embedding{"orders": {Table: "orders"}}},
	}
	first := plan()
	expectActions(t, first, "buyers:create customers:create events:create")
	if changes := fmt.Sprint(first.SourceChanges); strings.Count(changes, "REPLICA IDENTITY FULL") != 2 {
		t.Errorf("the plan would not set the replica identities of events and orders: %s", changes)
	}
	expectRows(t, db.DB, "SELECT count(*) FROM pg_class WHERE relreplident = 'f'", "0")

	s.apply()
	s.await("all tables stream", func(status api.PipelineStatus) bool { return status.Counts[api.TableStreaming] == 3 })

	// Unlike the slot, the publication has no id of the pipeline in its name, so a server knows that name beforehand.
	isPublication := func(change api.SourceChange) bool { return change.Kind == "publication" }
	planned := first.SourceChanges[slices.IndexFunc(first.SourceChanges, isPublication)].Name
	expectRows(t, db.DB, "SELECT count(*) FROM pg_publication WHERE pubname = '"+planned+"'", "1")

	db.exec("ALTER TABLE customers RENAME pin TO code", "INSERT INTO customers VALUES (2, 2)")
	s.awaitIDs(openTarget(t, target), "customers", 2, 1+2)
	s.await("the plan keeps all tables", func(api.PipelineStatus) bool {
		got := plan()
		isChanged := func(table api.PlannedTable) bool { return table.Targets["copy"].Action != api.PlanKeep }
		return got.Exists && len(got.Tables) == 3 && !slices.ContainsFunc(got.Tables, isChanged)
	})
	if got := plan().Tables[1].Columns[1]; got.Name != "code" || got.Rule != "exclude" {
		t.Errorf("after its rename, the excluded column is planned as %+v", got)
	}

	s.file.Tables[0].Exclude, s.file.Documents["buyers"] = []string{"code"}, api.Document{Root: "customers"}
	expectActions(t, plan(), "buyers:resync customers:keep events:keep")
}

func TestPlanOfFilesCreatesNothingInLakes(t *testing.T) {
	tier.In(t, tier.Full)
	inbox, lakes := t.TempDir(), t.TempDir()
	must(t, os.WriteFile(filepath.Join(inbox, "Sales 2024.csv"), []byte("id,sold on\n1,2024-01-31\n"), 0o600))
	var targets []*target
	for scheme, plugin := range map[string]string{"iceberg": "iceberg", "delta": "iceberg", "hudi": "iceberg", "parquet": "lake"} {
		targets = append(targets, &target{url: scheme + "://" + filepath.Join(lakes, scheme), plugin: plugin})
	}
	p := newPipelineOf(t, "file://"+inbox, "files", targets...)
	before := digestOf(t, inbox, lakes)

	plan := p.plan()

	if len(plan.Tables) != 1 || len(plan.Tables[0].Targets) != len(targets) || plan.Tables[0].Bytes != 24 || !plan.IsOK {
		t.Errorf("the plan is %+v", plan)
	}
	if after := digestOf(t, inbox, lakes); after != before {
		t.Errorf("the plan has left these files:\n%s", after)
	}

	p.once() // it makes the folders
	expectActions(t, p.plan(), "Sales 2024:keep:keep:keep:keep")
}

func TestPlanListsTheCollectionsOfMongoDB(t *testing.T) {
	tier.In(t, tier.Full)
	source := newMongoSource(t, mongotest.Options{})
	source.insert("orders", 1)

	plan := source.plan()

	expectActions(t, plan, "orders:create")
	if orders := plan.Tables[0]; orders.Rows != 1 || !slices.Equal(orders.Key, []string{"_id"}) {
		t.Errorf("the collection has %d rows and the key %q", orders.Rows, orders.Key)
	}
}

func TestPlanHidesSecretsInTheMessagesOfPlugins(t *testing.T) {
	tier.In(t, tier.Full)
	db := newDatabase(t, postgres)
	db.exec("CREATE TABLE secret (id INT)") // the message about its missing key then has the text of the password

	plan := newPipeline(db, sqlite).plan()

	if problem := plan.Tables[0].Problem; !strings.Contains(problem, "replica identity") || strings.Contains(problem, "secret") {
		t.Errorf("the problem of the table is %q", problem)
	}
}
