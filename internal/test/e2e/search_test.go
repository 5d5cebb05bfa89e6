package e2e

import (
	"fmt"
	"io"
	"net"
	"path/filepath"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/penstockio/penstock/internal/test/testenv"
	"github.com/penstockio/penstock/internal/test/tier"
)

//tier:long These tests run hand-written connectors with real servers.

// TestSearchUnreachable points a sink at no Elasticsearch, and then loses one.
func TestSearchUnreachable(t *testing.T) {
	tier.In(t, tier.Full)
	t.Parallel()
	s := server(t, "elasticsearch", "file")
	url := fmt.Sprintf("http://127.0.0.1:%d", testenv.FreePort())
	cfg := config{
		"connector.class": "elasticsearch", "connection.url": url, "topics": "docs", "key.ignore": "true", "schema.ignore": "true",
		"value.converter": jsonConverter, "value.converter.schemas.enable": "false", "connection.username": "u", "connection.password": "s3cret-p4ssword",
	}
	a := post(t, s, "search", cfg)
	if a.code != 400 || !strings.Contains(a.body, "connection.url") && !strings.Contains(a.body, strings.TrimPrefix(url, "http://")) {
		t.Errorf("unreachable: %d %s", a.code, a.body)
	}
	if strings.Contains(a.body, "s3cret") || strings.Contains(s.Log(), "s3cret") {
		t.Error("the password is told")
	}
	in, out := filepath.Join(s.Dir, "in"), filepath.Join(s.Dir, "out")
	write(t, in, "on\n")
	s.Create(t, "in", fileSource(in, "lines"))
	s.Create(t, "out", fileSink(out, "lines"))
	testenv.Eventually(t, 20*time.Second, "other connectors go on", func() bool { return readFile(t, out) == "on\n" })
}

// gate is a TCP proxy that can be closed.
type gate struct {
	to    string
	ln    net.Listener
	mu    sync.Mutex
	conns map[net.Conn]bool
	shut  bool
	wg    sync.WaitGroup
}

func newGate(t *testing.T, to string) *gate {
	t.Helper()
	ln, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	g := &gate{to: to, ln: ln, conns: map[net.Conn]bool{}}
	g.wg.Go(func() {
		for {
			c, err := ln.Accept()
			if err != nil {
				return
			}
			g.wg.Go(func() { g.serve(c) })
		}
	})
	t.Cleanup(func() { _ = ln.Close(); g.set(true); g.wg.Wait() })
	return g
}

func (g *gate) serve(c net.Conn) {
	defer c.Close()
	up, err := net.Dial("tcp", g.to)
	if err != nil {
		return
	}
	defer up.Close()
	g.mu.Lock()
	shut := g.shut
	g.conns[c] = true
	g.mu.Unlock()
	if shut {
		return
	}
	done := make(chan struct{})
	g.wg.Go(func() { defer close(done); _, _ = io.Copy(up, c); _ = up.Close() })
	_, _ = io.Copy(c, up)
	_ = c.Close()
	<-done
}

// set closes or opens the gate; closing it breaks what runs through it.
func (g *gate) set(shut bool) {
	g.mu.Lock()
	defer g.mu.Unlock()
	g.shut = shut
	if shut {
		for c := range g.conns {
			_ = c.Close()
		}
		clear(g.conns)
	}
}

// TestSearchComesBack breaks the way to Elasticsearch for a while: nothing is lost, nothing needs a hand.
func TestSearchComesBack(t *testing.T) {
	tier.In(t, tier.Full)
	t.Parallel()
	es := testenv.SharedElasticsearch(t)
	g := newGate(t, strings.TrimPrefix(es.URL, "http://"))
	s := server(t, "elasticsearch", "file")
	in := filepath.Join(s.Dir, "in")
	write(t, in, "")
	src := fileSource(in, "comesback")
	src["value.converter"], src["value.converter.schemas.enable"] = jsonConverter, "false"
	s.Create(t, "in", src)
	produce(t, s, value("comesback", `{"n":0}`))
	s.Create(t, "search", config{
		"connector.class": "elasticsearch", "connection.url": "http://" + g.ln.Addr().String(), "topics": "comesback", "key.ignore": "true", "schema.ignore": "true",
		"value.converter": jsonConverter, "value.converter.schemas.enable": "false",
	})
	count := func() string {
		if code, _, err := es.Do("POST", "/comesback/_refresh", ""); err != nil || code != 200 {
			return ""
		}
		_, body, err := es.Do("GET", "/comesback/_count", "")
		if err != nil {
			t.Fatal(err)
		}
		return string(body)
	}
	has := func(n int) {
		t.Helper()
		testenv.Eventually(t, 60*time.Second, fmt.Sprintf("%d documents", n), func() bool { return strings.Contains(count(), fmt.Sprintf(`"count":%d,`, n)) })
	}
	has(1)
	g.set(true)
	for i := range 100 {
		produce(t, s, value("comesback", fmt.Sprintf(`{"n":%d}`, i+1)))
	}
	time.Sleep(2 * time.Second) // the outage
	if got := committed(t, s, "connect-search", "comesback"); got > 1 {
		t.Errorf("offset %d is committed during the outage", got)
	}
	g.set(false)
	has(101)
	awaitTask(t, s, "search", 30*time.Second, "RUNNING")
	testenv.Eventually(t, 20*time.Second, "everything is committed", func() bool { return committed(t, s, "connect-search", "comesback") == 101 })
}

func TestSearchSinkReportsDroppedRecordsAndADeletedIndex(t *testing.T) {
	tier.In(t, tier.Full)
	t.Parallel()
	es := testenv.SharedElasticsearch(t)
	s := server(t, "elasticsearch")
	produce(t, s, value("refused", `{"":1}`), value("refused", "1"))

	s.Create(t, "out", map[string]string{
		"connector.class":                   "elasticsearch",
		"connection.url":                    es.URL,
		"topics":                            "refused",
		"key.ignore":                        "true",
		"value.converter":                   jsonConverter,
		"value.converter.schemas.enable":    "false",
		"behavior.on.malformed.documents":   "ignore",
		"drop.invalid.message":              "true",
		"errors.tolerance":                  "all",
		"errors.deadletterqueue.topic.name": "failed",
	})
	awaitAnswer(t, s, "/api/v1/connectors/out/dlq", `"0:1"`)

	if status, _, err := es.Do("DELETE", "/refused", ""); status != 200 {
		t.Fatalf("deleting the index: %d, %v", status, err)
	}
	testenv.Eventually(t, time.Minute, "the log warns of the loss", func() bool {
		produce(t, s, value("refused", "{}"))
		return strings.Contains(s.Log(), "earlier documents are missing")
	})
	awaitAnswer(t, s, "/connectors/out/status", "earlier documents are missing")
}

func TestSearchSinkReportsAnIndexThatWasDeletedWhileTheWorkerWasDown(t *testing.T) {
	tier.In(t, tier.Full)
	t.Parallel()
	es := testenv.SharedElasticsearch(t)
	s := server(t, "elasticsearch")
	produce(t, s, value("vanishes", "{}"))
	s.Create(t, "out", map[string]string{
		"connector.class":                "elasticsearch",
		"connection.url":                 es.URL,
		"topics":                         "vanishes",
		"key.ignore":                     "true",
		"value.converter":                jsonConverter,
		"value.converter.schemas.enable": "false",
	})
	testenv.Eventually(t, time.Minute, "the record is committed", func() bool { return committed(t, s, "connect-out", "vanishes") == 1 })
	if err := s.Stop(); err != nil {
		t.Fatal(err)
	}

	if status, _, err := es.Do("DELETE", "/vanishes", ""); status != 200 {
		t.Fatalf("deleting the index: %d, %v", status, err)
	}
	s.Start(t)

	awaitAnswer(t, s, "/connectors/out/status", "earlier documents are missing")
}

func TestSearchSinkWarnsOfATopicThatHasGotMorePartitions(t *testing.T) {
	tier.In(t, tier.Full)
	t.Parallel()
	es, s := testenv.SharedElasticsearch(t), server(t, "elasticsearch")
	row := func(key string) *kgo.Record {
		return &kgo.Record{Topic: "grown", Key: []byte(key), Value: []byte("{}")}
	}
	produce(t, s, row("a"))
	s.Create(t, "out", config{
		"connector.class": "elasticsearch", "connection.url": es.URL, "topics": "grown", "tasks.max": "2",
		"key.converter": stringConverter, "value.converter": jsonConverter, "value.converter.schemas.enable": "false",
	})
	awaitAnswer(t, s, "/connectors/out/topics", "grown")

	if _, err := kadm.NewClient(client(t, s)).UpdatePartitions(t.Context(), 2, "grown"); err != nil {
		t.Fatal(err)
	}
	moved := row("a")
	moved.Partition = 1
	produce(t, s, moved)

	awaitAnswer(t, s, "/connectors/out/status", "has got more partitions")
	sh := newShell(t, s.REST, s.Broker)
	sh.expect(0, "connector acknowledge out")
	sh.expect(4, "connector reload out --yes", "can bring back old values")
}
