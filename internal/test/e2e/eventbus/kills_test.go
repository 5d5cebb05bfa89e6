package eventbus

import (
	"fmt"
	"math/rand/v2"
	"net/http"
	"os"
	"path/filepath"
	"strconv"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/penstockio/penstock/internal/test/testenv"
	"github.com/penstockio/penstock/internal/test/tier"
)

func TestEveryAcceptedEventReachesEachTargetAfterKills(t *testing.T) {
	tier.In(t, tier.Chaos)
	kills := 50
	if n, err := strconv.Atoi(os.Getenv("PENSTOCK_KILLS")); err == nil {
		kills = n
	}
	random := rand.New(rand.NewPCG(testenv.Seed(t), 0))

	var calls atomic.Int64
	steady := newReceiver(t, nil)
	flaky := newReceiver(t, func(http.ResponseWriter, *http.Request) int { return []int{503, 200, 200}[calls.Add(1)%3] })
	s, out := startServer(t, "file"), filepath.Join(t.TempDir(), "out")
	s.expect(t, 201, "PUT", "/buses/shop", `{"partitions": 3}`)
	s.putRule(t, "shop", "all", `{"type": ["order"]}`, `{
		"steady": `+steady.target()+`,
		"flaky": `+flaky.target(`"delay_ms": 100, "max_delay_ms": 400`)+`,
		"topic": {"topic": "copies"},
		"file": {"sink": {"connector.class": "file-sink", "file": "`+out+`"}}}`)

	var accepted []string
	var isOver atomic.Bool
	var publishing sync.WaitGroup
	publishing.Go(func() {
		for i := 0; !isOver.Load(); i++ {
			var ids, events []string
			for j := range 5 {
				id := strconv.Itoa(5*i + j)
				ids, events = append(ids, id), append(events, event(id, "order", id))
			}
			if status, _, _ := s.send("POST", "/buses/shop/events", "["+strings.Join(events, ",")+"]", batched...); status == 202 {
				accepted = append(accepted, ids...)
			}
			time.Sleep(10 * time.Millisecond)
		}
	})
	stop := sync.OnceFunc(func() { isOver.Store(true); publishing.Wait() })
	defer stop()

	for range kills {
		before := calls.Load()
		testenv.Eventually(t, patience, "the bus delivers again", func() bool { return calls.Load() > before })
		time.Sleep(time.Duration(random.IntN(600)) * time.Millisecond)
		s.Kill()
		s.Start(t)
	}
	stop()

	missing := func(has func(id string) bool) (count int) {
		for _, id := range accepted {
			if !has(id) {
				count++
			}
		}
		return count
	}
	testenv.CatchesUp(t, patience, "the webhooks and the sink have all events", func() (string, bool) {
		first, second, lines := steady.accepted(), flaky.accepted(), map[string]bool{}
		text, _ := os.ReadFile(out)
		for line := range strings.FieldsSeq(string(text)) {
			lines[line] = true
		}
		n := missing(func(id string) bool { return first[id].body == id && second[id].body == id && lines[id] })
		return fmt.Sprint(n, " are missing"), n == 0
	})

	left := map[string]bool{}
	for _, id := range accepted {
		left[id] = true
	}
	s.consume(t, "copies", func(r *kgo.Record) bool {
		delete(left, string(r.Value))
		return len(left) == 0
	})
	t.Logf("%d kills, %d accepted events, %d calls of the steady webhook", kills, len(accepted), len(steady.all()))
}
