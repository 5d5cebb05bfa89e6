package broker

import (
	"encoding/binary"
	"errors"
	"fmt"
	"math/rand/v2"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/penstockio/penstock/broker/internal/remoting/wire"
	"github.com/penstockio/penstock/internal/access"
	"github.com/penstockio/penstock/internal/access/accesstest"
	"github.com/penstockio/penstock/internal/brokerinfo/messages"
	"github.com/penstockio/penstock/internal/test/testenv"
	"github.com/penstockio/penstock/internal/test/tier"
)

func TestClassicSendsKeepTheirOrderAndFailAlone(t *testing.T) {
	b := startNameServer(t, nil)
	createTopic(t, b, "small", 1, "max.message.bytes", "2000")
	c := dialNameServer(t, b)

	var ids []int32
	var tooLarge int32
	for i := range 200 {
		if ids = append(ids, c.begin(wire.SendV2, sendTo("small"), strconv.Itoa(i))); i == 100 {
			tooLarge = c.begin(wire.SendV2, sendTo("small"), strings.Repeat("x", 3000))
		}
	}

	c.response(tooLarge, wire.MessageIllegal)
	for i, m := range c.pullAll("small", len(ids)) {
		if offset := c.response(ids[i], wire.Success).Fields["queueOffset"]; offset != strconv.Itoa(i) || m.body != offset {
			t.Fatalf("send %d has got the offset %s, and the message at %[1]d is %[3]s", i, offset, m.body)
		}
	}
	if p := b.Producers().Of("small"); len(p) != 1 || p[0].RecordsPerSecond == 0 || p[0].Errors != 1 {
		t.Errorf("the producers are %+v", p)
	}
}

func TestClassicSendCreatesItsTopicOnlyIfThatIsAllowed(t *testing.T) {
	for setting, code := range map[string]int{"true": wire.Success, "false": wire.TopicNotExist} {
		b := startNameServer(t, map[string]string{autoCreateTopics: setting, nameServerAdvertised: "mq.example.com:1"})
		c := dialNameServer(t, b)

		c.expect(code, wire.GetRoute, fields("topic=TBW102"), "")
		c.expect(code, wire.SendV2, sendTo("shop%new"), "m")

		route := string(c.expect(code, wire.GetRoute, fields("topic=shop.new"), "").Body)
		isRight := strings.Contains(route, `"writeQueueNums":4`) && strings.Contains(route, "mq.example.com:1")
		if code == wire.Success && !isRight {
			t.Errorf("the route is %s", route)
		}
	}
}

func TestClassicPullsReadTheCommittedRecordsOfLargeCompressedBatches(t *testing.T) {
	b := startNameServer(t, nil)
	createTopic(t, b, "bulk", 1)
	producer := newClient(t, b, kgo.TransactionalID("t"), kgo.ProducerBatchCompression(kgo.ZstdCompression()),
		kgo.ProducerBatchMaxBytes(8<<20), kgo.ManualFlushing())
	padding := strings.Repeat(" ", 5000)
	for _, end := range []kgo.TransactionEndTry{kgo.TryAbort, kgo.TryCommit} {
		err := producer.BeginTransaction()
		for i := range 400 {
			producer.Produce(t.Context(), &kgo.Record{Topic: "bulk", Value: []byte(strconv.Itoa(i) + padding)}, nil)
		}
		if err := errors.Join(err, producer.Flush(t.Context()), producer.EndTransaction(t.Context(), end)); err != nil {
			t.Fatal(err)
		}
	}

	messages := dialNameServer(t, b).pullAll("bulk", 400)

	for i, m := range messages {
		if offset := m.position & (1<<40 - 1); m.body != strconv.Itoa(i)+padding || offset != int64(401+i) {
			t.Fatalf("message %d is %.10q at offset %d", i, m.body, offset)
		}
	}
}

func TestClassicIDsAndPullsReachMessagesThatHaveLeftTheDisk(t *testing.T) {
	tier.In(t, tier.Full)
	cfg := Config{DataDir: t.TempDir(), NameServerListen: anyRocketMQPort, Settings: tierSettings("file://" + t.TempDir())}
	b := startBrokerWith(t, cfg)
	createTopic(t, b, "jobs", 1, remoteTopic...)
	id := dialNameServer(t, b).expect(wire.Success, wire.SendV2, sendTo("jobs"), "first").Fields["msgId"]
	position, _ := strconv.ParseInt(id[16:], 16, 64) // a wrong one finds nothing
	produceBulky(t, b, "jobs", 0, 400, time.Now())
	admin := newAdmin(t, b)
	waitFor(t, "the first messages have left the disk", func() bool {
		return offsetOf(t, "jobs")(admin.ListLocalLogStartOffsets(t.Context(), "jobs")) > 0
	})
	stopBroker(t, b) // the end of the log is in memory until then
	c := dialNameServer(t, startBrokerWith(t, cfg))

	pulled := c.pullAll("jobs", 401)
	viewed := messagesOf(c.expect(wire.Success, wire.ViewMessage, fields("offset=%d", position), ""))

	if viewed[0].body != "first" || pulled[0] != viewed[0] || pulled[400].body != string(bulkyValue(399)) {
		t.Errorf("the id finds %v, and the pulls go from %v to %.20v", viewed, pulled[0], pulled[400])
	}
}

func TestClassicIDFindsItsMessageAfterRelocation(t *testing.T) {
	dir := t.TempDir()
	b := startBrokerWith(t, Config{DataDir: dir, NameServerListen: anyRocketMQPort, Settings: constantMaintenance})
	createTopic(t, b, "short-lived", 1, "retention.ms", "1")
	c := dialNameServer(t, b)
	id := c.expect(wire.Success, wire.SendV2, sendTo("kept"), "first").Fields["msgId"]
	position, _ := strconv.ParseInt(id[16:], 16, 64) // a wrong one finds nothing

	waitFor(t, "the first segment is deleted", func() bool {
		c.expect(wire.Success, wire.SendV2, sendTo("short-lived"), strings.Repeat("x", 60_000))
		_, err := os.Stat(filepath.Join(dir, "log", fmt.Sprintf("%020d.log", 0)))
		return os.IsNotExist(err)
	})

	viewed := messagesOf(c.expect(wire.Success, wire.ViewMessage, fields("offset=%d", position), ""))
	if pulled := c.pullAll("kept", 1); viewed[0].body != "first" || pulled[0] != viewed[0] {
		t.Errorf("the id finds %v, and a pull finds %v", viewed, pulled)
	}
}

func TestClassicGroupIsShownAndProtectedWhileItHasMembers(t *testing.T) {
	b := startNameServer(t, nil)
	one, other, admin := dialNameServer(t, b), dialNameServer(t, b), newAdmin(t, b)
	one.join("one")
	one.request(wire.ConsumersChanged)
	other.join("other")
	one.request(wire.ConsumersChanged)
	for range 3 {
		one.expect(wire.Success, wire.SendV2, sendTo("orders"), "m")
	}
	one.pullAll("orders", 3)
	one.expect(wire.Success, wire.UpdateOffset, fields("consumerGroup=g topic=orders queueId=0 commitOffset=1"), "")
	var offsets kadm.Offsets
	offsets.AddOffset("orders", 0, 0, -1)

	lags, err := admin.Lag(t.Context(), "g")
	commitErr := admin.CommitAllOffsets(t.Context(), "g", offsets)
	_, deleteErr := admin.DeleteGroup(t.Context(), "g")

	g := lags["g"]
	if lag := g.Lag["orders"][0]; err != nil || len(g.Members) != 2 || lag.Lag != 2 || lag.Member.ClientID != "one" {
		t.Errorf("the group is %+v: %v", g, err)
	}
	if !errors.Is(commitErr, kerr.UnknownMemberID) || !errors.Is(deleteErr, kerr.NonEmptyGroup) {
		t.Errorf("Kafka's client has committed with %v, and deleted the group with %v", commitErr, deleteErr)
	}

	other.Close()
	one.request(wire.ConsumersChanged)
	one.expect(wire.Success, wire.Unregister, fields("clientID=one consumerGroup=g"), "")
	if err := admin.CommitAllOffsets(t.Context(), "g", offsets); err != nil {
		t.Errorf("a group without members can't be reset: %v", err)
	}
}

func TestClassicResetReachesAWaitingPullAndOutlastsOldCommits(t *testing.T) {
	c := dialNameServer(t, startNameServer(t, nil))
	c.join("c")
	c.expect(wire.Success, wire.SendV2, sendTo("orders"), "m")
	waiting := c.begin(wire.Pull, pullFrom("orders", 1), "")

	c.expect(wire.Success, wire.ResetOffset, fields("group=g topic=orders timestamp=0 isForce=true"), "")
	c.expect(wire.Success, wire.UpdateOffset, fields("consumerGroup=g topic=orders queueId=1 commitOffset=9"), "")

	next := c.response(waiting, wire.PullOffsetMoved).Fields["nextBeginOffset"]
	stored := c.expect(wire.Success, wire.QueryOffset, fields("consumerGroup=g topic=orders queueId=1"),
		"").Fields["offset"]
	if next != "0" || stored != "0" {
		t.Errorf("the pull is to go on at %s, and the other queue has the offset %s", next, stored)
	}
}

func TestClassicQueueLockHasOneHolder(t *testing.T) {
	c := dialNameServer(t, startNameServer(t, nil))
	gets := func(code int, client string) bool {
		body := `{"consumerGroup": "g", "clientId": "` + client + `", "mqSet": [{"topic": "orders", "queueId": 1}]}`
		return strings.Contains(string(c.expect(wire.Success, code, fields(""), body).Body), "orders")
	}

	first, renewed := gets(wire.LockQueues, "one"), gets(wire.LockQueues, "one")
	gets(wire.UnlockQueues, "other")
	stolen := gets(wire.LockQueues, "other")
	gets(wire.UnlockQueues, "one")

	if handedOver := gets(wire.LockQueues, "other"); !first || !renewed || stolen || !handedOver {
		t.Errorf("first: %t, renewed: %t, stolen: %t, handed over: %t", first, renewed, stolen, handedOver)
	}
}

func TestClassicMessageThatIsSentBackBecomesADeadLetter(t *testing.T) {
	t.Parallel()
	b := startNameServer(t, nil)
	c := dialNameServer(t, b)
	c.join("c")
	c.expect(wire.Success, wire.SendV2, sendTo("orders"), "poison")

	for _, topic := range []string{"orders", "%RETRY%g"} {
		position := c.pullAll(topic, 1)[0].position
		c.expect(wire.Success, wire.SendBack, fields("group=g offset=%d delayLevel=1 maxReconsumeTimes=1", position),
			"")
	}

	dead, headers := consume(t, b, "DLQ.g", 1)[0], map[string]string{}
	for _, h := range dead.Headers {
		headers[h.Key] = string(h.Value)
	}
	if string(dead.Value) != "poison" || headers["DLQ_ORIGIN_TOPIC"] != "orders" || headers["RECONSUME_TIME"] != "2" {
		t.Errorf("the dead letter is %s with %v", dead.Value, headers)
	}
}

func TestClassicTransactionIsCheckedWithItsOwnGroupOnly(t *testing.T) {
	t.Parallel()
	b := startNameServer(t, map[string]string{transactionCheckMs: "50"})
	gone, stranger, successor := dialNameServer(t, b), dialNameServer(t, b), dialNameServer(t, b)
	for range 130 { // more than the broker looks at in one step
		gone.begin(wire.SendV2, fields("a=gone b=orders e=0 f=4 g=1 h=0"), "orphan")
	}
	for id := range gone.lastID {
		gone.response(id+1, wire.Success)
	}
	gone.expect(wire.Success, wire.SendV2, fields("a=shop b=orders e=0 f=4 g=1 h=0"), "wanted")
	gone.Close()

	stranger.expect(wire.Success, wire.Heartbeat, fields(""),
		`{"clientID": "a", "producerDataSet": [{"groupName": "x"}]}`)
	waitFor(t, "all are orphaned", func() bool {
		page, _ := b.Messages().Parked(t.Context(), messages.Query{Limit: 200}, func(string) bool { return true })
		return !slices.ContainsFunc(page.Items, func(m messages.Message) bool { return m.NextCheck.After(time.Now()) })
	})
	successor.expect(wire.Success, wire.Heartbeat, fields(""),
		`{"clientID": "b", "producerDataSet": [{"groupName": "shop"}]}`)
	id := successor.request(wire.CheckTransaction).Fields["transactionId"]
	successor.expect(wire.Success, wire.EndTransaction, fields("transactionId=%s commitOrRollback=8", id), "")

	if got := stranger.pullAll("orders", 1); len(got) != 1 || got[0].body != "wanted" || len(stranger.unclaimed) > 0 {
		t.Errorf("the topic has %v, and another group was asked %d times", got, len(stranger.unclaimed))
	}
}

func TestClassicClientsNeedAKeyAndACLs(t *testing.T) {
	b := startNameServer(t, map[string]string{"connection.failed.authentication.delay.ms": "0", loginTimeoutMs: "600000"})
	createTopic(t, b, "secret", 1)
	open := dialNameServer(t, b)
	open.expect(wire.Success, wire.SendV2, sendTo("secret"), "m")
	secret := open.pullAll("secret", 1)[0].position
	accesstest.PutUser(t, b.Access(), access.User{Name: "admin", IsSuper: true})
	accesstest.PutUser(t, b.Access(), access.User{Name: "shop", AccessKey: "key"})
	accesstest.Allow(t, b.Access(), "User:shop", access.Topic, "orders", access.Read, access.Write)
	accesstest.Allow(t, b.Access(), "User:shop", access.Group, "g", access.Read)
	c := dialNameServer(t, b)
	c.user, c.secret = "shop", "key"

	open.expect(wire.NoPermission, wire.SendV2, sendTo("orders"), "m")
	c.join("c")
	c.expect(wire.Success, wire.SendV2, sendTo("orders"), "m")
	c.expect(wire.Success, wire.GetMaxOffset, fields("topic=%%RETRY%%g queueId=0"), "")
	c.expect(wire.NoPermission, wire.SendV2, sendTo("secret"), "m")
	c.expect(wire.NoPermission, wire.Pull, pullFrom("secret", 0), "")
	c.expect(wire.NoPermission, wire.Pull, pullFrom("%RETRY%other", 0), "")
	c.expect(wire.NoPermission, wire.DeleteTopic, fields("topic=orders"), "")
	c.expect(wire.NoPermission, wire.UpdateTopic, fields("topic=orders readQueueNums=3 writeQueueNums=3 perm=6"), "")
	c.expect(wire.SystemError, wire.ViewMessage, fields("offset=%d", secret), "")
	c.expect(wire.SystemError, wire.SendBack, fields("group=g offset=%d delayLevel=-1", secret), "")
	list := string(c.expect(wire.Success, wire.GetTopicList, fields(""), "").Body)
	if list != `{"topicList":["%RETRY%g","orders"]}` {
		t.Errorf("the user sees %s", list)
	}

	c.secret = "wrong"
	c.expect(wire.NoPermission, wire.SendV2, sendTo("orders"), "m")
	c.secret = "key"
	accesstest.EditUser(t, b.Access(), "shop", func(u *access.User) { u.AccessKey = "" })
	for range 15 {
		c.expect(wire.NoPermission, wire.SendV2, sendTo("orders"), "m")
	}
	c.begin(wire.SendV2, sendTo("orders"), "m")
	c.expectEnd()
}

func TestClassicSendsCountForQuotas(t *testing.T) {
	t.Parallel()
	b := startNameServer(t, nil)
	accesstest.PutUser(t, b.Access(), access.User{Name: "admin", IsSuper: true})
	accesstest.PutUser(t, b.Access(), access.User{Name: "shop", AccessKey: "key"})
	accesstest.Allow(t, b.Access(), "User:shop", access.Topic, "orders", access.Write)
	accesstest.Change(t, b.Access(), func(c *access.Changes) error {
		shop := access.Entity{access.UserEntity: new("shop")}
		return c.SetQuota(access.Quota{Entity: shop, Limits: map[string]float64{access.ProducerByteRate: 100}})
	})
	c := dialNameServer(t, b)
	c.user, c.secret = "shop", "key"

	c.expect(wire.Success, wire.SendV2, sendTo("orders"), strings.Repeat("x", 100_000))
	refusal := c.expect(wire.SystemBusy, wire.SendV2, sendTo("orders"), "m")

	if !strings.Contains(refusal.Remark, access.ProducerByteRate) {
		t.Errorf("the refusal says %q", refusal.Remark)
	}
}

func TestClassicListenerEndsOnlyTheConnectionWithBadInput(t *testing.T) {
	b := startNameServer(t, nil)
	good := dialNameServer(t, b)

	for _, input := range []string{
		"GET / HTTP/1.1\r\n\r\n",
		"\x7f\xff\xff\xff\x00\x00\x00\x02", // too large
		"\x00\x10\x00\x00\x00\x0f\x00\x00", // its header is too large
		"\x00\x00\x00\x06\x00\x00\x00\x02{]",
		"\x00\x00\x00\x06\x01\x00\x00\x02\x00\x00",
	} {
		bad := dialNameServer(t, b)
		_, _ = bad.Write([]byte(input)) // a failure shows as the end
		bad.expectEnd()
	}

	good.expect(wire.NotSupported, 324, fields(""), "")
	good.expect(wire.SystemError, wire.Pull, fields("topic=orders queueId=x"), "")
	good.expect(wire.MessageIllegal, wire.SendV2, sendTo("orders"), strings.Repeat("x", 4<<20+1))
	good.expect(wire.MessageIllegal, wire.SendBatch, sendTo("orders"), "no batch")
	good.expect(wire.Success, wire.SendV2, sendTo("orders"), "m")
}

// TestSlowClassicClientsLoseTheMemoryThatOthersNeed is not for CI, because a busy machine can make the good client slow
// too. The tests of the package remoting cover the eviction with a fake clock.
func TestSlowClassicClientsLoseTheMemoryThatOthersNeed(t *testing.T) {
	tier.In(t, tier.Clients)
	b := startNameServer(t, map[string]string{
		segmentBytes:           "33554432",
		messageMaxBytes:        "5000000",
		rocketMQRequestMemory:  "16777216",
		rocketMQResponseMemory: "16777216",
	})
	good, large := dialNameServer(t, b), strings.Repeat("x", 4<<20)
	good.expect(wire.Success, wire.SendV2, sendTo("orders"), large)

	for range 2 {
		notReading := dialNameServer(t, b)
		for range 20 {
			notReading.begin(wire.Pull, pullFrom("orders", 0), "")
		}
	}
	prefix := binary.BigEndian.AppendUint32(binary.BigEndian.AppendUint32(nil, 7<<20), 2)
	if _, err := dialNameServer(t, b).Write(append(prefix, large...)); err != nil { // the rest never comes
		t.Fatal(err)
	}

	good.patience = 15 * time.Second // before the slow clients would time out
	good.expect(wire.Success, wire.SendV2, sendTo("orders"), large)
	good.pullAll("orders", 2)
}

func TestEveryClassicRequestWithRandomFieldsIsAnswered(t *testing.T) {
	tier.In(t, tier.Quick, tier.Seeds)
	c := dialNameServer(t, startNameServer(t, nil))
	random := rand.New(rand.NewPCG(testenv.Seed(t), 0))
	pick := func(values ...string) string { return values[random.IntN(len(values))] }
	codes := []int{
		wire.Send, wire.SendV2, wire.SendBatch, wire.EndTransaction, wire.Pull, wire.SendBack, wire.QueryMessage,
		wire.ViewMessage, wire.QueryOffset, wire.UpdateOffset, wire.SearchOffset, wire.GetMaxOffset, wire.ResetOffset,
		wire.GetEarliestTime, wire.Heartbeat, wire.Unregister, wire.GetConsumerList, wire.LockQueues, wire.UnlockQueues,
		wire.CheckClientConfig, wire.GetRoute, wire.UpdateGroup, wire.GetTopicStats, wire.GetConnections,
		wire.GetConsumeStats, wire.GetTopicConfig,
	}

	for range 1500 {
		f := wire.Fields{"i": pick("", "DELAY\x01-1", "TIMER_DELAY_SEC\x019223372036854775807", "KEYS\x01 \x02\x01")}
		for name := range strings.FieldsSeq("b topic consumerGroup group key transactionId originTopic") {
			f[name] = pick("orders", "orders", "orders", "g", "%RETRY%g", "%DLQ%", "", "a b")
		}
		for name := range strings.FieldsSeq("d e f g h j l queueId sysFlag flag bornTimestamp queueOffset maxMsgNums offset " +
			"commitOffset timestamp delayLevel maxNum beginTimestamp endTimestamp commitOrRollback") {
			f[name] = pick("0", "0", "0", "1", "4", "-1", "1099511627776", "9223372036854775807",
				"-9223372036854775808")
		}
		body := pick("", "null", "{}", `{"clientID": "c", "consumerDataSet": [{"groupName": "g"}], "mqSet": [null]}`)

		id := c.begin(codes[random.IntN(len(codes))], f, body)
		response := c.await(func(f wire.Frame) bool { return f.Flag&wire.FlagResponse != 0 && f.Opaque == id })
		if strings.Contains(response.Remark, "the broker's log says why") {
			t.Fatalf("a request with %v has failed unexpectedly", f)
		}
	}
}
