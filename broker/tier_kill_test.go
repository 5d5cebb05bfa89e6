package broker

import (
	"bytes"
	"context"
	"encoding/binary"
	"fmt"
	"io/fs"
	"maps"
	"math/rand/v2"
	"net/http"
	"net/http/httptest"
	"net/http/httputil"
	"net/url"
	"path/filepath"
	"runtime"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/penstockio/penstock/internal/test/testenv"
	"github.com/penstockio/penstock/internal/test/tier"
)

func minioSettings(m *testenv.MinIO, endpoint string) map[string]string {
	settings := tierSettings("s3://history/broker")
	settings[tierEndpoint], settings[tierRegion] = endpoint, "us-east-1"
	settings[tierAccessKey], settings[tierSecretKey] = m.AccessKey, m.SecretKey
	return settings
}

// tierStep is a kind of request to the object store, at which a broker can be killed.
type tierStep struct {
	name    string
	matches func(*http.Request) bool
}

func requestFor(method, part string) func(*http.Request) bool {
	return func(r *http.Request) bool { return r.Method == method && strings.Contains(r.URL.String(), part) }
}

var tierSteps = []tierStep{
	{"listing", requestFor(http.MethodGet, "list-type")},
	{"claim", requestFor(http.MethodPut, "/owner-")},
	{"full commit", requestFor(http.MethodPut, "-000000000001")},
	{"upload", requestFor(http.MethodPut, "/log-")},
	{"large upload", func(r *http.Request) bool { return r.Method == http.MethodPut && r.ContentLength > 100<<10 }},
	{"confirmation", requestFor(http.MethodGet, "/owner-")},
	{"reading back", func(r *http.Request) bool {
		return requestFor(http.MethodGet, "/log-")(r) && strings.HasPrefix(r.Header.Get("Range"), "bytes=0-")
	}},
	{"deletion", requestFor(http.MethodDelete, "/log-")},
}

// trap stands between a broker and MinIO, and holds one request: before MinIO gets it, or before the broker gets the
// response.
type trap struct {
	step     tierStep
	skip     atomic.Int64 // how many such requests pass first
	isAfter  bool
	sprung   chan struct{}
	released chan struct{}
}

func trappingProxy(t *testing.T, target string, current *atomic.Pointer[trap]) *httptest.Server {
	u, err := url.Parse(target)
	if err != nil {
		t.Fatal(err)
	}
	transport := &http.Transport{}
	proxy := httputil.NewSingleHostReverseProxy(u)
	proxy.Transport, proxy.ErrorHandler = transport, func(w http.ResponseWriter, _ *http.Request, _ error) {
		w.WriteHeader(http.StatusBadGateway)
	}

	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		x := current.Load()
		if x == nil || !x.step.matches(r) || x.skip.Add(-1) != -1 {
			proxy.ServeHTTP(w, r)
			return
		}
		if x.isAfter {
			proxy.ServeHTTP(httptest.NewRecorder(), r)
		}
		close(x.sprung)
		<-x.released
		w.WriteHeader(http.StatusGatewayTimeout)
	}))
	t.Cleanup(transport.CloseIdleConnections)
	t.Cleanup(server.Close)
	return server
}

// TestKillsAtEveryStepOfTieredStorageLoseNothing kills a broker under load before and after each kind of request. Every
// tenth time it also restores from the bucket, and goes on with that directory.
func TestKillsAtEveryStepOfTieredStorageLoseNothing(t *testing.T) {
	tier.In(t, tier.Chaos)
	testenv.Need(t, "minio")
	runtime.LockOSThread()
	m := testenv.StartMinIO(t, "history")
	var current atomic.Pointer[trap]
	direct := minioSettings(m, m.URL)
	var pairs []string
	for key, value := range minioSettings(m, trappingProxy(t, m.URL, &current).URL) {
		pairs = append(pairs, key+"="+value)
	}
	t.Setenv(processSettings, strings.Join(pairs, ",")+","+retentionCheckMs+"=100,"+cleanerMinDirtyBytes+"=1")

	dir, addr := t.TempDir(), reservedAddr()
	b := startBroker(t, dir, direct)
	createTopic(t, b, "history", 1, remoteTopic...)
	createTopic(t, b, "latest", 1, append([]string{"cleanup.policy", "compact"}, remoteTopic...)...)
	createTopic(t, b, "short", 1, "retention.bytes", "100000")
	stopBroker(t, b)

	load := &tierLoad{}
	rng := rand.New(rand.NewPCG(testenv.Seed(t), 0))
	for kill := range tier.Kills(16, 100) {
		x := &trap{step: tierSteps[kill/2%len(tierSteps)], isAfter: kill%2 == 1}
		x.sprung, x.released = make(chan struct{}), make(chan struct{})
		if happensOften := kill/2%len(tierSteps) > 2; happensOften {
			x.skip.Store(rng.Int64N(6))
		}
		current.Store(x)

		p := startProcess(t, dir, addr)
		stopLoad := load.run(t, addr)
		select {
		case <-x.sprung:
		case <-time.After(time.Minute):
			t.Errorf("kill %d: there was no %s", kill, x.step.name)
		}
		p.kill()
		close(x.released)
		stopLoad()

		status, err := InspectTier(t.Context(), direct)
		if err != nil || len(status.Damage) > 0 {
			t.Fatalf("kill %d at a %s: the bucket is %+v, %v", kill, x.step.name, status, err)
		}
		if kill%10 == 9 {
			dir = load.checkAndRestore(t, dir, direct)
		}
	}

	load.checkAndRestore(t, dir, direct)
	status, err := VerifyTier(t.Context(), direct)
	if err != nil || len(status.Damage) > 0 {
		t.Errorf("the bucket is %+v, %v", status, err)
	}
	t.Logf("%d acknowledged records; the bucket has %d bytes in %d objects", len(load.acknowledged), status.Bytes, status.Objects)
}

// tierLoad produces to three topics, and remembers what was acknowledged of the one that keeps everything.
type tierLoad struct {
	next         int
	acknowledged map[int64]int // the number of the record at each offset
}

func (l *tierLoad) run(t *testing.T, addr string) (stop func()) {
	client, err := kgo.NewClient(append(bulkyProducer, kgo.SeedBrokers(addr), kgo.ProducerLinger(0))...)
	if err != nil {
		t.Fatal(err)
	}
	if l.acknowledged == nil {
		l.acknowledged = map[int64]int{}
	}

	ctx, cancel := context.WithCancel(t.Context())
	var producing sync.WaitGroup
	producing.Go(func() {
		for ctx.Err() == nil {
			var records []*kgo.Record
			for range 8 {
				key := binary.BigEndian.AppendUint64(nil, uint64(l.next))
				records = append(records,
					&kgo.Record{Topic: "history", Key: key, Value: bulkyValue(l.next)},
					&kgo.Record{Topic: []string{"latest", "short"}[l.next%2], Key: key[7:], Value: bulkyValue(l.next)})
				l.next++
			}
			for _, result := range client.ProduceSync(ctx, records...) {
				if r := result.Record; result.Err == nil && r.Topic == "history" {
					l.acknowledged[r.Offset] = int(binary.BigEndian.Uint64(r.Key))
				}
			}
			time.Sleep(5 * time.Millisecond) // paces the load
		}
	})
	return func() {
		cancel()
		client.Close()
		producing.Wait()
	}
}

// checkAndRestore checks that a broker has all acknowledged records, and so has one that is restored after its stop. It
// returns the directory of that one.
func (l *tierLoad) checkAndRestore(t *testing.T, dir string, settings map[string]string) string {
	t.Helper()
	restored := t.TempDir()
	l.check(t, dir, settings)
	found, err := Restore{Tier: settings, DataDir: restored}.Run(t.Context(), discardLogs())
	if err != nil || found.MayHaveLost {
		t.Fatalf("the restore returns %+v, %v", found, err)
	}
	l.check(t, restored, settings)
	return restored
}

func (l *tierLoad) check(t *testing.T, dir string, settings map[string]string) {
	t.Helper()
	b := startBroker(t, dir, settings)
	defer stopBroker(t, b)

	end := offsetOf(t, "history")(newAdmin(t, b).ListEndOffsets(t.Context(), "history"))
	missing := maps.Clone(l.acknowledged)
	for i, r := range consume(t, b, "history", int(end)) {
		number := int(binary.BigEndian.Uint64(r.Key))
		wanted, ok := missing[r.Offset]
		if r.Offset != int64(i) || ok && wanted != number || !bytes.Equal(r.Value, bulkyValue(number)) {
			t.Fatalf("record %d has offset %d and the value %.20q", i, r.Offset, r.Value)
		}
		delete(missing, r.Offset)
	}
	if len(missing) > 0 {
		t.Fatalf("%d acknowledged records are missing", len(missing))
	}
}

func sizeOfFolder(dir string) (size int64) {
	_ = filepath.WalkDir(dir, func(_ string, entry fs.DirEntry, err error) error {
		if err != nil {
			return nil //nolint:nilerr // the broker deletes files meanwhile
		}
		if info, err := entry.Info(); err == nil {
			size += info.Size()
		}
		return nil
	})
	return size
}

// TestATopicOfTenTimesTheLocalLimitReadsBackWhole also kills MinIO for the middle third of the records.
func TestATopicOfTenTimesTheLocalLimitReadsBackWhole(t *testing.T) {
	tier.In(t, tier.Chaos)
	testenv.Need(t, "minio")
	const (
		limit   = 16 << 20
		segment = 4 << 20
		third   = 10 * limit / 1000 / 3 * 101 / 100
	)
	m := testenv.StartMinIO(t, "history")
	settings, dir, began := minioSettings(m, m.URL), t.TempDir(), time.Now().Add(-time.Hour)
	settings[segmentBytes], settings[tierUploadMs] = fmt.Sprint(segment), "200"
	b := startBroker(t, dir, settings)
	createTopic(t, b, "history", 1, "remote.storage.enable", "true", "local.retention.bytes", fmt.Sprint(limit))

	produceBulky(t, b, "history", 0, third, began)
	m.Kill()
	produceBulky(t, b, "history", third, 2*third, began)
	m.Restart(t)
	produceBulky(t, b, "history", 2*third, 3*third, began)

	waitFor(t, "the log is within its local limit", func() bool {
		return sizeOfFolder(filepath.Join(dir, "log")) < limit+3*segment
	})
	checkBulky(t, b, "history", 3*third)

	stopBroker(t, b)
	dir = t.TempDir()
	if _, err := (Restore{Tier: settings, DataDir: dir}).Run(t.Context(), discardLogs()); err != nil {
		t.Fatal(err)
	}
	if size := sizeOfFolder(filepath.Join(dir, "log")); size > 10*limit/100+segment {
		t.Errorf("the restored log has %d bytes", size)
	}
	checkBulky(t, startBroker(t, dir, settings), "history", 3*third)
}
