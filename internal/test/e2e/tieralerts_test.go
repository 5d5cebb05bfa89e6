package e2e

import (
	"crypto/rand"
	"os"
	"path/filepath"
	"testing"
	"time"

	"github.com/penstockio/penstock/internal/test/testenv"
)

func metricOf(t *testing.T, s *testenv.Penstock, name string) float64 {
	return parseMetrics(t, call(t, s, "GET", "/metrics", "").body).values()[name+"{}"]
}

func provokeMissingBucket(t *testing.T) watched {
	w := watch(t, newServer(t), "broker.tier.url=file://"+filepath.Join(t.TempDir(), "unmounted"))

	testenv.Eventually(t, 5*time.Minute, "uploads are two minutes behind, which no speed of the rules shortens", func() bool {
		return metricOf(t, w.Penstock, "penstock_tier_upload_lag_seconds") > 120
	})
	return w
}

func provokeMissingObject(t *testing.T) watched {
	s, folder := newServer(t), t.TempDir()
	add(t, filepath.Join(s.Dir, "penstock.properties"), "broker.tier.url=file://"+folder+"\nbroker.tier.upload.ms=100\n"+
		"broker.log.segment.bytes=4194304\nbroker.message.max.bytes=1000000\nbroker.log.cleaner.backoff.ms=100\n")
	s.Start(t)
	newShell(t, s.REST, s.Broker).expect(0, "topic create old --config remote.storage.enable=true --config local.retention.bytes=0")
	for range 40 {
		noise := make([]byte, 500_000)
		rand.Read(noise)
		produce(t, s, value("old", string(noise)))
	}
	testenv.Eventually(t, time.Minute, "all full segments have left the disk", func() bool {
		return metricOf(t, s, "penstock_tier_evicted_bytes") > 15<<20
	})
	if err := s.Stop(); err != nil {
		t.Fatal(err)
	}

	objects, _ := filepath.Glob(filepath.Join(folder, "log-*")) // the pattern is valid
	for _, name := range objects[:len(objects)-1] {
		if err := os.Remove(name); err != nil {
			t.Fatal(err)
		}
	}
	return watch(t, s)
}
