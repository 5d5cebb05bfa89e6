package kafka

import (
	"errors"
	"fmt"
	"maps"
	"math"
	"strconv"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"
)

// settingParser returns the options of the client library for the value of one Kafka client setting.
type settingParser func(value string) ([]kgo.Opt, error)

// maxTimeout is the longest timeout that the client library accepts.
const maxTimeout = 15 * time.Minute

// commonParsers has the settings that every kind of client has.
var commonParsers = map[string]settingParser{
	"metadata.max.age.ms": milliseconds(func(d time.Duration) kgo.Opt { return kgo.MetadataMaxAge(max(d, time.Second)) }),

	"request.timeout.ms": number(100, math.MaxInt32, func(n int64) kgo.Opt {
		return kgo.RequestTimeoutOverhead(min(time.Duration(n)*time.Millisecond, maxTimeout))
	}),

	"connections.max.idle.ms": number(-1, math.MaxInt32, func(n int64) kgo.Opt {
		if n < 0 { // Kafka's value for "never"
			return kgo.ConnIdleTimeout(maxTimeout)
		}
		return kgo.ConnIdleTimeout(min(max(time.Duration(n)*time.Millisecond, time.Second), maxTimeout))
	}),
}

// producerParsers has the settings of producers. It leaves out batch.size: the client library has one limit for records
// and batches, and a record that is larger than batch.size must be sent nevertheless.
var producerParsers = withCommonParsers(map[string]settingParser{
	"acks":                acks,
	"enable.idempotence":  enableIdempotence,
	"compression.type":    compressionType,
	"linger.ms":           milliseconds(func(d time.Duration) kgo.Opt { return kgo.ProducerLinger(d) }),
	"delivery.timeout.ms": milliseconds(func(d time.Duration) kgo.Opt { return kgo.RecordDeliveryTimeout(d) }),
	"request.timeout.ms":  milliseconds(func(d time.Duration) kgo.Opt { return kgo.ProduceRequestTimeout(d) }),

	maxRequestSizeKey: number(minBatchLimit, maxBatchLimit, func(n int64) kgo.Opt {
		return kgo.ProducerBatchMaxBytes(int32(n))
	}),
	"buffer.memory": number(1, math.MaxInt32, func(n int64) kgo.Opt { return kgo.MaxBufferedBytes(int(n)) }),
})

// consumerParsers has the settings of consumers.
var consumerParsers = withCommonParsers(map[string]settingParser{
	"auto.offset.reset":     autoOffsetReset,
	"isolation.level":       isolationLevel,
	"fetch.max.wait.ms":     milliseconds(func(d time.Duration) kgo.Opt { return kgo.FetchMaxWait(d) }),
	"session.timeout.ms":    milliseconds(func(d time.Duration) kgo.Opt { return kgo.SessionTimeout(d) }),
	"heartbeat.interval.ms": milliseconds(func(d time.Duration) kgo.Opt { return kgo.HeartbeatInterval(d) }),
	"max.poll.interval.ms":  milliseconds(func(d time.Duration) kgo.Opt { return kgo.RebalanceTimeout(d) }),

	"fetch.max.bytes": number(1, math.MaxInt32, func(n int64) kgo.Opt { return kgo.FetchMaxBytes(int32(n)) }),
	"fetch.min.bytes": number(1, math.MaxInt32, func(n int64) kgo.Opt { return kgo.FetchMinBytes(int32(n)) }),
	"max.partition.fetch.bytes": number(1, math.MaxInt32, func(n int64) kgo.Opt {
		return kgo.FetchMaxPartitionBytes(int32(n))
	}),
})

// withCommonParsers adds the common settings to those of one kind of client. If both have a key, it means what it means
// for that kind.
func withCommonParsers(parsers map[string]settingParser) map[string]settingParser {
	all := maps.Clone(commonParsers)
	maps.Copy(all, parsers)
	return all
}

// parseSettings returns the options for the settings that have a parser. Others have no effect, as in Java's clients.
func parseSettings(parsers map[string]settingParser, settings map[string]string) ([]kgo.Opt, error) {
	var all []kgo.Opt
	for key, value := range settings {
		parse, ok := parsers[key]
		if !ok {
			continue
		}
		opts, err := parse(value)
		if err != nil {
			return nil, fmt.Errorf("invalid value %q for configuration %s: %w", value, key, err)
		}
		all = append(all, opts...)
	}
	return all, nil
}

// milliseconds returns the parser for a time that is given in milliseconds.
func milliseconds(option func(time.Duration) kgo.Opt) settingParser {
	return number(0, math.MaxInt32, func(n int64) kgo.Opt { return option(time.Duration(n) * time.Millisecond) })
}

// number returns the parser for a number between two limits.
func number(lowest, highest int64, option func(int64) kgo.Opt) settingParser {
	return func(value string) ([]kgo.Opt, error) {
		n, err := strconv.ParseInt(value, 10, 64)
		if err != nil || n < lowest || n > highest {
			return nil, fmt.Errorf("must be a whole number from %d to %d", lowest, highest)
		}
		return []kgo.Opt{option(n)}, nil
	}
}

func acks(value string) ([]kgo.Opt, error) {
	switch value {
	case "all", "-1":
		return []kgo.Opt{kgo.RequiredAcks(kgo.AllISRAcks())}, nil
	case "1":
		return []kgo.Opt{kgo.RequiredAcks(kgo.LeaderAck()), kgo.DisableIdempotentWrite()}, nil
	case "0":
		return []kgo.Opt{kgo.RequiredAcks(kgo.NoAck()), kgo.DisableIdempotentWrite()}, nil
	}
	return nil, errors.New("must be all, -1, 1 or 0")
}

func enableIdempotence(value string) ([]kgo.Opt, error) {
	isEnabled, err := strconv.ParseBool(value)
	if err != nil || isEnabled {
		return nil, err
	}
	return []kgo.Opt{kgo.DisableIdempotentWrite(), kgo.MaxProduceRequestsInflightPerBroker(1)}, nil
}

func compressionType(value string) ([]kgo.Opt, error) {
	if value == "lz4" {
		return []kgo.Opt{kgo.WithCompressor(lz4Compressor{})}, nil
	}

	codecs := map[string]kgo.CompressionCodec{
		"none":   kgo.NoCompression(),
		"gzip":   kgo.GzipCompression(),
		"snappy": kgo.SnappyCompression(),
		"zstd":   kgo.ZstdCompression(),
	}
	codec, ok := codecs[value]
	if !ok {
		return nil, errors.New("must be none, gzip, snappy, lz4 or zstd")
	}
	return []kgo.Opt{kgo.ProducerBatchCompression(codec)}, nil
}

func autoOffsetReset(value string) ([]kgo.Opt, error) {
	atStart, atEnd := kgo.NewOffset().AtStart(), kgo.NewOffset().AtEnd()
	switch value {
	case "earliest":
		return []kgo.Opt{kgo.ConsumeStartOffset(atStart), kgo.ConsumeResetOffset(atStart)}, nil
	case "latest":
		return []kgo.Opt{kgo.ConsumeStartOffset(atEnd), kgo.ConsumeResetOffset(atEnd)}, nil
	case "none":
		return []kgo.Opt{kgo.ConsumeStartOffset(atStart), kgo.ConsumeResetOffset(kgo.NoResetOffset())}, nil
	}
	return nil, errors.New("must be earliest, latest or none")
}

func isolationLevel(value string) ([]kgo.Opt, error) {
	switch value {
	case "read_committed":
		return []kgo.Opt{kgo.FetchIsolationLevel(kgo.ReadCommitted())}, nil
	case "read_uncommitted":
		return nil, nil
	}
	return nil, errors.New("must be read_committed or read_uncommitted")
}
