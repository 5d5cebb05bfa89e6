package e2e

import (
	"bytes"
	"context"
	"encoding/binary"
	"fmt"
	"io"
	"net"
	"os"
	"strconv"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/penstockio/penstock/internal/test/testenv"
	"github.com/penstockio/penstock/internal/test/tier"
)

// These tests attack a server over TCP while an ordinary client uses it. They measure the most memory that its process had
// at any moment, and how long the client had to wait.

const (
	// mostAttackedMemory is what the process may take during any attack. Besides what requests and answers may hold
	// together, that is the index's cache and what the garbage collector has not taken yet.
	mostAttackedMemory = 600 << 20

	// longestWait is how long the ordinary client may wait for a record to be written and read back. It has to hold on a
	// busy machine.
	longestWait = time.Minute
)

// attacked is a server under attack and the client that uses it meanwhile.
type attacked struct {
	t      *testing.T
	server *testenv.Penstock
	client *kgo.Client
	uses   atomic.Int64 // how often the client was served
	conns  []net.Conn   // of the attack that runs
}

func startAttacked(t *testing.T) *attacked {
	t.Helper()
	s := server(t)
	cl := client(t, s, kgo.AllowAutoTopicCreation(), kgo.DefaultProduceTopic("ordinary"), kgo.ConsumeTopics("ordinary"))
	a := &attacked{t: t, server: s, client: cl}
	a.use(t.Context(), "before all attacks")
	return a
}

// use writes a record of ordinary size and reads it back.
func (a *attacked) use(ctx context.Context, key string) {
	ctx, cancel := context.WithTimeout(ctx, longestWait)
	defer cancel()

	value := bytes.Repeat([]byte("v"), 100<<10)
	if err := a.client.ProduceSync(ctx, &kgo.Record{Key: []byte(key), Value: value}).FirstErr(); err != nil {
		a.t.Errorf("the ordinary client could not write: %v", err)
		return
	}
	for {
		fetches := a.client.PollFetches(ctx)
		if err := fetches.Err(); err != nil {
			a.t.Errorf("the ordinary client could not read: %v", err)
			return
		}
		for _, r := range fetches.Records() {
			if string(r.Key) == key {
				return
			}
		}
	}
}

// during runs an attack while the ordinary client goes on, and checks the broker's memory.
func (a *attacked) during(name string, attack func(t *testing.T)) {
	a.t.Run(name, func(t *testing.T) {
		outer := a.t
		a.t = t
		defer func() { a.t = outer }()
		a.resetMemory()

		done := make(chan struct{})
		var wg sync.WaitGroup
		var longest time.Duration
		before := a.uses.Load()
		wg.Go(func() {
			for running := true; running; a.uses.Add(1) {
				select {
				case <-done:
					running = false // once more after the attack
				default:
				}
				began := time.Now()
				a.use(context.Background(), fmt.Sprint(name, a.uses.Load()))
				longest = max(longest, time.Since(began))
			}
		})
		func() {
			defer wg.Wait() // also when the attack fails the test
			defer close(done)
			defer a.hangUp()
			attack(t)
		}()

		most := a.mostMemory()
		t.Logf("the server took %d MiB at most; the ordinary client was served %d times and waited %v at most", most>>20, a.uses.Load()-before, longest)
		if most > mostAttackedMemory {
			t.Errorf("the server took %d MiB, want at most %d", most>>20, mostAttackedMemory>>20)
		}
	})
}

// resetMemory makes the system forget the most memory that the process had so far.
func (a *attacked) resetMemory() {
	if err := os.WriteFile(fmt.Sprintf("/proc/%d/clear_refs", a.server.PID()), []byte("5"), 0); err != nil {
		a.t.Fatal(err)
	}
}

func (a *attacked) mostMemory() int64 {
	status, err := os.ReadFile(fmt.Sprintf("/proc/%d/status", a.server.PID()))
	if err != nil {
		a.t.Fatalf("the broker is gone: %v", err)
	}
	for line := range strings.Lines(string(status)) {
		if kib, ok := strings.CutPrefix(line, "VmHWM:"); ok {
			n, err := strconv.ParseInt(strings.Fields(kib)[0], 10, 64)
			if err != nil {
				a.t.Fatal(err)
			}
			return n << 10
		}
	}
	a.t.Fatalf("no VmHWM in %s", status)
	return 0
}

// hangUp ends the connections of an attack.
func (a *attacked) hangUp() {
	for _, nc := range a.conns {
		nc.Close()
	}
	a.conns = nil
}

// attacker is a connection that speaks frames.
type attacker struct{ net.Conn }

func encoded(req kmsg.Request) []byte {
	return kmsg.NewRequestFormatter(kmsg.FormatterClientID("attacker")).AppendRequest(nil, req, 1)
}

// ask sends a request and decodes its answer.
func (c *attacker) ask(req kmsg.Request) (kmsg.Response, error) {
	_ = c.SetDeadline(time.Now().Add(longestWait))
	if _, err := c.Write(encoded(req)); err != nil {
		return nil, err
	}
	var size [4]byte
	if _, err := io.ReadFull(c, size[:]); err != nil {
		return nil, err
	}
	answer := make([]byte, binary.BigEndian.Uint32(size[:]))
	if _, err := io.ReadFull(c, answer); err != nil {
		return nil, err
	}

	resp := req.ResponseKind()
	resp.SetVersion(req.GetVersion())
	header := 4 // the correlation id
	if resp.IsFlexible() {
		header++ // no tagged fields
	}
	return resp, resp.ReadFrom(answer[header:])
}

func (a *attacked) dial() *attacker {
	a.t.Helper()
	nc, err := net.Dial("tcp", a.server.Broker)
	if err != nil {
		a.t.Fatal(err)
	}
	a.conns = append(a.conns, nc)
	return &attacker{nc}
}

func TestServerWithstandsAttacks(t *testing.T) {
	tier.In(t, tier.Full)
	t.Parallel()
	a := startAttacked(t)
	a.createTopic("wide", 100)

	a.during("unfinished requests of 90 MB", func(*testing.T) { a.unfinishedRequests(20, 90<<20) })
	a.during("unfinished requests of 4 MB", func(*testing.T) { a.unfinishedRequests(400, 4<<20) })
	a.during("one topic named 60,000 times", func(t *testing.T) {
		req := kmsg.NewPtrMetadataRequest()
		req.Version = 9
		for range 60_000 {
			req.Topics = append(req.Topics, kmsg.MetadataRequestTopic{Topic: kmsg.StringPtr("wide")})
		}
		a.flood(t, req, 10, 3)
	})
	a.during("settings of one topic asked for 20,000 times", func(t *testing.T) {
		req := kmsg.NewPtrDescribeConfigsRequest()
		req.Version, req.IncludeDocumentation, req.IncludeSynonyms = 4, true, true
		resource := kmsg.NewDescribeConfigsRequestResource()
		resource.ResourceType, resource.ResourceName = kmsg.ConfigResourceTypeTopic, "wide"
		for range 20_000 {
			req.Resources = append(req.Resources, resource)
		}
		a.flood(t, req, 10, 3)
	})
	a.during("one large group named 5,000 times", func(t *testing.T) {
		a.joinLargeGroup("large")
		req := kmsg.NewPtrDescribeGroupsRequest()
		req.Version = 5
		for range 5_000 {
			req.Groups = append(req.Groups, "large")
		}
		a.flood(t, req, 10, 3)
	})
	a.during("members that say 30 MB of themselves", func(t *testing.T) {
		var wg sync.WaitGroup
		for i := range 30 {
			r := a.dial()
			wg.Go(func() {
				req := joinRequest(fmt.Sprint("talkative", i), make([]byte, 30<<20))
				if _, err := r.ask(req); err == nil {
					t.Error("such a member was accepted")
				}
			})
		}
		wg.Wait()
	})
	a.during("answers nobody reads", func(t *testing.T) {
		req := kmsg.NewPtrMetadataRequest()
		req.Version, req.Topics = 9, nil
		a.createTopic("wider", 10_000)
		a.flood(t, req, 40, 60)
	})
	a.during("readers that wait for all partitions", func(t *testing.T) {
		req := kmsg.NewPtrFetchRequest()
		req.Version, req.ReplicaID, req.SessionEpoch = 11, -1, -1
		req.MaxWaitMillis, req.MinBytes, req.MaxBytes = 600_000, 1, 1<<20
		wider := kmsg.NewFetchRequestTopic()
		wider.Topic = "wider"
		for i := range int32(10_000) {
			partition := kmsg.NewFetchRequestTopicPartition()
			partition.Partition, partition.PartitionMaxBytes = i, 1<<20
			wider.Partitions = append(wider.Partitions, partition)
		}
		req.Topics = append(req.Topics, wider)

		a.send(req, 80, 1)
		a.served(t, 1)
	})
	a.during("readers that wait for one partition 50,000 times", func(t *testing.T) {
		req := kmsg.NewPtrFetchRequest()
		req.Version, req.ReplicaID, req.SessionEpoch = 11, -1, -1
		req.MaxWaitMillis, req.MinBytes, req.MaxBytes = 600_000, 1, 1<<20
		wide := kmsg.NewFetchRequestTopic()
		wide.Topic, wide.Partitions = "wide", make([]kmsg.FetchRequestTopicPartition, 50_000)
		req.Topics = append(req.Topics, wide)
		a.send(req, 4, 1)
		a.served(t, 20)
		a.hangUp()
		a.served(t, 100)
	})
	a.during("48 million partitions in one request", func(t *testing.T) {
		req := kmsg.NewPtrCreateTopicsRequest()
		req.Version, req.TimeoutMillis = 5, 10_000
		for i := range 60 {
			topic := kmsg.NewCreateTopicsRequestTopic()
			topic.Topic, topic.NumPartitions, topic.ReplicationFactor = fmt.Sprint("huge", i), 800_000, 1
			req.Topics = append(req.Topics, topic)
		}
		resp, err := a.dial().ask(req)
		if err != nil {
			t.Fatal(err)
		}
		for _, topic := range resp.(*kmsg.CreateTopicsResponse).Topics {
			if topic.ErrorCode != kerr.PolicyViolation.Code {
				t.Fatalf("topic %s: error %d, %s", topic.Topic, topic.ErrorCode, *topic.ErrorMessage)
			}
		}
	})
}

func (a *attacked) createTopic(name string, partitions int32) {
	a.t.Helper()
	if _, err := kadm.NewClient(a.client).CreateTopic(a.t.Context(), partitions, 1, nil, name); err != nil {
		a.t.Fatal(err)
	}
}

// send sends a request several times on each of many connections and reads no answers.
func (a *attacked) send(req kmsg.Request, connections, times int) {
	frame := bytes.Repeat(encoded(req), times)
	var wg sync.WaitGroup
	for range connections {
		r := a.dial()
		wg.Go(func() {
			_ = r.SetDeadline(time.Now().Add(2 * time.Second))
			_, _ = r.Write(frame) // the broker may take no more, or end the connection
		})
	}
	wg.Wait()
}

// flood is send, but waits for the first byte of an answer on each connection, which tells that the broker has made one.
func (a *attacked) flood(t *testing.T, req kmsg.Request, connections, times int) {
	t.Helper()
	before := len(a.conns)
	a.send(req, connections, times)
	patience := time.Now().Add(5 * time.Second)
	for _, nc := range a.conns[before:] {
		_ = nc.SetReadDeadline(patience)
		_, _ = nc.Read(make([]byte, 1))
	}
	a.served(t, 1)
}

// served waits until the ordinary client has been served so many times from now on.
func (a *attacked) served(t *testing.T, times int64) {
	t.Helper()
	until := a.uses.Load() + 1 + times
	testenv.Eventually(t, 2*longestWait, "the ordinary client is served", func() bool { return a.uses.Load() >= until })
}

// joinLargeGroup makes a group with a member that says as much as the broker lets it.
func (a *attacked) joinLargeGroup(name string) {
	a.t.Helper()
	r := a.dial()
	resp, err := r.ask(joinRequest(name, make([]byte, 200<<10)))
	if err != nil {
		a.t.Fatal(err)
	}
	joined := resp.(*kmsg.JoinGroupResponse)
	sync := kmsg.NewPtrSyncGroupRequest()
	sync.Group, sync.MemberID, sync.Generation = name, joined.MemberID, joined.Generation
	if resp, err = r.ask(sync); err != nil || resp.(*kmsg.SyncGroupResponse).ErrorCode != 0 {
		a.t.Fatalf("the large group did not form: %+v, %v", resp, err)
	}
}

// unfinishedRequests has connections that announce a large request each, send most of it and stop.
func (a *attacked) unfinishedRequests(connections, size int) {
	chunk := make([]byte, min(size/10, 1<<20))
	var wg sync.WaitGroup
	for range connections {
		r := a.dial()
		wg.Go(func() {
			_ = r.SetDeadline(time.Now().Add(2 * time.Second))
			head := binary.BigEndian.AppendUint32(nil, uint32(size))
			head = append(head, 0, 0, 0, 9) // Produce version 9
			if _, err := r.Write(head); err != nil {
				return
			}
			for sent := 0; sent < size-2*len(chunk); sent += len(chunk) {
				if _, err := r.Write(chunk); err != nil { // it takes no more, or has ended the connection
					return
				}
			}
		})
	}
	wg.Wait()
}

func joinRequest(group string, metadata []byte) *kmsg.JoinGroupRequest {
	req := kmsg.NewPtrJoinGroupRequest()
	req.Group, req.ProtocolType, req.SessionTimeoutMillis, req.RebalanceTimeoutMillis = group, "consumer", 60_000, 60_000
	protocol := kmsg.NewJoinGroupRequestProtocol()
	protocol.Name, protocol.Metadata = "range", metadata
	req.Protocols = append(req.Protocols, protocol)
	return req
}
