package clusters

import (
	"path/filepath"
	"strings"
	"testing"

	"github.com/penstockio/penstock/internal/test/testenv"
	"github.com/penstockio/penstock/internal/test/tier"
)

func TestReplicatorCopiesFromAndToKafka(t *testing.T) {
	tier.In(t, tier.Oracle)

	t.Run("from", func(t *testing.T) {
		east := clusterAt(t, testenv.StartKafka(t))
		server, west := startServer(t)
		expectReplication(t, server, east, west)
	})
	t.Run("to", func(t *testing.T) {
		server, east := startServer(t)
		west := clusterAt(t, testenv.StartKafka(t))
		expectReplication(t, server, east, west, "producer.override.bootstrap.servers", west.addr)
	})
	t.Run("both ways", func(t *testing.T) {
		east := clusterAt(t, testenv.StartKafka(t))
		westServer, west := startServer(t)
		expectActiveActive(t, start(t, testenv.NewWorker(t, east.addr, []string{"replicator"})), westServer, east, west)
	})
}

// Kafka Connect and Penstock take turns as the only worker of one group, with the same three connectors.
func TestMirrorMakerAndTheReplicatorTakeOverFromEachOther(t *testing.T) {
	tier.In(t, tier.Oracle)
	east := clusterAt(t, testenv.StartKafka(t))
	_, west := startBroker(t)
	east.createTopic("orders", 1)
	east.createTopic("heartbeats", 1)
	east.produce("orders", 0, 0, 100)
	deleteBefore(east, "orders", 100) // so the offsets of the copy are lower by that

	east.commit("shop", "orders", 100)

	java := testenv.NewJavaConnect(t, west.addr)
	testenv.InstallJars(t, filepath.Join(java.Dir, "plugins", "mirror"), testenv.KafkaJars(t, "connect-mirror", "connect-mirror-client")...)
	java.Start(t)
	for _, kind := range []string{"Source", "Checkpoint", "Heartbeat"} {
		config := replication(east, west, "connector.class", "org.apache.kafka.connect.mirror.Mirror"+kind+"Connector",
			"refresh.groups.interval.seconds", "1", "sync.topic.acls.enabled", "false", "offset.lag.max", "0")
		for _, converter := range []string{"key", "value", "header"} {
			config[converter+".converter"] = "org.apache.kafka.connect.converters.ByteArrayConverter"
		}
		for _, topic := range []string{"", "offset-syncs.topic.", "checkpoints.topic.", "heartbeats.topic."} {
			config[topic+"replication.factor"] = "1"
		}

		java.Create(t, kind, config)
	}

	// Each handover has records that are written before it, and others that wait for the successor.
	end := 100
	produce := func() { east.produce("orders", 0, end, end+1000); end += 1000 }
	copyMore := func() { produce(); west.readTo("east.orders", 0, 0, end-1) }
	expectTranslation := func(offset int) {
		t.Helper()
		east.commit("shop", "orders", int64(offset))
		west.awaitCommitted("shop", "east.orders", int64(offset-100))
	}

	copyMore()
	java.Stop()
	produce()
	ours := start(t, testenv.NewWorker(t, west.addr, []string{"replicator"}), "group.id=connect-cluster")
	expectTranslation(1100) // by MirrorMaker's offset syncs
	copyMore()
	expectTranslation(2345)

	script := filepath.Join(testenv.Root(), "internal/test/e2e/clusters/testdata/Translate.java")
	testenv.Eventually(t, patience, "RemoteClusterUtils has our checkpoint, and knows the source", func() bool {
		out, _ := testenv.KafkaTool(t.Context(), t, script, west.addr, "east", "shop").CombinedOutput()
		return strings.Contains(string(out), "east.orders-0=2245 [east]")
	})

	must(t, ours.Stop())
	java.Start(t)
	expectTranslation(end) // by ours
	copyMore()

	if repeated := west.expectNumbers("east.orders", 0, 0, 100, end); repeated > 0 {
		t.Errorf("%d records were copied again", repeated)
	}
}
