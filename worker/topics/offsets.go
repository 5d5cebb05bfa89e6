package topics

import (
	"bytes"
	"context"
	"encoding/json"
	"fmt"
	"log/slog"
	"maps"
	"slices"
	"strconv"
	"strings"
	"sync"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/penstockio/penstock/runtime/kafka"
	"github.com/penstockio/penstock/runtime/kafka/table"
)

// SourceOffset is where a source connector reads on in one of its source partitions. Partition and Offset are flat
// JSON objects that only the connector understands. A nil Offset deletes what is stored for the partition.
type SourceOffset struct {
	Partition json.RawMessage
	Offset    json.RawMessage
}

// Offsets is the offset topic with its view. It is safe for concurrent use.
//
// Each task writes its own offsets, through a producer that is fenced when the task
// starts elsewhere.
type Offsets struct {
	table *table.Table
	log   *slog.Logger
	owner *OffsetsOwner // nil: it is the topic of the workers

	mu         sync.Mutex
	ignored    int // records that could not be read
	size       int // of the view
	isTooLarge bool
	connectors map[string]map[string]storedOffset // by connector and normalized partition
}

// storedOffset is a source offset as it stands in the topic.
type storedOffset struct {
	SourceOffset
	key            []byte // of the record; later records of the partition must have the same
	topicPartition int32
	recordOffset   int64
	writtenAt      time.Time
}

// isBefore reports whether another offset of the same source partition was written later. They are in different partitions
// of the topic if somebody has changed their number.
func (s storedOffset) isBefore(other storedOffset) bool {
	if s.topicPartition != other.topicPartition {
		return s.writtenAt.Before(other.writtenAt)
	}
	return s.recordOffset < other.recordOffset
}

// size returns about how much memory it takes in the view. The partition is there three times. All short offsets
// count the same, so that one can replace another when the view is full.
func (s storedOffset) size() int {
	const overhead, shortOffset = 200, 256
	if s.key == nil {
		return 0
	}
	return 3*len(s.key) + max(len(s.Offset), shortOffset) + overhead
}

// OffsetsOwner is a connector that has an offset topic of its own. Users can write anything there.
type OffsetsOwner struct {
	Connector string
	Charge    func(bytes int) // is called when the view grows or shrinks
}

// maxOwnOffsetBytes limits the view of such a topic. That is enough for some 100,000 source partitions.
const maxOwnOffsetBytes = 64 << 20

// roomForUsers is the size up to which users who are no super users may fill the view by changing offsets.
const roomForUsers = 64 << 20

// OpenOffsets opens the offset topic of the workers and reads it to its end.
func OpenOffsets(
	ctx context.Context, clients *kafka.Clients, topic kafka.TopicSpec, log *slog.Logger,
) (*Offsets, error) {
	o := &Offsets{log: log.With("topic", topic.Name)}
	return o.open(ctx, clients, table.Spec{Topic: topic})
}

// OpenOwnOffsets is like OpenOffsets for the topic of a connector. The view has only the offsets of that.
func OpenOwnOffsets(
	ctx context.Context, clients *kafka.Clients, topic kafka.TopicSpec, owner OffsetsOwner, log *slog.Logger,
) (*Offsets, error) {
	o := &Offsets{log: log.With("topic", topic.Name, "connector", owner.Connector), owner: &owner}
	return o.open(ctx, clients, table.Spec{Topic: topic, MaxTailBytes: maxOwnOffsetBytes})
}

func (o *Offsets) open(ctx context.Context, clients *kafka.Clients, spec table.Spec) (_ *Offsets, err error) {
	o.connectors, spec.Apply = map[string]map[string]storedOffset{}, o.apply
	if o.table, err = table.Open(ctx, clients, spec, o.log); err != nil {
		return nil, err
	}
	return o, nil
}

// Close stops reading the topic.
func (o *Offsets) Close() { o.table.Close() }

// Problem returns why reading the topic failed, or nil if records have been read since.
func (o *Offsets) Problem() error { return o.table.Problem() }

// Committed returns all offsets of a connector that are committed now, sorted by partition.
//
// That includes offsets that were committed after the beginning of a transaction which the producer of another task
// has left open. So a task that has fenced its predecessor sees everything that the predecessor committed, and need
// not wait until that transaction times out.
func (o *Offsets) Committed(ctx context.Context, connector string) ([]SourceOffset, error) {
	latest, err := o.Latest(ctx, connector)

	committed := make([]SourceOffset, 0, len(latest))
	for _, written := range latest {
		if written.Offset != nil {
			committed = append(committed, written.SourceOffset)
		}
	}
	return committed, err
}

// WrittenOffset is an offset, or its deletion, with the time at which it was written.
type WrittenOffset struct {
	SourceOffset
	At time.Time
}

// Latest is like Committed, but includes the partitions whose offsets were deleted.
func (o *Offsets) Latest(ctx context.Context, connector string) ([]WrittenOffset, error) {
	if err := o.table.ReadToEnd(ctx); err != nil {
		return nil, err
	}
	tail, err := o.table.Tail(ctx)
	if err != nil {
		return nil, err
	}

	o.mu.Lock()
	offsets, isTooLarge := maps.Clone(o.connectors[connector]), o.isTooLarge
	o.mu.Unlock()
	if isTooLarge {
		return nil, fmt.Errorf("the offsets of connector %s in topic %s take more than %d MiB: find out who has written them, "+
			"and delete them there", connector, o.table.Topic(), maxOwnOffsetBytes>>20)
	}
	if offsets == nil {
		offsets = map[string]storedOffset{}
	}

	// The view may have passed some records of the tail by now.
	for _, r := range tail {
		name, partition, stored, err := decodeOffset(r)
		if err == nil && name == connector && !stored.isBefore(offsets[partition]) {
			offsets[partition] = stored
		}
	}

	out := make([]WrittenOffset, 0, len(offsets))
	for _, partition := range slices.Sorted(maps.Keys(offsets)) {
		out = append(out, WrittenOffset{offsets[partition].SourceOffset, offsets[partition].writtenAt})
	}
	return out, nil
}

// HasRoom reports whether a user who is no super user may store offsets. Those that take no more memory than the ones
// which they replace always have room. The deletion of an unknown partition takes memory, too.
func (o *Offsets) HasRoom(ctx context.Context, connector string, offsets []SourceOffset) (bool, error) {
	size, err := o.sizeWithTail(ctx)
	if err != nil {
		return false, err
	}

	for _, offset := range offsets {
		key, err := o.recordKey(connector, offset.Partition)
		if err != nil {
			return false, err
		}
		added := o.addedBy(&kgo.Record{Key: key, Value: offset.Offset})
		if size += added; added > 0 && size > roomForUsers {
			return false, nil
		}
	}
	return true, nil
}

// sizeWithTail returns about how large the view is when it has all records that are committed now.
func (o *Offsets) sizeWithTail(ctx context.Context) (int, error) {
	if err := o.table.ReadToEnd(ctx); err != nil {
		return 0, err
	}
	tail, err := o.table.Tail(ctx)
	if err != nil {
		return 0, err
	}

	size := 0
	for _, r := range tail {
		size += o.addedBy(r)
	}

	o.mu.Lock()
	defer o.mu.Unlock()
	return size + o.size, nil
}

// addedBy returns by how much a record would make the view grow, or 0.
func (o *Offsets) addedBy(r *kgo.Record) int {
	connector, partition, stored, err := decodeOffset(r)
	if err != nil {
		return 0 // the view ignores it
	}

	o.mu.Lock()
	defer o.mu.Unlock()
	return max(stored.size()-o.connectors[connector][partition].size(), 0)
}

// Records returns the records that store offsets of a connector.
func (o *Offsets) Records(connector string, offsets []SourceOffset) ([]*kgo.Record, error) {
	records := make([]*kgo.Record, 0, len(offsets))
	for _, offset := range offsets {
		key, err := o.recordKey(connector, offset.Partition)
		if err != nil {
			return nil, fmt.Errorf("writing an offset of connector %s: %w", connector, err)
		}
		records = append(records, &kgo.Record{
			Topic:     o.table.Topic(),
			Partition: kafka.ByKey,
			Key:       key,
			Value:     offset.Offset,
		})
	}
	return records, nil
}

// Write stores an offset that belongs to no task.
func (o *Offsets) Write(ctx context.Context, connector string, offset SourceOffset) error {
	key, err := o.recordKey(connector, offset.Partition)
	if err != nil {
		return err
	}
	return o.table.Write(ctx, table.Record{Key: key, Value: offset.Offset})
}

// recordKey returns the key of a source partition: the JSON array [connector, partition]. If the partition
// has been stored before, the key has the same bytes as then.
func (o *Offsets) recordKey(connector string, partition json.RawMessage) ([]byte, error) {
	normalized, err := normalizePartition(partition)
	if err != nil {
		return nil, err
	}

	o.mu.Lock()
	defer o.mu.Unlock()
	if stored, ok := o.connectors[connector][normalized]; ok {
		return stored.key, nil
	}

	key := append([]byte("["), encodeJSON(connector)...)
	key = append(key, ',')
	key = append(key, compactJSON(partition)...)
	return append(key, ']'), nil
}

func (o *Offsets) apply(r *kgo.Record) {
	connector, partition, stored, err := decodeOffset(r)

	o.mu.Lock()
	defer o.mu.Unlock()
	if err != nil {
		o.noteIgnored(r, err)
		return
	}

	known := o.connectors[connector][partition]
	if stored.topicPartition != known.topicPartition && stored.isBefore(known) {
		return
	}

	growth := stored.size() - known.size()
	if o.owner != nil && !o.makeRoom(connector, growth) {
		return
	}
	o.size += growth
	if o.connectors[connector] == nil {
		o.connectors[connector] = map[string]storedOffset{}
	}

	// A tombstone is kept, too: Committed has to know that it is newer than a record of the tail.
	o.connectors[connector][partition] = stored
}

// noteIgnored logs the first record that can't be read, and then the tenth, the hundredth and so on.
func (o *Offsets) noteIgnored(r *kgo.Record, err error) {
	o.ignored++
	if isPowerOfTen := strings.TrimRight(strconv.Itoa(o.ignored), "0") == "1"; isPowerOfTen {
		o.log.Warn("ignoring an offset record",
			"partition", r.Partition, "offset", r.Offset, "ignored", o.ignored, "error", fmt.Sprintf("%.500s", err))
	}
}

// makeRoom reports whether an offset goes into the view of an owner, and charges it then.
func (o *Offsets) makeRoom(connector string, growth int) bool {
	if connector != o.owner.Connector || o.isTooLarge {
		return false
	}

	if o.isTooLarge = o.size+growth > maxOwnOffsetBytes; o.isTooLarge {
		return false
	}
	o.owner.Charge(growth)
	return true
}

// maxPartitionBytes is twice what a plugin may use. A partition takes a hundred times its size while it is decoded.
const maxPartitionBytes = 128 << 10

// decodeOffset returns what a record stores, with the name of the connector and the normalized source partition.
func decodeOffset(r *kgo.Record) (connector, partition string, stored storedOffset, err error) {
	if len(r.Key) > 2*maxPartitionBytes {
		return "", "", storedOffset{}, fmt.Errorf("its key has %d bytes, and the limit is %d", len(r.Key), 2*maxPartitionBytes)
	}

	var key []json.RawMessage
	if err := json.Unmarshal(r.Key, &key); err != nil || len(key) != 2 || json.Unmarshal(key[0], &connector) != nil {
		return "", "", storedOffset{}, fmt.Errorf("its key %.200q is not [connector, partition]", r.Key)
	}
	partition, err = normalizePartition(key[1])
	if err != nil {
		return "", "", storedOffset{}, fmt.Errorf("connector %s: %w", connector, err)
	}

	stored = storedOffset{
		SourceOffset:   SourceOffset{Partition: bytes.Clone(key[1]), Offset: bytes.Clone(r.Value)},
		key:            bytes.Clone(r.Key),
		topicPartition: r.Partition,
		recordOffset:   r.Offset,
		writtenAt:      r.Timestamp,
	}
	return connector, partition, stored, nil
}

// normalizePartition returns the same text for source partitions that differ only in the order of their members, in
// blanks or in escapes.
func normalizePartition(partition []byte) (string, error) {
	if len(partition) > maxPartitionBytes {
		return "", fmt.Errorf("a source partition has %d bytes, and the limit is %d", len(partition), maxPartitionBytes)
	}

	decoder := json.NewDecoder(bytes.NewReader(partition))
	decoder.UseNumber()
	var members map[string]any
	if err := decoder.Decode(&members); err != nil {
		return "", fmt.Errorf("a source partition must be a flat JSON object: %w", err)
	}
	return string(encodeJSON(members)), nil // encoding/json sorts the members of a map
}

// compactJSON removes the spaces between members.
func compactJSON(b []byte) []byte {
	var out bytes.Buffer
	if json.Compact(&out, b) != nil {
		return b
	}
	return out.Bytes()
}
