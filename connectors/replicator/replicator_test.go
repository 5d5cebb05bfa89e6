package replicator

import (
	"fmt"
	"math/rand/v2"
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kfake"
	"github.com/twmb/franz-go/pkg/kgo"

	connectapi "github.com/penstockio/penstock/connect-api"
	"github.com/penstockio/penstock/internal/test/keypage"
)

func TestPagesListTheSettings(t *testing.T) {
	keypage.CompareConnector(t, Replicator, "go test ./connectors/replicator -run Pages -update")
}

// flowOf returns a flow from east to west, with further settings in pairs.
func flowOf(t *testing.T, pairs ...string) (*flow, error) {
	values := map[string]string{
		"source.cluster.alias": "east", "source.cluster.bootstrap.servers": "127.0.0.1:1",
		"target.cluster.alias": "west", "target.cluster.bootstrap.servers": "127.0.0.1:1",
	}
	for i := 0; i < len(pairs); i += 2 {
		values[pairs[i]] = pairs[i+1]
	}
	definition, _ := Replicator.Definition()
	cfg, err := connectapi.DecodeConfig[Config](definition.Config, values)
	if err != nil {
		t.Fatal(err)
	}

	f, err := parts{records: true}.newFlow(cfg)
	if err == nil {
		t.Cleanup(f.close)
	}
	return f, err
}

func TestPoliciesNameAndSelectTopics(t *testing.T) {
	const policyKey, identity = "replication.policy.class", "IdentityReplicationPolicy"
	for _, c := range []struct {
		settings []string
		copies   map[string]string // "": it is not copied
	}{
		{nil, map[string]string{
			"orders": "east.orders", "north.orders": "east.north.orders", "orders.west": "east.orders.west",
			"west.orders": "", "north.west.orders": "", "__consumer_offsets": "", "a.replica": "",
			"mm2-offset-syncs.west.internal": "", "north.checkpoints.internal": "", "a-internal": "east.a-internal",
		}},
		{[]string{"topics", "a,b.*", "topics.exclude", "bad"}, map[string]string{
			"a": "east.a", "aa": "", "bee": "east.bee", "bad": "", "heartbeats": "east.heartbeats", "west.heartbeats": "",
		}},
		{[]string{"replication.policy.separator", "_"}, map[string]string{
			"west.a": "east_west.a", "west_a": "", "north_checkpoints_internal": "",
		}},
		{[]string{policyKey, identity}, map[string]string{
			"west.a": "west.a", "heartbeats": "east.heartbeats", "west.heartbeats": "", "connect-configs": "", "_schemas": "",
		}},
		{[]string{policyKey, identity, "topics", "_schemas"}, map[string]string{"_schemas": "_schemas"}},
	} {
		f, err := flowOf(t, c.settings...)
		if err != nil {
			t.Fatal(err)
		}

		for topic, want := range c.copies {
			if isCopied := f.policy.copiesTopic(topic); isCopied != (want != "") || isCopied && f.policy.copyOf(topic) != want {
				t.Errorf("%v: %s is copied: %t, as %s; want %q", c.settings, topic, isCopied, f.policy.copyOf(topic), want)
			}
		}
	}
}

func TestWrongSettingsAreNamed(t *testing.T) {
	for key, value := range map[string]string{
		"topics":                           "(",
		"groups.exclude":                   "[",
		"source.cluster.alias":             "a b",
		"target.cluster.alias":             "east",
		"replication.policy.class":         "com.example.Policy",
		"source.cluster.bootstrap.servers": "",
		"target.cluster.security.protocol": "TLS",

		"source.cluster.sasl.oauthbearer.token.endpoint.url": "file:" + t.TempDir(),
	} {
		_, err := flowOf(t, key, value)

		if findings, _ := connectapi.FindingsOf(err); len(findings) != 1 || findings[0].Key != key {
			t.Errorf("%s=%s: got %v", key, value, findings)
		}
	}
}

func TestClustersAreReachedWithSASL(t *testing.T) {
	broker, err := kfake.NewCluster(kfake.NumBrokers(1), kfake.EnableSASL(), kfake.Superuser("SCRAM-SHA-256", "anna", "right"))
	if err != nil {
		t.Fatal(err)
	}
	defer broker.Close()

	for password, isAccepted := range map[string]bool{"right": true, "s3cret": false} {
		f, err := flowOf(t, "source.cluster.bootstrap.servers", "SASL_PLAINTEXT://"+broker.ListenAddrs()[0],
			"source.cluster.security.protocol", "SASL_PLAINTEXT", "source.cluster.sasl.mechanism", "SCRAM-SHA-256",
			"source.cluster.sasl.jaas.config", `ScramLoginModule required username="anna" password="`+password+`";`)
		if err != nil {
			t.Fatal(err)
		}

		err = f.source.check(t.Context())

		if (err == nil) != isAccepted || strings.Contains(fmt.Sprint(err), password) {
			t.Errorf("with the password %s: %v", password, err)
		}
	}
}

func TestDamagedOffsetSyncsAreSkipped(t *testing.T) {
	for _, damage := range []func(*kgo.Record){
		func(r *kgo.Record) { r.Key = r.Key[:3] },
		func(r *kgo.Record) { r.Value = nil },
		func(r *kgo.Record) { r.Headers[0].Value = []byte("x") },
		func(r *kgo.Record) { r.Headers[0].Value = []byte("7") },
	} {
		record := encodeSync("syncs", connectapi.TopicPartition{Topic: "a"}, offsetSync{5, 9, 6})
		_, _, wasValid := decodeSync(record)

		damage(record)

		if _, _, isValid := decodeSync(record); isValid || !wasValid {
			t.Errorf("%+v is valid: %t, and was before: %t", record, isValid, wasValid)
		}
	}
}

// copyModel copies a partition through a syncWriter into a history.
type copyModel struct {
	*rand.Rand
	writer  *syncWriter
	history history
	p       *partition
	target  []int64 // for each offset of the target, that of the source; -1 for another writer's record
}

func (m *copyModel) copy(first int64, count int) {
	var rows []connectapi.ProducedRow
	for i := range int64(count) {
		rows = append(rows, connectapi.ProducedRow{Topic: m.p.route.Topic, Offset: int64(len(m.target))})
		m.target = append(m.target, first+i)
	}

	m.writer.expect([]span{{count: 1}, {m.p, first, count}})
	cut := m.IntN(count + 1)
	m.writer.produced(append([]connectapi.ProducedRow{{Topic: heartbeatsTopic}}, rows[:cut]...))
	m.writer.produced(rows[cut:])
}

// flush passes the offset syncs on, and loses a share of them, as kills and compaction do.
func (m *copyModel) flush(lostShare float64) {
	records, _ := m.writer.takeDue("syncs")
	for _, record := range records {
		if _, s, ok := decodeSync(record); ok && m.Float64() >= lostShare {
			m.history = m.history.add(s)
		}
	}
}

func newCopyModel(t *testing.T, seed uint64) *copyModel {
	f, err := flowOf(t, "offset.lag.max", "3")
	if err != nil {
		t.Fatal(err)
	}
	return &copyModel{Rand: rand.New(rand.NewPCG(seed, 0)), writer: newSyncWriter(f), p: &partition{route: newRoute("east.a", 0)}}
}

func TestTranslationIsExactForAnUnbrokenCopy(t *testing.T) {
	m := newCopyModel(t, 1)
	m.target = []int64{-1, -1}

	for first := int64(100); first < 5100; first += 10 {
		m.copy(first, 10)
		m.flush(0.9)
	}
	m.flush(0)

	for upstream := int64(100); upstream <= 5100; upstream++ {
		if got := m.history.translate(upstream); got != upstream-98 {
			t.Fatalf("%d becomes %d", upstream, got)
		}
	}
}

// The source has gaps, the target has records of another writer, and tasks start again at earlier offsets.
func TestTranslationNeverSkipsARecord(t *testing.T) {
	for seed := range uint64(5) {
		m := newCopyModel(t, seed)
		var spans []span
		for next := int64(0); len(spans) < 1000; next += int64(m.IntN(3)) {
			spans = append(spans, span{first: next, count: 1 + m.IntN(5)})
			next += int64(spans[len(spans)-1].count)
		}

		for i := 0; i < len(spans); i++ {
			m.copy(spans[i].first, spans[i].count)
			switch m.IntN(20) {
			case 0:
				m.writer, i = newSyncWriter(m.writer.flow), max(i-m.IntN(8), 0)
			case 1, 2, 3:
				m.target = append(m.target, -1)
			default:
				m.flush(0.2)
			}
		}
		m.flush(0)

		lastCopy := map[int64]int64{}
		for downstream, upstream := range m.target {
			lastCopy[upstream] = int64(downstream)
		}
		limit := int64(len(m.target))
		for upstream := spans[len(spans)-1].first + 5; upstream >= 0; upstream-- {
			if at, exists := lastCopy[upstream]; exists {
				limit = min(limit, at)
			}
			if got := m.history.translate(upstream); got > limit {
				t.Fatalf("seed %d: %d becomes %d, and an unread record is at %d", seed, upstream, got, limit)
			}
		}
		if len(m.history) > maxKeptSyncs || m.history.end() < int64(len(m.target))-20 {
			t.Errorf("seed %d: %d syncs are kept, up to %d of %d", seed, len(m.history), m.history.end(), len(m.target))
		}
	}
}

func TestRecordsHaveMirrorMakersFormats(t *testing.T) {
	p := connectapi.TopicPartition{Topic: "t", Partition: 2}
	sync := encodeSync("", p, offsetSync{3, 4, 1})
	point := encodeCheckpoint("", groupPartition{"g", p}, checkpoint{3, 4, "m"})
	beat := encodeHeartbeat("a", "b", 5)

	got := fmt.Sprintf("%x %x|%x %x|%x %x", sync.Key, sync.Value, point.key, point.value, beat.key, beat.value)

	want := strings.Join([]string{
		"00017400000002 00000000000000030000000000000004",
		"00016700017400000002 00000000000000000003000000000000000400016d",
		"000161000162 00000000000000000005",
	}, "|")
	if got != want {
		t.Errorf("got %s", got)
	}
}
