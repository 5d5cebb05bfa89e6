package worker

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"maps"
	"math"
	"net/netip"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/prometheus/client_golang/prometheus"
	"github.com/twmb/franz-go/pkg/kfake"
	"github.com/twmb/franz-go/pkg/kgo"

	connectapi "github.com/penstockio/penstock/connect-api"
	"github.com/penstockio/penstock/connect-api/plugintest"
	"github.com/penstockio/penstock/internal/access"
	"github.com/penstockio/penstock/internal/access/accesstest"
	"github.com/penstockio/penstock/internal/errs"
	"github.com/penstockio/penstock/internal/test/kafkatest"
	"github.com/penstockio/penstock/internal/test/testenv"
	"github.com/penstockio/penstock/rest/api"
	"github.com/penstockio/penstock/runtime"
	"github.com/penstockio/penstock/runtime/deadletter"
	"github.com/penstockio/penstock/runtime/kafka"
	"github.com/penstockio/penstock/runtime/providers"
	"github.com/penstockio/penstock/runtime/schemas"
)

func TestMain(m *testing.M) { plugintest.Main(m, nil) }

// securedWorker is a worker on a broker that checks nothing. The user shop may configure connectors with the file plugin, use
// the topics that begin with shop, and read the secrets in one folder.
type securedWorker struct {
	*Worker
	t           *testing.T
	dir         string
	brokers     string
	store       *access.Store
	admin, shop context.Context
	stop        func()
	dialer      kafka.Dialer // for the next start
	listeners   []netip.AddrPort
}

func startSecuredWorker(t *testing.T) *securedWorker {
	t.Parallel()
	return startSecuredWorkerAlone(t)
}

// startSecuredWorkerAlone is for a test that must not run in parallel with others.
func startSecuredWorkerAlone(t *testing.T) *securedWorker {
	w := newWorkerWithFilePlugin(t)

	w.store, _ = accesstest.NewStore(access.Config{SuperUsers: []string{"admin"}})
	w.admin = access.NewContext(t.Context(), w.store.NewSession(access.Origin{}, access.Identity{User: "admin"}))
	w.shop = access.NewContext(t.Context(), w.store.NewSession(access.Origin{}, access.Identity{User: "shop", Roles: []string{"sales"}}))
	accesstest.Allow(t, w.store, "User:shop", access.Connector, "*", access.All)
	accesstest.Allow(t, w.store, "User:shop", access.Plugin, "file-*", access.Describe)
	accesstest.Allow(t, w.store, "User:shop", access.Secret, "dir:"+w.path("secrets/shop*"), access.Read)
	accesstest.Allow(t, w.store, "Role:sales", access.Topic, "shop*", access.Read, access.Write)

	w.start(w.path("data"), nil)
	return w
}

// newWorkerWithFilePlugin returns a worker that has no store of users yet, and is not started.
func newWorkerWithFilePlugin(t *testing.T) *securedWorker {
	cluster, _ := kafkatest.NewCluster(t, kfake.AllowAutoTopicCreation(), kfake.SeedTopics(1, "shop.a", "shop.b", "bank", access.DefaultTopic))
	w := &securedWorker{t: t, dir: t.TempDir(), brokers: cluster.ListenAddrs()[0]}
	for _, dir := range []string{"plugins", "secrets/shop"} {
		w.check(os.MkdirAll(w.path(dir), 0o700))
	}
	w.check(os.Link(plugintest.Build(t, "connectors/cmd/penstock-connector-file"), w.path("plugins/file")))
	return w
}

func (w *securedWorker) start(dataDir string, more map[string]string) {
	properties := map[string]string{
		"bootstrap.servers":                        w.brokers,
		"plugin.path":                              w.path("plugins"),
		"key.converter":                            "org.apache.kafka.connect.storage.StringConverter",
		"value.converter":                          "org.apache.kafka.connect.storage.StringConverter",
		"offset.storage.partitions":                "1",
		"offset.flush.interval.ms":                 "100",
		"secrets.refresh.interval.ms":              "50",
		"errors.restart.delay.ms":                  "100",
		"errors.restart.delay.max.ms":              "100",
		"errors.restart.max.attempts":              "1000",
		"config.providers":                         "dir",
		"config.providers.dir.class":               "DirectoryConfigProvider",
		"config.providers.dir.param.allowed.paths": w.path("secrets"),
	}
	maps.Copy(properties, more)
	cfg, err := ParseConfig(properties)
	w.check(err)
	w.Worker, err = New(cfg, Options{
		WorkerID: "127.0.0.1:1",
		Log:      slog.New(slog.DiscardHandler),
		Registry: prometheus.NewRegistry(),
		Access:   w.store,
		DataDir:  dataDir,
		Dialer:   w.dialer,

		PrivatePaths: []string{"", w.path("admin-password")},
		Listeners:    func() []netip.AddrPort { return w.listeners },
	})
	w.check(err)

	ctx, cancel := context.WithCancel(w.t.Context())
	ended := make(chan struct{})
	go func() {
		defer close(ended)
		if err := w.Run(ctx); err != nil {
			w.t.Error(err)
		}
	}()
	w.stop = func() { cancel(); <-ended }
	w.t.Cleanup(w.stop)
	w.await("the worker has started", func() bool { _, err := w.Health(ctx); return err == nil })
}

func (w *securedWorker) path(name string) string { return filepath.Join(w.dir, name) }

func (w *securedWorker) check(err error) {
	w.t.Helper()
	if err != nil {
		w.t.Fatal(err)
	}
}

func (w *securedWorker) await(what string, isDone func() bool) {
	w.t.Helper()
	testenv.Eventually(w.t, time.Minute, what, isDone)
}

// put configures a connector with keys and values in turns. Its file is named after it, unless they say otherwise.
func (w *securedWorker) put(ctx context.Context, name, class string, pairs ...string) error {
	config := api.Config{"connector.class": class, "file": w.path(name)}
	for pair := range slices.Chunk(pairs, 2) {
		config[pair[0]] = pair[1]
	}
	return w.retry(func() error { _, _, err := w.PutConfig(ctx, name, config); return err })
}

func (w *securedWorker) patch(ctx context.Context, name, key, value string) error {
	return w.retry(func() error { _, err := w.PatchConfig(ctx, name, api.Patch{key: &value}); return err })
}

// retry repeats a call that has met a rebalance, as the REST interface does.
func (w *securedWorker) retry(call func() error) (err error) {
	w.await("the group is stable", func() bool { err = call(); return errs.KindOf(err) != errs.Rebalancing })
	return err
}

// awaitTask waits until a connector's task has a state, and a text in its trace.
func (w *securedWorker) awaitTask(name string, state api.State, text string) {
	w.t.Helper()
	w.await(fmt.Sprintf("the task of %s is %s with %q", name, state, text), func() bool {
		status, _ := w.Status(name)
		return len(status.Tasks) == 1 && status.Tasks[0].State == state && strings.Contains(status.Tasks[0].Trace, text)
	})
}

// deny takes all rights on a resource from the user shop.
func (w *securedWorker) deny(resource access.ResourceType, name string) {
	accesstest.Change(w.t, w.store, func(c *access.Changes) error {
		return c.AddRule(access.Rule{
			Subject:   "User:shop",
			IsDenial:  true,
			Operation: access.All,
			Type:      resource,
			Name:      name,
			From:      access.Any,
		})
	})
}

func (w *securedWorker) produce(topics ...string) {
	client, err := kgo.NewClient(kgo.SeedBrokers(w.brokers))
	w.check(err)
	defer client.Close()
	for _, topic := range topics {
		w.check(client.ProduceSync(w.t.Context(), &kgo.Record{Topic: topic, Value: []byte(topic)}).FirstErr())
	}
}

func (w *securedWorker) awaitFile(name, content string) {
	w.t.Helper()
	w.await(name+" holds "+content, func() bool { got, _ := os.ReadFile(w.path(name)); return string(got) == content })
}

func TestConfiguringNeedsRightsOnThePluginAndTheSecrets(t *testing.T) {
	w := startSecuredWorker(t)
	w.check(os.WriteFile(w.path("secrets/bank"), []byte("canary"), 0o600))
	w.deny(access.Plugin, "file-source")

	for _, class := range []string{"file-source", "FileStreamSource", "org.apache.kafka.connect.file.FileStreamSourceConnector"} {
		if err := w.put(w.shop, "c", class, "topic", "shop.a"); !errors.Is(err, access.ErrDenied) {
			t.Errorf("%s: %v", class, err)
		}
	}

	config := api.Config{"connector.class": "file-sink", "topics": "shop.a", "file": "${dir:" + w.path("secrets") + ":bank}"}
	if _, err := w.Validate(w.shop, "file-sink", config); !errors.Is(err, access.ErrDenied) {
		t.Errorf("another's secret: %v", err)
	}
	config["file"] = "${dir:" + w.path("secrets/shop") + "/..:bank}"
	if _, err := w.Validate(w.shop, "file-sink", config); errs.KindOf(err) != errs.Invalid {
		t.Errorf("a path that leaves the user's folder: %v", err)
	}

	if err := w.put(w.shop, "c", "file-sink", "topics", "bank", runtime.OwnerKey, "user=bank"); errs.KindOf(err) != errs.Invalid {
		t.Errorf("setting the owner: %v", err)
	}
	if err := w.put(w.shop, "c", "file-sink", "topics", "bank", connectapi.RebuildOfKey, "bank"); !errors.Is(err, access.ErrDenied) {
		t.Errorf("posing as the loader of another sink: %v", err)
	}
}

func TestAUserOwnsOnlySoManyConnectorsAndTasks(t *testing.T) {
	w := startSecuredWorker(t)
	w.stop()
	w.start(w.path("data"), map[string]string{"max.connectors.per.user": "2", "max.tasks.per.user": "3"})
	put := func(ctx context.Context, name, tasks string) error {
		return w.put(ctx, name, "file-sink", "topics", "shop.a", "file", w.path(name), "tasks.max", tasks)
	}
	w.check(errors.Join(put(w.shop, "a", "1"), put(w.shop, "b", "1"), put(w.shop, "b", "2"), put(w.admin, "c", "4")))

	for want, err := range map[string]error{
		"max.connectors.per.user is 2": put(w.shop, "d", "1"),
		"bytes of configuration":       w.patch(w.shop, "b", "pad", strings.Repeat("x", 20<<10)),
		"up to 4 tasks":                put(w.shop, "a", "2"),
	} {
		if err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("got %v, want an error with %q", err, want)
		}
	}
}

func TestConfigurationsAreComparedWithTheirSecrets(t *testing.T) {
	w := startSecuredWorker(t)
	config := api.Config{"name": "c", "connector.class": "file-sink", "file": w.path("c"), "topics": "shop.a", "db.password": "canary"}
	_, err := w.Create(w.shop, api.CreateRequest{Name: "c", Config: maps.Clone(config)})
	w.check(err)

	for password, want := range map[string]bool{"canary": true, "other": false, "[hidden]": false} {
		config["db.password"] = password
		if w.HasConfig("c", config) != want {
			t.Errorf("with the password %s, want %v", password, want)
		}
	}
}

func TestAKeptSecretCannotBeSentElsewhere(t *testing.T) {
	w := startSecuredWorker(t)
	w.check(w.put(w.admin, "c", "file-sink", "topics", "shop.a", "db.host", "db", "db.password", "canary"))

	if err := w.patch(w.shop, "c", "db.host", "evil"); !errors.Is(err, access.ErrDenied) {
		t.Errorf("PATCH: %v", err)
	}
	if err := w.put(w.shop, "c", "file-sink", "topics", "shop.a", "db.host", "evil", "db.password", "[hidden]"); !errors.Is(err, access.ErrDenied) {
		t.Errorf("PUT: %v", err)
	}
	if err := w.put(w.shop, "other", "file-sink", "topics", "shop.a", "db.password", "[hidden]"); errs.KindOf(err) != errs.Invalid {
		t.Errorf("a new connector: %v", err)
	}

	w.check(w.patch(w.shop, "c", "topics", "shop.b"))
	w.check(w.patch(w.admin, "c", "db.host", "new"))
	w.check(w.put(w.shop, "c", "file-sink", "topics", "shop.a", "db.host", "own", "db.password", "its own"))
}

func TestValidationDoesNotTellWhichGuessIsTheSecret(t *testing.T) {
	w := startSecuredWorker(t)
	w.check(w.put(w.admin, "c", "file-sink", "topics", "shop.a", "db.password", "summer2026"))
	const guesses = "summer2025 summer2026 summer2027"

	if err := w.patch(w.shop, "c", "errors.tolerance", guesses); err == nil || !strings.Contains(err.Error(), guesses) {
		t.Errorf("got %v, want an error with all guesses", err)
	}
}

func TestAConnectorUsesOnlyTheSchemasOfItsTopics(t *testing.T) {
	w := startSecuredWorker(t)
	w.check(os.WriteFile(w.path("source"), []byte("line\n"), 0o600))
	secret, err := w.Schemas().Register(t.Context(), "bank-value",
		schemas.Schema{Type: schemas.Avro, Text: `{"type":"enum","name":"E","symbols":["canary"]}`}, schemas.RegisterOptions{})
	w.check(err)
	client, err := kgo.NewClient(kgo.SeedBrokers(w.brokers))
	w.check(err)
	defer client.Close()
	w.check(client.ProduceSync(t.Context(), &kgo.Record{Topic: "shop.b", Value: []byte{0, 0, 0, 0, byte(secret.ID), 0}}).FirstErr())

	w.check(w.put(w.shop, "own", "file-source", "file", w.path("source"), "topic", "shop.a", "value.converter", "AvroConverter"))
	w.check(w.put(w.shop, "back", "file-sink", "topics", "shop.a", "value.converter", "AvroConverter"))
	w.check(w.put(w.shop, "source", "file-source", "topic", "shop.a", "value.converter", "AvroConverter",
		"transforms", "h,n", "transforms.h.type", "HoistField$Value", "transforms.h.field", "f",
		"transforms.n.type", "SetSchemaMetadata$Value", "transforms.n.schema.name", "bank",
		"value.converter.value.subject.name.strategy", "RecordNameStrategy"))
	w.check(w.put(w.shop, "sink", "file-sink", "topics", "shop.b", "value.converter", "AvroConverter",
		"errors.deadletterqueue.topic.name", "shop.letters", "errors.deadletterqueue.topic.replication.factor", "1"))

	w.awaitFile("back", "line\n")
	w.awaitTask("source", api.Failed, "--topic bank --op write")
	w.awaitTask("sink", api.Failed, "not found in the subjects of the topics that may be read")
	for caller, isShown := range map[context.Context]bool{w.shop: false, w.admin: true} {
		letter, err := w.DeadLetter(caller, "sink", deadletter.ID{})
		if err != nil || strings.Contains(string(letter.Value), "canary") != isShown {
			t.Errorf("the dead letter has the value %s (%v)", letter.Value, err)
		}
	}
}

func TestAConnectorHasTheRightsOfItsOwner(t *testing.T) {
	w := startSecuredWorker(t)
	w.check(os.WriteFile(w.path("source"), []byte("line\n"), 0o600))

	w.check(w.put(w.shop, "source", "file-source", "topic", "shop.a",
		"transforms", "r", "transforms.r.type", "RegexRouter", "transforms.r.regex", ".*", "transforms.r.replacement", "bank"))
	w.awaitTask("source", api.Failed, "penstock acl add --allow --user shop --topic bank --op write")
	w.check(w.put(w.shop, "sink", "file-sink", "topics", "shop.a", "consumer.override.group.id", "bank"))
	w.awaitTask("sink", api.Failed, "--group bank --op read")
	w.check(w.put(w.admin, "sink", "file-sink", "topics", "bank")) // the owner stays
	w.awaitTask("sink", api.Failed, "--topic bank --op read")

	accesstest.Allow(t, w.store, "User:shop", access.Topic, "*", access.Read, access.Write)
	w.awaitFile("sink", "line\n")
	if info, _ := w.Info("sink"); info.Config[runtime.OwnerKey] != "" {
		t.Error("the owner is shown")
	}

	w.deny(access.Topic, "bank")
	w.awaitTask("source", api.Failed, "denies it")
	w.awaitTask("sink", api.Failed, "denies it")

	w.check(w.put(w.shop, "sink", "file-sink", "topics", "connect-configs"))
	w.awaitTask("sink", api.Failed, "an internal one")
	w.check(w.put(w.admin, "ownerless", "file-sink", "topics", access.DefaultTopic))
	w.awaitTask("ownerless", api.Failed, "an internal one")
}

func TestAConnectorIsRefusedWithoutTheRightToItsDeadLetterQueue(t *testing.T) {
	const queueKey = "errors.deadletterqueue.topic.name"
	w := startSecuredWorker(t)
	w.check(w.put(w.shop, "existing", "file-sink", "topics", "shop.a"))

	for _, err := range []error{
		w.put(w.shop, "sink", "file-sink", "topics", "shop.a", queueKey, "bank"),
		w.put(w.shop, "source", "file-source", "topic", "shop.a", "errors.tolerance", "all", queueKey, "bank"),
		w.patch(w.admin, "existing", queueKey, "bank"), // the owner stays
	} {
		const mend = "penstock acl add --allow --user shop --topic bank --op write"
		if errs.KindOf(err) != errs.Invalid || !strings.Contains(err.Error(), mend) {
			t.Errorf("got %v, want a refusal with the rule that is missing", err)
		}
	}

	accesstest.Allow(t, w.store, "Connector:existing", access.Topic, "bank", access.Write)
	w.check(w.patch(w.shop, "existing", queueKey, "bank"))
}

func TestAPatternSkipsTheTopicsThatASinkMayNotRead(t *testing.T) {
	w := startSecuredWorker(t)
	w.produce("bank", access.DefaultTopic, "shop.a")

	w.check(w.put(w.shop, "sink", "file-sink", "topics.regex", ".*"))
	w.awaitFile("sink", "shop.a\n")

	w.deny(access.Topic, "shop.a")
	accesstest.Allow(t, w.store, "User:shop", access.Topic, "bank", access.Read)
	w.awaitFile("sink", "shop.a\nbank\n")
	w.produce("shop.a", "shop.b")
	w.awaitFile("sink", "shop.a\nbank\nshop.b\n")
	w.awaitTask("sink", api.Running, "")
}

func TestASinkWithAPatternLosesNoTopicInSilence(t *testing.T) {
	w := startSecuredWorker(t)
	w.produce("bank")
	w.check(w.put(w.admin, "sink", "file-sink", "topics.regex", "bank.*"))
	w.awaitFile("sink", "bank\n")
	w.await("the topic counts as used", func() bool {
		topics, _ := w.ActiveTopics("sink")
		return len(topics) > 0
	})

	if err := w.patch(w.shop, "sink", "tasks.max", "1"); !strings.Contains(fmt.Sprint(err), "--user shop --topic bank") {
		t.Fatalf("a user without the right has got %v", err)
	}

	accesstest.Allow(t, w.store, "User:shop", access.Topic, "bank", access.Read)
	w.check(w.patch(w.shop, "sink", "tasks.max", "1"))
	w.produce("bank")
	w.awaitFile("sink", "bank\nbank\n")
	w.deny(access.Topic, "bank")
	w.await("the sink warns", func() bool {
		status, _ := w.Status("sink")
		return len(status.Tasks) > 0 && strings.Contains(status.Tasks[0].Warning, "no more records of bank")
	})

	if w.patch(w.shop, "sink", runtime.OwnerKey, "") == nil {
		t.Error("the owner has removed itself")
	}
	w.check(w.patch(w.admin, "sink", runtime.OwnerKey, ""))
	w.produce("bank")
	w.awaitFile("sink", "bank\nbank\nbank\n")
}

func TestAStatusDoesNotSearchTheConfigurationForSecretsAgain(t *testing.T) {
	w := startSecuredWorkerAlone(t) // allocations are counted for the whole process
	padding, settings := map[string]string{}, []string{"topics", "bank"}
	for _, name := range strings.Fields("a b c d e f g h") { // a search allocates for each secret that it finds
		padding[name] = strings.Repeat("password=canary;", 50)
		settings = append(settings, name, padding[name])
	}
	w.check(w.put(w.shop, "sink", "file-sink", settings...))
	w.awaitTask("sink", api.Failed, "lacks the right")
	allocations := func(work func()) float64 {
		fewest := math.Inf(1)
		for range 20 { // the worker allocates in the background
			fewest = min(fewest, testing.AllocsPerRun(1, work))
		}
		return fewest
	}

	search := allocations(func() { providers.LiteralSecrets(padding, nil) })
	status := allocations(func() { _, _ = w.Details("sink") })

	if status > search/2 {
		t.Errorf("a status allocates %v times, and a search %v times", status, search)
	}
}

func TestANewSecretRestartsTheConnector(t *testing.T) {
	w := startSecuredWorker(t)
	secret := w.path("secrets/shop/file")
	w.check(os.WriteFile(secret, []byte(w.path("first")), 0o600))
	w.check(w.put(w.shop, "sink", "file-sink", "topics", "shop.a", "file", "${dir:"+w.path("secrets/shop")+":file}"))
	w.produce("shop.a")
	w.awaitFile("first", "shop.a\n")

	w.check(os.WriteFile(secret+".new", []byte(w.path("second")), 0o600))
	w.check(os.Rename(secret+".new", secret))

	w.await("the sink writes to the other file", func() bool {
		w.produce("shop.a")
		content, _ := os.ReadFile(w.path("second"))
		return len(content) > 0
	})
}

func TestAnOwnerWhoHasLostTheRightGetsNoNewSecret(t *testing.T) {
	w := startSecuredWorker(t)
	w.check(os.WriteFile(w.path("secrets/shop/file"), []byte(w.path("first")), 0o600))
	w.check(w.put(w.shop, "sink", "file-sink", "topics", "shop.a", "file", "${dir:"+w.path("secrets/shop")+":file}"))
	w.awaitTask("sink", api.Running, "")

	w.deny(access.Secret, "dir:"+w.path("secrets/shop"))
	w.check(w.RestartTask(t.Context(), api.TaskID{Connector: "sink"}))

	w.awaitTask("sink", api.Failed, "secrets/shop")
}

func TestAWorkerWithoutTheKeyLosesNothing(t *testing.T) {
	w := startSecuredWorker(t)
	w.check(w.put(w.admin, "c", "file-sink", "topics", "shop.a", "db.password", "canary"))
	w.awaitTask("c", api.Running, "")

	w.stop()
	w.start("", nil)
	w.awaitTask("c", api.Failed, "this worker has no key: set secrets.key.file")
	if err := w.put(w.admin, "d", "file-sink", "topics", "shop.a", "db.password", "canary"); errs.KindOf(err) != errs.Failed {
		t.Errorf("storing a secret that can't be sealed: %v", err)
	}

	w.stop()
	w.start("", map[string]string{"secrets.key.file": w.path("data/keys/secrets.key"), "rest.secrets.plain": "true"})
	w.awaitTask("c", api.Running, "")
	if info, _ := w.Info("c"); info.Config["db.password"] != "canary" {
		t.Errorf("with rest.secrets.plain: %v", info.Config)
	}
}

func TestOnlyWhoMayAlterTheClusterNamesOtherBrokers(t *testing.T) {
	const key = "consumer.override.bootstrap.servers"
	w := startSecuredWorker(t)
	w.check(w.put(w.admin, "c", "file-sink", "topics", "shop.a", key, "127.0.0.1:1"))

	for _, err := range []error{
		w.put(w.shop, "new", "file-sink", "topics", "shop.a", key, "127.0.0.1:1"),
		w.patch(w.shop, "c", key, "127.0.0.1:2"),
		w.patch(w.shop, "c", "producer.override.bootstrap.servers", "127.0.0.1:2"),
	} {
		if !errors.Is(err, access.ErrDenied) || !strings.Contains(err.Error(), "other brokers") {
			t.Errorf("got %v, want a denial", err)
		}
	}
	w.check(w.patch(w.shop, "c", "topics", "shop.b"))
}

func TestAGroupNameThatTheBrokerWouldRefuseIsInvalid(t *testing.T) {
	w := startSecuredWorker(t)
	put := func(length int) error {
		group := strings.Repeat("g", length)
		return w.put(w.admin, "c", "file-sink", "topics", "shop.a", "consumer.override.group.id", group)
	}

	if err := put(1025); errs.KindOf(err) != errs.Invalid || !strings.Contains(err.Error(), "may have 1024") {
		t.Errorf("a name that is too long: %v", err)
	}
	w.check(put(1024))
}
