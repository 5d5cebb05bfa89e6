package replicator

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"

	connectapi "github.com/penstockio/penstock/connect-api"
	"github.com/penstockio/penstock/connect-api/backoff"
)

const (
	// originHeader names a cluster that a record was copied from, as ID/ALIAS/. A record has one for each such cluster (I3).
	originHeader = "penstock-origin"

	offsetField  = "offset"   // of a source offset: the last record that was read
	topicIDField = "topic_id" // our addition, which tells a topic from an earlier one with its name
	copyIDField  = "copy_id"  // the same for its copy

	checkInterval = 5 * time.Second // for whether the source is still there, with the same topics
	unknown       = -1              // as an offset
)

const lagMetric = "lag_records"

var metrics = []connectapi.Metric{
	{Name: lagMetric, Unit: "records", Help: "Offsets of the source cluster that the task has yet to read, as of its last fetches."},
}

// partition is a partition of the source that a task copies.
type partition struct {
	connectapi.TopicPartition
	route     *connectapi.Route
	source    connectapi.Partition
	hasOrigin bool // its copies get originHeader

	topicID    string // empty if it is not known
	copyID     string // that of the target's topic, which has the records before next
	next       int64  // the offset to read, or unknown
	end        int64  // as of the last fetch
	isConsumed bool
	isTwoWay   bool // it has records that came from the target
}

// copier reads partitions of the source. After any error it connects anew, and compares them with its offsets.
type copier struct {
	*flow
	host       connectapi.SourceContext
	status     *connectapi.Status
	syncs      *syncWriter
	partitions map[connectapi.TopicPartition]*partition
	topics     []string

	consumer     *kgo.Client // nil: not connected
	origin       []byte      // the value of originHeader for the source
	targetOrigin []byte      // how such a value for the target begins
	checkedAt    time.Time
	retry        backoff.Backoff
	backlog      []fetchedRecords
	spans        []span // of the rows of one read; reused
}

func newCopier(f *flow, host connectapi.SourceContext, status *connectapi.Status, syncs *syncWriter) (*copier, error) {
	c := &copier{flow: f, host: host, status: status, syncs: syncs, retry: backoff.Backoff{Max: 5 * time.Second}}
	c.partitions = map[connectapi.TopicPartition]*partition{}

	topics := map[string]bool{}
	for _, text := range f.cfg.Partitions {
		tp, err := parsePartition(text)
		if err != nil {
			return nil, err
		}
		p := &partition{
			TopicPartition: tp,
			route:          newRoute(f.policy.copyOf(tp.Topic), tp.Partition),
			source:         connectapi.NewPartition("cluster", f.cfg.SourceAlias, "partition", tp.Partition, "topic", tp.Topic),
			hasOrigin:      f.policy.keepsName(tp.Topic),
			next:           unknown,
		}

		if last, err := host.Committed()[p.source].Int64(offsetField); err == nil {
			p.next = last + 1
			p.topicID, _ = host.Committed()[p.source].Text(topicIDField) // MirrorMaker stores none
			p.copyID, _ = host.Committed()[p.source].Text(copyIDField)
		}
		c.partitions[tp], topics[tp.Topic] = p, true
	}
	c.topics = keysOf(topics)
	return c, nil
}

// read adds records to a batch. It rides out the outage of a cluster, and fails if one refuses a request.
func (c *copier) read(ctx context.Context, b *connectapi.Batch) error {
	var err error
	if len(c.backlog) == 0 {
		if err = c.ensureConnected(ctx, b); err == nil {
			err = c.fetch(ctx)
		}
	}
	c.addBacklog(b)
	if err == nil || ctx.Err() != nil {
		return nil
	}

	c.disconnect()
	if _, isTooLarge := errors.AsType[*kgo.ErrDecompressTooLarge](err); isTooLarge {
		return fmt.Errorf("%w; to skip the batch, set the connector's offset to its last record", err)
	}
	if isRefusal(err) && !errors.Is(err, kerr.OffsetOutOfRange) {
		return err
	}
	c.host.Report("a cluster: "+err.Error(), nil)
	return c.retry.Wait(ctx)
}

func (c *copier) disconnect() {
	if c.consumer != nil {
		c.consumer.Close()
		c.consumer = nil
	}
}

// ensureConnected starts a consumer if there is none, or if topics were deleted or created since it has started. The client
// would wait for those, and for a cluster that is gone, without a word.
func (c *copier) ensureConnected(ctx context.Context, b *connectapi.Batch) error {
	if c.consumer != nil && time.Since(c.checkedAt) < checkInterval {
		return nil
	}

	ctx, cancel := context.WithTimeout(ctx, c.cfg.AdminTimeout)
	defer cancel()
	metadata, err := c.source.describe(ctx, c.topics...)
	if err != nil {
		return err
	}

	copies, err := c.describeCopies(ctx)
	if err != nil {
		return err
	}

	var lag int64
	for _, p := range c.partitions {
		topic := metadata.Topics[p.Topic]
		if _, exists := topic.Partitions[p.Partition]; exists != p.isConsumed || exists && idOf(topic) != p.topicID {
			c.disconnect()
		}
		if p.isConsumed && idOf(copies.Topics[p.route.Topic]) != p.copyID {
			c.disconnect()
		}
		if p.isConsumed {
			lag += max(p.end-p.next, 0)
		}
	}
	if c.consumer == nil {
		if err := c.connect(ctx, b, metadata); err != nil {
			return err
		}
	}

	c.checkedAt = time.Now()
	c.host.Report("", map[string]float64{lagMetric: float64(lag)})
	return nil
}

func (c *copier) describeCopies(ctx context.Context) (kadm.Metadata, error) {
	var names []string
	for _, topic := range c.topics {
		names = append(names, c.policy.copyOf(topic))
	}
	return c.target.describe(ctx, names...)
}

// idOf returns the id of a topic, or "" if its cluster has none.
func idOf(topic kadm.TopicDetail) string { return idText(topic.ID) }

func idText(id kadm.TopicID) string {
	if id == (kadm.TopicID{}) {
		return ""
	}
	return id.String()
}

func (c *copier) connect(ctx context.Context, b *connectapi.Batch, source kadm.Metadata) error {
	if err := c.createCopies(ctx, source.Topics); err != nil {
		return err
	}
	target, err := c.describeCopies(ctx)
	if err != nil {
		return err
	}
	c.origin, c.targetOrigin = []byte(source.Cluster+"/"+c.cfg.SourceAlias+"/"), []byte(target.Cluster+"/")
	if source.Cluster == target.Cluster { // as with clusters from one image or backup
		c.targetOrigin = append(c.targetOrigin, c.cfg.TargetAlias+"/"...)
	}

	starts, ends, err := c.source.bounds(ctx, keysOf(source.Topics)...)
	if err != nil {
		return err
	}

	from := startOffsets{}
	for _, p := range c.partitions {
		start, hasStart := starts.Lookup(p.Topic, p.Partition)
		end, hasEnd := ends.Lookup(p.Topic, p.Partition)
		if p.isConsumed = hasStart && hasEnd; !p.isConsumed {
			continue
		}

		c.checkCopy(p, idOf(target.Topics[p.route.Topic]), start.Offset)
		c.place(p, idOf(source.Topics[p.Topic]), start.Offset, end.Offset)
		if c.cfg.Start == "latest" { // or a restart before the first record would skip to the end again
			b.Position(p.source, p.offset())
		}
		if from[p.Topic] == nil {
			from[p.Topic] = map[int32]kgo.Offset{}
		}
		from[p.Topic][p.Partition] = kgo.NewOffset().At(p.next)
	}

	isolation := kgo.ReadCommitted()
	if c.cfg.Isolation == "read_uncommitted" {
		isolation = kgo.ReadUncommitted()
	}
	c.consumer, err = c.source.newConsumer(from, kgo.FetchIsolationLevel(isolation), kgo.ConsumeResetOffset(kgo.NoResetOffset()))
	return err
}

// checkCopy makes a partition begin again if its copy is a new topic.
func (c *copier) checkCopy(p *partition, copyID string, start int64) {
	if p.copyID != "" && p.copyID != copyID {
		c.warn(p, codeCopyReset, connectapi.SeverityWarning, "has a copy that was deleted, so it is copied from its start. "+
			"Some later records may precede that")
		p.next = start
	}
	p.copyID = copyID
}

// place sets the offset at which a partition goes on, and reports if that is not where it has stopped.
func (c *copier) place(p *partition, topicID string, start, end int64) {
	switch {
	case p.next == unknown && c.cfg.Start == "latest":
		p.next = end
	case p.next == unknown:
		p.next = start

	case p.next > end, p.topicID != "" && p.topicID != topicID:
		c.warn(p, codeSourceReset, connectapi.SeverityWarning, "was created again or has lost its end, so it is copied from "+
			"its start. The target keeps the earlier records too")
		p.next = start

	case p.next < start:
		c.warn(p, codeRecordsLost, connectapi.SeverityDataLoss, fmt.Sprintf("has deleted the offsets %d to %d before they "+
			"were copied. Raise the topic's retention", p.next, start-1))
		p.next = start
	}
	p.topicID, p.end = topicID, end
}

func (c *copier) warn(p *partition, code string, severity connectapi.Severity, text string) {
	c.status.Set(connectapi.Condition{
		Code:     code,
		Subject:  connectapi.Subject{Topic: p.route.Topic},
		Severity: severity,
		Message:  fmt.Sprintf("partition %d of the source's topic %s %s", p.Partition, p.Topic, text),
	})
}

// fetch waits for records, and puts them into the backlog.
func (c *copier) fetch(ctx context.Context) (err error) {
	ctx, cancel := context.WithTimeout(ctx, c.cfg.PollTimeout)
	defer cancel()

	poll(ctx, c.consumer).EachTopic(func(topic kgo.FetchTopic) {
		for _, fetched := range topic.Partitions {
			if failure := c.take(topic, fetched); failure != nil && !errors.Is(failure, ctx.Err()) {
				err = fmt.Errorf("reading partition %d of the source's topic %s: %w", fetched.Partition, topic.Topic, failure)
			}
		}
	})

	if err == nil {
		c.retry.Reset()
	}
	return err
}

// take puts the records of a partition into the backlog. A consumer looks up the id of a topic by itself, so it may read a
// newer topic than the one that its offsets are for. Such records are dropped with an error, after which the copier connects
// anew. Before Kafka 3.1 a fetch has no id, and only [copier.ensureConnected] notices the new topic.
func (c *copier) take(topic kgo.FetchTopic, fetched kgo.FetchPartition) error {
	p := c.partitions[connectapi.TopicPartition{Topic: topic.Topic, Partition: fetched.Partition}]
	if p == nil {
		return fetched.Err
	}
	if id := idText(topic.TopicID); id != "" && p.topicID != "" && id != p.topicID {
		return errors.New("the topic was created again")
	}

	if len(fetched.Records) > 0 {
		p.end, c.backlog = fetched.HighWatermark, append(c.backlog, fetchedRecords{p, fetched.Records})
	}
	if _, isTruncated := errors.AsType[*kgo.ErrDataLoss](fetched.Err); isTruncated { // the client goes on
		c.warn(p, codeSourceReset, connectapi.SeverityWarning, "has lost records in a leader election. The target keeps them")
		return nil
	}
	return fetched.Err
}

// offset returns the source offset of a partition.
func (p *partition) offset() connectapi.Offset {
	fields := []any{offsetField, p.next - 1}
	if p.topicID != "" {
		fields = append(fields, topicIDField, p.topicID)
	}
	if p.copyID != "" {
		fields = append(fields, copyIDField, p.copyID)
	}
	return connectapi.NewOffset(fields...)
}
