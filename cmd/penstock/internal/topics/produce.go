package topics

import (
	"bufio"
	"bytes"
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"slices"
	"strconv"
	"strings"
	"sync/atomic"
	"time"

	"github.com/spf13/cobra"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/penstockio/penstock/broker/batch"
	"github.com/penstockio/penstock/cmd/penstock/internal/client"
	"github.com/penstockio/penstock/cmd/penstock/internal/exit"
	"github.com/penstockio/penstock/internal/format/textfile"
	"github.com/penstockio/penstock/runtime/kafka"
)

// defaultMaxRecordSize is for a topic whose max.message.bytes the user may not read. It is below Kafka's default.
const defaultMaxRecordSize = 1_000_000

const crAdvice = "set --cr-ends-lines if lines end with carriage returns"

// production holds the options for how `topic produce` turns lines into records.
type production struct {
	topic        string
	partition    int32
	keySeparator string
	headers      []kgo.RecordHeader
	emptyIsNull  bool
	encoding     *textfile.Encoding // nil: the input is no text
	lineEnds     textfile.LineEnds
}

func (s *session) produceCommand() *cobra.Command {
	command := s.commandForTopics("produce TOPIC", "Write each line of stdin to a topic", cobra.ExactArgs(1))
	command.Example = `  echo '7={"id": 7}' | penstock topic produce orders --key-separator =`

	var p production
	flags := command.Flags()
	flags.Int32Var(&p.partition, "partition", kafka.ByKey, "partition of the records; -1: chosen by the key")
	flags.StringVar(&p.keySeparator, "key-separator", "", "what ends the key in each line (default: records have no key)")
	flags.BoolVar(&p.emptyIsNull, "tombstones", false, "write an empty value as null")
	headers := flags.StringArray("header", nil, "a header of every record as `key=value`; may be repeated")
	encoding := flags.String("encoding", "",
		"`name` of the input's encoding if it has no byte order mark, such as windows-1252; binary: write the bytes as they are "+
			"(default: UTF-8 without NUL characters)")
	crEndsLines := flags.Bool("cr-ends-lines", false, "a carriage return without a line feed also ends a line")
	deliverAt := flags.String("deliver-at", "",
		"when share groups of the bundled broker get the records: a `time` such as 2026-11-29T10:00, or +90m")

	return s.WithBrokers(command, func(ctx context.Context, args []string) (err error) {
		p.topic = args[0]
		if *encoding != "binary" {
			if p.encoding, err = textfile.Lookup(*encoding); err != nil {
				return exit.UsageErrorf("--encoding: %w", err)
			}
		}
		if *crEndsLines {
			if p.encoding == nil {
				return exit.UsageErrorf("--cr-ends-lines is for text: name its --encoding")
			}
			p.lineEnds = textfile.AllEnds
		}
		if *deliverAt != "" {
			at, ok := client.ParseLaterTime(*deliverAt)
			if !ok {
				return exit.UsageErrorf("--deliver-at must be a time such as 2026-11-29T10:00, or a delay such as +90m, not %q", *deliverAt)
			}
			if time.Until(at) > batch.MaxDelay {
				return exit.UsageErrorf("--deliver-at %s is more than %d days ahead", *deliverAt, batch.MaxDelay/(24*time.Hour))
			}
			*headers = append(*headers, fmt.Sprint(batch.DeliverAtHeader, "=", at.UnixMilli()))
		}
		for _, header := range *headers {
			key, value, ok := strings.Cut(header, "=")
			if !ok {
				return exit.UsageErrorf("--header must be key=value, not %q", header)
			}
			p.headers = append(p.headers, kgo.RecordHeader{Key: key, Value: []byte(value)})
		}

		detail, err := s.Brokers.Topic(ctx, p.topic)
		if err != nil {
			return err
		}
		if _, exists := detail.Partitions[p.partition]; !exists && p.partition != kafka.ByKey {
			return exit.UsageErrorf("--partition must be from 0 to %d, not %d", len(detail.Partitions)-1, p.partition)
		}

		written, err := s.produce(ctx, p)
		if err != nil {
			return fmt.Errorf("%w (records written: %d)", err, written)
		}
		t := client.NewTable("TOPIC", "RECORDS")
		t.Add(p.topic, written)
		return s.Print(map[string]any{"topic": p.topic, "records": written}, t)
	})
}

// produce writes the lines of stdin up to the first failure, and returns how many the broker has acknowledged.
func (s *session) produce(ctx context.Context, p production) (int64, error) {
	config, _ := s.Brokers.TopicConfig(ctx, p.topic) // the user may lack the right to describe it
	maxSize := maxRecordSize(config)
	open := kafka.NewOpenPartitions(config)
	producer, err := s.Brokers.Clients.Producer("produce", nil, append(s.Brokers.Login.Options(),
		kgo.ProducerBatchMaxBytes(int32(maxSize)), kgo.RecordDeliveryTimeout(max(s.Timeout, time.Second)))...)
	if err != nil {
		return 0, err
	}
	defer producer.Close()

	// A failure ends the reading. The lines that were read before it are still written.
	reading, fail := context.WithCancelCause(ctx)
	defer fail(nil)
	var written atomic.Int64

	lines := p.scanLines(client.Interruptible(reading, s.Stdin))
	lines.Buffer(nil, maxSize)
	checksCR := p.encoding != nil
	count := 0
	for lines.Scan() && reading.Err() == nil {
		count++
		number := count
		if number == 1 && lines.HasAssumedCREnds() {
			s.Notef("warning: the input has no line feed, so its carriage returns end records: --encoding binary keeps it whole")
		}
		if checksCR && textfile.Default.HasInnerCR(lines.Bytes()) {
			s.Notef("warning: line %d has a carriage return, which stays in the record: %s", number, crAdvice)
			checksCR = false
		}

		record, ok := p.record(lines.Bytes())
		if !ok {
			fail(exit.UsageErrorf("line %d does not contain the --key-separator %q", number, p.keySeparator))
			break
		}
		open.Place(record)
		producer.Produce(ctx, record, func(_ *kgo.Record, err error) {
			switch {
			case err == nil:
				written.Add(1)
			case errors.Is(err, kerr.InvalidRecord) && slices.ContainsFunc(record.Headers, isDeliverAt):
				fail(fmt.Errorf("writing line %d: %w The header %s needs Unix milliseconds: see --deliver-at",
					number, err, batch.DeliverAtHeader))
			case errors.Is(err, kerr.InvalidRecord) && p.keySeparator == "":
				fail(fmt.Errorf("writing line %d: %w A compacted topic needs keys: see --key-separator", number, err))
			case errors.Is(err, kerr.PolicyViolation):
				fail(fmt.Errorf("writing line %d: %w The partition may be closed: see penstock topic describe", number, err))
			default:
				fail(fmt.Errorf("writing line %d: %w", number, err))
			}
		})
	}
	switch err := lines.Err(); {
	case errors.Is(err, bufio.ErrTooLong) && p.encoding != nil && p.lineEnds == textfile.LFEnds:
		fail(exit.Errorf(exit.Refused, "a line is longer than %d bytes: see max.message.bytes of the topic, or %s", maxSize, crAdvice))
	case errors.Is(err, bufio.ErrTooLong):
		fail(exit.Errorf(exit.Refused, "a line is longer than %d bytes: see max.message.bytes of the topic", maxSize))
	case errors.Is(err, textfile.ErrUndecodable):
		fail(exit.UsageErrorf("line %d: %w: set the right --encoding, such as windows-1252, UTF-16LE or binary", count+1, err))
	}

	flushing, cancel := context.WithTimeout(ctx, s.Timeout)
	defer cancel()
	err = producer.Flush(flushing)
	return written.Load(), cmp.Or(context.Cause(reading), lines.Err(), err)
}

func (p production) scanLines(input io.Reader) textfile.Scanner {
	if p.encoding == nil {
		return textfile.Scanner{Scanner: bufio.NewScanner(input)}
	}
	return textfile.NewScanner(input, p.encoding, p.lineEnds)
}

// maxRecordSize returns the max.message.bytes of a topic, within the limits of the producer.
func maxRecordSize(config map[string]string) int {
	size, err := strconv.Atoi(config["max.message.bytes"])
	if err != nil {
		return defaultMaxRecordSize
	}
	return min(max(size, 512), kafka.MaxDecompressed)
}

// record returns the record for a line. ok is false if the line lacks its key.
func (p production) record(line []byte) (r *kgo.Record, ok bool) {
	r = &kgo.Record{Topic: p.topic, Partition: p.partition, Headers: p.headers}
	r.Value, ok = bytes.Clone(line), true
	if p.keySeparator != "" {
		r.Key, r.Value, ok = bytes.Cut(r.Value, []byte(p.keySeparator))
	}
	if p.emptyIsNull && len(r.Value) == 0 {
		r.Value = nil
	}
	return r, ok
}

func isDeliverAt(h kgo.RecordHeader) bool { return h.Key == batch.DeliverAtHeader }
