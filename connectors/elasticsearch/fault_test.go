package elasticsearch

import (
	"compress/gzip"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"maps"
	"math/rand/v2"
	"net"
	"net/http"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/penstockio/penstock/connect-api"
	"github.com/penstockio/penstock/connectors/elasticsearch/internal/config"
	"github.com/penstockio/penstock/connectors/elasticsearch/internal/validation"
	"github.com/penstockio/penstock/internal/test/testenv"
	"github.com/penstockio/penstock/internal/test/tier"
)

// TestFaultsAreSurvived: whatever the server does for a while, all is written in the end, no record fails, and nothing is
// said to be durable before it is.
func TestFaultsAreSurvived(t *testing.T) {
	for name, ft := range map[string]fault{
		"429":                 {status: 429, body: errorBody("es_rejected_execution_exception")},
		"429 without a body":  {status: 429},
		"502":                 {status: 502, body: "<html>Bad Gateway</html>"},
		"503":                 {status: 503, body: errorBody("unavailable_shards_exception")},
		"504":                 {status: 504},
		"500":                 {status: 500, body: errorBody("null_pointer_exception")},
		"block of a request":  {status: 403, body: errorBody("cluster_block_exception")},
		"hang after applying": {hang: true},
		"cut answer":          {cut: true},
		"garbage":             {garbage: "<html>welcome</html>"},
		"empty object":        {garbage: "{}"},
		"empty items":         {garbage: `{"errors":false,"items":[]}`},
		"items of nothing":    {garbage: `{"errors":false,"items":[{},{},{}]}`},
		"one item missing":    {short: true},
		"other order":         {reorder: true},
		"items 429":           {item: refuse(429, "es_rejected_execution_exception", nil)},
		"items 503":           {item: refuse(503, "unavailable_shards_exception", nil)},
		"items blocked 403":   {item: refuse(403, "cluster_block_exception", nil)},
		"items blocked 429":   {item: refuse(429, "cluster_block_exception", nil)},
		"items 500":           {item: refuse(500, "whatever_new_exception", nil)},
		"every other item":    {item: refuse(429, "x", func(_, _ string, n int) bool { return n%2 == 0 })},
		"updates conflict":    {item: refuse(409, "version_conflict_engine_exception", func(op, _ string, _ int) bool { return op == "update" })},
		"first of an id":      {item: refuse(429, "x", func(_, id string, n int) bool { return n == 0 && id == "hot" })},
	} {
		for _, method := range []string{"INSERT", "UPSERT"} {
			t.Run(name+"/"+method, func(t *testing.T) {
				t.Parallel()
				f := newFake(t, until(4, ft))
				cfg := map[string]string{
					"write.method":            method,
					"behavior.on.null.values": "DELETE",
					"max.in.flight.requests":  "1",
					"linger.ms":               "60000", // the faults need all records in one request
				}
				if ft.hang {
					cfg["read.timeout.ms"] = "200"
				}
				isAffected := name != "updates conflict" || method == "UPSERT"
				r := newRun(t, "x", f.URL, cfg)
				r.write(t, rec{key: text("hot"), value: jsonValue(`{"n":1,"a":1}`)}, rec{key: text("b"), value: jsonValue(`{"n":2}`)},
					rec{key: text("hot"), value: jsonValue(`{"n":3}`)}, rec{key: text("gone"), value: jsonValue(`{}`)}, rec{key: text("gone")})
				r.flush(t)
				if isAffected && f.requests() < 5 {
					t.Fatalf("all is durable after %d requests, and the first 4 meet the fault", f.requests())
				}
				want := map[string]string{"INSERT": `{"n":3}`, "UPSERT": `{"a":1,"n":3}`}[method]
				if f.document("hot") != want || f.document("b") != `{"n":2}` || f.document("gone") != "null" {
					t.Fatalf("hot %s, b %s, gone %s", f.document("hot"), f.document("b"), f.document("gone"))
				}
				if n := r.host.failures(); len(n) > 0 {
					t.Fatalf("failed: %v", n)
				}
				testenv.Eventually(t, 30*time.Second, "the task waits for nothing", func() bool { return r.host.waits() == "" })
			})
		}
	}
}

// TestEachItemMeetsItsEnd: all kinds of answers in one reply.
func TestEachItemMeetsItsEnd(t *testing.T) {
	met := map[string]int{}
	answers := map[string]struct {
		status int
		kind   string
	}{
		"ok": {0, ""}, "busy": {429, "es_rejected_execution_exception"}, "old": {409, "version_conflict_engine_exception"},
		"bad": {400, "document_parsing_exception"}, "new-name": {400, "some_future_exception"}, "shard": {503, "unavailable_shards_exception"},
		"broken": {500, "boom"},
	}
	f := newFake(t, func(int) fault {
		return fault{item: func(_, id string, _ int) (int, string) {
			met[id]++
			if a := answers[id]; met[id] == 1 || id == "broken" || a.status == 400 {
				return a.status, a.kind
			}
			return 0, ""
		}}
	})
	r := newRun(t, "x", f.URL, map[string]string{"max.in.flight.requests": "1", "max.retries": "2", "linger.ms": "50"})
	ids := []string{"ok", "busy", "old", "bad", "new-name", "shard", "broken"}
	var recs []rec
	for _, id := range ids {
		recs = append(recs, rec{key: text(id), value: jsonValue(`{"id":%q}`, id)})
	}
	r.write(t, recs...)
	r.flush(t)
	failed := r.host.failures()
	if len(failed) != 3 || failed[3] == nil || failed[4] == nil || failed[6] == nil {
		t.Fatalf("failed: %v", failed)
	}
	contains(t, failed[3].Error(), "document_parsing_exception", "because", `"bad"`, "index x")
	contains(t, failed[6].Error(), "max.retries", "boom")
	for _, id := range []string{"ok", "busy", "shard"} {
		if f.document(id) == "null" {
			t.Errorf("%s is not there", id)
		}
	}
	testenv.Eventually(t, 30*time.Second, "the host is asked for a commit, so that it learns of failed records soon", func() bool {
		r.host.mu.Lock()
		defer r.host.mu.Unlock()
		return r.host.asked > 0
	})
	if met["ok"] != 1 || met["bad"] != 1 || met["old"] != 1 || met["busy"] != 2 || met["broken"] != 3 {
		t.Fatalf("sent: %v", met)
	}
	if r.host.value("version_conflicts") != 1 || r.host.value("malformed") != 2 {
		t.Fatalf("metrics: %v", r.host.values)
	}
	testenv.Eventually(t, 30*time.Second, "the index has metrics of its own", func() bool {
		return r.host.value("documents@x") == 3 && r.host.value("errors@x") == 3 && r.host.value("bytes@x") > 3*40
	})
}

func TestMalformedDocumentsFollowTheirKey(t *testing.T) {
	for mode, want := range map[string]int{"FAIL": 1, "WARN": 0, "IGNORE": 0} {
		f := newFake(t, func(int) fault {
			return fault{item: refuse(400, "document_parsing_exception", func(_, id string, _ int) bool { return id == "bad" })}
		})
		r := newRun(t, "x", f.URL, map[string]string{"behavior.on.malformed.documents": strings.ToLower(mode)})
		r.write(t, rec{key: text("bad"), value: jsonValue(`{}`)}, rec{key: text("good"), value: jsonValue(`{}`)})
		r.flush(t)
		if n := len(r.host.failures()); n != want || f.document("good") != "{}" {
			t.Errorf("%s: %d failed, good: %s", mode, n, f.document("good"))
		}
		if logged := strings.Contains(r.host.text.String(), "document_parsing_exception"); logged != (mode != "FAIL") {
			t.Errorf("%s: log %s", mode, r.host.text.String())
		}
	}
}

func TestFatalAnswersFailTheTask(t *testing.T) {
	for name, c := range map[string]struct {
		ft   fault
		key  string
		says []string
	}{
		"401":          {fault{status: 401, body: errorBody("security_exception")}, "connection.password", []string{"connection.password", "security_exception"}},
		"403":          {fault{status: 403, body: errorBody("security_exception")}, "connection.username", []string{"privilege", "create_index"}},
		"404":          {fault{status: 404, body: "nothing here"}, "", []string{"404"}},
		"item 403":     {fault{item: refuse(403, "security_exception", nil)}, "connection.username", []string{"privilege"}},
		"no index":     {fault{item: refuse(404, "index_not_found_exception", nil)}, "", []string{"index x", "action.auto_create_index", "x-0@0"}},
		"500 always":   {fault{status: 500, body: errorBody("boom")}, "", []string{"boom", "max.retries"}},
		"garbage":      {fault{garbage: "welcome"}, "", []string{"makes no sense", "max.retries"}},
		"item unheard": {fault{item: refuse(418, "teapot", nil)}, "", []string{"teapot", "x-0@0"}},
	} {
		t.Run(name, func(t *testing.T) {
			f := newFake(t, func(int) fault { return c.ft })
			r := newRun(t, "x", f.URL, map[string]string{"max.retries": "2", "connection.username": "u", "connection.password": "s3cret-s3cret"})
			r.write(t, rec{key: text("a"), value: jsonValue(`{}`)})
			err := r.flushErr(t)
			contains(t, err.Error(), c.says...)
			if e := connectapi.AsError(err); e.Key != c.key {
				t.Errorf("key %q, want %q: %v", e.Key, c.key, err)
			}
			if strings.Contains(err.Error()+r.host.text.String(), "s3cret") {
				t.Errorf("the password shows: %v %s", err, r.host.text.String())
			}
			if err2 := r.Write(t.Context(), r.records(t, rec{key: text("a"), value: jsonValue(`{}`)})); !errors.Is(err2, err) {
				t.Errorf("written after the failure: %v", err2)
			}
			testenv.Eventually(t, 30*time.Second, "the host is asked for a commit, so that it learns soon", func() bool {
				r.host.mu.Lock()
				defer r.host.mu.Unlock()
				return r.host.asked > 0
			})
		})
	}
}

func TestRequestsThatAreTooLargeAreSplit(t *testing.T) {
	f := newFake(t, nil)
	f.Config.Handler = limited(f, 1<<20)
	r := newRun(t, "x", f.URL, map[string]string{"max.in.flight.requests": "1", "linger.ms": "3600000"})
	var recs []rec
	for i := range 50 {
		size := 60 << 10 // with the large one, they nearly fill a request of 5 MB
		if i == 20 {
			size = 2 << 20
		}
		recs = append(recs, rec{key: text(fmt.Sprint(i)), value: jsonValue(`{"v":%q}`, strings.Repeat("x", size))})
	}
	r.write(t, recs...)
	r.flush(t)
	failed := r.host.failures()
	if len(failed) != 1 || failed[20] == nil {
		t.Fatalf("failed: %v", failed)
	}
	contains(t, failed[20].Error(), "http.max_content_length", "bytes")
	for i := range 50 {
		if (f.document(fmt.Sprint(i)) == "null") != (i == 20) {
			t.Errorf("document %d: %.20s", i, f.document(fmt.Sprint(i)))
		}
	}
	before := r.Meter.Count("splits")
	r.write(t, recs[:20]...)
	r.flush(t)
	if r.Meter.Count("splits") != before {
		t.Error("the size that fits was forgotten")
	}
}

func TestRequestRefusedAsAWholeIsSplit(t *testing.T) {
	f := newFake(t, nil)
	f.Config.Handler = picky(f, `"poison"`)
	r := newRun(t, "x", f.URL, map[string]string{"max.in.flight.requests": "1", "linger.ms": "100"})
	var recs []rec
	for i := range 20 {
		v := "fine"
		if i == 7 {
			v = "poison"
		}
		recs = append(recs, rec{key: text(fmt.Sprint(i)), value: jsonValue(`{"v":%q}`, v)})
	}
	r.write(t, recs...)
	r.flush(t)
	if failed := r.host.failures(); len(failed) != 1 || failed[7] == nil || len(f.docs) != 19 {
		t.Fatalf("failed: %v; %d documents", failed, len(f.docs))
	}
}

// TestOrderOfAHotKey: versions or not, the last value wins, whatever is refused and delayed on the way.
func TestOrderOfAHotKey(t *testing.T) {
	for _, mode := range []string{"INSERT/EXTERNAL", "INSERT/NONE", "UPSERT/EXTERNAL"} {
		t.Run(mode, func(t *testing.T) {
			t.Parallel()
			method, versions, _ := strings.Cut(mode, "/")
			rng := rand.New(rand.NewPCG(1, 2))
			f := newFake(t, func(int) fault { // called under the fake's lock
				ft := fault{delay: time.Duration(rng.IntN(3)) * time.Millisecond}
				switch rng.IntN(8) {
				case 0:
					ft.status = 429
				case 1:
					ft.cut = true
				case 2, 3, 4:
					ft.item = func(string, string, int) (int, string) {
						if rng.IntN(5) == 0 {
							return 429, "x"
						}
						return 0, ""
					}
				}
				return ft
			})
			r := newRun(t, "x", f.URL, map[string]string{
				"write.method": method, "behavior.on.null.values": "DELETE", "batch.size": "20", "retry.backoff.ms": "1",
				"max.retries": "1000", "max.buffered.records": "200", "external.version.type": versions,
			})
			oracle := map[string]map[string]any{}
			for i := range 3000 {
				id := "hot"
				if rng2 := i * 7919 % 3; rng2 > 0 {
					id = fmt.Sprint("k", i*31%17)
				}
				x := rec{key: text(id)}
				if i%11 == 5 {
					delete(oracle, id)
				} else {
					field := fmt.Sprint("f", i%3)
					x.value = jsonValue(`{"n":%d,%q:%d}`, i, field, i)
					if oracle[id] == nil || method == "INSERT" {
						oracle[id] = map[string]any{}
					}
					maps.Copy(oracle[id], map[string]any{"n": i, field: i})
				}
				r.write(t, x)
			}
			r.flush(t)
			for id := range f.docs {
				if oracle[id] == nil {
					t.Errorf("%s should be deleted, and is %s", id, f.document(id))
				}
			}
			for id, want := range oracle {
				w, _ := json.Marshal(want)
				if f.document(id) != string(w) {
					t.Errorf("%s is %s, want %s", id, f.document(id), w)
				}
			}
			f.mu.Lock()
			defer f.mu.Unlock()
			if f.most < 2 {
				t.Errorf("%d requests at once at most: nothing was proved", f.most)
			}
		})
	}
}

// TestServerThatIsAwayIsWaitedFor: nothing listens at first.
func TestServerThatIsAwayIsWaitedFor(t *testing.T) {
	f := newFake(t, nil)
	addr := fmt.Sprint("127.0.0.1:", testenv.FreePort())
	r := newRun(t, "x", "http://"+addr, map[string]string{"max.retries": "0"})
	done := make(chan error, 1)
	go func() {
		done <- r.Write(context.Background(), r.records(t, rec{key: text("a"), value: jsonValue(`{"n":1}`)}))
	}()
	testenv.Eventually(t, time.Minute, "the task says what it waits for", func() bool { return strings.Contains(r.host.waits(), addr) })
	contains(t, r.host.waits(), "cannot be reached", "refused")
	l, err := net.Listen("tcp", addr)
	if err != nil {
		t.Fatal(err)
	}
	go func() { _ = f.Config.Serve(l) }()
	if err := <-done; err != nil {
		t.Fatal(err)
	}
	r.flush(t)
	if f.document("a") != `{"n":1}` {
		t.Fatalf("a is %s", f.document("a"))
	}
	testenv.Eventually(t, 30*time.Second, "the task waits for nothing", func() bool { return r.host.waits() == "" })
}

func TestStatusNamesAServerThatDoesNotAnswer(t *testing.T) {
	for path, doing := range map[string]string{"/x/_mapping": "reading the mapping of index x", "/_bulk": "sending documents"} {
		f := newFake(t, nil)
		silence, answer := context.WithCancel(t.Context())
		defer answer()
		f.Config.Handler = http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
			if r.URL.Path == path {
				<-silence.Done()
			}
			f.serve(w, r)
		})
		r := newRun(t, "x", f.URL, map[string]string{"read.timeout.ms": "3600000"})
		r.env.SlowAfter = 10 * time.Millisecond
		records, written := r.records(t, rec{key: text("a"), value: jsonValue(`{}`)}), make(chan error, 1)

		go func() { written <- r.Write(t.Context(), records) }()

		testenv.Eventually(t, 30*time.Second, "the status has "+doing, func() bool { return strings.Contains(r.host.waits(), doing) })
		contains(t, r.host.waits(), f.Listener.Addr().String(), "has not responded")

		answer()
		if err := <-written; err != nil {
			t.Fatal(err)
		}
		r.flush(t)
		testenv.Eventually(t, 30*time.Second, "the task waits for nothing", func() bool { return r.host.waits() == "" })
	}
}

// TestOneOfTwoServersIsAway: the other takes all.
func TestOneOfTwoServersIsAway(t *testing.T) {
	f := newFake(t, nil)
	r := newRun(t, "x", "http://127.0.0.1:1,"+f.URL, nil)
	for i := range 20 {
		r.write(t, rec{key: text(fmt.Sprint(i)), value: jsonValue(`{}`)})
		r.flush(t)
	}
	if len(f.docs) != 20 {
		t.Fatalf("%d documents", len(f.docs))
	}
}

// TestMemoryIsBounded: a server that never answers holds Write back at the budget, and Write ends with its context.
func TestMemoryIsBounded(t *testing.T) {
	f := newFake(t, func(int) fault { return fault{hang: true} })
	r := newRun(t, "x", f.URL, map[string]string{"max.buffered.bytes": "1048576", "max.in.flight.requests": "2"})
	ctx, cancel := context.WithCancel(context.Background())
	defer cancel()
	done := make(chan error, 1)
	go func() {
		big := strings.Repeat("x", 50_000)
		for {
			if err := r.Write(ctx, r.records(t, rec{key: text(fmt.Sprint(r.offset)), value: jsonValue(`{"v":%q}`, big)})); err != nil {
				done <- err
				return
			}
		}
	}()
	testenv.Eventually(t, time.Minute, "the budget is used", func() bool { _, b := r.sender.Queue.Held(); return b > 900_000 })
	if n, b := r.sender.Queue.Held(); b > 1<<20 {
		t.Fatalf("%d records of %d bytes held", n, b)
	}
	select {
	case err := <-done:
		t.Fatalf("Write did not wait: %v", err)
	case <-time.After(50 * time.Millisecond):
	}
	cancel()
	if err := <-done; !errors.Is(err, context.Canceled) {
		t.Fatal(err)
	}
}

// TestStormOf429IsWaitedOut rejects all requests: until the task sends one at a time, and in make oracle for 30 seconds.
func TestStormOf429IsWaitedOut(t *testing.T) {
	tier.In(t, tier.Quick, tier.Oracle)
	isOver, earliestEnd := atomic.Bool{}, time.Now()
	if tier.IsLong() {
		earliestEnd = earliestEnd.Add(30 * time.Second)
	}
	f := newFake(t, func(int) fault {
		if isOver.Load() {
			return fault{}
		}
		return fault{status: 429, body: errorBody("es_rejected_execution_exception")}
	})
	r := newRun(t, "x", f.URL, map[string]string{"max.in.flight.requests": "8", "batch.size": "5", "max.retries": "0"})

	const ids, records = 100, 600
	for i := range records {
		r.write(t, rec{key: text(fmt.Sprint(i % ids)), value: jsonValue(`{"n":%d}`, i)})
	}
	testenv.Eventually(t, time.Minute, "one request at a time is allowed", func() bool {
		return r.host.value("requests_allowed") == 1 && time.Now().After(earliestEnd)
	})
	if offsets, err := r.Commit(t.Context(), false); err != nil || offsets[r.tp()] > 0 {
		t.Fatalf("in the storm, a commit returns %v, %v", offsets, err)
	}
	isOver.Store(true)
	r.flush(t)

	for i := records - ids; i < records; i++ {
		if got := f.document(fmt.Sprint(i % ids)); got != fmt.Sprintf(`{"n":%d}`, i) {
			t.Errorf("document %d is %s", i%ids, got)
		}
	}
	if allowed, failed := r.host.value("requests_allowed"), r.host.failures(); allowed != 8 || len(failed) > 0 {
		t.Errorf("%v requests at once are allowed; failed: %v", allowed, failed)
	}
}

// TestOffsetsStopAtARecordThatWaits has later records written while an earlier one is rejected (I1).
func TestOffsetsStopAtARecordThatWaits(t *testing.T) {
	var isFree atomic.Bool
	isHeld := func(_, id string, _ int) bool { return id == "held" && !isFree.Load() }
	f := newFake(t, func(int) fault { return fault{item: refuse(503, "unavailable_shards_exception", isHeld)} })
	r := newRun(t, "x", f.URL, nil)
	r.write(t, rec{key: text("first"), value: jsonValue(`{}`)})
	r.flush(t)

	r.write(t, rec{key: text("held"), value: jsonValue(`{}`)})
	for i := range 50 { // some get into other lanes
		r.write(t, rec{key: text(fmt.Sprint(i)), value: jsonValue(`{}`)})
	}
	testenv.Eventually(t, time.Minute, "later documents are written", func() bool { return r.host.value("documents") > 10 })

	if offsets, err := r.Commit(t.Context(), false); err != nil || offsets[r.tp()] > 1 {
		t.Fatalf("a commit returns %v, %v", offsets, err)
	}
	isFree.Store(true)
	r.flush(t)
}

// TestTaskThatLostItsPartitionChangesNothing has two tasks alive. The request of the first is under way when it loses its
// partition, and arrives after the second task has written newer records.
func TestTaskThatLostItsPartitionChangesNothing(t *testing.T) {
	f := newFake(t, nil)
	var isHeld atomic.Bool
	hold, release := context.WithCancel(t.Context())
	defer release()
	f.Config.Handler = http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if r.URL.Path == "/_bulk" && isHeld.CompareAndSwap(false, true) {
			<-hold.Done()
		}
		f.serve(w, r)
	})
	settings := map[string]string{"behavior.on.null.values": "DELETE", "max.in.flight.requests": "1", "batch.size": "2", "linger.ms": "3600000"}
	old, next := newRun(t, "x", f.URL, settings), newRun(t, "x", f.URL, settings)
	records := []rec{
		{key: text("kept"), value: jsonValue(`{"n":1}`)},
		{key: text("gone"), value: jsonValue(`{"n":1}`)},
		{key: text("kept"), value: jsonValue(`{"n":2}`)},
		{key: text("gone")},
	}

	old.write(t, records[:2]...)
	testenv.Eventually(t, time.Minute, "the request is under way", isHeld.Load)
	if err := old.Revoked(t.Context(), []connectapi.TopicPartition{old.tp()}, true); err != nil {
		t.Fatal(err)
	}
	next.write(t, records...)
	next.flush(t)
	release()
	offsets, err := old.Commit(t.Context(), true)

	if err != nil || len(offsets) > 0 || old.Meter.Count("version_conflicts") != 2 {
		t.Errorf("the old task commits %v, %v after %d conflicts", offsets, err, old.Meter.Count("version_conflicts"))
	}
	if kept, gone := f.document("kept"), f.document("gone"); kept != `{"n":2}` || gone != "null" {
		t.Errorf("the documents are %s and %s", kept, gone)
	}
}

// TestStalledServerKeepsTheHeapSmall offers 20,000 records of 50 KB to a task with the default budget.
func TestStalledServerKeepsTheHeapSmall(t *testing.T) {
	tier.In(t, tier.Oracle)
	f := newFake(t, nil)
	f.Config.Handler = http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if r.URL.Path == "/_bulk" {
			<-f.stop
			return
		}
		f.serve(w, r)
	})
	r := newRun(t, "x", f.URL, nil)
	value, before := jsonValue(`{"v":%q}`, strings.Repeat("x", 50_000)), heap()

	var taken atomic.Int64
	go func() {
		for range 20_000 {
			if r.Write(t.Context(), r.records(t, rec{key: text(fmt.Sprint(r.offset)), value: value})) != nil {
				return
			}
			taken.Add(1)
		}
	}()
	testenv.Eventually(t, time.Minute, "the task waits", func() bool { return strings.Contains(r.host.waits(), "has not responded") })

	grown := heap() - before
	t.Logf("%d records were taken, and the heap grew by %d MB", taken.Load(), grown>>20)
	if taken.Load()*50_000 > r.env.Set.BufferBytes || grown > 2*r.env.Set.BufferBytes {
		t.Errorf("that is too much for a budget of %d MB", r.env.Set.BufferBytes>>20)
	}
}

func TestBodiesAreCompressedIfAskedFor(t *testing.T) {
	f := newFake(t, nil)
	f.Config.Handler = http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if r.URL.Path == "/_bulk" {
			body, err := gzip.NewReader(r.Body)
			if err != nil || r.Header.Get("Content-Encoding") != "gzip" {
				w.WriteHeader(http.StatusUnsupportedMediaType)
				return
			}
			r.Body = body
		}
		f.serve(w, r)
	})
	r := newRun(t, "x", f.URL, map[string]string{"connection.compression": "true"})

	r.write(t, rec{key: text("a"), value: jsonValue(`{"n":1}`)})
	r.flush(t)

	if got := f.document("a"); got != `{"n":1}` {
		t.Errorf("the document is %s", got)
	}
}

// TestRevokedRecordsAreNotSent: another task has the partition; its offsets are not said again.
func TestRevokedRecordsAreNotSent(t *testing.T) {
	f := newFake(t, until(1<<30, fault{status: 503}))
	r := newRun(t, "x", f.URL, nil)
	r.write(t, rec{key: text("a"), value: jsonValue(`{"n":1}`)})
	testenv.Eventually(t, time.Minute, "a request is refused", func() bool { return f.requests() > 0 })
	if err := r.Revoked(t.Context(), []connectapi.TopicPartition{r.tp()}, true); err != nil {
		t.Fatal(err)
	}
	testenv.Eventually(t, time.Minute, "the record is dropped", r.isIdle)
	if o, err := r.Commit(t.Context(), false); err != nil || len(o) != 0 {
		t.Fatalf("offsets %v, %v", o, err)
	}
	f.mu.Lock()
	f.next = nil
	f.mu.Unlock()
	r.write(t, rec{key: text("b"), value: jsonValue(`{"n":2}`)}) // assigned again
	r.flush(t)
	if f.document("a") != "null" || f.document("b") != `{"n":2}` {
		t.Fatalf("a %s, b %s", f.document("a"), f.document("b"))
	}
}

// TestCommitOfAllGivesUpWhileTheServerIsAway: a task can be stopped and moved during an outage.
func TestCommitOfAllGivesUpWhileTheServerIsAway(t *testing.T) {
	f := newFake(t, nil)
	r := newRun(t, "x", f.URL, map[string]string{"max.in.flight.requests": "1"})
	r.write(t, rec{key: text("a"), value: jsonValue(`{}`)})
	r.flush(t)
	f.mu.Lock()
	f.next = until(1<<30, fault{status: 503})
	f.mu.Unlock()
	r.write(t, rec{key: text("b"), value: jsonValue(`{}`)})
	r.stuckAfter = 50 * time.Millisecond
	o, err := r.Commit(t.Context(), true)
	if err != nil || o[r.tp()] != 1 {
		t.Fatalf("offsets %v, %v", o, err)
	}
}

// The worker then lets a connector be changed during an outage.
func TestValidationTellsThatAServerIsAway(t *testing.T) {
	findings, err := validation.Check(t.Context(), config.Config(configOf(t, map[string]string{"connection.url": "http://127.0.0.1:1"})))

	if err != nil || len(findings) != 1 || !findings[0].IsUnreachable {
		t.Errorf("the findings do not say that the server is away: %+v, %v", findings, err)
	}
}
