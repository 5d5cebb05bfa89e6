package http

import (
	"encoding/json"
	"math/rand/v2"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/penstockio/penstock/internal/test/testenv"
	"github.com/penstockio/penstock/internal/test/tier"
)

// relay runs the example on a server.
type relay struct {
	api    orderAPI
	server *testenv.Penstock

	mu      sync.Mutex
	arrived map[int]int // how often, by the order's id
}

func startRelay(t *testing.T) *relay {
	r := &relay{api: orderAPI{pageSize: 10}, arrived: map[int]int{}}
	s := startServer(t, func(w http.ResponseWriter, request received, n int) {
		time.Sleep(2 * time.Millisecond) // so that kills meet requests
		if request.Method == http.MethodGet {
			r.api.respond(w, request, n)
			return
		}

		var orders []order
		_ = json.Unmarshal([]byte(request.body), &orders) // or they are missed
		r.mu.Lock()
		defer r.mu.Unlock()
		for _, o := range orders {
			r.arrived[o.ID]++
		}
	})

	r.server = testenv.NewPenstock(t, []string{"http"})
	r.server.Env = []string{"PENSTOCK_OFFSET_FLUSH_INTERVAL_MS=20"}
	r.server.Start(t)

	example, err := os.ReadFile("../../examples/http/relay.yaml")
	must(t, err)
	path := filepath.Join(t.TempDir(), "relay.yaml")
	must(t, os.WriteFile(path, []byte(strings.ReplaceAll(string(example), "http://127.0.0.1:8000", s.URL)), 0o600))
	bin, err := testenv.Build()
	must(t, err)
	apply := exec.Command(filepath.Join(bin, "penstock"), "connector", "apply", "-f", path, "--url", r.server.REST)
	if out, err := apply.CombinedOutput(); err != nil {
		t.Fatalf("%v: %s", err, out)
	}
	return r
}

// await waits until so many different orders have arrived.
func (r *relay) await(t *testing.T, count int) {
	t.Helper()
	testenv.Eventually(t, 2*time.Minute, "the orders have arrived", func() bool {
		r.mu.Lock()
		defer r.mu.Unlock()
		return len(r.arrived) >= count
	})
}

func TestHTTPExampleRelaysOrders(t *testing.T) {
	tier.In(t, tier.Full)
	t.Parallel()
	r := startRelay(t)

	r.api.add(250, 7)

	r.await(t, 250)
}

func TestHTTPConnectorsLoseNothingInKills(t *testing.T) {
	tier.In(t, tier.Chaos)
	random := rand.New(rand.NewPCG(testenv.Seed(t), 0))
	r := startRelay(t)
	const perKill = 1000
	kills := tier.Kills(5, 50)

	for kill := range kills {
		r.api.add(perKill, 7)
		r.await(t, kill*perKill+1+random.IntN(perKill/2))
		r.server.Kill()
		r.server.Start(t)
	}

	r.await(t, kills*perKill)
}
