package mqtt

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/penstockio/penstock/broker/batch"
	"github.com/penstockio/penstock/broker/internal/mqtt/packet"
	"github.com/penstockio/penstock/broker/topic"
	"github.com/penstockio/penstock/internal/brokerinfo/mqttfilter"
	"github.com/penstockio/penstock/internal/brokerinfo/mqttsessions"
	"github.com/penstockio/penstock/internal/test/golden"
	"github.com/penstockio/penstock/internal/test/testenv"
	"github.com/penstockio/penstock/internal/test/tier"
)

func TestMessageIsOneRecord(t *testing.T) {
	h := newHarness(t)
	for i := range 20 {
		h.connect(v5, persistent(fmt.Sprint(i))).subscribe(1, "cmd/#", fmt.Sprint("cmd/", i%2, "/+")).disconnect()
	}
	properties := number(packet.PayloadFormat, 1).WithUser([]byte("unit"), []byte("°C")).WithUser([]byte("mqtt.q"), []byte("0"))

	h.connect(v5, hello{}).send(packet.Publish{Topic: "cmd/1/set", QoS: 2, IsRetained: true, Properties: properties})

	records := h.records("commands")
	want := `"cmd/1/set" "" [{"mqtt.q" "2r"} {"mqtt.pf" "1"} {"unit" "°C"} {"mqtt.user.mqtt.q" "0"}]`
	if len(records) != 1 || fmt.Sprintf("%q %q %q", records[0].Key, records[0].Value, records[0].Headers) != want || records[0].Value == nil {
		t.Errorf("the records are %+v", records)
	}
	if h.sources.awaitDispatch(nil); h.countKeys(keyLinks) > 2 || len(h.records("devices")) != 0 {
		t.Errorf("there are %d chunks of links", h.countKeys(keyLinks))
	}
}

func TestRecordsOfOtherProducersReachDevices(t *testing.T) {
	h := newHarness(t)
	sub := h.connect(v5, hello{}).subscribe(1, "#")
	record := func(key, value string, headers ...batch.Header) batch.Record {
		return batch.Record{Time: now(), Key: []byte(key), Value: []byte(value), Headers: headers}
	}
	header := func(name, value string) batch.Header { return batch.Header{Key: name, Value: []byte(value)} }
	inTransaction := func(sequence int32, value string) *batch.Builder {
		return (&batch.Builder{Transactional: true}).Producer(1, 0, sequence).Add(record("7", value))
	}

	h.produce("commands", inTransaction(0, "aborted"))
	h.append("commands", batch.NewMarker(1, 0, false, 0, now()))
	h.produce("commands", inTransaction(1, "committed"))
	sub.expectNothing()
	h.append("commands", batch.NewMarker(1, 0, true, 0, now()))
	h.produce("commands", (&batch.Builder{Codec: batch.Zstd}).
		Add(record("cmd/8/set", "whole name", header("binary", "\xff"), header(headerResponseTopic, "#"))).
		Add(record("a/b", "no name")).
		Add(record("+", "wildcard")).
		Add(record("", "in another topic", header(headerTopic, "lamp"))).
		Add(record("x", "by header", header(headerTopic, "cmd/9/set"), header(headerQoS, "0r"))))

	got := sub.expectMessages("cmd/7/set committed 1", "cmd/8/set whole name 1", "cmd/9/set by header 0")
	sub.subscribe(1, "cmd/#").expectMessages("cmd/9/set by header 0r")
	eventually(t, "three records are counted", func() bool { return h.metric("messages_total", "unnamed") == 3 })
	if len(got[1].Properties) > 0 {
		t.Errorf("the properties are %q", got[1].Properties)
	}
}

func TestMappedTopicThatGrowsOrIsCreatedAgain(t *testing.T) {
	h := newHarness(t)
	sub, pub := h.connect(v5, hello{}).subscribe(1, "#"), h.connect(v5, hello{})
	must(t, h.Topics.CreatePartitions(t.Context(), "devices", 8, topic.Apply))
	for i := range 8 {
		pub.publish(fmt.Sprint(i), "x", 1)
		sub.expectMessages(fmt.Sprint(i, " x 1"))
	}

	must(t, h.Topics.Delete(t.Context(), []topic.ID{h.Topics.Get("devices").ID})[0])
	if reason := pub.send(packet.Publish{Topic: "a", QoS: 1}); reason != packet.ImplementationError {
		t.Errorf("the PUBACK has %v", reason)
	}
	must(t, h.Topics.Create(t.Context(), []topic.Spec{{Name: "devices", Partitions: 1}}, topic.Apply)[0].Err)
	pub.publish("a", "again", 1)
	sub.expectMessages("a again 1")
}

func TestManyRetainedMessagesArriveBeforeNewOnes(t *testing.T) {
	const count = 5000
	h := newHarness(t)
	pub := h.connect(packet.V311, hello{})
	var want []string
	for i := range count {
		name := fmt.Sprintf("r/%04d", i)
		pub.retain(name, "x", byte(i/(count-1)))
		want = append(want, fmt.Sprint(name, " x ", i/(count-1), "r"))
	}
	h.cutPower(rand.New(rand.NewPCG(1, 1)))

	sub := h.connect(v5, hello{properties: number(packet.ReceiveMaximum, 5)}).subscribe(1, "r/+")
	h.connect(v5, hello{}).publish("r/0001", "new", 1)

	sub.expectMessages(append(want, "r/0001 new 1")...)
}

func TestSharedMessagesGoToAnotherMemberAndWaitForOne(t *testing.T) {
	h := newHarness(t)
	const filter = "$share/g/jobs"
	h.connect(v5, persistent("away")).subscribe(1, filter).disconnect()
	lost, pub := h.connect(v5, hello{}).subscribe(1, filter), h.connect(v5, hello{})
	pub.publish("jobs", "1", 1)
	lost.expect(packet.TypePublish)
	other := h.connect(v5, hello{}).subscribe(1, filter)

	lost.socket.Close()
	other.expectMessages("jobs 1 1")
	pub.publish("jobs", "2", 1)
	other.expect(packet.TypePublish)
	other.disconnect()
	pub.publish("jobs", "3", 1)
	h.shutDown()
	h.start()

	eventually(t, "two messages wait", func() bool {
		info, _ := h.Session(t.Context(), mqttsessions.Key{ClientID: "away", User: "ANONYMOUS"})
		return slices.Equal(info.Subscriptions, []mqttsessions.Subscription{{Filter: filter, QoS: 1, Waiting: 2}})
	})
	away := h.connect(v5, persistent("away"))
	away.expectMessages("jobs 2 1", "jobs 3 1")
	if away.unsubscribe(filter); h.countKeys(keyGroup) != 0 || h.metric("filters", "") != 0 {
		t.Error("the group is still there")
	}
}

func TestWillsAfterARestart(t *testing.T) {
	h := newHarness(t, func(h *harness) { h.cfg.RestartGrace = time.Hour })
	h.connect(v5, persistent("s")).subscribe(1, "w/+").disconnect()
	h.connect(v5, hello{id: "back", will: will("w/back", nil)})
	h.cutPower(rand.New(rand.NewPCG(1, 1)))
	h.connect(v5, hello{id: "back"})
	h.connect(v5, hello{id: "dead", will: will("w/dead", nil)})

	h.cfg.RestartGrace = time.Millisecond
	h.shutDown()
	h.start()

	sub := h.connect(v5, persistent("s"))
	sub.expectMessages("w/dead gone 1")
	sub.expectNothing()
}

func TestSweepKeepsWhatSessionsNeedUpToTheLimit(t *testing.T) {
	h := newHarness(t, func(h *harness) { h.cfg.MaxQueued = 3 })
	h.connect(v5, persistent("s")).subscribe(1, "a").disconnect()
	live, pub := h.connect(v5, hello{}).subscribe(1, "a"), h.connect(v5, hello{})
	for i := range 5 {
		pub.publish("a", fmt.Sprint(i), 1)
		live.receive(1)
		h.storeAll(false) // one chunk for each
	}

	must(t, h.sweep())
	h.countKeys(keyLinks)
	sub := h.connect(v5, persistent("s"))
	sub.expectMessages("a 2 1", "a 3 1", "a 4 1")
	sub.disconnect()

	eventually(t, "no chunk is left", func() bool { // the client sees the end of its connection before its progress is stored
		must(t, h.sweep())
		return h.countKeys(keyLinks) == 0
	})
	if dropped := h.metric("messages_total", "dropped"); dropped != 2 {
		t.Errorf("%v messages were dropped", dropped)
	}
}

func TestSessionsAreListedDisconnectedAndDeleted(t *testing.T) {
	h := newHarness(t)
	h.connect(v5, persistent("d/2")).subscribe(1, "a").disconnect()
	online, watcher := h.connect(packet.V311, hello{id: "d/1", will: will("w", nil)}), h.connect(v5, hello{id: "other"}).subscribe(1, "w", "a")
	online.publish("a", "x", 1)
	watcher.receive(1)
	first, second := mqttsessions.Key{ClientID: "d/1", User: "ANONYMOUS"}, mqttsessions.Key{ClientID: "d/2", User: "ANONYMOUS"}

	eventually(t, "the end of the first connection is stored", func() bool {
		h.mu.Lock()
		defer h.mu.Unlock()
		return h.claims[newSessionID("d/2", "ANONYMOUS")] == nil
	})

	listed, err := h.Sessions("d/", mqttsessions.Key{}, 10)
	must(t, err)
	rest, err := h.Sessions("", second, 1)
	must(t, err)
	info, err := h.Session(t.Context(), second)
	must(t, err)
	if len(listed) != 2 || listed[0].Version != "3.1.1" || listed[1].IsConnected || len(rest) != 1 || rest[0].Key != second || info.Waiting != 1 {
		t.Errorf("the sessions are %+v, %+v and %+v", listed, rest, info)
	}

	must(t, h.Disconnect(t.Context(), first))
	must(t, h.Delete(t.Context(), second))
	watcher.expectMessages("w gone 1")
	if listed, _ = h.Sessions("d/", mqttsessions.Key{}, 10); len(listed) != 0 || h.Delete(t.Context(), second) == nil {
		t.Errorf("the sessions are %+v", listed)
	}
}

// TestStoredBytes pins the format: the record that stores one of everything.
func TestStoredBytes(t *testing.T) {
	h := newHarness(t)
	h.shutDown()
	s, se := h.Server, &session{id: newSessionID("d7", "u"), number: 5, isPersistent: true}
	plain, _ := newSubscription("a/+")
	shared, _ := newSubscription("$share/g/a/#")
	plain.options, plain.identifier, plain.since = 1, 9, 3
	se.cursor, se.flights = 4, []flight{{link: link{4, 2, 100}, packetID: 8, qos: 2, isReleased: true}, {retained: "a/b", packetID: 9, qos: 1}}
	se.jobs = []*retainedJob{{subscription: plain, through: 3, from: "a/c"}}

	var c changes
	s.replaceRecord(se.id, nil, &sessionRecord{number: 5, expiry: 1000, leftAt: 2000, will: will("w", number(packet.WillDelay, 1))}, &c)
	s.addProgress(se, &c)
	se.storeSubscription(plain, &c)
	se.storeSubscription(shared, &c)
	s.countStored(shared, 1, &c)
	c.set(se.number.key(ofReceived).packet(7), nil)
	m := &message{link: link{6, 2, 101}, name: "a/b", qos: 1, payload: []byte("x")}
	s.retain(m)
	s.unstored.addLink(shared.id, m.link)
	s.unstored.moved = map[*source]struct{}{{queue: 2, position: 102}: {}}
	s.journal.open = newCommit()

	golden.Compare(t, "record.bin", s.store(c).records[0])
}

func TestIndexFindsExactlyTheFiltersThatMatch(t *testing.T) {
	tier.In(t, tier.Quick, tier.Seeds)
	random := rand.New(rand.NewPCG(testenv.Seed(t), 1))
	textOf := func(levels ...string) string {
		all := make([]string, 1+random.IntN(4))
		for i := range all {
			all[i] = levels[random.IntN(len(levels))]
		}
		return strings.Join(all, "/")
	}

	x, filters := newFilterIndex(), []string(nil)
	for range testenv.Rounds(2000, 50_000) {
		if filter := textOf("a", "b", "", "$c", "+", "+", "#"); len(filters) < 100 && isFilter(filter) {
			filters = append(filters, filter)
			x.countStored(filter, 1)
		} else if len(filters) > 0 && random.IntN(4) == 0 {
			x.countStored(filters[0], -1)
			filters = filters[1:]
		}

		name, want := "x"+textOf("a", "b", "", "$c"), []filterID(nil)
		if len(name) > 1 {
			name = name[1:]
		}
		for _, filter := range filters {
			if mqttfilter.Covers(filter, name) {
				want = append(want, idOf(filter))
			}
		}
		if slices.Sort(want); !slices.Equal(x.match(name), slices.Compact(want)) {
			t.Fatalf("%q matches %v among %q", name, x.match(name), filters)
		}
	}
}
