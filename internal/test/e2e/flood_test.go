package e2e

import (
	"bytes"
	"context"
	"encoding/binary"
	"fmt"
	"io"
	"net"
	"net/http"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"
	"github.com/twmb/franz-go/pkg/sasl/scram"

	"github.com/penstockio/penstock/internal/test/testenv"
	"github.com/penstockio/penstock/internal/test/tier"
	"github.com/penstockio/penstock/internal/wait"
)

// The settings that docs/operation/multi-tenancy.md gives for a server with 256 MB.
const (
	smallServerMemory   = 256_000_000
	smallServerEnv      = "GOMEMLIMIT=190MiB"
	smallServerSettings = `
broker.queued.max.request.bytes=33554432
broker.socket.request.max.bytes=8388608
broker.group.memory.max.bytes=33554432
`
)

// floodSettings give the limits that one address can't reach together a listener each.
const floodSettings = `
broker.listener.security.protocol.map=MAIN:SASL_PLAINTEXT,FULL:SASL_PLAINTEXT,ADDRESS:SASL_PLAINTEXT,RATE:SASL_PLAINTEXT
broker.connection.login.timeout.ms=2000
broker.listener.name.main.max.connections.per.user=100
broker.listener.name.full.max.connections=100
broker.listener.name.address.max.connections.per.ip=20
broker.listener.name.rate.max.connection.creation.rate.per.ip=20
`

// flooded is a small server whose user mallory attacks it, while admin writes as fast as it can.
type flooded struct {
	*testenv.Penstock
	listeners map[string]string // addresses by name
}

func startFlooded(t *testing.T) *flooded {
	t.Helper()
	s := &flooded{Penstock: testenv.NewPenstock(t, nil), listeners: map[string]string{}}

	var listeners []string
	for _, name := range []string{"MAIN", "FULL", "ADDRESS", "RATE"} {
		s.listeners[name] = fmt.Sprint("127.0.0.1:", testenv.FreePort())
		listeners = append(listeners, name+"://"+s.listeners[name])
	}
	settings, password := filepath.Join(s.Dir, "server.properties"), filepath.Join(s.Dir, "password")
	write(t, settings, smallServerSettings+floodSettings)
	write(t, password, passwordOf("admin"))
	s.Args = []string{"--config", settings, "--broker-listen", strings.Join(listeners, ",")}
	s.Env = []string{smallServerEnv, "PENSTOCK_BOOTSTRAP_USER=admin", "PENSTOCK_BOOTSTRAP_PASSWORD_FILE=" + password}
	s.Start(t)

	admin := kadm.NewClient(s.clientOf(t, "admin"))
	credential := kadm.UpsertSCRAM{User: "mallory", Mechanism: kadm.ScramSha256, Iterations: 4096, Password: passwordOf("mallory")}
	quota := kadm.AlterClientQuotaEntry{
		Entity: kadm.ClientQuotaEntity{{Type: "user", Name: new("mallory")}},
		Ops:    []kadm.AlterClientQuotaOp{{Key: "producer_byte_rate", Value: 1 << 20}, {Key: "request_percentage", Value: 2}},
	}
	rule := kadm.NewACLs().Allow("User:mallory").AllowHosts("*").Topics("noise").Operations(kadm.OpWrite).
		ResourcePatternType(kadm.ACLPatternLiteral)

	_, topicErr := admin.CreateTopics(t.Context(), 1, 1, nil, "ordinary", "noise")
	_, userErr := admin.AlterUserSCRAMs(t.Context(), nil, []kadm.UpsertSCRAM{credential})
	_, quotaErr := admin.AlterClientQuotas(t.Context(), []kadm.AlterClientQuotaEntry{quota})
	_, ruleErr := admin.CreateACLs(t.Context(), rule)
	if topicErr != nil || userErr != nil || quotaErr != nil || ruleErr != nil {
		t.Fatal(topicErr, userErr, quotaErr, ruleErr)
	}
	return s
}

func (s *flooded) clientOf(t *testing.T, user string, opts ...kgo.Opt) *kgo.Client {
	t.Helper()
	login := kgo.SASL(scram.Auth{User: user, Pass: passwordOf(user)}.AsSha256Mechanism())
	client, err := kgo.NewClient(append(opts, kgo.SeedBrokers(s.listeners["MAIN"]), login)...)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(client.Close)
	return client
}

// flood is one kind of attack. Each of its connections does the same, and is replaced after a pause when it has ended.
type flood struct {
	listener    string
	connections int
	attack      func(*attacker)
	reasons     []string // that the broker must count
}

// floodPause keeps the attackers from using up the CPU themselves, since they run on the server's machine.
const floodPause = time.Second

func floods() []flood {
	hold := func(c *attacker) { _, _ = io.Copy(io.Discard, c) }
	announce := func(c *attacker, size uint32) {
		_, _ = c.Write(append(binary.BigEndian.AppendUint32(nil, size), 0, 0, 0, 9)) // of Produce, version 9
	}
	asMallory := func(attack func(*attacker)) func(*attacker) {
		return func(c *attacker) {
			if c.logIn("mallory", passwordOf("mallory")) {
				attack(c)
			}
		}
	}
	repeat := func(req kmsg.Request) func(*attacker) {
		return func(c *attacker) {
			for err := error(nil); err == nil; {
				_, err = c.ask(req)
			}
		}
	}
	forbidden := &kmsg.MetadataRequest{Version: 9, Topics: []kmsg.MetadataRequestTopic{{Topic: new("ordinary")}}}
	mostOfARequest := make([]byte, 7<<20)

	return []flood{
		{"FULL", 130, hold, []string{"connections", "login_timeout"}},
		{"ADDRESS", 40, hold, []string{"connections_per_address"}},
		{"RATE", 100, func(*attacker) {}, []string{"connection_rate_per_address"}},
		{"MAIN", 300, hold, []string{"pending_logins"}},
		{"MAIN", 100, func(c *attacker) { c.logIn("mallory", "guess") }, []string{"login_failed"}},
		{"MAIN", 10, func(c *attacker) { announce(c, 100<<20) }, []string{"login_request_size"}},
		{"MAIN", 10, repeat(kmsg.NewPtrApiVersionsRequest()), []string{"login_requests"}},
		{"MAIN", 100, asMallory(hold), []string{"connections_per_user"}},
		{"MAIN", 10, asMallory(func(c *attacker) { announce(c, 100<<20) }), []string{"request_size"}},
		{"MAIN", 10, asMallory(repeat(forbidden)), []string{"denied"}},
		{"MAIN", 20, asMallory(func(c *attacker) {
			announce(c, 8<<20)
			_, _ = c.Write(mostOfARequest)
			hold(c)
		}), []string{"slow_client"}},
	}
}

func (c *attacker) logIn(user, password string) bool {
	if _, err := c.ask(&kmsg.SASLHandshakeRequest{Version: 1, Mechanism: "PLAIN"}); err != nil {
		return false
	}
	resp, err := c.ask(&kmsg.SASLAuthenticateRequest{Version: 1, SASLAuthBytes: []byte("\x00" + user + "\x00" + password)})
	return err == nil && resp.(*kmsg.SASLAuthenticateResponse).ErrorCode == 0
}

// attack runs all floods, a producer beyond its quota, and guesses of passwords over REST, until ctx ends.
func (s *flooded) attack(ctx context.Context, noisy *kgo.Client) {
	var attackers sync.WaitGroup
	again := func(number, of int, attempt func()) {
		attackers.Go(func() {
			for pause := floodPause * time.Duration(number) / time.Duration(of); wait.Sleep(ctx, pause); pause = floodPause {
				attempt()
			}
		})
	}

	for _, f := range floods() {
		for i := range f.connections {
			again(i, f.connections, func() {
				if conn, err := new(net.Dialer).DialContext(ctx, "tcp", s.listeners[f.listener]); err == nil {
					stop := context.AfterFunc(ctx, func() { conn.Close() })
					f.attack(&attacker{conn})
					stop()
					conn.Close()
				}
			})
		}
	}
	for i := range 50 {
		again(i, 50, func() { s.guessOverREST(ctx) })
	}
	attackers.Go(func() { produceUntil(ctx, noisy, "noise", new(atomic.Int64)) })
	attackers.Wait()
}

func (s *flooded) guessOverREST(ctx context.Context) {
	req, _ := http.NewRequestWithContext(ctx, http.MethodGet, s.REST+"/connectors", nil) // the address is valid
	req.SetBasicAuth("mallory", "guess")
	if resp, err := http.DefaultClient.Do(req); err == nil {
		resp.Body.Close()
	}
}

func produceUntil(ctx context.Context, client *kgo.Client, topic string, acknowledged *atomic.Int64) {
	value := bytes.Repeat([]byte("v"), 100)
	count := func(_ *kgo.Record, err error) {
		if err == nil {
			acknowledged.Add(1)
		}
	}
	for ctx.Err() == nil {
		client.Produce(ctx, &kgo.Record{Topic: topic, Value: value}, count)
	}
}

// TestAClientKeepsItsThroughputWhileAllLimitsAreReached compares turns with and without attacks. It needs an idle machine.
func TestAClientKeepsItsThroughputWhileAllLimitsAreReached(t *testing.T) {
	tier.In(t, tier.Chaos)
	s := startFlooded(t)
	uncompressed := kgo.ProducerBatchCompression(kgo.NoCompression())
	ordinary, noisy := s.clientOf(t, "admin", uncompressed), s.clientOf(t, "mallory", uncompressed)

	var acknowledged atomic.Int64
	var running sync.WaitGroup
	ctx, cancel := context.WithCancel(t.Context())
	defer running.Wait()
	defer cancel()
	running.Go(func() { produceUntil(ctx, ordinary, "ordinary", &acknowledged) })

	measure := func() float64 {
		time.Sleep(2 * time.Second) // until the attacks have begun or ended
		before, began := acknowledged.Load(), time.Now()
		time.Sleep(4 * time.Second)
		return float64(acknowledged.Load()-before) / time.Since(began).Seconds()
	}

	var shares []float64
	for range 5 {
		alone := measure()
		turn, endTurn := context.WithCancel(ctx)
		running.Go(func() { s.attack(turn, noisy) })
		attacked := measure()
		endTurn()

		t.Logf("%.0f records a second alone, %.0f under attack", alone, attacked)
		shares = append(shares, attacked/alone)
	}

	slices.Sort(shares)
	memory := (&attacked{t: t, server: s.Penstock}).mostMemory()
	t.Logf("the client kept %.0f %% (the median); the server took %d MB at most", 100*shares[2], memory/1e6)
	if shares[2] < 0.8 || memory > smallServerMemory {
		t.Error("want at least 80 % and at most 256 MB")
	}
	s.expectRefusals(t)
}

func (s *flooded) expectRefusals(t *testing.T) {
	metrics := callAs(t, s.Penstock, "admin", "GET /metrics", "").body
	for _, f := range floods() {
		for _, reason := range f.reasons {
			if !strings.Contains(metrics, `penstock_broker_refusals_total{reason="`+reason+`"}`) {
				t.Errorf("the limit %s was not reached", reason)
			}
		}
	}
	if !strings.Contains(metrics, `penstock_rest_refusals_total{reason="failed_logins"}`) {
		t.Error("guesses over REST were not limited")
	}
}
