package e2e

import (
	"context"
	"encoding/json"
	"fmt"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/penstockio/penstock/internal/test/testenv"
	"github.com/penstockio/penstock/internal/test/tier"
	"github.com/penstockio/penstock/internal/wait"
)

// ordersDigest returns the same in PostgreSQL and in SQLite if both have the same rows.
const ordersDigest = "SELECT count(*) || ' ' || sum(id) || ' ' || sum(id * length(note)) FROM orders"

// changeOrders inserts, updates and deletes rows until its first result is called. The second counts the transactions.
func (s *shopToCopy) changeOrders() (stop func(), count *atomic.Int64) {
	ctx, cancel := context.WithCancel(s.t.Context())
	var running sync.WaitGroup
	count = &atomic.Int64{}

	running.Go(func() {
		for wait.Sleep(ctx, 20*time.Millisecond) {
			_, err := s.db.Exec(`INSERT INTO orders SELECT max(id) + 1, 'new' FROM orders;
				UPDATE orders SET note = note || '+' WHERE id = (SELECT max(id) / 2 FROM orders);
				DELETE FROM orders WHERE id = (SELECT max(id) - 5 FROM orders) AND id % 3 = 0`)
			if err != nil {
				s.t.Error(err)
				return
			}
			count.Add(1)
		}
	})

	stop = func() {
		cancel()
		running.Wait()
	}
	s.t.Cleanup(stop)
	return stop, count
}

// awaitAllReplicas waits until each partition has three replicas in sync, so that another broker may fail.
func awaitAllReplicas(t *testing.T, addresses []string) {
	t.Helper()
	client, err := kgo.NewClient(kgo.SeedBrokers(addresses...), kgo.MetadataMinAge(100*time.Millisecond))
	if err != nil {
		t.Fatal(err)
	}
	defer client.Close()

	testenv.Eventually(t, 3*time.Minute, "all partitions have three replicas in sync", func() bool {
		topics, err := kadm.NewClient(client).ListTopicsWithInternal(t.Context())
		isInSync := err == nil && len(topics) > 0
		topics.EachPartition(func(p kadm.PartitionDetail) { isInSync = isInSync && len(p.ISR) == 3 })
		return isInSync
	})
}

func TestPipelineSurvivesTheKillOfEachBrokerAndEachWorker(t *testing.T) {
	tier.In(t, tier.Chaos)
	shop, brokers := newShopToCopy(t), testenv.StartKafkaCluster(t, "num.partitions=3")
	var addresses []string
	for _, b := range brokers {
		addresses = append(addresses, b.Addr())
	}
	var workers []*testenv.Penstock
	for range 3 {
		w := testenv.NewWorker(t, strings.Join(addresses, ","), []string{"postgres", "jdbc"})
		w.Start(t)
		workers = append(workers, w)
	}

	sh := newShell(t, workers[0].REST, addresses[0])
	shop.write(sh.path("shop.yaml"), `{name: shop, source: {url: "SOURCE"}, targets: {
		a: {url: "TARGET/a", tasks: 2}, b: {url: "TARGET/b", mode: history, tables: [orders]}}}`)
	sh.expect(0, "pipeline apply -f shop.yaml", "created")
	awaitBarrier(t, workers[0], 3)
	testenv.Eventually(t, time.Minute, "the source has stored that it need not load the tables again", func() bool {
		offsets, _ := workers[0].Client().Offsets(t.Context(), "shop.source")
		stored, _ := json.Marshal(offsets)
		return strings.Contains(string(stored), "asked_barrier") && !strings.Contains(string(stored), "penstock_snapshot")
	})

	// survive kills a process while rows change. The pipeline must catch up while that is still away.
	survive := func(name string, kill func(), survivor *testenv.Penstock) {
		t.Helper()
		stop, count := shop.changeOrders()
		testenv.Eventually(t, time.Minute, "rows change", func() bool { return count.Load() >= 50 })

		began := time.Now()
		kill()
		awaitBarrier(t, survivor, 3)
		t.Logf("the pipeline has a new barrier %s after the kill of %s", time.Since(began).Round(time.Second), name)
		stop()
		awaitBarrier(t, survivor, 3)

		var digest, inserts string
		err := shop.db.QueryRow("SELECT ("+ordersDigest+"), max(id) FROM orders").Scan(&digest, &inserts)
		if err != nil {
			t.Fatal(err)
		}
		shop.expect("a", ordersDigest, digest)

		// A history that has each insert once shows that no change was lost or repeated, and that no resync has hidden that.
		shop.expect("b", "SELECT count(*) || ' ' || count(DISTINCT id) FROM orders WHERE _op IN ('r', 'c')",
			inserts+" "+inserts)
	}

	for i := range 3 {
		awaitAllReplicas(t, addresses)
		survive(fmt.Sprint("broker ", i+1), brokers[i].Kill, workers[i])
		brokers[i].Start(t)

		survive(fmt.Sprint("worker ", i+1), workers[i].Kill, workers[(i+1)%3])
		workers[i].Start(t)
	}
	sh.await("pipeline status shop", "3 streaming") // tasks move back to the last worker
}
