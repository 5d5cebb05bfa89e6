package pipelines

import (
	"os"
	"regexp"
	"testing"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/penstockio/penstock/internal/test/testenv"
	"github.com/penstockio/penstock/internal/test/tier"
	"github.com/penstockio/penstock/rest/api"
)

var errorAboutGaps = regexp.MustCompile(`pipeline (\S+) has missing or wrong data:\n(.* has the condition changes-missing .*\n)+\s*When you`)

// nameIfOnlyGaps returns the name of a pipeline whose only losses are gaps, from what a command has printed, or else "".
func nameIfOnlyGaps(printed string) string {
	if found := errorAboutGaps.FindStringSubmatch(printed); found != nil {
		return found[1]
	}
	return ""
}

// onceWithGaps is like once for a run that must report gaps, and acknowledges them.
func (p *pipeline) onceWithGaps(flags ...string) {
	p.t.Helper()
	p.kill()
	code, printed := p.runExactly(append(p.onceArgs(), flags...)...)
	name := nameIfOnlyGaps(printed)
	if code != 1 || name == "" {
		p.t.Fatalf("sync --once has exited with %d, want 1 for gaps", code)
	}
	p.expectOf("acknowledge "+name, 0, "acknowledged")
}

// newShopWithAGap returns a pipeline whose target "past" is about to report a gap in the table a. Nothing else has one.
func newShopWithAGap(t *testing.T) *pipeline {
	db, _ := newSQLiteSource(t)
	db.exec("CREATE TABLE a (id INTEGER PRIMARY KEY); INSERT INTO a VALUES (1)",
		"CREATE TABLE b (id INTEGER PRIMARY KEY); INSERT INTO b VALUES (1)")
	p := newPipelineOf(t, db.url, "jdbc", newTarget(t, sqlite), newTarget(t, sqlite))
	p.useFile(db, `{name: shop, source: {url: 'SOURCE', changes: poll},
  targets: {mirror: {url: 'TARGET0'}, past: {url: 'TARGET1', mode: soft_delete}}}`)
	p.once()

	_, err := openTarget(t, p.targets[1]).Exec("DROP TABLE a")
	must(t, err)
	db.exec("INSERT INTO a VALUES (2)")
	return p
}

const gapInA = "target past has the condition changes-missing (a): "

func TestALossFailsTheCommandsOnADataDirectoryUntilItIsAcknowledged(t *testing.T) {
	tier.In(t, tier.Full)
	p := newShopWithAGap(t)
	advice := "penstock pipeline acknowledge shop --data-dir " + p.pathOf("state")

	p.expectFailure(gapInA, advice)
	p.expectFailure(gapInA) // it is stored
	p.expectOf("wait shop", 1, gapInA, advice)
	p.expectOf("verify shop", 1, "equal", gapInA, advice)
	p.expectOf("resync shop a", 0, "resyncing")
	p.expectFailure(gapInA) // no resync brings past rows back

	p.expectOf("acknowledge shop", 0, "somebody has dropped the table", "acknowledged")
	p.once()
	p.expectOf("verify shop", 0, "equal")
	p.expectOf("acknowledge shop", 0, "unchanged")
}

func TestALossOnlyFailsTheCommandsThatSelectItsTable(t *testing.T) {
	tier.In(t, tier.Full)
	p := newShopWithAGap(t)
	p.start()
	testenv.Eventually(t, patience, "the pipeline takes commands", p.isListening)
	p.expectOf("wait shop", 1, gapInA)

	for command, success := range map[string]string{"wait": "caught up", "verify": "equal"} {
		p.expectOf(command+" shop a --target past", 1, gapInA)
		p.expectOf(command+" shop b", 0, success)
		p.expectOf(command+" shop --target mirror", 0, success)
	}
	p.expectOf("status --check", 1, gapInA, "penstock pipeline acknowledge shop")

	p.expectOf("acknowledge shop", 0, "acknowledged") // the task that reports the gap is restarted
	p.expectOf("status --check", 0, "is streaming")
	p.expectOf("wait shop", 0, "caught up")
}

func TestRecordsThatAFollowerSkipsFailTheSameRun(t *testing.T) {
	tier.In(t, tier.Full)
	db, _ := newSQLiteSource(t)
	db.exec("CREATE TABLE a (id INTEGER PRIMARY KEY); INSERT INTO a VALUES (1)")
	p := newPipelineOf(t, db.url, "jdbc", &target{plugin: "events"}, &target{plugin: "file"})
	p.useFile(db, `{name: shop, source: {url: 'SOURCE', changes: poll}, targets: {out: {connector: {
  connector.class: file-sink, file: '`+p.pathOf("out.txt")+`', errors.tolerance: all,
  transforms: x, transforms.x.type: org.apache.kafka.connect.transforms.ExtractField$Value, transforms.x.field: absent}}}}`)

	p.expectFailure("target out has the condition records-discarded")

	p.expectOf("acknowledge shop", 0, "acknowledged")
	p.once()
}

func TestAResyncEndsTheConditionAboutAReplacedValueOfAnEvent(t *testing.T) {
	tier.In(t, tier.Full)
	db := newDatabase(t, postgres)
	db.exec("CREATE TABLE t (id INT PRIMARY KEY, amount NUMERIC(8,2)); INSERT INTO t VALUES (1, 'NaN')")
	p := newPipeline(db, sqlite)
	p.useFile(db, `{name: shop, source: {url: 'SOURCE'}, topics: debezium, targets: {copy: {url: 'TARGET0'}}}`)
	p.expectFailure("the source has the condition value-replaced (public.t)")

	p.expectOf("resync shop", 0, "resyncing") // the load meets the value again
	p.expectFailure("value-replaced")

	db.exec("UPDATE t SET amount = 1")
	p.expectOf("resync shop", 0, "resyncing")
	p.once()
}

func TestAMirrorWhoseTopicWasDeletedIsResyncedWithoutALoss(t *testing.T) {
	tier.In(t, tier.Full)
	folder := t.TempDir()
	must(t, os.WriteFile(folder+"/orders.csv", []byte("id\n1\n2\n"), 0o600))
	s := startTopicServer(t, api.PipelineSource{URL: "file://" + folder}, "files")
	mirror := s.addSQLite("copy", "")
	s.apply()
	topic := s.awaitIDs(mirror, "orders", 2, 3).Tables[0].Topic
	s.passBarrier(1)

	_, err := kadm.NewClient(s.kafkaClient(kgo.AllowAutoTopicCreation())).DeleteTopic(t.Context(), topic)
	must(t, err)
	must(t, os.WriteFile(folder+"/orders.csv", []byte("id\n1\n2\n4\n"), 0o600))

	s.awaitIDs(mirror, "orders", 3, 7)
	s.command("pipeline", "wait", "shop")
}

func TestALossFailsATag(t *testing.T) {
	tier.In(t, tier.Full)
	db := newCustomers(t, postgres)
	p := newShopInto(db, "", iceberg, "sqlite, mode: soft_delete")
	p.once()
	_, err := openTarget(t, p.targets[1]).Exec("DROP TABLE customers")
	must(t, err)
	db.exec("INSERT INTO customers VALUES (6, 'Barbara')")
	p.expectFailure("changes-missing")

	p.expectOf("tag shop first", 1, "tagged for 7d", "the tag is complete, but", "changes-missing")
	p.expectOf("tag shop first --remove", 0, "tag removed")

	p.expectOf("acknowledge shop", 0, "acknowledged")
	p.expectOf("tag shop first", 0, "tagged for 7d")
}
