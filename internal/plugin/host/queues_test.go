package host

import (
	"runtime"
	"strings"
	"testing"
	"testing/synctest"

	"google.golang.org/grpc"

	"github.com/penstockio/penstock/internal/plugin/connectpb"
)

// unreadStream is the stream of a plugin that receives nothing until isRead is closed.
type unreadStream struct {
	grpc.ClientStream
	isRead chan struct{}
}

func (s unreadStream) SendMsg(any) error {
	<-s.isRead
	return nil
}

func TestTopicReadsDoNotPileUpWhileAPluginReceivesNothing(t *testing.T) {
	s, stream := newSource(SourceOptions{}), unreadStream{isRead: make(chan struct{})}
	s.ctx, s.stream = t.Context(), stream
	defer s.topicReads.wait()
	defer close(stream.isRead)
	hasEnded := func() bool {
		s.topicReads.mu.Lock()
		defer s.topicReads.mu.Unlock()
		return len(s.topicReads.running) == 0
	}

	for i := range maxTopicRequests + 1 {
		err := s.topicReads.handleRequest(&connectpb.ReadTopic{Id: 1, Topic: "t"})
		for !hasEnded() { // the read fails at once, since the task can't read topics
			runtime.Gosched()
		}

		if (err != nil) != (i == maxTopicRequests) {
			t.Fatalf("request %d: %v", i+1, err)
		}
	}
}

func TestOnlyOneLargeEventOfASinkWaits(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		const count = 3
		s := newSink()
		s.ctx = t.Context()
		large := &connectpb.Offsets{Partitions: []*connectpb.PartitionOffset{{Topic: strings.Repeat("t", 1<<20)}}}
		frame := &connectpb.Frame{Msg: &connectpb.FromSink{Msg: &connectpb.FromSink_Durable{Durable: large}}}

		for range count {
			go func() { _ = s.handle(frame) }()
		}

		for range count {
			synctest.Wait()
			if n := len(s.events); n != 1 {
				t.Fatalf("%d events wait", n)
			}
			if _, err := s.Recv(t.Context()); err != nil {
				t.Fatal(err)
			}
		}
	})
}
