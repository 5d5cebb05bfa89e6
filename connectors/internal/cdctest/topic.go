package cdctest

import (
	"bytes"
	"context"
	"fmt"
	"iter"
	"slices"
	"time"

	connectapi "github.com/penstockio/penstock/connect-api"
)

// Topic returns the records of a raw topic.
func (c *Connector) Topic(topic string) []connectapi.Record {
	c.mu.Lock()
	defer c.mu.Unlock()
	return slices.Clone(c.topics[topic])
}

// Append adds a record to a raw topic, such as a signal or an entry of Debezium's schema history.
func (c *Connector) Append(topic string, key, value []byte) {
	c.update(func() { c.appendRaw(topic, key, value) })
}

// Signal sends a signal as the worker's REST interface does. data is JSON.
func (c *Connector) Signal(kind, data string) {
	prefix := c.Config["topic.prefix"]
	c.Append(prefix+"-signal", []byte(prefix), fmt.Appendf(nil, `{"channel":"rest","type":%q,"data":%s}`, kind, data))
}

// DeleteTopic deletes a raw topic.
func (c *Connector) DeleteTopic(topic string) {
	c.update(func() { delete(c.topics, topic) })
}

// appendRaw adds a record to a raw topic. The caller holds mu.
func (c *Connector) appendRaw(topic string, key, value []byte) {
	c.topics[topic] = append(c.topics[topic], connectapi.Record{
		Topic:  topic,
		Time:   time.Now(),
		Offset: int64(len(c.topics[topic])),
		Key:    connectapi.NewValue(connectapi.OptionalBytesSchema, bytes.Clone(key)),
		Value:  connectapi.NewValue(connectapi.OptionalBytesSchema, bytes.Clone(value)),
	})
}

// ReadTopic returns the records of a raw topic. Those of other topics come without keys and values, and are not followed.
func (s *sourceContext) ReadTopic(ctx context.Context, topic string, follow bool) iter.Seq2[connectapi.Record, error] {
	return func(yield func(connectapi.Record, error) bool) {
		for _, record := range s.connector.Records() {
			if record.Topic == topic && !yield(connectapi.Record{Topic: topic}, nil) {
				return
			}
		}

		offset := 0
		for {
			changed := s.connector.nextChange()
			for records := s.connector.Topic(topic); offset < len(records); offset++ {
				if !yield(records[offset], nil) {
					return
				}
			}
			if !follow {
				return
			}

			select {
			case <-changed:
			case <-ctx.Done():
				return
			}
		}
	}
}
