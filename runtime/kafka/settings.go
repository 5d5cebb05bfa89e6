package kafka

import (
	"errors"
	"fmt"
	"maps"
	"math"
	"regexp"
	"strconv"
	"strings"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"
)

// settingParser returns the options of the client library for the value of one Kafka client setting.
type settingParser func(value string) ([]kgo.Opt, error)

// The client library has narrower limits than Java's clients. A value beyond them is replaced by the limit.
const (
	minTimeout     = 100 * time.Millisecond
	maxTimeout     = 15 * time.Minute
	longestSetting = math.MaxInt32 * time.Millisecond
)

// commonParsers has the settings that every kind of client has.
var commonParsers = map[string]settingParser{
	"metadata.max.age.ms": milliseconds(time.Second, time.Hour, kgo.MetadataMaxAge),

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
	"linger.ms":           milliseconds(0, time.Minute, kgo.ProducerLinger),
	"delivery.timeout.ms": milliseconds(time.Second, longestSetting, kgo.RecordDeliveryTimeout),
	"request.timeout.ms":  milliseconds(minTimeout, longestSetting, kgo.ProduceRequestTimeout),

	TransactionTimeoutKey: number(1, math.MaxInt32, func(n int64) kgo.Opt {
		return kgo.TransactionTimeout(time.Duration(n) * time.Millisecond)
	}),
	maxRequestSizeKey: number(minBatchLimit, math.MaxInt32, func(n int64) kgo.Opt {
		return kgo.ProducerBatchMaxBytes(int32(min(n, maxBatchLimit)))
	}),
	"buffer.memory": number(1, math.MaxInt, func(n int64) kgo.Opt { return kgo.MaxBufferedBytes(int(n)) }),
})

// consumerParsers has the settings of consumers.
var consumerParsers = withCommonParsers(map[string]settingParser{
	"auto.offset.reset":     autoOffsetReset,
	"isolation.level":       isolationLevel,
	"fetch.max.wait.ms":     milliseconds(10*time.Millisecond, longestSetting, kgo.FetchMaxWait),
	"session.timeout.ms":    milliseconds(minTimeout, longestSetting, kgo.SessionTimeout),
	"heartbeat.interval.ms": milliseconds(time.Millisecond, longestSetting, kgo.HeartbeatInterval),
	"max.poll.interval.ms":  milliseconds(minTimeout, longestSetting, kgo.RebalanceTimeout),

	"fetch.max.bytes":           size(maxRequestBytes/2, kgo.FetchMaxBytes), // an answer has more than its records
	"fetch.min.bytes":           size(maxRequestBytes/2, kgo.FetchMinBytes),
	"max.partition.fetch.bytes": size(maxRequestBytes/2, kgo.FetchMaxPartitionBytes),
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

// milliseconds returns the parser for a time that is given in milliseconds. It brings the time between two limits.
func milliseconds[Opt kgo.Opt](shortest, longest time.Duration, option func(time.Duration) Opt) settingParser {
	return number(0, math.MaxInt64, func(n int64) kgo.Opt {
		return option(max(shortest, time.Duration(min(n, longest.Milliseconds()))*time.Millisecond))
	})
}

// size returns the parser for a number of bytes. It brings the number between 1 and a limit.
func size[Opt kgo.Opt](largest int64, option func(int32) Opt) settingParser {
	return number(0, math.MaxInt32, func(n int64) kgo.Opt { return option(int32(min(max(n, 1), largest))) })
}

// number returns the parser for a number between two limits.
func number(lowest, highest int64, option func(int64) kgo.Opt) settingParser {
	return func(value string) ([]kgo.Opt, error) {
		n, err := strconv.ParseInt(strings.TrimSpace(value), 10, 64)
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

	if _, isAge := ResetAge(value); !isAge {
		return nil, errors.New("must be earliest, latest, none or an age such as by_duration:PT1H")
	}
	return autoOffsetReset("earliest") // the sink task looks up the offsets for the age
}

// ResetAge returns the age in a value of auto.offset.reset such as by_duration:PT1H.
func ResetAge(value string) (age time.Duration, ok bool) {
	match := byDuration.FindStringSubmatch(value)
	if match == nil {
		return 0, false
	}

	days, _ := strconv.Atoi(match[1]) // 0 without days
	rest, err := time.ParseDuration("0s" + strings.ToLower(match[2]))
	return time.Duration(days)*24*time.Hour + rest, err == nil
}

var byDuration = regexp.MustCompile(`^by_duration:P(?:(\d{1,5})D)?(?:T([0-9.HMS]+))?$`)

func isolationLevel(value string) ([]kgo.Opt, error) {
	switch value {
	case "read_committed":
		return []kgo.Opt{kgo.FetchIsolationLevel(kgo.ReadCommitted())}, nil
	case "read_uncommitted":
		return nil, nil
	}
	return nil, errors.New("must be read_committed or read_uncommitted")
}
