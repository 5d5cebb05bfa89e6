package http

import (
	"encoding/json"
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"os"
	"slices"
	"strconv"
	"sync"
	"testing"

	"github.com/penstockio/penstock/connect-api/plugintest"
	"github.com/penstockio/penstock/internal/test/keypage"
	"github.com/penstockio/penstock/internal/test/testenv"
)

const pluginPackage = "connectors/cmd/penstock-connector-http"

func TestMain(m *testing.M) {
	if os.Getenv(benchServerVariable) != "" {
		serveBenchmarks()
		return
	}
	plugintest.Main(m, func() int { testenv.StopAll(); return 0 })
}

func must(t testing.TB, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

func TestPagesListTheSettings(t *testing.T) {
	const update = "go test ./connectors/http -run PagesList -update"
	keypage.CompareConnector(t, Sink, update)
	keypage.CompareConnector(t, Source, update)
}

// received is a request that a server has got.
type received struct {
	*http.Request
	body string
}

// server keeps the requests that it gets.
type server struct {
	*httptest.Server
	mu       sync.Mutex
	requests []received
}

// startServer calls respond, unless that is nil, with the number of each request, from 0.
func startServer(t testing.TB, respond func(w http.ResponseWriter, r received, n int)) *server {
	s := &server{}
	s.Server = httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		body, err := io.ReadAll(r.Body)
		if err != nil { // its client was killed
			return
		}

		s.mu.Lock()
		n := len(s.requests)
		s.requests = append(s.requests, received{r, string(body)})
		s.mu.Unlock()
		if respond != nil {
			respond(w, received{r, string(body)}, n)
		}
	}))
	t.Cleanup(func() { s.CloseClientConnections(); s.Close() })
	return s
}

func (s *server) all() []received {
	s.mu.Lock()
	defer s.mu.Unlock()
	return slices.Clone(s.requests)
}

// lines returns the method, the URL and the body of each request.
func (s *server) lines() (lines []string) {
	for _, r := range s.all() {
		lines = append(lines, r.Method+" "+r.RequestURI+" "+r.body)
	}
	return lines
}

// order is a record of an orderAPI.
type order struct {
	ID      int `json:"id"`
	Updated int `json:"updated"`
}

// orderAPI serves orders as the example expects them.
type orderAPI struct {
	pageSize int
	mu       sync.Mutex
	orders   []order // by Updated
}

// add adds orders, of which every so many have the same value of Updated.
func (a *orderAPI) add(count, ties int) {
	a.mu.Lock()
	defer a.mu.Unlock()
	for range count {
		a.orders = append(a.orders, order{len(a.orders), 1 + len(a.orders)/ties})
	}
}

// respond includes the value of the parameter since, and excludes that of after.
func (a *orderAPI) respond(w http.ResponseWriter, r received, _ int) {
	a.mu.Lock()
	defer a.mu.Unlock()
	number := func(name string) int { n, _ := strconv.Atoi(r.URL.Query().Get(name)); return n }

	start, _ := slices.BinarySearchFunc(a.orders, max(number("since"), number("after")+1), func(o order, n int) int { return o.Updated - n })
	start = max(start, number("page"))
	end := min(start+a.pageSize, len(a.orders))

	response := map[string]any{"data": a.orders[start:end]}
	if end < len(a.orders) {
		response["next"] = fmt.Sprint(end)
	}
	_ = json.NewEncoder(w).Encode(response)
}
