package service

import (
	"context"
	"fmt"
	"log/slog"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kfake"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/penstockio/penstock/connect-api/tablestream"
	"github.com/penstockio/penstock/internal/access"
	"github.com/penstockio/penstock/internal/pipeline/control"
	"github.com/penstockio/penstock/internal/pipeline/pipelinefile"
	"github.com/penstockio/penstock/internal/pipeline/streamformat"
	"github.com/penstockio/penstock/internal/wait"
	"github.com/penstockio/penstock/rest/api"
	"github.com/penstockio/penstock/runtime/kafka"
	"github.com/penstockio/penstock/runtime/providers"
	"github.com/penstockio/penstock/worker/topics"
)

const shopFile = `
name: shop
source: {url: "db://cdc:hunter2@db/shop"}
targets:
  a: {url: "sql://a"}
  b: {url: "sql://b", adopt: true}
`

var everything = api.PipelineRequest{}

// world runs the service under a fake clock, with the real config and status topics on a Kafka cluster in memory. The herder and
// the plugins are fakes (worker_test.go), and the connectors of the pipeline shop are a model (connectors_test.go).
type world struct {
	*testing.T
	ctx    context.Context
	config Config
	client *kgo.Client
	leader *worker

	writing wait.Mutex // held to use writer
	writer  *topics.ConfigWriter

	mu sync.Mutex
	model
	isFollower bool
	caller     *access.Session
	fault      func(effect string) fault // may be nil
	effects    []string                  // that have happened, in their order
}

// simulate runs a test in a new world, whose source has the tables orders and items.
func simulate(t *testing.T, test func(*world)) {
	synctest.Test(t, func(t *testing.T) {
		w := &world{T: t, ctx: t.Context(), writing: wait.NewMutex(), model: newModel("items", "orders")}
		w.openTopics()

		var running sync.WaitGroup
		running.Go(w.runConnectors)
		t.Cleanup(running.Wait)
		w.restart()
		test(w)
	})
}

// withShop is like simulate, and begins when the pipeline of shopFile streams.
func withShop(t *testing.T, test func(*world)) {
	simulate(t, func(w *world) {
		w.start(shopFile)
		test(w)
	})
}

func (w *world) openTopics() {
	var network kfake.VirtualNetwork
	cluster := must(kfake.NewCluster(kfake.NumBrokers(1), kfake.Ports(9092), kfake.ListenFn(network.Listen)))
	w.Cleanup(func() {
		cluster.Close()
		time.Sleep(time.Minute) // until the last timeouts of clients have passed
	})

	log := slog.New(slog.DiscardHandler)
	clients := must(kafka.New(kafka.Config{Bootstrap: cluster.ListenAddrs(), Dialer: network.DialContext}, log))
	spec := func(name string) kafka.TopicSpec { return kafka.TopicSpec{Name: name, Partitions: 1, Replication: 1} }
	w.client = must(kgo.NewClient(kgo.SeedBrokers(cluster.ListenAddrs()...), kgo.Dialer(network.DialContext),
		kgo.ProducerBatchCompression(kgo.NoCompression()), kgo.MetadataMinAge(tick)))
	w.config = Config{
		Info:     api.ServerInfo{BundledBroker: "memory"},
		WorkerID: "leader",
		Log:      log,
		Configs:  must(topics.OpenConfig(w.ctx, clients, spec("configs"), log, topics.ConfigListener{})),
		Statuses: must(topics.OpenStatuses(w.ctx, clients, spec("statuses"), log)),
		Admin:    kadm.NewClient(w.client),
		Clients:  clients,
		Secrets:  providers.Resolver{Access: access.NewStore(access.Config{})},
		Lease:    func() error { return nil },
		DataDir:  w.TempDir(),
	}
	w.writer = must(w.config.Configs.AcquireWriter(w.ctx, "leader"))

	for _, closer := range []func(){w.client.Close, w.config.Configs.Close, w.config.Statuses.Close, w.writer.Close} {
		w.Cleanup(closer)
	}
}

// restart kills the leader, and starts one that knows only what is in the topics.
func (w *world) restart() {
	if w.leader != nil {
		w.leader.kill()
	}

	alive, kill := context.WithCancel(w.ctx)
	leader, config := &worker{alive: alive, kill: kill}, w.config
	fake := &host{w: w, worker: leader}
	config.Herder = fake
	leader.OpenPipelines(alive, config)
	leader.editor.runtime = fake

	w.leader = leader
	go leader.RunPipelines(alive)
}

// write changes the config topic. A write is never cut off, since all leaders share the writer.
func (w *world) write(do func(context.Context, *topics.ConfigWriter) error) error {
	if err := w.writing.Lock(w.ctx); err != nil {
		return err
	}
	defer w.writing.Unlock()
	return do(w.ctx, w.writer)
}

// locked calls do while the model stands still.
func (w *world) locked(do func()) {
	w.mu.Lock()
	defer w.mu.Unlock()
	do()
}

// change edits the model, and waits until the connectors have reported that.
func (w *world) change(edit func()) {
	w.locked(edit)
	time.Sleep(5 * tick)
}

func (w *world) apply(file string) (api.PipelineResult, error) {
	return w.leader.ApplyPipeline(w.ctx, must(pipelinefile.Parse([]byte(file))))
}

// start applies a file, creates the topic of orders, and waits until all tables stream. It forgets the effects so far.
func (w *world) start(file string) {
	must(w.apply(file))
	must(w.config.Admin.CreateTopic(w.ctx, 1, 1, nil, w.topicOf("orders")))
	w.awaitState(api.TableStreaming)
	w.locked(func() { w.effects = nil })
}

func (w *world) record() topics.Pipeline {
	p, _ := w.config.Configs.Pipeline("shop")
	return p
}

func (w *world) connector(name string) topics.Connector {
	c, _ := w.config.Configs.Get("shop." + name)
	return c
}

func (w *world) topicOf(table string) string {
	return streamformat.TopicOf(control.Prefix("shop", w.record().ID), tablestream.Name{Namespace: "db", Table: table})
}

func (w *world) status() api.PipelineStatus { return must(w.leader.PipelineStatus(w.ctx, "shop")) }

// happened returns the effects that begin with a prefix, without that prefix and with commas between them.
func (w *world) happened(prefix string) string {
	w.mu.Lock()
	defer w.mu.Unlock()

	var found []string
	for _, effect := range w.effects {
		if rest, isWanted := strings.CutPrefix(effect, prefix+" "); isWanted {
			found = append(found, rest)
		}
	}
	return strings.Join(found, ", ")
}

// await waits for a condition, and meanwhile replaces each leader that crashes.
func (w *world) await(what string, isMet func() bool) {
	w.Helper()
	for began := time.Now(); time.Since(began) < 20*time.Minute; time.Sleep(tick) {
		if w.leader.alive.Err() != nil {
			w.restart()
		}
		if isMet() {
			return
		}
	}
	status, err := w.leader.PipelineStatus(w.ctx, "shop")
	w.Fatalf("timed out waiting until %s; the status is %+v, %v", what, status, err)
}

func (w *world) awaitState(state string) {
	w.Helper()
	w.await("the pipeline is "+state, func() bool { return w.status().State == state })
}

func (w *world) equal(what string, got, want any) {
	w.Helper()
	if fmt.Sprint(got) != fmt.Sprint(want) {
		w.Errorf("%s: got %v, want %v", what, got, want)
	}
}

func (w *world) contains(got any, want string) {
	w.Helper()
	if !strings.Contains(fmt.Sprint(got), want) {
		w.Errorf("got %v, want a text with %q", got, want)
	}
}

// checkNothingIsLeft checks that the connectors, the topics and the slot of the pipeline are gone.
func (w *world) checkNothingIsLeft() {
	w.Helper()
	time.Sleep(3 * maintenanceInterval)
	w.equal("connectors", w.config.Configs.Names(), "[]")
	w.equal("topics", must(w.config.Admin.ListTopics(w.ctx)).Names(), "[configs statuses]")
	w.contains(w.happened("clean up"), "shop.source")
	w.contains(w.happened("reset offsets"), "shop.source")
}

// crashAtEachStep runs a test once for each effect that it causes, and kills the leader right after that effect.
func crashAtEachStep(t *testing.T, test func(*world)) {
	for step, hasCrashed := 1, true; hasCrashed && !t.Failed(); step++ {
		hasCrashed = false
		withShop(t, func(w *world) {
			left := step
			w.setFault(func(effect string) fault {
				if left--; left != 0 {
					return noFault
				}
				w.Logf("crash after step %d: %s", step, effect)
				hasCrashed = true
				return crashes
			})
			test(w)
		})
	}
}

func (w *world) setFault(decide func(effect string) fault) { w.locked(func() { w.fault = decide }) }

// refuse makes one effect fail each time.
func (w *world) refuse(refused string) {
	w.setFault(func(effect string) fault { return map[string]fault{refused: fails}[effect] })
}

func must[T any](value T, err error) T {
	if err != nil {
		panic(err)
	}
	return value
}

func errorOf[T any](_ T, err error) error { return err }
