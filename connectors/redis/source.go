package redis

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strconv"
	"strings"
	"time"
	"unicode/utf8"

	goredis "github.com/redis/go-redis/v9"

	connectapi "github.com/penstockio/penstock/connect-api"
)

// The codes of the source's conditions.
const (
	codeEntriesLost   = "entries-lost"
	codeValueReplaced = "value-replaced"
)

// SourceConfig is the configuration of the stream source.
type SourceConfig struct {
	Connection

	Stream     string        `connect:"redis.stream.name,required,selects" doc:"Key of the stream."`
	Topic      string        `connect:"topic,default=${stream},importance=high,affects=topics" doc:"Topic for the entries. ${stream} stands for the stream's key."`
	Start      string        `connect:"redis.stream.offset,default=0-0" doc:"ID after which a new consumer group begins; $: the end."`
	Group      string        `connect:"redis.stream.consumer.group,default=kafka-consumer-group" doc:"Consumer group, which the tasks share."`
	Consumer   string        `connect:"redis.stream.consumer.name,default=consumer-${task},importance=low" doc:"Name of a task in the group. ${task} stands for its number."`
	Delivery   string        `connect:"redis.stream.delivery,default=at-least-once,one_of=at-least-once|at-most-once" doc:"Whether an entry is acknowledged when its record is durable, or when it is read."`
	Block      time.Duration `connect:"redis.stream.block,default=100,min=1,importance=low" doc:"Milliseconds that a read waits for entries; at most a second is used."`
	ClaimIdle  time.Duration `connect:"redis.stream.claim.idle.ms,default=300000,min=0,importance=low" doc:"Time after which a task takes over pending entries, such as those of a task that is gone; 0: never."`
	BatchSize  int64         `connect:"batch.size,default=500,min=1,max=100000,importance=low" doc:"Most entries that are read at once."`
	OnBadValue string        `connect:"event.converting.failure.handling.mode,default=fail,one_of=fail|warn,importance=low" doc:"Whether a field that is not UTF-8 fails the task, or is sent with U+FFFD."`
	Task       int           `connect:"task.id,default=0,internal" doc:"Number of the task."`
}

// StreamSource is the connector redis-stream-source.
var StreamSource = connectapi.Source[SourceConfig]{
	Info: connectapi.Info{
		Name:         "redis-stream-source",
		Version:      Version,
		Doc:          "Reads a stream of Redis or Valkey in a consumer group.",
		Aliases:      []string{"com.redis.kafka.connect.RedisStreamSourceConnector", "RedisStreamSourceConnector"},
		OtherKeys:    otherKeys,
		Capabilities: &connectapi.Capabilities{YieldsToJar: true},
	},
	Validate: func(ctx context.Context, cfg SourceConfig) error { return cfg.validate(ctx, cfg.checkServer) },
	Tasks:    sourceTasks,
	Open:     openSource,
}

func (c SourceConfig) checkServer(ctx context.Context, client goredis.UniversalClient) error {
	if kind := client.Type(ctx, c.Stream).Val(); kind != "" && kind != "none" && kind != "stream" {
		return connectapi.ConfigErrorf("redis.stream.name", "the key %s is a %s, and not a stream", c.Stream, kind)
	}
	return nil
}

func sourceTasks(_ context.Context, cfg SourceConfig, maxTasks int) (tasks []SourceConfig, _ error) {
	if !strings.Contains(cfg.Consumer, "${task}") { // tasks with one name would acknowledge each other's entries
		maxTasks = 1
	}
	for cfg.Task = range maxTasks {
		tasks = append(tasks, cfg)
	}
	return tasks, nil
}

var entrySchema = connectapi.NewStruct("com.redis.kafka.connect.stream.Value").
	Field("id", connectapi.StringSchema).
	Field("body", connectapi.NewMap(connectapi.StringSchema, connectapi.StringSchema).MustBuild()).
	Field("stream", connectapi.StringSchema).
	MustBuild()

// streamReader is a task of the source. Its offset is the last entry that it has read as its consumer. Entries that it claims
// are out of that order, so they go to a second consumer, and are acknowledged by their IDs.
type streamReader struct {
	cfg       SourceConfig
	client    goredis.UniversalClient
	status    *connectapi.Status
	route     *connectapi.Route
	partition connectapi.Partition

	committed string // the offset of an earlier task, or empty
	last      string // the ID of the last entry that was read; at first, committed
	isJoined  bool   // the group exists, and no response was lost since
	pendingAt string // where the consumer's pending entries go on; empty once all were read
	claimAt   string // the same for the search for idle entries
	nextClaim time.Time
	value     []byte
}

func openSource(_ context.Context, cfg SourceConfig, host connectapi.SourceContext) (connectapi.SourceTask, error) {
	client, err := cfg.newClient()
	if err != nil {
		return nil, err
	}

	cfg.Consumer = strings.ReplaceAll(cfg.Consumer, "${task}", strconv.Itoa(cfg.Task))
	r := &streamReader{
		cfg:       cfg,
		client:    client,
		status:    connectapi.NewStatus(host),
		route:     connectapi.NewRoute(strings.ReplaceAll(cfg.Topic, "${stream}", cfg.Stream), connectapi.StringSchema, entrySchema),
		partition: connectapi.NewPartition("stream", cfg.Stream, "group", cfg.Group, "consumer", cfg.Consumer),
		claimAt:   "0",
	}
	r.committed, _ = host.Committed()[r.partition].Text("offset") // without one, all pending entries are sent again
	r.last = r.committed
	return r, nil
}

// join creates the group if it is missing.
func (r *streamReader) join(ctx context.Context) error {
	err := r.client.XGroupCreateMkStream(ctx, r.cfg.Stream, r.cfg.Group, r.cfg.Start).Err()
	if err != nil && !hasCode(err, "BUSYGROUP") {
		return err
	}
	if err == nil && r.last != "" {
		r.reportLoss("its consumer group was gone, as after a restart without persistence. It is read from redis.stream.offset again")
		r.last = ""
	}
	r.isJoined = true
	return nil
}

func (r *streamReader) reportLoss(cause string) {
	r.status.Set(connectapi.Condition{
		Code:     codeEntriesLost,
		Subject:  connectapi.Subject{Topic: r.route.Topic},
		Severity: connectapi.SeverityDataLoss,
		Message:  fmt.Sprintf("entries of stream %s may be missing: %s", r.cfg.Stream, cause),
	})
}

// Read implements [connectapi.SourceTask].
func (r *streamReader) Read(ctx context.Context, b *connectapi.Batch) error {
	err := r.read(ctx, b)
	if err == nil || ctx.Err() != nil {
		return nil
	}

	r.isJoined = false
	if hasCode(err, "NOGROUP", "UNBLOCKED") {
		return nil
	}
	return fmt.Errorf("reading stream %s: %w", r.cfg.Stream, classify(err))
}

func (r *streamReader) read(ctx context.Context, b *connectapi.Batch) error {
	if !r.isJoined {
		if err := r.resume(ctx); err != nil {
			return err
		}
	}
	if r.pendingAt == "" && r.cfg.ClaimIdle > 0 && time.Now().After(r.nextClaim) {
		return r.claim(ctx, b)
	}

	request := &goredis.XReadGroupArgs{
		Group:    r.cfg.Group,
		Consumer: r.cfg.Consumer,
		Streams:  []string{r.cfg.Stream, cmp.Or(r.pendingAt, ">")},
		Count:    r.cfg.BatchSize,
		Block:    min(r.cfg.Block, time.Second), // the client does not interrupt a read when the task stops
		NoAck:    r.cfg.Delivery == "at-most-once",
	}
	streams, err := r.client.XReadGroup(ctx, request).Result()
	if err != nil && !errors.Is(err, goredis.Nil) {
		return err
	}
	if len(streams) == 0 || len(streams[0].Messages) == 0 {
		r.pendingAt = ""
		return nil
	}

	entries := streams[0].Messages
	if err := r.addEntries(b, entries); err != nil {
		return err
	}
	if r.last = entries[len(entries)-1].ID; r.pendingAt != "" {
		r.pendingAt = r.last
	}
	b.Position(r.partition, connectapi.NewOffset("offset", r.last))
	return nil
}

// resume goes on with the entries that the server has delivered, and the task has not got. If the last entry that it has got is
// pending, those are the later ones. Otherwise all before it were acknowledged.
func (r *streamReader) resume(ctx context.Context) error {
	if err := r.join(ctx); err != nil {
		return err
	}

	r.pendingAt = "0"
	if r.last == "" {
		return nil
	}
	pending, err := r.pendingBetween(ctx, r.last, r.last)
	if len(pending) == 0 {
		return err
	}
	if r.pendingAt = r.last; r.last == r.committed {
		return r.ackUpTo(ctx, r.committed)
	}
	return nil
}

func (r *streamReader) claim(ctx context.Context, b *connectapi.Batch) error {
	entries, next, err := r.client.XAutoClaim(ctx, &goredis.XAutoClaimArgs{
		Stream:   r.cfg.Stream,
		Group:    r.cfg.Group,
		Consumer: r.cfg.Consumer + "-claimed",
		MinIdle:  r.cfg.ClaimIdle,
		Start:    r.claimAt,
		Count:    r.cfg.BatchSize,
	}).Result()
	if err != nil {
		return err
	}
	if r.claimAt = next; next == "0-0" {
		r.nextClaim = time.Now().Add(r.cfg.ClaimIdle / 2)
	}

	if err := r.addEntries(b, entries); err != nil {
		return err
	}
	for _, entry := range entries {
		b.AckOnly(r.partition, connectapi.NewOffset("claimed", entry.ID))
	}
	return nil
}

func (r *streamReader) addEntries(b *connectapi.Batch, entries []goredis.XMessage) error {
	if err := r.checkTexts(entries); err != nil {
		return err
	}

	now := time.Now().UnixMilli()
	for _, entry := range entries {
		if len(entry.Values) == 0 {
			r.reportLoss("pending entries were trimmed or deleted before their records were durable. Let the stream keep more")
			continue
		}

		value := connectapi.AppendBlock(connectapi.AppendString(r.value[:0], entry.ID), len(entry.Values))
		for _, name := range slices.Sorted(maps.Keys(entry.Values)) {
			text, _ := entry.Values[name].(string)
			value = r.appendText(r.appendText(value, name), text)
		}
		r.value = connectapi.AppendString(connectapi.AppendEnd(value), r.cfg.Stream)
		b.AppendEncoded(r.route, now, []byte(entry.ID), r.value, connectapi.Headers{})
	}
	return nil
}

// checkTexts returns an error if an entry has a field that is not UTF-8, unless the user has asked for that to be replaced. With
// at-most-once it is replaced too, since the entries are acknowledged already, and an error would lose them all.
func (r *streamReader) checkTexts(entries []goredis.XMessage) error {
	if r.cfg.OnBadValue == "warn" || r.cfg.Delivery == "at-most-once" {
		return nil
	}

	for _, entry := range entries {
		for name, value := range entry.Values {
			if text, _ := value.(string); !utf8.ValidString(name) || !utf8.ValidString(text) {
				return connectapi.DataError(fmt.Errorf("field %.100q of entry %s in stream %s is not UTF-8. To keep such values, encode "+
					"them, as in base64. To send U+FFFD, set event.converting.failure.handling.mode=warn", name, entry.ID, r.cfg.Stream))
			}
		}
	}
	return nil
}

func (r *streamReader) appendText(dst []byte, text string) []byte {
	if !utf8.ValidString(text) {
		text = strings.ToValidUTF8(text, "\uFFFD")
		r.status.Add(connectapi.Condition{
			Code:     codeValueReplaced,
			Subject:  connectapi.Subject{Topic: r.route.Topic},
			Severity: connectapi.SeverityDataLoss,
			Message:  "fields of stream " + r.cfg.Stream + " are not UTF-8, and have got U+FFFD. Encode binary values, as in base64",
			Count:    1,
		})
	}
	return connectapi.AppendString(dst, text)
}

// pendingBetween returns the first IDs in a range that the task's consumer has read and not acknowledged.
func (r *streamReader) pendingBetween(ctx context.Context, first, last string) (ids []string, err error) {
	pending, err := r.client.XPendingExt(ctx, &goredis.XPendingExtArgs{
		Stream:   r.cfg.Stream,
		Group:    r.cfg.Group,
		Consumer: r.cfg.Consumer,
		Start:    first,
		End:      last,
		Count:    pageKeys,
	}).Result()
	for _, entry := range pending {
		ids = append(ids, entry.ID)
	}
	return ids, err
}

// Ack implements [connectapi.Acker] (I3). What it can't acknowledge stays pending, for the next call or to be claimed.
func (r *streamReader) Ack(ctx context.Context, durable []connectapi.Position) error {
	var claimed []string
	var err error
	for _, position := range durable {
		if id, _ := position.Offset.Text("claimed"); id != "" {
			claimed = append(claimed, id)
		} else if id, _ := position.Offset.Text("offset"); id != "" {
			err = r.ackUpTo(ctx, id)
		}
	}
	if len(claimed) > 0 && err == nil {
		err = r.client.XAck(ctx, r.cfg.Stream, r.cfg.Group, claimed...).Err()
	}

	if err = classify(err); connectapi.KindOf(err) == connectapi.Transient || hasCode(err, "NOGROUP") {
		return nil // Read reports it
	}
	return err
}

func (r *streamReader) ackUpTo(ctx context.Context, last string) error {
	for {
		ids, err := r.pendingBetween(ctx, "-", last)
		if len(ids) > 0 {
			err = r.client.XAck(ctx, r.cfg.Stream, r.cfg.Group, ids...).Err()
		}
		if err != nil || len(ids) < pageKeys {
			return err
		}
	}
}

// Close implements [connectapi.SourceTask].
func (r *streamReader) Close(context.Context) error { return r.client.Close() }
