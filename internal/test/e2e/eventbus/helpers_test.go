package eventbus

import (
	"encoding/json"
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/penstockio/penstock/internal/test/testenv"
	"github.com/penstockio/penstock/rest/api"
)

func TestMain(m *testing.M) {
	if os.Getenv(plainHandlerVariable) != "" {
		panic(servePlainHandler())
	}
	testenv.Main(m)
}

const (
	patience = time.Minute
	secret   = "whsec_c2VjcmV0LW9mLXRoZS10ZXN0cy0xMjM0NTY3OA=="
)

// server is a server or a worker whose webhooks may call 127.0.0.1.
type server struct {
	*testenv.Penstock
	login []string // user and password
}

func configArgs(t testing.TB, settings ...string) []string {
	path := filepath.Join(t.TempDir(), "penstock.properties")
	must(t, os.WriteFile(path, []byte(strings.Join(append(settings, "bus.webhook.allowed=127.0.0.1"), "\n")), 0o600))
	return []string{"--config", path}
}

func startServer(t testing.TB, plugins ...string) server {
	s := server{Penstock: testenv.NewPenstock(t, plugins, configArgs(t)...)}
	s.Start(t)
	return s
}

func must(t testing.TB, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

// send makes a request with JSON, unless the headers, which are names and values, have another Content-Type.
func (s server) send(method, path, body string, headers ...string) (status int, _ string, _ error) {
	request, err := http.NewRequest(method, s.REST+path, strings.NewReader(body))
	if err != nil {
		return 0, "", err
	}
	request.Header.Set("Content-Type", "application/json")
	for pair := range slices.Chunk(headers, 2) {
		request.Header.Set(pair[0], pair[1])
	}
	if s.login != nil {
		request.SetBasicAuth(s.login[0], s.login[1])
	}

	response, err := http.DefaultClient.Do(request)
	if err != nil {
		return 0, "", err
	}
	defer response.Body.Close()
	text, err := io.ReadAll(response.Body)
	return response.StatusCode, string(text), err
}

// expect is like send, and fails the test after another status.
func (s server) expect(t testing.TB, want int, method, path, body string, headers ...string) string {
	t.Helper()
	status, text, err := s.send(method, path, body, headers...)
	if err != nil || status != want {
		t.Fatalf("%s %s: got %d %.500s, %v; want %d", method, path, status, text, err, want)
	}
	return text
}

func (s server) putRule(t testing.TB, bus, name, pattern, targets string) {
	t.Helper()
	s.expect(t, 204, "PUT", "/buses/"+bus+"/rules/"+name, `{"pattern": `+pattern+`, "targets": `+targets+`}`)
}

func event(id, eventType, data string) string {
	return fmt.Sprintf(`{"specversion":"1.0","id":%q,"source":"/test","type":%q,"data":%s}`, id, eventType, data)
}

var (
	structured = []string{"Content-Type", "application/cloudevents+json"}
	batched    = []string{"Content-Type", "application/cloudevents-batch+json"}
)

func binary(id string, more ...string) []string {
	return append([]string{"ce-specversion", "1.0", "ce-id", id, "ce-source", "/test", "ce-type", "order"}, more...)
}

func (s server) publish(t testing.TB, bus string, events ...string) {
	t.Helper()
	s.expect(t, 202, "POST", "/buses/"+bus+"/events", "["+strings.Join(events, ",")+"]", batched...)
}

func (s server) awaitDeadLetters(t testing.TB, bus string, count int) (letters []api.BusDeadLetter) {
	t.Helper()
	testenv.Eventually(t, patience, fmt.Sprint(count, " dead letters"), func() bool {
		must(t, json.Unmarshal([]byte(s.expect(t, 200, "GET", "/buses/"+bus+"/dlq", "")), &letters))
		return len(letters) >= count
	})
	return letters
}

// consume calls each with the records of a topic until it returns true.
func (s server) consume(t testing.TB, topic string, each func(*kgo.Record) (isDone bool)) {
	t.Helper()
	client, err := kgo.NewClient(kgo.SeedBrokers(s.Broker), kgo.ConsumeTopics(topic))
	must(t, err)
	defer client.Close()
	defer time.AfterFunc(patience, client.Close).Stop()

	for {
		fetches := client.PollFetches(t.Context())
		if fetches.IsClientClosed() {
			t.Fatalf("topic %s lacks records", topic)
		}
		if slices.ContainsFunc(fetches.Records(), each) {
			return
		}
	}
}

func header(r *kgo.Record, name string) string {
	if i := slices.IndexFunc(r.Headers, func(h kgo.RecordHeader) bool { return h.Key == name }); i >= 0 {
		return string(r.Headers[i].Value)
	}
	return ""
}

// command runs penstock against the server, and returns its output.
func (s server) command(t testing.TB, input string, args ...string) string {
	t.Helper()
	bin, err := testenv.Build()
	must(t, err)

	command := exec.Command(filepath.Join(bin, "penstock"), args...)
	if args[0] == "connector" {
		command.Env = append(os.Environ(), "PENSTOCK_URL="+s.REST)
	} else {
		command.Args = append(command.Args, "--data-dir", filepath.Join(s.Dir, "data"))
	}
	command.Dir, command.Stdin = testenv.Root(), strings.NewReader(input)
	output, err := command.CombinedOutput()
	if err != nil {
		t.Fatalf("penstock %v: %v\n%s", args, err, output)
	}
	return string(output)
}

// receiver is the endpoint of webhooks.
type receiver struct {
	*httptest.Server

	mu    sync.Mutex
	calls []call
}

type call struct {
	http.Header
	body   string
	status int
}

// newReceiver returns an endpoint that responds with the statuses of a function, or with 204 if that is nil.
func newReceiver(t testing.TB, respond func(http.ResponseWriter, *http.Request) int) *receiver {
	r := &receiver{}
	r.Server = httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, request *http.Request) {
		body, err := io.ReadAll(request.Body)
		if err != nil {
			return
		}
		c := call{request.Header, string(body), http.StatusNoContent}
		if respond != nil {
			c.status = respond(w, request)
		}

		r.mu.Lock()
		defer r.mu.Unlock()
		r.calls = append(r.calls, c)
		w.WriteHeader(c.status)
	}))
	t.Cleanup(func() {
		r.CloseClientConnections()
		r.Close()
	})
	return r
}

// target returns a target that calls the receiver, with further members of the webhook.
func (r *receiver) target(more ...string) string {
	return `{"webhook": {` + strings.Join(append(more, `"url": "`+r.URL+`"`), ",") + `}}`
}

func (r *receiver) all() []call {
	r.mu.Lock()
	defer r.mu.Unlock()
	return slices.Clone(r.calls)
}

// accepted returns the last successful call for each event.
func (r *receiver) accepted() map[string]call {
	byID := map[string]call{}
	for _, c := range r.all() {
		if c.status < 300 {
			byID[c.Get("Ce-Id")] = c
		}
	}
	return byID
}

func (r *receiver) await(t testing.TB, count int) map[string]call {
	t.Helper()
	testenv.Eventually(t, patience, fmt.Sprint(count, " events at a webhook"), func() bool { return len(r.accepted()) >= count })
	return r.accepted()
}
