package sharegroup

import (
	"errors"
	"fmt"
	"maps"
	"math/rand/v2"
	"slices"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"

	"github.com/penstockio/penstock/broker/batch"
	"github.com/penstockio/penstock/broker/commitlog"
	"github.com/penstockio/penstock/broker/internal/store"
	"github.com/penstockio/penstock/broker/topic"
	"github.com/penstockio/penstock/internal/test/testenv"
	"github.com/penstockio/penstock/internal/test/tier"
)

// job is a message with a lane, a message group and a tag. Each may be empty.
type job struct{ lane, key, tag string }

// newLaneMachine returns a machine whose topic has lanes, and a group that begins at its start.
func newLaneMachine(t *testing.T, settings map[string]string) *machine {
	m := newMachine(t, func(cfg *Config) { cfg.isUnhurried = true })
	m.setLaneHeader("baggage:lane")
	m.create("g", settings)
	return m
}

func (m *machine) setLaneHeader(header string) {
	m.t.Helper()
	must(m.t, m.topics.AlterSettings(m.t.Context(), "jobs", topic.Apply, func(own map[string]string) error {
		own[topic.LaneHeader] = header
		return nil
	}))
	m.jobs = m.topics.Get("jobs")
}

func (m *machine) produceJobs(codec batch.Codec, jobs ...job) {
	m.t.Helper()
	builder := batch.Builder{Codec: codec}
	for _, j := range jobs {
		r := batch.Record{Time: time.Now().UnixMilli(), Headers: []batch.Header{{Key: "tag", Value: []byte(j.tag)}}}
		if j.lane != "" {
			r.Headers = append(r.Headers, batch.Header{Key: "baggage", Value: []byte("user=7, lane = " + j.lane + ";ttl=1")})
		}
		if j.key != "" {
			r.Headers = append(r.Headers, batch.Header{Key: "key", Value: []byte(j.key)})
		}
		builder.Add(r)
	}
	b, err := builder.Build()
	must(m.t, err)
	q, _ := m.jobs.Queue(m.partition)
	must(m.t, m.store.Append(store.Durable, store.Entry{Kind: commitlog.KindData, Queue: q, Batch: b}).Wait())
}

func consumerIn(lane, id string) Consumer {
	if lane == "" {
		return Consumer{Group: "g", ID: id}
	}
	return Consumer{Group: "g" + LaneMark + lane, ID: id}
}

func (m *machine) attend(c Consumer) {
	m.t.Helper()
	_, err := m.Attend(c, Subscription{Topic: m.jobs})
	must(m.t, err)
}

// newReceive returns a receive that wants no message with the tag "unwanted".
func (m *machine) newReceive(c Consumer, count int) *Receive {
	return &Receive{
		Consumer:     c,
		Subscription: Subscription{Topic: m.jobs},
		Messages:     count,
		Bytes:        1 << 20,
		LockDuration: MaxLockDuration,
		IsTied:       true,
		OrderHeader:  "key",
		Filter: func(r *batch.Raw) bool {
			tag, _ := r.Header("tag")
			return string(tag) != "unwanted"
		},
	}
}

// receive returns the messages that there are now.
func (m *machine) receive(request *Receive) []Message {
	m.t.Helper()
	r, err := m.BeginReceive(request)
	must(m.t, err)
	defer r.Close()

	for {
		messages, err := r.Try()
		must(m.t, err)
		if len(messages) > 0 || len(r.Changed()) == 0 {
			return messages
		}
	}
}

func (m *machine) settleAll(c Consumer, verb Verb, messages []Message) {
	m.t.Helper()
	var settlements []Settlement
	for _, message := range messages {
		settlements = append(settlements, Settlement{Receipt: message.Receipt, Verb: verb})
	}
	m.Settle(c, m.jobs, settlements)
	for _, s := range settlements {
		must(m.t, s.Err)
	}
}

// drain accepts all messages that a consumer gets, and returns their offsets.
func (m *machine) drain(c Consumer) (offsets []int64) {
	m.t.Helper()
	for {
		messages := m.receive(m.newReceive(c, 500))
		if len(messages) == 0 {
			return offsets
		}
		offsets = append(offsets, offsetsOf(messages)...)
		m.settleAll(c, Accept, messages)
	}
}

func offsetsOf(messages []Message) (offsets []int64) {
	for _, m := range messages {
		offsets = append(offsets, m.Offset)
	}
	return offsets
}

// modelJob is a message in consumerModel.
type modelJob struct {
	job
	holder      string
	deliveries  int16
	due         time.Duration // as machine.clockOffset
	isDone      bool
	receipts    []string // of its deliveries
	hasOldLabel bool     // it was delivered before the last start
}

type consumerModel struct {
	*machine
	random  *rand.Rand
	jobs    []modelJob
	members map[string]bool
}

// modelLanes has the lane of each consumer.
var modelLanes = map[string]string{"a": "", "b": "", "c": "v2", "d": "v2", "e": "v3"}

// TestConsumersAgainstModel does random things to a group with lanes, message groups and a filter, and to a list of messages
// that says exactly what each receive must get. The power is cut right after an answer.
func TestConsumersAgainstModel(t *testing.T) {
	tier.In(t, tier.Quick, tier.Seeds)
	m := &consumerModel{
		machine: newLaneMachine(t, map[string]string{"share.delivery.count.limit": "1000", "share.session.timeout.ms": "1800000"}),
		random:  rand.New(rand.NewPCG(testenv.Seed(t), 2)),
		members: map[string]bool{},
	}

	for range testenv.Rounds(3000, 20_000) {
		id := string(rune('a' + m.random.IntN(len(modelLanes))))
		switch n := m.random.IntN(200); {
		case n < 16:
			m.produceSome()
		case n < 90:
			m.receiveSome(id)
		case n < 180:
			m.settleSome(id)
		case n < 190:
			m.leave(id)
		case n < 198 && m.clockOffset.Load() < int64(11*time.Hour):
			m.clockOffset.Add(int64(time.Hour / 4))
		case n >= 198:
			m.crash()
		}
	}

	var lag int64
	for _, j := range m.jobs {
		if !j.isDone {
			lag++
		}
	}
	if got := m.Positions("g")[0].Lag; got != lag {
		t.Errorf("the lag is %d, want %d", got, lag)
	}
}

func (m *consumerModel) pick(choices ...string) string { return choices[m.random.IntN(len(choices))] }

func (m *consumerModel) produceSome() {
	jobs := make([]job, 1+m.random.IntN(8))
	if open := slices.IndexFunc(m.jobs, func(j modelJob) bool { return !j.isDone }); open >= 0 && len(m.jobs)-open > lookAhead/2 {
		return
	} else if m.random.IntN(40) == 0 {
		jobs = make([]job, minKeptRecords)
	}

	for i := range jobs {
		jobs[i] = job{m.pick("", "", "v2", "v3", "v4"), m.pick("", "", "", "k", "l", "m"), m.pick("", "", "", "unwanted")}
		m.jobs = append(m.jobs, modelJob{job: jobs[i]})
	}
	m.produceJobs([]batch.Codec{batch.None, batch.Snappy}[m.random.IntN(2)], jobs...)
}

// laneFor returns the lane whose members get the messages that name one.
func (m *consumerModel) laneFor(named string) string {
	for id := range m.members {
		if modelLanes[id] == named {
			return named
		}
	}
	return ""
}

func (m *consumerModel) receiveSome(id string) {
	m.members[id] = true
	request := m.newReceive(consumerIn(modelLanes[id], id), 1+m.random.IntN(10))
	request.IsOnePerKey = id == "b"

	isBusy := map[string]bool{}
	for _, j := range m.jobs {
		isBusy[j.key] = isBusy[j.key] || j.holder != ""
	}
	var want []int64
	for offset := 0; offset < len(m.jobs) && len(want) < request.Messages; offset++ {
		switch j := &m.jobs[offset]; {
		case j.isDone || j.holder != "" || j.due > time.Duration(m.clockOffset.Load()):
		case j.key != "" && isBusy[j.key] || m.laneFor(j.lane) != modelLanes[id]:
			isBusy[j.key] = true
		case j.tag == "unwanted":
			j.isDone = true
		default:
			want, isBusy[j.key] = append(want, int64(offset)), request.IsOnePerKey
		}
	}

	got := m.receive(request)
	if !slices.Equal(offsetsOf(got), want) {
		m.t.Fatalf("consumer %s got %v, want %v", id, offsetsOf(got), want)
	}
	for _, message := range got {
		j := &m.jobs[message.Offset]
		j.holder, j.hasOldLabel, j.receipts = id, false, append(j.receipts, message.Receipt)
		if j.deliveries++; message.Deliveries != j.deliveries {
			m.t.Fatalf("offset %d has had %d deliveries, want %d", message.Offset, message.Deliveries, j.deliveries)
		}
	}
}

// settleSome settles messages that a consumer holds, and now and then others with any of their receipts.
func (m *consumerModel) settleSome(id string) {
	var settlements []Settlement
	var want []error
	for offset := range m.jobs {
		j := &m.jobs[offset]
		isOwn := j.holder == id && m.random.IntN(3) > 0
		if !isOwn && (len(j.receipts) == 0 || m.random.IntN(2*len(m.jobs)) > 0) {
			continue
		}

		s, wanted := Settlement{Receipt: j.receipts[len(j.receipts)-1]}, error(nil)
		switch n := m.random.IntN(10); {
		case !isOwn && n < 5 && len(j.receipts) > 1:
			if s.Receipt = j.receipts[0]; !j.isDone {
				wanted = ErrStaleReceipt
			}
		case !isOwn || n < 6 || j.key != "" && j.hasOldLabel: // see crash
			j.isDone, j.holder = true, ""
		case n == 6:
			s.Verb, j.isDone, j.holder = GiveUp, true, ""
		case n == 7:
			s.Verb, j.holder, j.receipts = HandBack, "", j.receipts[:len(j.receipts)-1]
			j.deliveries--
		case n == 8 && j.key == "" && !j.hasOldLabel:
			s.Verb, s.Duration, j.holder, j.due = Hide, time.Hour/2, "", time.Duration(m.clockOffset.Load())+time.Hour/2
		default:
			s.Verb, j.holder = Hide, ""
		}
		settlements, want = append(settlements, s), append(want, wanted)
	}

	m.Settle(consumerIn(modelLanes[id], id), m.machine.jobs, settlements)
	for i, s := range settlements {
		if !errors.Is(s.Err, want[i]) {
			m.t.Fatalf("consumer %s got %+v, want %v", id, s, want[i])
		}
	}
}

func (m *consumerModel) leave(id string) {
	m.Leave(consumerIn(modelLanes[id], id))
	delete(m.members, id)
	for i := range m.jobs {
		if m.jobs[i].holder == id {
			m.jobs[i].holder = ""
		}
	}
	must(m.t, m.AlterSettings("other", "", topic.Apply, func(own map[string]string) error { // Leave does not wait for the log
		own["share.record.lock.duration.ms"] = fmt.Sprint(1000 + m.random.IntN(1<<20))
		return nil
	}))
}

func (m *consumerModel) crash() {
	// After a start, a group does not know the key of a held message before it has read past those that come earlier.
	isWaiting := map[string]bool{}
	for _, j := range m.jobs {
		if j.key != "" && j.holder != "" && isWaiting[j.key] {
			return
		}
		isWaiting[j.key] = isWaiting[j.key] || j.holder == "" && !j.isDone
	}

	m.produceSome()
	m.leave("nobody") // so that the lanes are durable
	m.cfg.WasRepaired = true
	m.cutPower(m.random)
	for _, id := range slices.Sorted(maps.Keys(m.members)) {
		m.attend(consumerIn(modelLanes[id], id))
	}
	for i := range m.jobs {
		m.jobs[i].hasOldLabel = true
	}
}

// produceMixed appends messages of which every other one is for the lane v2, and returns the offsets of both kinds.
func (m *machine) produceMixed(count int64) (ofBaseline, ofLane []int64) {
	var jobs []job
	for offset := int64(0); offset < count; offset += 2 {
		jobs, ofBaseline, ofLane = append(jobs, job{}, job{lane: "v2"}), append(ofBaseline, offset), append(ofLane, offset+1)
	}
	for some := range slices.Chunk(jobs, 1000) {
		m.produceJobs(batch.None, some...)
	}
	return ofBaseline, ofLane
}

func expectOffsets(t *testing.T, who string, got, want []int64) {
	t.Helper()
	if slices.Sort(got); !slices.Equal(got, want) {
		t.Fatalf("%s got %d messages, want %d: %.200s", who, len(got), len(want), fmt.Sprint(got))
	}
}

func TestBacklogOfALaneHoldsUpNobodyAndIsNotLost(t *testing.T) {
	base, canary := consumerIn("", "a"), consumerIn("v2", "c")
	for name, finish := range map[string]func(m *machine, ofLane []int64){
		"the lane catches up after a restart": func(m *machine, ofLane []int64) {
			m.cfg.WasRepaired = true
			m.cutPower(rand.New(rand.NewPCG(1, 1)))
			g := m.lockGroup("g")
			g.lanes[laneKey{"jobs", "v2"}].endsAt += time.Hour // however slow this test is
			g.unlock()
			expectOffsets(m.t, "the baseline", m.drain(base), nil)
			expectOffsets(m.t, "the lane", m.drain(canary), ofLane)
		},
		"the lane ends": func(m *machine, ofLane []int64) {
			m.Leave(canary)
			expectOffsets(m.t, "the baseline", m.drain(base), ofLane)
		},
		"the topic loses its lanes": func(m *machine, ofLane []int64) {
			m.setLaneHeader("")
			expectOffsets(m.t, "the baseline", m.drain(base), ofLane)
		},
		"the group is reset": func(m *machine, ofLane []int64) {
			errs, err := m.Reset("g", "", []Start{{Topic: m.jobs, Offset: ofLane[len(ofLane)-10]}})
			must(m.t, errors.Join(append(errs, err)...))
			expectOffsets(m.t, "the lane", m.drain(canary), ofLane[len(ofLane)-10:])
			m.drain(base)
		},
	} {
		t.Run(name, func(t *testing.T) {
			m := newLaneMachine(t, map[string]string{"share.session.timeout.ms": "1800000"})
			m.attend(canary)
			ofBaseline, ofLane := m.produceMixed(4 * lookAhead)

			expectOffsets(t, "the baseline", m.drain(base), ofBaseline)

			g := m.lockGroup("g")
			runs := len(g.sortedPartitions()[0].runs)
			g.unlock()
			if lanes := m.Lanes("g"); runs > lookAhead || !slices.Equal(lanes, []Lane{{"v2", 1, int64(len(ofLane))}}) {
				t.Errorf("the group has %d runs and the lanes %v", runs, lanes)
			}
			if finish(m, ofLane); m.Positions("g")[0].Lag != 0 {
				t.Errorf("the group is at %+v", m.Positions("g"))
			}
		})
	}
}

// fetchAs lets a member of Kafka's protocol accept all that it gets under the name of a group, and returns the offsets.
func (m *machine) fetchAs(name, member string) (offsets []int64) {
	m.t.Helper()
	r := &Request{
		Group:      name,
		Member:     member,
		IsFetch:    true,
		Partitions: []PartitionRequest{{ID: PartitionID{Topic: m.jobs.ID}}},
		CheckTopic: func(*topic.Topic) error { return nil },
	}
	for idle := 0; idle < 10; r.Epoch++ { // a fetch gets nothing if it has only looked at the messages of others
		call, err := m.Begin(r)
		must(m.t, err)
		call.Acquire(Limits{Messages: 500, Bytes: 1 << 20})
		result := call.Finish()[0]
		must(m.t, errors.Join(result.FetchErr, result.AcknowledgeErr))

		r.Partitions[0].Acknowledgements, idle = nil, idle+1
		for _, acquired := range result.Acquired {
			idle = 0
			ack := Acknowledgement{acquired.First, acquired.Last, []int8{AckAccept}}
			r.Partitions[0].Acknowledgements = append(r.Partitions[0].Acknowledgements, ack)
			for offset := acquired.First; offset <= acquired.Last; offset++ {
				offsets = append(offsets, offset)
			}
		}
	}
	return offsets
}

func (m *machine) joinAs(name, member string) HeartbeatResult {
	m.t.Helper()
	result, err := m.Heartbeat(name, "", Member{ID: member, Topics: []string{"jobs"}})
	must(m.t, err)
	return result
}

func TestLanesOfKafkasMembers(t *testing.T) {
	m := newLaneMachine(t, map[string]string{"share.session.timeout.ms": "1800000"})
	m.joinAs("g%lane%v2", "c")
	ofBaseline, ofLane := m.produceMixed(4 * lookAhead)

	expectOffsets(t, "the lane", m.fetchAs("g%lane%v2", "c"), ofLane)
	expectOffsets(t, "the baseline", m.fetchAs("g", "a"), ofBaseline)

	m.produceJobs(batch.Gzip, job{lane: "v2"}, job{lane: "v3"})
	expectOffsets(t, "the baseline", m.fetchAs("g", "a"), []int64{4*lookAhead + 1})
	_, err := m.Heartbeat("g%lane%v2", "", Member{ID: "c", Epoch: LeavingEpoch})
	must(t, err)
	expectOffsets(t, "the baseline", m.fetchAs("g", "a"), []int64{4 * lookAhead})
	if groups := m.List(); len(groups) != 1 {
		t.Errorf("the groups are %v", groups)
	}
}

func TestLaneMarkIsOnlySpecialInATopicWithLanes(t *testing.T) {
	m := newMachine(t, nil)
	joined := m.joinAs("g%lane%v2", "c")
	if !m.Exists("g%lane%v2") || m.Exists("g") {
		t.Fatalf("the groups are %v", m.List())
	}

	m.setLaneHeader("lane")
	_, err := m.Heartbeat("g%lane%v2", "", Member{ID: "c", Epoch: joined.Epoch})
	if m.joinAs("g%lane%v2", "c"); !errors.Is(err, kerr.UnknownMemberID) || len(m.Lanes("g")) != 1 {
		t.Errorf("the heartbeat got %v, and the lanes are %v", err, m.Lanes("g"))
	}

	m.topics.Create(t.Context(), []topic.Spec{{Name: "plain", Partitions: 1}}, topic.Apply)
	if _, err = m.Heartbeat("g%lane%v2", "", Member{ID: "d", Topics: []string{"jobs", "plain"}}); !errors.Is(err, kerr.InvalidRequest) {
		t.Errorf("a member with both kinds of topics got %v", err)
	}
}

func TestSilentConsumerLosesItsLaneAndItsMessages(t *testing.T) {
	m := newLaneMachine(t, map[string]string{"share.session.timeout.ms": "200", "share.heartbeat.interval.ms": "100"})
	m.produceJobs(batch.None, job{lane: "v2"})
	testenv.Eventually(t, time.Minute, "the lane has got the message", func() bool {
		r, err := m.BeginReceive(m.newReceive(consumerIn("v2", "c"), 1))
		must(t, err)
		defer r.Close()
		messages, _ := r.Try() // the consumer may have expired already
		return len(messages) == 1
	})

	testenv.Eventually(t, time.Minute, "the baseline has got the message again", func() bool {
		r, err := m.BeginReceive(m.newReceive(consumerIn("", "a"), 1))
		must(t, err)
		defer r.Close()
		messages, _ := r.Try()
		return len(messages) == 1 && messages[0].Deliveries == 2
	})
}

func TestStuckMessageGroupHoldsUpOthersOnlyBeyondTheLookAhead(t *testing.T) {
	m := newLaneMachine(t, nil)
	a, b := consumerIn("", "a"), consumerIn("", "b")
	m.produceJobs(batch.None, append(slices.Repeat([]job{{key: "stuck"}}, lookAhead+1), job{key: "k"}, job{key: "stuck"}, job{key: "l"})...)
	held := m.receive(m.newReceive(a, 1))

	expectOffsets(t, "the other consumer", m.drain(b), []int64{lookAhead + 1})

	m.settleAll(a, Accept, held)
	if got := m.drain(b); len(got) != lookAhead+2 || !slices.IsSorted(got) {
		t.Errorf("it has got %d more messages, and want %d in order", len(got), lookAhead+2)
	}
}

func TestRepeatedAttemptGetsTheSameAnswer(t *testing.T) {
	m := newLaneMachine(t, nil)
	m.produceJobs(batch.None, job{key: "k"}, job{key: "k"})
	request := m.newReceive(consumerIn("", "a"), 10)
	request.AttemptID = "1"
	lost := m.receive(request)
	m.produceJobs(batch.None, job{key: "k"}, job{})
	m.cutPower(rand.New(rand.NewPCG(1, 1)))
	request.Topic = m.jobs

	again := m.receive(request)

	if !slices.EqualFunc(lost, again, func(a, b Message) bool { return a.Receipt == b.Receipt }) || again[0].Deliveries != 1 {
		t.Errorf("the answers are %+v and %+v", lost, again)
	}
}

func TestNewsWakesOneReceiverOfEachLane(t *testing.T) {
	m := newLaneMachine(t, nil)
	var receivers []*Receiver
	for i := range 20 {
		r, err := m.BeginReceive(m.newReceive(consumerIn([]string{"", "v2"}[i%2], fmt.Sprint(i)), 1))
		must(t, err)
		defer r.Close()
		receivers = append(receivers, r)
	}
	for _, r := range receivers {
		_, err := r.Try()
		must(t, err)
	}

	m.produceJobs(batch.None, job{}, job{})

	testenv.Eventually(t, time.Minute, "both lanes are woken", func() bool {
		return len(receivers[0].Changed())+len(receivers[1].Changed()) == 2
	})
	if slices.ContainsFunc(receivers[2:], func(r *Receiver) bool { return len(r.Changed()) > 0 }) {
		t.Error("further receivers were woken")
	}
	if receivers[0].Close(); len(receivers[2].Changed()) == 0 {
		t.Error("a receiver that has left has not passed the news on")
	}
}

func TestGroupServesOneProtocolAtATime(t *testing.T) {
	m := newMachine(t, nil)
	limit := func() string { return m.Settings("g")[slices.IndexFunc(Keys, isDeliveryLimit)].Value }
	m.attend(consumerIn("", "a"))

	_, err := m.Heartbeat("g", "", Member{ID: "k", Topics: []string{"jobs"}})
	if !errors.Is(err, kerr.InconsistentGroupProtocol) || limit() != "17" {
		t.Errorf("Kafka's member got %v, and the limit is %s", err, limit())
	}

	m.Leave(consumerIn("", "a"))
	m.joinAs("g", "k")
	if _, err := m.Attend(consumerIn("", "a"), Subscription{Topic: m.jobs}); !errors.Is(err, kerr.InconsistentGroupProtocol) || limit() != "5" {
		t.Errorf("the consumer got %v, and the limit is %s", err, limit())
	}
}

func isDeliveryLimit(k Key) bool { return k.Name == "share.delivery.count.limit" }

func TestAnswersThatMayBeLostAreHeldOnlyForAWhile(t *testing.T) {
	for name, interrupt := range map[string]func(*machine){
		"the connection ends": func(m *machine) { m.NoteDisconnect(consumerIn("", "a")) },
		"the broker restarts": func(m *machine) { m.cutPower(rand.New(rand.NewPCG(1, 1))) },
		"a receive times out": func(m *machine) { m.NoteTimeout(consumerIn("", "a"), "lost") },
	} {
		m := newLaneMachine(t, nil)
		m.produceJobs(batch.None, job{}, job{}, job{})
		a := consumerIn("", "a")
		arrived := m.receive(m.newReceive(a, 2))
		lost := m.newReceive(a, 1)
		lost.AttemptID = "lost"
		m.receive(lost)

		interrupt(m)
		m.settleAll(a, Accept, arrived[:1])

		g := m.lockGroup("g")
		rs, soon := g.sortedPartitions()[0].runs, m.uptime()+reconnectGrace
		if len(rs) != 2 || rs[0].deadline <= soon || rs[1].deadline > soon {
			t.Errorf("%s: the runs are %+v", name, rs)
		}
		g.unlock()
	}
}

func TestRunningConsumerGetsAllOfATopicThatIsCreatedAgain(t *testing.T) {
	m := newMachine(t, nil)
	a := consumerIn("", "a")
	m.attend(a)
	must(t, m.topics.Delete(t.Context(), []topic.ID{m.jobs.ID})[0])
	m.jobs = m.topics.Create(t.Context(), []topic.Spec{{Name: "jobs", Partitions: 1}}, topic.Apply)[0].Topic

	m.produceJobs(batch.None, job{})

	expectOffsets(t, "the consumer", m.drain(a), []int64{0})
	expectOffsets(t, "a new group", m.drain(Consumer{Group: "new", ID: "b"}), nil)
}
