package queues

import (
	"context"
	"encoding/binary"
	"encoding/json"
	"fmt"
	"io"
	"net"
	"strconv"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	pb "github.com/apache/rocketmq-clients/golang/v5/protocol/v2"
	"golang.org/x/sync/errgroup"
	"google.golang.org/protobuf/types/known/durationpb"

	"github.com/penstockio/penstock/connectors/internal/rocketproxy"
	"github.com/penstockio/penstock/internal/test/testenv"
	"github.com/penstockio/penstock/internal/test/tier"
)

func TestRocketMQ(t *testing.T) {
	tier.In(t, tier.Oracle)
	if !testenv.InLoopbackNamespace(t, "rocketmq") {
		return
	}
	b := startRocketMQ(t)
	b.testConnectors(t)
	t.Run("Example", b.testExample)

	t.Run("KeysAndTagsAreThoseOfTheJavaClient", func(t *testing.T) {
		b.create(t, "java")
		b.create(t, "java-copy")
		body := strings.Repeat("compressed", 1000)
		b.Admin(t, "sendMessage", "-t", "java", "-p", "filtered", "-c", "other")
		b.Admin(t, "sendMessage", "-t", "java", "-p", body, "-k", "k1 k2", "-c", "paid")

		got := b.openSource(t, with(b.source("java"), "rocketmq.filter", "paid")).records(1)[0]
		if got.key != "k1 k2" || got.value != body || got.headers["rocketmq.tag"] != "paid" {
			t.Fatalf("the source has read %.200v", got)
		}
		got.headers["color"] = "green"
		sink := b.openSink(t, b.sink("java-copy"))
		sink.write(record{key: "first", value: "in the same batch"}, got,
			record{value: "v", headers: map[string]string{"TAGS": "own"}})

		sink.expectFailures(map[int64]string{2: "ILLEGAL_MESSAGE_PROPERTY_KEY"})
		output := b.Admin(t, "printMsg", "-t", "java-copy", "-s", "paid", "-d", "false")
		for _, want := range []string{"KEYS=k1 k2", "TAGS=paid", "color=green"} {
			if !strings.Contains(output, want) || strings.Contains(output, "KEYS=first") {
				t.Errorf("the Java client does not read %s in %s", want, output)
			}
		}
	})

	t.Run("MessageGroupsKeepTheirOrder", func(t *testing.T) {
		const messages, groups = 300, 7
		rocketPeer{b.QueueServer}.createTopic(t, "fifo", "FIFO")
		b.Admin(t, "updateSubGroup", "-c", "DefaultCluster", "-g", "fifo", "-o", "true")
		var records []record
		for i := range messages {
			records = append(records, record{key: fmt.Sprint("g", i%groups), value: strconv.Itoa(i / groups)})
		}

		b.openSink(t, b.sink("fifo")).write(records...)

		next := map[string]int{}
		for _, r := range b.openSource(t, b.source("fifo")).records(messages) {
			group := r.headers["rocketmq.message.group"]
			if r.value != strconv.Itoa(next[group]) || group != r.key {
				t.Fatalf("group %s has %+v in the place of %d", group, r, next[group])
			}
			next[group]++
		}
	})

	t.Run("Validation", func(t *testing.T) {
		b.expectFinding(t, "source", b.source("none"), "rocketmq.topics", "create the topic")
		b.expectFinding(t, "sink", with(b.sink("${topic}"), "tls.mode", "verify-full"), "rocketmq.endpoint", "tls.ca")
		b.expectFinding(t, "sink", with(b.sink("${topic}"), "tls.mode", "require"), "", "")
	})
}

func TestRocketMQLosesNothing(t *testing.T) {
	tier.In(t, tier.Chaos)
	if testenv.InLoopbackNamespace(t, "rocketmq") {
		startRocketMQ(t).testFailures(t)
	}
}

func BenchmarkRocketMQ(b *testing.B) {
	if testenv.InLoopbackNamespace(b, "rocketmq") {
		startRocketMQ(b).benchmark(b, 20_000)
	}
}

func startRocketMQ(t testing.TB) *broker {
	server := testenv.StartRocketMQ(t)
	address := config{"rocketmq.endpoint": server.Addr(), "tls.mode": "disable"}
	return &broker{
		QueueServer: server,
		peer:        rocketPeer{server},
		protocol:    "rocketmq",
		plugin:      "rocketmq",
		source: func(name string) config {
			return with(address, "name", "from-"+name, "rocketmq.topics", name, "rocketmq.consumer.group", name,
				"rocketmq.invisible.ms", "10000")
		},
		sink:           func(name string) config { return with(address, "name", "to-"+name, "rocketmq.topic", name) },
		impatience:     []string{"rocketmq.timeout.ms", "3000"},
		exampleAddress: []string{"127.0.0.1:8081", server.Addr()},
		wrongKey:       "rocketmq.endpoint",
		wrongValue:     "no-port",
		oversized:      4<<20 + 1,
	}
}

type rocketPeer struct{ server *testenv.QueueServer }

func (p rocketPeer) create(t testing.TB, name string) { p.createTopic(t, name, "NORMAL") }

// createTopic sends the request of mqadmin updateTopic, which takes seconds to start.
func (p rocketPeer) createTopic(t testing.TB, name, messageType string) {
	const updateAndCreateTopic = 17
	header, err := json.Marshal(map[string]any{"code": updateAndCreateTopic, "language": "GO", "extFields": map[string]string{
		"topic": name, "defaultTopic": "TBW102", "readQueueNums": "4", "writeQueueNums": "4", "perm": "6",
		"topicFilterType": "SINGLE_TAG", "order": "false", "attributes": "+message.type=" + messageType,
	}})
	must(t, err)
	conn, err := net.Dial("tcp", fmt.Sprint("127.0.0.1:", p.server.Port+1))
	must(t, err)
	defer conn.Close()

	frame := binary.BigEndian.AppendUint32(binary.BigEndian.AppendUint32(nil, uint32(len(header)+4)), uint32(len(header)))
	_, err = conn.Write(append(frame, header...))
	must(t, err)
	_, err = io.ReadFull(conn, frame)
	must(t, err)

	client := p.connect(t, t.Context())
	testenv.Eventually(t, patience, "the proxy knows the topic", func() bool {
		_, err := client.Route(t.Context(), name)
		return err == nil
	})
}

func (p rocketPeer) connect(t testing.TB, ctx context.Context) *rocketproxy.Client {
	client, err := rocketproxy.New(ctx, rocketproxy.Options{Address: p.server.Addr()})
	must(t, err)
	return client
}

func (p rocketPeer) publish(t testing.TB, name string, n int, body func(int) []byte) {
	ctx := patientContext(t)
	client := p.connect(t, ctx)
	proxy, err := client.Proxy(nil)
	must(t, err)

	var calls errgroup.Group
	calls.SetLimit(16)
	for i := 0; i < n; {
		request := &pb.SendMessageRequest{}
		for size := 0; i < n && len(request.Messages) < 128 && size < 256<<10; i++ {
			system := &pb.SystemProperties{MessageId: fmt.Sprintf("%034X", i), MessageType: pb.MessageType_NORMAL}
			m := &pb.Message{Topic: client.Resource(name), SystemProperties: system, Body: body(i)}
			request.Messages, size = append(request.Messages, m), size+len(m.Body)
		}
		calls.Go(func() error {
			response, err := proxy.SendMessage(ctx, request)
			return rocketproxy.Check(response.GetStatus(), err)
		})
	}
	must(t, calls.Wait())
}

func (p rocketPeer) consume(t testing.TB, name string, take func([]byte) bool) {
	ctx, cancel := context.WithTimeout(t.Context(), patience)
	defer cancel()
	client := p.connect(t, ctx)
	proxy, err := client.Proxy(nil)
	must(t, err)
	queues, err := client.Route(ctx, name)
	must(t, err)
	group, wait := client.Resource("peer-"+name), durationpb.New(5*time.Second)
	must(t, client.Announce(ctx, proxy, &pb.Subscription{Group: group, LongPollingTimeout: wait}, time.Minute))
	request := &pb.ReceiveMessageRequest{
		Group:              group,
		MessageQueue:       queues[0],
		FilterExpression:   &pb.FilterExpression{Type: pb.FilterType_TAG, Expression: "*"},
		BatchSize:          32,
		InvisibleDuration:  durationpb.New(10 * time.Second),
		LongPollingTimeout: wait,
	}

	var mu sync.Mutex
	var isDone atomic.Bool
	var loops sync.WaitGroup
	polls, stopPolls := context.WithCancel(ctx)
	defer stopPolls()
	for range 4 {
		loops.Go(func() {
			for polls.Err() == nil {
				ack := &pb.AckMessageRequest{Group: group, Topic: queues[0].Topic}
				_ = rocketproxy.Receive(polls, proxy, request, func(m *pb.Message) {
					mu.Lock()
					defer mu.Unlock()
					isDone.Store(!take(m.Body))
					system := m.SystemProperties
					ack.Entries = append(ack.Entries,
						&pb.AckMessageEntry{MessageId: system.MessageId, ReceiptHandle: system.GetReceiptHandle()})
				})
				if len(ack.Entries) > 0 {
					_, _ = proxy.AckMessage(ctx, ack)
				}
				if isDone.Load() {
					stopPolls()
				}
			}
		})
	}
	if loops.Wait(); !isDone.Load() {
		t.Fatal("messages are missing")
	}
}
