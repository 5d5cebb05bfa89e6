package remoting

import (
	"cmp"
	"errors"
	"log/slog"
	"math/rand/v2"

	"github.com/penstockio/penstock/broker/batch"
	"github.com/penstockio/penstock/broker/internal/message"
	"github.com/penstockio/penstock/broker/internal/remoting/wire"
	"github.com/penstockio/penstock/broker/topic"
	"github.com/penstockio/penstock/internal/access"
)

const (
	defaultMaxRetries = 16

	// firstRetryLevel is the delay level of a message's first retry. Each further retry takes the next level.
	firstRetryLevel = 3
)

// sendBack copies a message that a consumer has failed on into the group's retry topic, where it appears after a delay.
// After its last retry it goes into the group's topic of dead letters instead.
func (s *Server) sendBack(r *request) error {
	position, level := r.number("offset"), r.number("delayLevel")
	maxRetries := r.numberOr("maxReconsumeTimes", defaultMaxRetries)
	group, err := r.group(r.Fields["group"], access.Read)
	if err != nil {
		return err
	}
	from, offset, err := r.locate(position, r.Fields["originTopic"], retryTopicOf(group).stored)
	if err != nil {
		return err
	}
	if err := r.checkQuota(access.ProducerByteRate); err != nil {
		return err
	}

	return r.later(func() error {
		raw, err := r.lookUp(from, offset)
		if err != nil {
			return err
		}
		r.chargeQuota(access.ProducerByteRate, float64(raw.Size()))
		record, retries, err := r.copyForRetry(raw, from, offset)
		if err != nil {
			return err
		}

		if retries >= maxRetries || level < 0 {
			return s.storeDeadLetter(r, group, record)
		}
		level = cmp.Or(level, firstRetryLevel+retries)
		return s.storeCopy(r, retryTopicOf(group).stored, record, timeOfLevel(level))
	})
}

// withholdRefusedSendBack sees to it that the client for Go gets no response when its send-back has failed. Up to
// version 2.1.2 it takes any response for a success and commits past the message, which a quota, a full disk or a
// shutdown would then lose. After a timeout it keeps the message instead, and tries again.
func (r *request) withholdRefusedSendBack(err error, remark string) {
	if r.Code != wire.SendBack || !r.isFromGo() {
		return
	}
	if errors.Is(err, errNoMessage) && r.conn.ctx.Err() == nil { // no further attempt could succeed
		return
	}

	r.Flag |= wire.FlagOneWay
	r.server.refusalLog.Log(r.server.log, slog.LevelWarn,
		"a message can't be stored for a retry, so its consumer keeps it", "peer", r.conn.remote, "error", remark)
}

// isFromGo reports whether rocketmq-client-go has sent the request.
func (r *request) isFromGo() bool { return r.Language == "GO" }

// copyForRetry returns a record with the headers of its next attempt, and how many retries it has had so far.
func (r *request) copyForRetry(raw *batch.Raw, from partition, offset int64) (_ batch.Record, retries int64, _ error) {
	count := 0
	for range raw.Headers() {
		count++
	}
	if err := r.holdDecoded(count); err != nil {
		return batch.Record{}, 0, err
	}

	record, err := raw.Record()
	if err != nil {
		return record, 0, err
	}
	place := placeOf(from, offset)
	var view message.ClassicView
	view.Read(raw, place)

	headers := []batch.Header{
		{Key: message.HeaderID, Value: []byte(message.ID(record, place))},
		{Key: message.HeaderRetries, Value: []byte(decimal(int64(view.Retries) + 1))},
	}
	if isFirstRetry := from.topic.Name != retryTopicOf(withDots(r.Fields["group"])).stored; isFirstRetry {
		originalID := wire.OffsetID(r.conn.storeHost, positionOf(from.queue, offset))
		headers = append(headers,
			batch.Header{Key: message.HeaderRetryTopic, Value: []byte(r.originTopic(from.topic))},
			batch.Header{Key: message.HeaderOriginalID, Value: []byte(originalID)})
	}
	return message.Replace(record, headers...), int64(view.Retries), nil
}

// originTopic returns the name under which a consumer is to see the retries of a topic's messages.
func (r *request) originTopic(t *topic.Topic) string {
	if given := r.Fields["originTopic"]; given == t.Name {
		return given
	}
	return clientTopicName(t.Name)
}

// sendDeadLetter stores a message that a consumer has sent to its retry topic, although it is not to be retried.
func (s *Server) sendDeadLetter(r *request, group string, m *message.Classic) error {
	if err := r.holdDecoded(message.MaxHeadersOf(m.Properties)); err != nil {
		return err
	}
	record, err := m.ToRecord(message.Rules{MaxBodyBytes: s.config.MaxBodyBytes})
	if err != nil {
		return err
	}
	return s.storeDeadLetter(r, group, record)
}

// storeDeadLetter appends a record that has the headers of a retry to a group's topic of dead letters.
func (s *Server) storeDeadLetter(r *request, group string, record batch.Record) error {
	origin, _ := parseTopicName(string(message.Header(record, message.HeaderRetryTopic)))
	record = message.AsDeadLetter(record, string(message.Header(record, message.HeaderID)), origin.stored, group)
	record = message.Replace(record, batch.Header{Key: message.HeaderDelayLevel})
	return s.storeCopy(r, message.DeadLetterPrefix+group, record, 0)
}

// storeCopy stores a record in one of a group's own topics, which it creates if there is none.
func (s *Server) storeCopy(r *request, topicName string, record batch.Record, deliverAt int64) error {
	t, err := r.ensureTopic(topic.Spec{Name: topicName, Partitions: 1})
	if err != nil {
		return err
	}
	if err := checkPermission(t, access.Write); err != nil {
		return err
	}

	to, err := partitionOf(t, rand.Int64N(int64(max(t.WritablePartitions, 1))))
	if err != nil {
		return err
	}
	o := &outgoing{request: r, to: to, records: []batch.Record{record}}
	return o.storeAt(deliverAt)
}
