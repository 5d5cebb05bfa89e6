package remoting

import (
	"fmt"
	"math"
	"time"

	"github.com/penstockio/penstock/broker/internal/records"
	"github.com/penstockio/penstock/broker/internal/remoting/wire"
	"github.com/penstockio/penstock/broker/topic"
	"github.com/penstockio/penstock/internal/access"
	"github.com/penstockio/penstock/internal/brokerinfo/messages"
)

const (
	// fieldQueryByID is "true" if the key of a query is a message id.
	fieldQueryByID = "_UNIQUE_KEY_QUERY"

	maxQueriedMessages = 64 // as in RocketMQ
)

// queryMessage returns the newest messages of a topic that have a key or an id.
func (s *Server) queryMessage(r *request) error {
	query := messages.Query{
		Limit: int(min(max(r.number("maxNum"), 1), maxQueriedMessages)),
		From:  timeOrNone(r.number("beginTimestamp")),
		To:    timeOrNone(r.number("endTimestamp")),
	}
	t, err := r.topic(r.Fields["topic"], access.Read)
	if err != nil {
		return err
	}

	switch key := r.Fields["key"]; {
	case key == "":
		return refuse(wire.QueryNotFound, "the query has no key")
	case r.Fields[fieldQueryByID] == "true":
		query.ID = key
	default:
		query.Key = key
	}

	owner := r.user.owner()
	if !s.searches.take(owner, 1) {
		return refuse(wire.SystemBusy, "the broker is busy with other searches")
	}
	return r.later(func() error {
		defer s.searches.giveBack(owner, 1)
		page, err := s.Finder.Find(r.conn.ctx, t.Name, query)
		if err != nil {
			return err
		}
		return r.respondWithFound(t, page.Items)
	})
}

// timeOrNone returns the zero time for the numbers by which clients say that there is no bound.
func timeOrNone(ms int64) time.Time {
	if ms <= 0 || ms > math.MaxInt64/2 {
		return time.Time{}
	}
	return time.UnixMilli(ms)
}

// respondWithFound responds with as many of the published messages as fit.
func (r *request) respondWithFound(t *topic.Topic, found []messages.Message) error {
	if err := r.reserve(largeReadBytes); err != nil {
		return err
	}

	var body []byte
	encoder := newEncoder(r.conn, r.Fields["topic"])
	for _, m := range found {
		var index, offset int64
		if _, err := fmt.Sscanf(m.Location, "%d:%d", &index, &offset); err != nil || m.State != messages.Published {
			continue
		}
		at, err := partitionOf(t, index)
		if err != nil {
			return err
		}
		record, err := r.readRecord(at, offset, records.MaxDecompressed)
		if err != nil {
			return err
		}
		if record != nil && len(body)+record.Size() <= maxMessageBytes {
			body = encoder.append(body, at, offset, record)
		}
	}
	if len(body) == 0 {
		return refuse(wire.QueryNotFound, "topic %s has no such message", t.Name)
	}

	r.chargeQuota(access.ConsumerByteRate, float64(len(body)))
	r.respond(&wire.Frame{Body: body, Fields: wire.Fields{
		"indexLastUpdateTimestamp": decimal(time.Now().UnixMilli()), // a search first brings the index up to date
		"indexLastUpdatePhyoffset": decimal(noPosition),
	}}, false)
	return nil
}

// viewMessage returns the message at the position that its offset id names.
func (s *Server) viewMessage(r *request) error {
	position := r.number("offset")
	if r.malformed != nil {
		return r.malformed
	}
	at, offset, err := r.locate(position, r.Fields["topic"])
	if err != nil {
		return err
	}

	return r.later(func() error {
		if err := r.checkQuota(access.ConsumerByteRate); err != nil {
			return err
		}
		record, err := r.lookUp(at, offset)
		if err != nil {
			return err
		}

		r.chargeQuota(access.ConsumerByteRate, float64(record.Size()))
		return r.succeedWithBody(newEncoder(r.conn, clientTopicName(at.topic.Name)).append(nil, at, offset, record))
	})
}
