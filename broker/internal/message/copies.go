package message

import (
	"slices"

	"github.com/penstockio/penstock/broker/batch"
)

// RocketMQ names two topics after each consumer group. No topic of the broker can have a % in its name, so the prefixes
// take the place of the aliases.
const (
	DeadLetterAlias  = "%DLQ%"
	DeadLetterPrefix = "DLQ."
	RetryAlias       = "%RETRY%"
	RetryPrefix      = "RETRY."
)

// Replace returns the record with some headers in the place of those that have their names. A header whose value is nil
// only removes others.
func Replace(r batch.Record, replacements ...batch.Header) batch.Record {
	r.Headers = slices.DeleteFunc(slices.Clone(r.Headers), func(h batch.Header) bool {
		return slices.ContainsFunc(replacements, func(other batch.Header) bool { return other.Key == h.Key })
	})
	for _, h := range replacements {
		if h.Value != nil {
			r.Headers = append(r.Headers, h)
		}
	}
	return r
}

// AsDeadLetter returns the copy of a message that goes into a group's topic of dead letters.
func AsDeadLetter(r batch.Record, id, fromTopic, group string) batch.Record {
	added := []batch.Header{
		{Key: HeaderOriginTopic, Value: []byte(fromTopic)},
		{Key: HeaderOriginID, Value: []byte(id)},
		{Key: HeaderOriginGroup, Value: []byte(group)},
	}
	if Header(r, HeaderID) == nil {
		added = append(added, batch.Header{Key: HeaderID, Value: []byte(id)})
	}
	return Replace(r, added...)
}
