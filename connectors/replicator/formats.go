package replicator

import (
	"strconv"

	"github.com/twmb/franz-go/pkg/kbin"
	"github.com/twmb/franz-go/pkg/kgo"

	connectapi "github.com/penstockio/penstock/connect-api"
)

// This file has MirrorMaker's record formats. Numbers are big-endian, and a string follows its length of two bytes.

// runHeader is our addition to an offset sync, which MirrorMaker ignores. Its value is offsetSync.count in decimal.
const runHeader = "penstock-run"

// offsetSync says that a record of the source, upstream, has an offset at the target, downstream.
type offsetSync struct {
	upstream, downstream int64

	// count is how many records up to this one have consecutive offsets in both clusters. It is at least 1.
	count int64
}

func (s offsetSync) firstUpstream() int64   { return s.upstream - s.count + 1 }
func (s offsetSync) firstDownstream() int64 { return s.downstream - s.count + 1 }

func appendPartition(dst []byte, p connectapi.TopicPartition) []byte {
	return kbin.AppendInt32(kbin.AppendString(dst, p.Topic), p.Partition)
}

func encodeSync(topic string, p connectapi.TopicPartition, s offsetSync) *kgo.Record {
	return &kgo.Record{
		Topic:   topic,
		Key:     appendPartition(nil, p),
		Value:   kbin.AppendInt64(kbin.AppendInt64(nil, s.upstream), s.downstream),
		Headers: []kgo.RecordHeader{{Key: runHeader, Value: strconv.AppendInt(nil, s.count, 10)}},
	}
}

func decodeSync(record *kgo.Record) (p connectapi.TopicPartition, s offsetSync, ok bool) {
	key, value := kbin.Reader{Src: record.Key}, kbin.Reader{Src: record.Value}
	p = connectapi.TopicPartition{Topic: key.String(), Partition: key.Int32()}
	s = offsetSync{upstream: value.Int64(), downstream: value.Int64(), count: 1}

	for _, header := range record.Headers {
		if header.Key == runHeader {
			s.count, _ = strconv.ParseInt(string(header.Value), 10, 64)
		}
	}
	isPossible := s.count > 0 && s.count-1 <= min(s.upstream, s.downstream)
	return p, s, key.Ok() && value.Ok() && isPossible
}

// groupPartition is a partition of the target that a group reads.
type groupPartition struct {
	group string
	connectapi.TopicPartition
}

// checkpoint is the committed offset of a group, upstream, and its translation.
type checkpoint struct {
	upstream, downstream int64
	metadata             string
}

const formatVersion = 0 // of checkpoints and heartbeats

func encodeCheckpoint(topic string, p groupPartition, c checkpoint) ownRecord {
	value := kbin.AppendInt64(kbin.AppendInt64(kbin.AppendInt16(nil, formatVersion), c.upstream), c.downstream)
	return ownRecord{
		topic:  topic,
		key:    appendPartition(kbin.AppendString(nil, p.group), p.TopicPartition),
		value:  kbin.AppendString(value, c.metadata),
		source: connectapi.NewPartition("group", p.group, "topic", p.Topic, "partition", p.Partition),
	}
}

func decodeCheckpoint(record *kgo.Record) (p groupPartition, c checkpoint, ok bool) {
	key, value := kbin.Reader{Src: record.Key}, kbin.Reader{Src: record.Value}
	p = groupPartition{key.String(), connectapi.TopicPartition{Topic: key.String(), Partition: key.Int32()}}
	version := value.Int16()
	c = checkpoint{upstream: value.Int64(), downstream: value.Int64(), metadata: value.String()}
	return p, c, key.Ok() && value.Ok() && version == formatVersion
}

func encodeHeartbeat(sourceAlias, targetAlias string, millis int64) ownRecord {
	return ownRecord{
		topic:  heartbeatsTopic,
		key:    kbin.AppendString(kbin.AppendString(nil, sourceAlias), targetAlias),
		value:  kbin.AppendInt64(kbin.AppendInt16(nil, formatVersion), millis),
		source: connectapi.NewPartition("sourceClusterAlias", sourceAlias, "targetClusterAlias", targetAlias),
	}
}
