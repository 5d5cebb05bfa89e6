package eventwriter

import (
	"cmp"
	"context"
	"crypto/rand"
	"fmt"
	"log/slog"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"

	connectapi "github.com/penstockio/penstock/connect-api"
	"github.com/penstockio/penstock/connect-api/tablestream"
	"github.com/penstockio/penstock/internal/pipeline/spec/eventspec"
	"github.com/penstockio/penstock/internal/pipeline/spec/streamspec"
	"github.com/penstockio/penstock/internal/wait"
	"github.com/penstockio/penstock/runtime/convert"
	"github.com/penstockio/penstock/runtime/kafka"
	"github.com/penstockio/penstock/runtime/pause"
)

// Config holds the settings and the dependencies of a [Task].
type Config struct {
	Spec       eventspec.Spec
	Tables     []string                   // patterns; none: all
	Skips      map[string]streamspec.Skip // by the topic of a stream
	Hiding     *streamspec.Hiding         // may be nil
	QueueBytes int64                      // limits the undelivered events of each table

	Clients              *kafka.Clients
	Overrides            map[string]string // of the producer of events
	TransactionalID      string            // the prefix of both producers' transactional ids
	Group, FollowerGroup string
	NewTopic, OwnTopic   kafka.TopicSpec // how the users' topics are created, and those of the pipeline

	KeyConverter, ValueConverter convert.Converter

	MayRead    func(topic string) bool
	CheckWrite func(topic string) error
	CheckLease func() error // may be nil

	Folder      string // for temporary files
	Pause       *pause.Switch
	HideSecrets func(string) string
	Log         *slog.Logger
}

// Open fences all earlier tasks of the target, and reads their states. The caller closes the task.
func Open(ctx context.Context, cfg Config) (_ *Task, err error) {
	k := &Task{Config: cfg, id: rand.Text(), tables: map[string]*table{}, writers: map[string]*table{}, hasNewStatus: true}
	k.reporter.log, k.reporter.changed = cfg.Log, wait.NewSignal()
	k.status = connectapi.NewStatus(&k.reporter)
	k.events.what, k.store.what = "change events", "the state of change events"

	steps := []func(context.Context) error{k.connect, k.fence, k.readStates, k.resyncDeletedTopics, k.readQueueStarts}
	for _, step := range steps {
		if err := step(ctx); err != nil {
			k.Close()
			return nil, err
		}
	}
	return k, nil
}

func (k *Task) connect(context.Context) (err error) {
	const fetchBytes = 1 << 20

	if k.limits, err = k.Clients.BatchLimits(k.Overrides); err != nil {
		return err
	}
	if k.topics, err = k.Clients.OpenTopicList(nil); err != nil {
		return err
	}

	// The limits come first, since only a compression that the user has chosen turns off those of the topics.
	overrides := map[string]string{}
	maps.Copy(overrides, k.Overrides)
	overrides["compression.type"] = cmp.Or(k.Clients.ProducerSetting("compression.type", k.Overrides), "lz4")

	// Each new table needs metadata. Another cluster may also serve pipelines of the same name, which the prefix tells apart.
	prompt, id := kgo.MetadataMinAge(10*time.Millisecond), k.TransactionalID+"-"+k.Spec.Prefix
	k.events.client, err = k.Clients.TransactionalProducer("events-"+k.Group, overrides, id, prompt, k.limits.Option())
	if err != nil {
		return err
	}
	k.store.client, err = k.Clients.TransactionalProducer("events-state-"+k.Group, nil, k.TransactionalID, prompt)
	if err != nil {
		return err
	}

	k.consumer, err = k.Clients.ConsumerCluster("events-reader-"+k.Group, nil, prompt,
		kgo.FetchMaxBytes(fetchBytes), kgo.FetchMaxWait(500*time.Millisecond), kgo.ConsumeResetOffset(kgo.NewOffset().AtStart()))
	if err == nil {
		k.admin = kadm.NewClient(k.consumer)
	}
	return err
}

func (k *Task) fence(ctx context.Context) error {
	const pingTimeout, timeout = 10 * time.Second, time.Minute

	pingCtx, cancel := context.WithTimeout(ctx, pingTimeout)
	defer cancel()
	if err := k.events.client.Ping(pingCtx); err != nil {
		return connectapi.NotConnectedError(
			fmt.Errorf("connecting to Kafka: %w. Check the target's URL and its security settings", err))
	}

	ctx, cancel = context.WithTimeout(ctx, timeout)
	defer cancel()
	for _, p := range []*producer{&k.events, &k.store} {
		if _, _, err := p.client.ProducerID(ctx); err != nil {
			return fmt.Errorf("taking the transactional id for %s: %w", p.what, kafka.ExplainTransactionalID(err))
		}
	}

	if k.CheckLease != nil {
		return k.CheckLease()
	}
	return nil
}

// Close closes the clients. Run must have returned.
func (k *Task) Close() {
	for _, client := range []*kgo.Client{k.consumer, k.events.client, k.store.client} {
		if client != nil {
			client.Close()
		}
	}
	if k.topics != nil {
		k.topics.Close()
	}
}

// readTopic calls each with the committed records of one of the target's own topics.
func (k *Task) readTopic(ctx context.Context, topic string, each func(*kgo.Record) error) error {
	if !k.MayRead(topic) {
		return fmt.Errorf("the pipeline's owner lacks the right read on topic %s", topic)
	}

	return k.Clients.ReadTopic(ctx, k.admin, topic, kafka.ReadOptions{}, func(r *kgo.Record) error {
		if r == nil { // a fetch has ended
			return nil
		}
		return each(r)
	})
}

func (k *Task) readStates(ctx context.Context) (err error) {
	if err := k.createOwnTopic(ctx, k.Spec.StateTopic(), "compact"); err != nil {
		return err
	}
	if k.startOffsets, err = k.offsetsOf(ctx, k.Group); err != nil {
		return err
	}

	values := map[string][]byte{}
	err = k.readTopic(ctx, k.Spec.StateTopic(), func(r *kgo.Record) error {
		if key := string(r.Key); !strings.HasPrefix(key, layoutPrefix) {
			values[key] = slices.Clone(r.Value)
		}
		return nil
	})
	if err != nil {
		return err
	}

	for stream, value := range values {
		s, err := decodeState(value)
		if err == nil && k.wants(s.Definition.Name) && k.MayRead(stream) {
			err = k.addTable(stream).resume(ctx, s)
		}
		if err != nil {
			return fmt.Errorf("resuming the events of %s: %w", stream, err)
		}
	}
	return nil
}

func (k *Task) addTable(stream string) *table {
	skipped := k.Skips[stream].Before
	t := &table{
		task:        k,
		stream:      stream,
		state:       state{Version: stateVersion, Offset: max(k.startOffsets[stream], skipped), Skipped: skipped},
		deletedKeys: map[string]int64{},
		backoff:     wait.Backoff{First: time.Second, Max: 30 * time.Second},
	}
	t.stored, k.tables[stream] = t.state, t
	return t
}

// resume restores the table from a stored state. It then applies a new destination, or a skip that a user has requested since.
func (t *table) resume(ctx context.Context, stored state) error {
	k, s := t.task, &t.state
	*s = stored
	topic := k.Spec.TopicOf(s.Definition.Name)
	if s.Gap != "" {
		t.reportGap()
	}

	if destination := k.destinationOf(s.Definition); s.Destination != destination {
		s.Destination = destination
		s.forgetDestination()
		t.wantLoad("its events go to another topic")
	} else if s.EventBytes > 0 && !s.IsDropped {
		k.writers[topic] = t
	}

	if skip := k.Skips[t.stream]; skip.Before > s.Skipped && connectapi.IsSameTopic(skip.History, s.TopicID) {
		if s.QueueEnd > 0 {
			if err := k.deleteRecords(ctx, kadm.Offsets{topic: {0: {Topic: topic, At: s.QueueEnd}}}); err != nil {
				return err
			}
		}
		s.Skipped, s.Offset, s.QueueEnd = skip.Before, max(s.Offset, skip.Before), 0
		t.noteGap("a user has given up its waiting changes")
		s.abandonLoad()
	}

	t.queueEnd.Store(s.QueueEnd)
	t.noteStored()
	t.isDirty = s.Skipped != stored.Skipped || s.Destination != stored.Destination
	return nil
}

func (k *Task) destinationOf(d *tablestream.Definition) string {
	return k.Overrides["bootstrap.servers"] + "/" + k.Spec.TopicOf(d.Name)
}

func (k *Task) wants(name tablestream.Name) bool {
	matches := func(pattern string) bool { return tablestream.Matches(pattern, name) }
	return len(k.Tables) == 0 || slices.ContainsFunc(k.Tables, matches)
}
