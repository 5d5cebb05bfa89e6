package rocketmq

import (
	"bytes"
	"compress/gzip"
	"compress/zlib"
	"context"
	"fmt"
	"io"
	"maps"
	"slices"
	"strings"
	"time"

	pb "github.com/apache/rocketmq-clients/golang/v5/protocol/v2"
	"github.com/klauspost/compress/zstd"
	"github.com/pierrec/lz4/v4"
	"golang.org/x/sync/errgroup"
	"google.golang.org/protobuf/types/known/durationpb"

	connectapi "github.com/penstockio/penstock/connect-api"
	"github.com/penstockio/penstock/connect-api/queue"
	"github.com/penstockio/penstock/connectors/internal/rocketproxy"
	"github.com/penstockio/penstock/internal/limits/lz4check"
)

const (
	ackMessages   = 128 // of one request
	parallelCalls = 8
)

type consumer struct {
	cfg     SourceConfig
	client  *rocketproxy.Client
	inbox   *queue.Inbox[*message]
	group   *pb.Resource
	proxies []pb.MessagingServiceClient
	rows    map[string]*queue.Rows // by RocketMQ topic
}

// origin is a topic on one broker.
type origin struct {
	proxy pb.MessagingServiceClient
	topic *pb.Resource
}

type message struct {
	*pb.Message
	origin  *origin
	receipt string // changes with each extension
}

// topicCharacters replaces what RocketMQ allows in the name of a topic, and Kafka does not.
var topicCharacters = strings.NewReplacer("%", "_", "|", "_")

// Append implements [queue.Consumer].
func (c *consumer) Append(b *connectapi.Batch, m *message) error {
	topic, system := m.origin.topic.GetName(), m.GetSystemProperties()
	rows := c.rows[topic]
	if rows == nil {
		rows = queue.NewRows(strings.ReplaceAll(c.cfg.Topic, "${topic}", topicCharacters.Replace(topic)))
		c.rows[topic] = rows
	}

	body := m.Body
	if system.GetBodyEncoding() == pb.Encoding_GZIP {
		var err error
		if body, err = decompress(body); err != nil {
			return fmt.Errorf("decompressing message %s of topic %s: %w", system.GetMessageId(), topic, err)
		}
	}

	var bornAt time.Time
	if born := system.GetBornTimestamp(); born != nil {
		bornAt = born.AsTime()
	}
	rows.Begin(b, strings.Join(system.GetKeys(), " "), body, bornAt)
	for _, name := range slices.Sorted(maps.Keys(m.UserProperties)) {
		rows.Header(name, m.UserProperties[name])
	}
	rows.OptionalHeader(tagHeader, system.GetTag())
	rows.OptionalHeader(groupHeader, system.GetMessageGroup())
	rows.Header(topicHeader, topic)
	rows.Header(idHeader, system.GetMessageId())
	return rows.End()
}

// decompress goes by the first byte, since the proxy calls it gzip whatever a producer has used.
func decompress(body []byte) (_ []byte, err error) {
	const gzipStart, zstdStart, lz4Start = "\x1f", "\x28", "\x04"
	var r io.Reader = bytes.NewReader(body)
	switch string(body[:min(len(body), 1)]) {
	case gzipStart:
		r, err = gzip.NewReader(r)
	case lz4Start:
		r, err = lz4.NewReader(r), lz4check.Check(body)
	case zstdStart:
		var decoder *zstd.Decoder
		decoder, err = zstd.NewReader(r, zstd.WithDecoderConcurrency(1), zstd.WithDecoderMaxMemory(queue.MaxMessageBytes))
		if err == nil {
			defer decoder.Close()
		}
		r = decoder
	default:
		r, err = zlib.NewReader(r)
	}
	if err != nil {
		return nil, err
	}

	body, err = io.ReadAll(io.LimitReader(r, queue.MaxMessageBytes+1))
	if len(body) > queue.MaxMessageBytes {
		return nil, fmt.Errorf("it expands to more than %d bytes; move the group past it", queue.MaxMessageBytes)
	}
	return body, err
}

// Settle implements [queue.Consumer].
func (c *consumer) Settle(ctx context.Context, messages []*message) error {
	entries := map[*origin][]*pb.AckMessageEntry{}
	for _, m := range messages {
		entry := &pb.AckMessageEntry{MessageId: m.GetSystemProperties().GetMessageId(), ReceiptHandle: m.receipt}
		entries[m.origin] = append(entries[m.origin], entry)
	}

	var calls errgroup.Group
	calls.SetLimit(parallelCalls)
	for from, all := range entries {
		for some := range slices.Chunk(all, ackMessages) {
			calls.Go(func() error { return c.acknowledge(ctx, from, some) })
		}
	}
	return explain(calls.Wait())
}

func (c *consumer) acknowledge(ctx context.Context, from *origin, entries []*pb.AckMessageEntry) error {
	response, err := from.proxy.AckMessage(ctx, &pb.AckMessageRequest{Group: c.group, Topic: from.topic, Entries: entries})
	if response.GetStatus().GetCode() != pb.Code_MULTIPLE_RESULTS {
		return unlessExpired(rocketproxy.Check(response.GetStatus(), err))
	}

	for _, entry := range response.Entries {
		if err := unlessExpired(rocketproxy.Check(entry.Status, nil)); err != nil {
			return err
		}
	}
	return nil
}

// unlessExpired drops the error for a message whose lease has ended. That one comes again.
func unlessExpired(err error) error {
	if rocketproxy.CodeOf(err) == pb.Code_INVALID_RECEIPT_HANDLE {
		return nil
	}
	return err
}

// Lease implements [queue.Leaser].
func (c *consumer) Lease() time.Duration { return c.cfg.Invisible }

// Extend implements [queue.Leaser].
func (c *consumer) Extend(ctx context.Context, messages []*message) error {
	return c.hide(ctx, messages, c.cfg.Invisible)
}

// Release implements [queue.Leaser].
func (c *consumer) Release(ctx context.Context, messages []*message) error {
	return c.hide(ctx, messages, time.Second)
}

// hide sets the time from now after which messages are delivered again.
func (c *consumer) hide(ctx context.Context, messages []*message, duration time.Duration) error {
	var calls errgroup.Group
	calls.SetLimit(parallelCalls)
	for _, m := range messages {
		calls.Go(func() error {
			response, err := m.origin.proxy.ChangeInvisibleDuration(ctx, &pb.ChangeInvisibleDurationRequest{
				Group:             c.group,
				Topic:             m.origin.topic,
				MessageId:         m.GetSystemProperties().GetMessageId(),
				ReceiptHandle:     m.receipt,
				InvisibleDuration: durationpb.New(duration),
			})
			if err = rocketproxy.Check(response.GetStatus(), err); err == nil {
				m.receipt = response.ReceiptHandle
			}
			return unlessExpired(err)
		})
	}
	return calls.Wait()
}

// Close implements [queue.Consumer].
func (c *consumer) Close() {
	for _, proxy := range c.proxies {
		_, _ = proxy.NotifyClientTermination(c.inbox.Context(), &pb.NotifyClientTerminationRequest{Group: c.group})
	}
}
