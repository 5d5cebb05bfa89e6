package pipelines

import (
	"database/sql"
	"fmt"
	"os/exec"
	"path/filepath"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/penstockio/penstock/internal/test/testenv"
	"github.com/penstockio/penstock/internal/test/tier"
	"github.com/penstockio/penstock/rest/api"
)

// takeoverPatience is how long a test waits for a pipeline to go on by itself. It only tells that from never.
const takeoverPatience = 4 * time.Minute

// cluster is two workers on Apache Kafka, with a pipeline that copies the table t between two servers of PostgreSQL.
type cluster struct {
	t              *testing.T
	brokers        string
	workers        []*testenv.Penstock
	source, target *database
	written        int // the highest id in the source
}

func startCluster(t *testing.T, brokers string) *cluster {
	// Without a timeout of Penstock's own, this source would keep the slot of a frozen task for ever.
	source := testenv.StartPostgresWith(t, testenv.PostgresOptions{Settings: []string{"wal_sender_timeout=0"}})
	c := &cluster{t: t, brokers: brokers, source: newDatabaseAt(t, postgres, source.Port, newName()), target: newDatabase(t, postgres)}
	c.source.exec("CREATE TABLE t (id INT PRIMARY KEY, n INT); INSERT INTO t VALUES (0, 0)")

	for range 2 {
		worker := testenv.NewWorker(t, brokers, []string{postgres, "jdbc"})
		worker.Start(t)
		c.workers = append(c.workers, worker)
	}

	file := api.Pipeline{
		Name:    "shop",
		Source:  api.PipelineSource{URL: c.source.url},
		Targets: map[string]api.PipelineTarget{"copy": {URL: c.target.url}},
	}
	testenv.Eventually(t, takeoverPatience, "the pipeline is applied", func() bool {
		_, err := c.workers[0].Client().ApplyPipeline(t.Context(), file) // it fails during a rebalance
		return err == nil
	})
	c.expectProgress("the start")
	return c
}

// expectProgress changes the source, and waits until the target equals it.
func (c *cluster) expectProgress(after string) {
	c.t.Helper()
	began := time.Now()
	c.written++
	c.source.exec(fmt.Sprintf("INSERT INTO t VALUES (%d, 0); UPDATE t SET n = n + 1", c.written))

	const summary = "SELECT string_agg(id || ':' || n, ' ' ORDER BY id) FROM t"
	var want, got string
	must(c.t, c.source.QueryRow(summary).Scan(&want))
	testenv.Eventually(c.t, takeoverPatience, "the pipeline goes on after "+after, func() bool {
		time.Sleep(200 * time.Millisecond)
		return c.target.QueryRow(summary).Scan(&got) == nil && got == want
	})
	c.t.Logf("a change has arrived %.0f s after %s", time.Since(began).Seconds(), after)
}

// workerOf returns the worker that runs the task of a connector, once both workers agree on that and have work.
func (c *cluster) workerOf(connector string) (found *testenv.Penstock) {
	c.t.Helper()
	testenv.Eventually(c.t, takeoverPatience, "each worker runs one of the tasks", func() bool {
		time.Sleep(200 * time.Millisecond)
		owners := map[string]string{}
		for _, name := range []string{"shop.source", "shop.copy"} {
			status, err := c.workers[0].Client().Status(c.t.Context(), name)
			if err != nil || len(status.Tasks) == 0 || status.Tasks[0].State != api.Running {
				return false
			}
			owners[name] = status.Tasks[0].WorkerID
		}

		for _, worker := range c.workers {
			if worker.REST == "http://"+owners[connector] {
				found = worker
			}
		}
		return found != nil && c.workers[0].Healthy() && c.workers[1].Healthy() && owners["shop.source"] != owners["shop.copy"]
	})
	return found
}

// freeze stops some processes until thaw is called.
func (c *cluster) freeze(pids ...int) (thaw func()) {
	signalAll := func(signal syscall.Signal) {
		for _, pid := range pids {
			_ = syscall.Kill(pid, signal) // a plugin may have ended
		}
	}
	isFrozen := true
	thaw = func() {
		if isFrozen {
			signalAll(syscall.SIGCONT)
		}
		isFrozen = false
	}

	c.t.Cleanup(thaw)
	signalAll(syscall.SIGSTOP)
	return thaw
}

func withPlugins(worker *testenv.Penstock) []int {
	return append(pluginsOf(worker.PID()), worker.PID())
}

func (c *cluster) freezeSourceWithoutItsPlugins() {
	thaw := c.freeze(c.workerOf("shop.source").PID())
	c.expectProgress("the source's worker has frozen without its plugins")
	thaw()
}

func (c *cluster) freezeSourceWithItsPlugins() {
	thaw := c.freeze(withPlugins(c.workerOf("shop.source"))...)
	c.expectProgress("the source's worker has frozen with its plugins")
	thaw()
}

// freezeTargetInATransaction freezes the target's worker and its plugins while they have locked a row.
func (c *cluster) freezeTargetInATransaction() {
	worker := c.workerOf("shop.copy")
	c.expectProgress("the tasks were shared out")

	lock, err := c.target.Begin()
	must(c.t, err)
	defer func() { _ = lock.Rollback() }()
	_, err = lock.Exec("SELECT FROM t WHERE id = 0 FOR UPDATE")
	must(c.t, err)

	c.source.exec("UPDATE t SET n = n + 1 WHERE id = 0")
	// A group waits only 100 ms, and would have lost its locks by the time of the freeze. The table then tries alone, for 5 s.
	c.awaitTargetSession("pid IN (SELECT pid FROM pg_locks WHERE now() - waitstart BETWEEN '0.5 s' AND '2 s')")
	thaw := c.freeze(withPlugins(worker)...)
	must(c.t, lock.Rollback())
	c.awaitTargetSession("state = 'idle in transaction'")

	c.expectProgress("the target's worker has frozen in a transaction")
	thaw()
}

func (c *cluster) awaitTargetSession(condition string) {
	c.t.Helper()
	testenv.Eventually(c.t, takeoverPatience, "a session of the sink has "+condition, func() bool {
		return hasRow(c.target.DB, "SELECT 1 FROM pg_stat_activity WHERE datname = current_database() AND "+
			"application_name = 'penstock' AND "+condition)
	})
}

func hasRow(db *sql.DB, query string) bool { return db.QueryRow(query).Scan(new(int)) == nil }

func (c *cluster) admin() *kadm.Client {
	client, err := kgo.NewClient(kgo.SeedBrokers(strings.Split(c.brokers, ",")...), kgo.MetadataMinAge(100*time.Millisecond))
	must(c.t, err)
	c.t.Cleanup(client.Close)
	return kadm.NewClient(client)
}

// awaitInSync waits until all replicas of all topics are in sync.
func (c *cluster) awaitInSync() {
	admin := c.admin()
	testenv.Eventually(c.t, takeoverPatience, "all replicas are in sync", func() bool {
		time.Sleep(200 * time.Millisecond)
		topics, err := admin.ListTopicsWithInternal(c.t.Context())
		isInSync := err == nil
		topics.EachPartition(func(p kadm.PartitionDetail) { isInSync = isInSync && len(p.ISR) == len(p.Replicas) })
		return isInSync
	})
}

// expectThreeReplicas checks the topics of the pipeline, and that doctor names one with too few replicas.
func (c *cluster) expectThreeReplicas() {
	t, admin := c.t, c.admin()
	testenv.Eventually(t, takeoverPatience, "a signal is sent", func() bool {
		_, err := c.workers[0].Client().SendBarrier(t.Context(), "shop")
		return err == nil
	})
	topics, err := admin.ListTopics(t.Context())
	must(t, err)

	var prefix string
	for name, topic := range topics {
		if count := topic.Partitions.NumReplicas(); count != 3 {
			t.Errorf("topic %s has %d replicas", name, count)
		}
		if before, isOfState := strings.CutSuffix(name, ".replica-state"); isOfState {
			prefix = before
		}
	}

	older := prefix + ".from-an-earlier-release"
	_, err = admin.CreateTopic(t.Context(), 1, 1, nil, older)
	must(t, err)
	bin, err := testenv.Build()
	must(t, err)
	testenv.Eventually(t, patience, "doctor names the topic with one replica", func() bool {
		doctor := exec.Command(filepath.Join(bin, "penstock"), "doctor", "--url", c.workers[0].REST, "--bootstrap-servers", c.brokers)
		printed, _ := doctor.CombinedOutput()
		return strings.Contains(string(printed), "kafka-reassign-partitions to "+older+"\n")
	})
	_, err = admin.DeleteTopic(t.Context(), older)
	must(t, err)
}

// TestAPipelineOnKafkaOutlastsTheLossOfEachBrokerAndWorker sets a cluster up as the manual does, and never helps it.
func TestAPipelineOnKafkaOutlastsTheLossOfEachBrokerAndWorker(t *testing.T) {
	tier.In(t, tier.Oracle)
	brokers := testenv.StartKafkaCluster(t, testenv.KafkaDefaults...)
	c := startCluster(t, brokers[0].Addr()+","+brokers[1].Addr()+","+brokers[2].Addr())
	c.expectThreeReplicas()

	for i, broker := range brokers {
		c.awaitInSync()
		broker.Kill()
		c.expectProgress(fmt.Sprint("broker ", i+1, " was killed"))
		if i == 0 {
			c.source.exec("CREATE TABLE late AS SELECT 1 AS id; ALTER TABLE late ADD PRIMARY KEY (id)")
			testenv.Eventually(t, takeoverPatience, "a new table arrives", func() bool { return hasRow(c.target.DB, "SELECT id FROM late") })
		}
		broker.Start(t)
	}

	for _, connector := range []string{"shop.source", "shop.copy"} {
		worker := c.workerOf(connector)
		worker.Kill()
		c.expectProgress("the worker of " + connector + " was killed")
		worker.Start(t)
	}

	c.freezeSourceWithoutItsPlugins()
	c.workerOf("shop.source")
	c.expectProgress("the worker has woken up")
}

func TestAFrozenWorkerGivesUpItsSlotAndItsLocks(t *testing.T) {
	tier.In(t, tier.Oracle)
	for name, freeze := range map[string]func(*cluster){
		"source without plugins": (*cluster).freezeSourceWithoutItsPlugins,
		"source with plugins":    (*cluster).freezeSourceWithItsPlugins,
		"target":                 (*cluster).freezeTargetInATransaction,
		"target in a group":      (*cluster).freezeTargetInAGroup,
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			c := startCluster(t, testenv.StartKafka(t))

			freeze(c)

			c.workerOf("shop.source")
			c.expectProgress("the worker has woken up")
		})
	}
}

// freezeTargetInAGroup freezes the target's worker and its plugins after a group has locked its states. Only a group has that timeout.
func (c *cluster) freezeTargetInAGroup() {
	worker := c.workerOf("shop.copy")
	c.expectProgress("the tasks were shared out")
	c.target.exec(`CREATE FUNCTION linger() RETURNS trigger LANGUAGE plpgsql AS
			'BEGIN PERFORM pg_sleep(1.5) WHERE current_setting(''statement_timeout'') = ''2s''; RETURN NULL; END';
		CREATE TRIGGER slow AFTER UPDATE ON t FOR EACH ROW WHEN (NEW.n < 0) EXECUTE FUNCTION linger()`)

	c.source.exec("UPDATE t SET n = -1 WHERE id = 0")
	c.awaitTargetSession("wait_event = 'PgSleep'")
	thaw := c.freeze(withPlugins(worker)...)
	c.awaitTargetSession("state = 'idle in transaction'")

	c.expectProgress("the target's worker has frozen in a group")
	thaw()
}
