package rocketmq

import (
	"fmt"
	"hash/crc32"

	pb "github.com/apache/rocketmq-clients/golang/v5/protocol/v2"
	"google.golang.org/protobuf/proto"

	connectapi "github.com/penstockio/penstock/connect-api"
	"github.com/penstockio/penstock/connect-api/queue"
	"github.com/penstockio/penstock/connectors/internal/rocketproxy"
)

const (
	laneCount        = 16
	maxBatchMessages = 128
	maxBatchBytes    = 256 << 10
)

// lanes sends requests in parallel, one at a time in each lane. Normal messages go in batches, to any lane. FIFO messages go
// singly, since the proxy chooses the queue of a batch at random, and those of one group share a lane.
type lanes struct {
	window  *queue.Window
	queues  [laneCount]chan request
	batch   request // not queued yet
	batches uint32
}

// request has messages of one topic with consecutive numbers.
type request struct {
	first    uint64
	messages []*pb.Message
	bytes    int
	route    *route
	proxy    pb.MessagingServiceClient
}

func startLanes(window *queue.Window) *lanes {
	l := &lanes{window: window}
	for i := range l.queues {
		l.queues[i] = make(chan request, window.Size()/laneCount+1)
		go func() { window.Fail(l.run(l.queues[i])) }()
	}
	return l
}

func (l *lanes) add(number uint64, m *pb.Message, r *route) error {
	size := proto.Size(m)
	if r != l.batch.route || l.batch.bytes+size > maxBatchBytes || len(l.batch.messages) == maxBatchMessages || r.isFIFO {
		if err := l.flush(); err != nil {
			return err
		}
		l.batch = request{first: number, route: r}
	}

	l.batch.messages, l.batch.bytes = append(l.batch.messages, m), l.batch.bytes+size
	return nil
}

// flush queues the batch.
func (l *lanes) flush() error {
	batch := l.batch
	if l.batch = (request{}); len(batch.messages) == 0 {
		return nil
	}

	l.batches++
	choice := l.batches
	if batch.route.isFIFO {
		choice = crc32.ChecksumIEEE([]byte(batch.messages[0].SystemProperties.GetMessageGroup()))
	}
	batch.proxy = batch.route.proxies[choice%uint32(len(batch.route.proxies))]

	select {
	case l.queues[choice%laneCount] <- batch:
		return nil
	case <-l.window.Context().Done():
		return l.window.Context().Err()
	}
}

// run sends the requests of a lane, and returns why the connection must end.
func (l *lanes) run(requests <-chan request) error {
	for {
		select {
		case r := <-requests:
			if err := l.send(r.proxy, r.first, r.messages); err != nil {
				return err
			}
		case <-l.window.Context().Done():
			return l.window.Context().Err()
		}
	}
}

// send sends messages and reports their outcomes. If the proxy refuses a batch, it has stored none of it, and the
// halves are tried.
func (l *lanes) send(proxy pb.MessagingServiceClient, first uint64, messages []*pb.Message) error {
	response, err := proxy.SendMessage(l.window.Context(), &pb.SendMessageRequest{Messages: messages})
	err = rocketproxy.Check(response.GetStatus(), err)

	switch half := len(messages) / 2; {
	case err == nil:
		for i := range messages {
			l.window.Confirm(first+uint64(i), nil)
		}
		return nil
	case rocketproxy.CodeOf(err) == pb.Code_MESSAGE_PROPERTY_CONFLICT_WITH_TYPE:
		return connectapi.ConfigErrorf("rocketmq.topic", "the topic must have the message type NORMAL or FIFO: %w", err)
	case !isAboutMessage(rocketproxy.CodeOf(err)):
		return explain(err)
	case half == 0:
		l.window.Confirm(first, fmt.Errorf("RocketMQ refuses the message: %w", err))
		return nil
	default:
		if err := l.send(proxy, first, messages[:half]); err != nil {
			return err
		}
		return l.send(proxy, first+uint64(half), messages[half:])
	}
}

func isAboutMessage(code pb.Code) bool {
	switch code {
	case pb.Code_ILLEGAL_MESSAGE_TAG, pb.Code_ILLEGAL_MESSAGE_KEY, pb.Code_ILLEGAL_MESSAGE_GROUP, pb.Code_MESSAGE_CORRUPTED,
		pb.Code_ILLEGAL_MESSAGE_PROPERTY_KEY, pb.Code_MESSAGE_PROPERTIES_TOO_LARGE,
		pb.Code_PAYLOAD_TOO_LARGE, pb.Code_MESSAGE_BODY_TOO_LARGE, pb.Code_MESSAGE_BODY_EMPTY:
		return true
	}
	return false
}
