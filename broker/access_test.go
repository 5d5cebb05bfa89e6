package broker

import (
	"cmp"
	"crypto/tls"
	"encoding/binary"
	"errors"
	"fmt"
	"net"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/penstockio/penstock/broker/batch"
	"github.com/penstockio/penstock/internal/access"
	"github.com/penstockio/penstock/internal/access/accesstest"
	"github.com/penstockio/penstock/internal/test/testenv"
)

// sendPlain begins a login with PLAIN on a connection, and returns its outcome.
func (c *wireClient) sendPlain(user, password string) (*kmsg.SASLAuthenticateResponse, error) {
	return c.sendSASL("PLAIN", "\x00"+user+"\x00"+password)
}

func (c *wireClient) sendSASL(mechanism, message string) (*kmsg.SASLAuthenticateResponse, error) {
	handshake, err := c.request(&kmsg.SASLHandshakeRequest{Version: 1, Mechanism: mechanism})
	if err == nil {
		err = kerr.ErrorForCode(handshake.(*kmsg.SASLHandshakeResponse).ErrorCode)
	}
	if err != nil {
		return nil, err
	}

	resp, err := c.request(&kmsg.SASLAuthenticateRequest{Version: 2, SASLAuthBytes: []byte(message)})
	if err != nil {
		return nil, err
	}
	outcome := resp.(*kmsg.SASLAuthenticateResponse)
	return outcome, kerr.ErrorForCode(outcome.ErrorCode)
}

// dialAs returns a connection on which a user of accesstest.PutUser has logged in.
func (b *securedBroker) dialAs(t testing.TB, user string) *wireClient {
	t.Helper()
	c := dialAddr(t, b.addrOf("SASL_PLAINTEXT"))
	if _, err := c.sendPlain(user, user+"-secret"); err != nil {
		t.Fatal(err)
	}
	return c
}

// expectEnd fails the test unless the broker closes the connection within a time.
func (c *wireClient) expectEnd(within time.Duration) {
	c.t.Helper()
	_ = c.conn.SetDeadline(time.Now().Add(within))
	if _, err := c.read(); err == nil || errors.Is(err, os.ErrDeadlineExceeded) {
		c.t.Errorf("the connection has not ended within %v: %v", within, err)
	}
}

func (b *securedBroker) awaitAudit(t testing.TB, texts ...string) {
	t.Helper()
	for _, text := range texts {
		waitFor(t, "the audit log has "+text, func() bool {
			lines, _ := os.ReadFile(filepath.Join(b.auditDir, "audit-0000000000000001.jsonl"))
			return strings.Contains(string(lines), text)
		})
	}
}

func (b *securedBroker) awaitRefusal(t testing.TB, reason string) {
	t.Helper()
	waitFor(t, "a refusal is counted as "+reason, func() bool {
		families, _ := b.metrics.Gather()
		for _, family := range families {
			for _, m := range family.GetMetric() {
				if family.GetName() == "penstock_broker_refusals_total" && m.GetLabel()[0].GetValue() == reason {
					return true
				}
			}
		}
		return false
	})
}

func TestOpenModeIsForLoopbackOnly(t *testing.T) {
	for name, c := range map[string]struct {
		security    Security
		want, warns string
	}{
		"no users":      {want: "PENSTOCK_BOOTSTRAP_USER and PENSTOCK_BOOTSTRAP_PASSWORD_FILE to create the first user, or set allow.insecure"},
		"a first user":  {security: Security{BootstrapUser: "admin", BootstrapPassword: "x"}},
		"it is allowed": {security: Security{AllowsInsecureListeners: true}, warns: "there are no users"},
	} {
		b, err := Open(Config{DataDir: t.TempDir(), Listeners: anyPort, Settings: testSettings, Security: c.security}, discardLogs(), nil)
		if err != nil {
			t.Fatal(err)
		}
		b.listeners[0].socket = publicListener{b.listeners[0].socket}

		err = b.Start(t.Context())

		warnings := strings.Join(b.Warnings(), "")
		if (err == nil) != (c.want == "") || err != nil && !strings.Contains(err.Error(), c.want) {
			t.Errorf("%s: %v", name, err)
		} else if err == nil && ((warnings == "") != (c.warns == "") || !strings.Contains(warnings, c.warns)) {
			t.Errorf("%s: the warnings are %q", name, warnings)
		}
		stopBroker(t, b)
	}
}

// publicListener claims an address that other machines can reach. Tests listen only on loopback.
type publicListener struct{ net.Listener }

func (publicListener) Addr() net.Addr { return &net.TCPAddr{IP: net.IPv4(10, 0, 0, 1), Port: 9092} }

func TestSessionsEndWithinASecondOfLosingTheirUser(t *testing.T) {
	b := startSecuredBroker(t, nil)
	if err := produceTo(t, b.client(t, "SASL_PLAINTEXT", as("shop")), "shop.orders"); err != nil {
		t.Fatal(err)
	}
	other := b.dialAs(t, "admin")

	for _, change := range []func(*access.User){
		func(u *access.User) { u.IsDisabled = true },
		func(u *access.User) { u.RemoveCredential(access.SCRAMSHA512) },
	} {
		accesstest.PutUser(t, b.access, access.User{Name: "shop"})
		c := b.dialAs(t, "shop")
		fetch := newFetchRequest("shop.orders", 1, time.Minute)
		fetch.MinBytes = 1
		c.send(fetch)

		accesstest.EditUser(t, b.access, "shop", change)

		c.expectEnd(time.Second)
	}

	other.mustRequest(emptyRequest(kmsg.Metadata, 9))
	b.awaitAudit(t, `"ev":"session"`, "the user is disabled")
}

func TestSessionsEndWithTheirCertificate(t *testing.T) {
	b := startSecuredBroker(t, nil)
	revoked := b.authority.Issue("shop")
	kept, expiring := b.dialTLS(t, b.authority.Issue("shop")), b.dialTLS(t, b.authority.IssueUntil("shop", time.Now().Add(3*time.Second)))
	c := b.dialTLS(t, revoked)

	b.authority.Revoke(revoked)
	if err := syscall.Kill(os.Getpid(), syscall.SIGHUP); err != nil {
		t.Fatal(err)
	}

	c.expectEnd(time.Minute)
	expiring.expectEnd(time.Minute)
	kept.mustRequest(emptyRequest(kmsg.Metadata, 9))
	b.awaitAudit(t, "is revoked", "the session has expired")
}

func (b *securedBroker) dialTLS(t testing.TB, certificate testenv.Certificate) *wireClient {
	t.Helper()
	c := dialAddr(t, b.addrOf("SSL"))
	c.conn = tls.Client(c.conn, b.authority.ClientConfig(certificate))
	c.mustRequest(emptyRequest(kmsg.Metadata, 9))
	return c
}

func TestASessionIsRenewedOnlyByItsUserAndMechanism(t *testing.T) {
	b := startSecuredBroker(t, map[string]string{maxReauthMs: "60000"})
	bearer := func(token string) string { return "n,,\x01auth=Bearer " + token + "\x01\x01" }

	renewed, err := b.dialAs(t, "shop").sendPlain("shop", "shop-secret")
	if err != nil || renewed.SessionLifetimeMillis != 60_000 {
		t.Errorf("renewing: %+v, %v", renewed, err)
	}
	short := b.issuer.Token("shop", map[string]any{"exp": time.Now().Add(30 * time.Second).Unix()})
	first, err := dialAddr(t, b.addrOf("SASL_PLAINTEXT")).sendSASL("OAUTHBEARER", bearer(short))
	if err != nil || first.SessionLifetimeMillis <= 0 || first.SessionLifetimeMillis > 30_000 {
		t.Errorf("with a token for 30 seconds: %+v, %v", first, err)
	}

	c := b.dialAs(t, "shop")
	if _, err := c.sendPlain("admin", "admin-secret"); !errors.Is(err, kerr.SaslAuthenticationFailed) {
		t.Errorf("as another user: %v", err)
	}
	c.expectEnd(time.Minute)

	c = b.dialAs(t, "shop")
	if _, err := c.sendSASL("OAUTHBEARER", bearer(short)); !errors.Is(err, kerr.IllegalSaslState) {
		t.Errorf("with another mechanism: %v", err)
	}
	c.expectEnd(time.Minute)
}

// It holds CVE-2022-34917: memory before the login.
func TestEachLimitBeforeTheLoginEndsTheConnectionAndIsCounted(t *testing.T) {
	b := startSecuredBroker(t, map[string]string{"listener.name.sasl_ssl." + loginTimeoutMs: "200", maxConnectionsPerUser: "1"})
	versions := emptyRequest(kmsg.ApiVersions, 0)

	for reason, attack := range map[string]func(*wireClient){
		"login_missing":      func(c *wireClient) { c.send(emptyRequest(kmsg.Metadata, 9)) },
		"login_request_size": func(c *wireClient) { _ = c.write(binary.BigEndian.AppendUint32(nil, 100<<20)) },
		"login_failed":       func(c *wireClient) { _, _ = c.sendPlain("shop", "wrong") },
		"login_timeout":      func(c *wireClient) { *c = *dialAddr(t, b.addrOf("SASL_SSL")) },
		"login_requests": func(c *wireClient) {
			for range 8 {
				c.mustRequest(versions)
			}
		},
		"connections_per_user": func(c *wireClient) {
			b.dialAs(t, "shop")
			_, _ = c.sendPlain("shop", "shop-secret")
		},
	} {
		t.Run(reason, func(t *testing.T) {
			c := dialAddr(t, b.addrOf("SASL_PLAINTEXT"))

			attack(c)

			c.expectEnd(5 * time.Second) // the login itself has ten
			b.awaitRefusal(t, reason)
		})
	}
}

func TestALoginAfterAHandshakeOfVersionZeroHasBareMessages(t *testing.T) {
	b := startSecuredBroker(t, nil)
	c := dialAddr(t, b.addrOf("SASL_PLAINTEXT"))
	c.mustRequest(&kmsg.SASLHandshakeRequest{Mechanism: "PLAIN"})
	const message = "\x00admin\x00admin-secret"

	_ = c.write(append(binary.BigEndian.AppendUint32(nil, uint32(len(message))), message...))

	if answer, err := c.read(); err != nil || len(answer) != 0 {
		t.Fatalf("%q, %v", answer, err)
	}
	if code := firstErrorCode(c.mustRequest(emptyRequest(kmsg.DescribeLogDirs, 4))); code != 0 {
		t.Errorf("error %d", code)
	}
}

// It holds CVE-2024-27309: removing one rule must not take others with it.
func TestUsersAndRulesSurviveRestartsAndARebuiltIndex(t *testing.T) {
	cfg := Config{DataDir: t.TempDir(), Security: Security{BootstrapUser: "admin", BootstrapPassword: "first"}}
	b := startBrokerWith(t, cfg)
	admin := kadm.NewClient(newClient(t, b, inProcess(b)))
	var topics []string
	for i := range 5000 { // they take several batches
		topics = append(topics, fmt.Sprint("topic-", i))
	}
	acls := func(topics ...string) *kadm.ACLBuilder {
		return kadm.NewACLs().Allow("User:ann").AllowHosts("*").Topics(topics...).Operations(kadm.OpRead).
			ResourcePatternType(kadm.ACLPatternLiteral)
	}
	_, createErr := admin.CreateACLs(t.Context(), acls(topics...))
	_, deleteErr := admin.DeleteACLs(t.Context(), acls("topic-1", "topic-20"))
	if err := errors.Join(createErr, deleteErr); err != nil {
		t.Fatal(err)
	}

	stopBroker(t, b)
	if err := Reindex(t.Context(), cfg.DataDir, discardLogs()); err != nil {
		t.Fatal(err)
	}
	cfg.Security.BootstrapPassword = "second"
	b = startBrokerWith(t, cfg)

	ann := b.access.NewSession(access.Origin{}, access.Identity{User: "ann"})
	for _, topic := range topics {
		if ann.IsAllowed(access.Read, access.Topic, topic) == (topic == "topic-1" || topic == "topic-20") {
			t.Fatalf("the rule for %s is wrong", topic)
		}
	}
	if user, _ := b.access.User("admin"); !user.Credentials[0].Matches("first") {
		t.Error("the first user's password was replaced")
	}
}

func TestTheBrokerFollowsWhatASuperUserWritesToItsTopic(t *testing.T) {
	b := startSecuredBroker(t, nil)
	worker, log := accesstest.NewStore(access.Config{SuperUsers: []string{"admin"}})
	accesstest.Allow(t, worker, "User:shop", access.Topic, "*", access.All)
	record := &kgo.Record{Topic: access.DefaultTopic, Key: []byte(log.Records[0].Key), Value: log.Records[0].Value}
	admin := b.client(t, "SASL_PLAINTEXT", as("admin"))

	if err := admin.ProduceSync(t.Context(), record).FirstErr(); err != nil {
		t.Fatal(err)
	}

	waitFor(t, "the rule applies", func() bool { return produceTo(t, b.client(t, "SASL_PLAINTEXT", as("shop")), "bank") == nil })
	if err := produceTo(t, b.client(t, "SASL_PLAINTEXT", as("shop")), access.DefaultTopic); !errors.Is(err, kerr.TopicAuthorizationFailed) {
		t.Errorf("a user with all topics writes to it: %v", err)
	}
	if _, err := kadm.NewClient(admin).DeleteTopic(t.Context(), access.DefaultTopic); !errors.Is(err, kerr.TopicAuthorizationFailed) {
		t.Errorf("a super user deletes it: %v", err)
	}
}

func TestALongNameIsNotRepeatedForEachPartition(t *testing.T) {
	const partitions = 1000
	c := startSecuredBroker(t, nil).dialAs(t, "shop")
	name := strings.Repeat("\x01", 32_000)

	produce := newProduceRequest(8, 1, name, nil)
	describe := &kmsg.DescribeProducersRequest{Topics: []kmsg.DescribeProducersRequestTopic{{Topic: name}}}
	for i := range int32(partitions) {
		produce.Topics[0].Partitions = append(produce.Topics[0].Partitions, kmsg.ProduceRequestTopicPartition{Partition: 1 + i})
		describe.Topics[0].Partitions = append(describe.Topics[0].Partitions, i)
	}

	for _, req := range []kmsg.Request{produce, describe} {
		if size := len(c.mustRequest(req).AppendTo(nil)); size > len(name)+400*partitions {
			t.Errorf("the answer to %s has %d bytes", kmsg.NameForKey(req.Key()), size)
		}
	}
}

func TestChangesAndDenialsAreAudited(t *testing.T) {
	b := startSecuredBroker(t, nil)
	admin := kadm.NewClient(b.client(t, "SASL_PLAINTEXT", as("admin")))

	_, _ = admin.CreateTopic(t.Context(), 1, 1, nil, "bank")
	_, _ = admin.UpdatePartitions(t.Context(), 3, "bank")
	_, _ = admin.AlterTopicConfigs(t.Context(), []kadm.AlterConfig{{Name: "retention.ms", Value: new("5")}}, "bank")
	_, _ = admin.AlterTopicConfigs(t.Context(), []kadm.AlterConfig{{Name: "retention.ms", Value: new("banana")}}, "bank")
	_, _ = admin.CreateTopic(t.Context(), 2_000_000, 1, nil, "wide")
	_, _ = kadm.NewClient(b.client(t, "SASL_PLAINTEXT", as("shop"))).DeleteTopic(t.Context(), "bank")
	_, _ = admin.DeleteTopic(t.Context(), "bank")

	b.awaitAudit(t,
		`"who":"User:admin","mech":"SCRAM-SHA-256","op":"create","res":"topic:bank","ok":true,"after":{"bank":{"partitions":1}}`,
		`"before":{"partitions":1},"after":{"partitions":3}`,
		`"before":{},"after":{"retention.ms":"5"}`,
		`"op":"alter-configs","res":"topic:bank","ok":false`,
		`"op":"create","res":"topic:wide","ok":false`,
		`"who":"User:shop","mech":"SCRAM-SHA-256","req":"DeleteTopics","op":"delete","res":"topic:bank","ok":false`,
		`"op":"delete","res":"topic:bank","ok":true,"before":{"bank":{"partitions":3`)
}

func TestWhatAWorkerChangesForAConnectorCountsForItsOwner(t *testing.T) {
	b := startSecuredBroker(t, nil)
	long := new(strings.Repeat("0:1,", 8000) + "0:1")
	settings := map[string]*string{
		"leader.replication.throttled.replicas":   long,
		"follower.replication.throttled.replicas": long,
	}
	create := func(owner string, round int) error {
		var names []string
		for i := range 60 { // they take almost a quarter of a share
			names = append(names, fmt.Sprintf("%s-%d-%d", owner, round, i))
		}
		worker := kadm.NewClient(b.client(t, "SASL_PLAINTEXT", as("admin"), kgo.ClientID(access.ClientIDFor(owner, "task"))))
		for some := range slices.Chunk(names, 12) {
			created, err := worker.CreateTopics(t.Context(), 1, 1, settings, some...)
			if err := cmp.Or(err, created.Error()); err != nil {
				return err
			}
		}
		return nil
	}

	var refusal error
	for round := 0; round < 6 && refusal == nil; round++ {
		refusal = create("shop", round)
	}

	if refusal == nil {
		t.Error("the connector has written more than the share of its owner")
	}
	if err := create("bank", 0); err != nil {
		t.Errorf("the connector of another owner: %v", err)
	}
	b.awaitAudit(t, `"why":"for a connector of User:shop"`)
}

func TestOnlySuperUsersAddPartitionsBeyondTheLimitForUsers(t *testing.T) {
	b := startSecuredBroker(t, map[string]string{"max.partitions.for.users": "20"})
	create := func(client *kgo.Client, name string, partitions int32) error {
		_, err := kadm.NewClient(client).CreateTopic(t.Context(), partitions, 1, nil, name)
		return err
	}
	shop := b.client(t, "SASL_PLAINTEXT", as("shop"))
	connector := b.client(t, "SASL_PLAINTEXT", as("admin"), kgo.ClientID(access.ClientIDFor("shop", "task")))

	if err := create(shop, "shop.few", 10); err != nil {
		t.Fatal(err)
	}
	grown, err := kadm.NewClient(connector).UpdatePartitions(t.Context(), 30, "shop.few")

	for _, err := range []error{create(shop, "shop.many", 15), create(connector, "shop.many", 15), cmp.Or(err, grown.Error())} {
		if !errors.Is(err, kerr.PolicyViolation) {
			t.Errorf("got %v", err)
		}
	}
	if err := create(b.client(t, "SASL_PLAINTEXT", as("admin")), "many", 30); err != nil {
		t.Errorf("a super user: %v", err)
	}
}

func TestAQuotaSlowsItsUserOnAllConnectionsAndNobodyElse(t *testing.T) {
	b := startSecuredBroker(t, nil)
	if err := produceTo(t, b.client(t, "SASL_PLAINTEXT", as("shop")), "shop.orders"); err != nil {
		t.Fatal(err)
	}
	setQuota := func(op kadm.AlterClientQuotaOp) {
		entry := kadm.AlterClientQuotaEntry{Entity: kadm.ClientQuotaEntity{{Type: "user", Name: new("shop")}}, Ops: []kadm.AlterClientQuotaOp{op}}
		results, err := kadm.NewClient(b.client(t, "SASL_PLAINTEXT", as("admin"))).
			AlterClientQuotas(t.Context(), []kadm.AlterClientQuotaEntry{entry})
		if err != nil || results[0].Err != nil {
			t.Fatal(results, err)
		}
	}
	records, _ := new(batch.Builder).Add(batch.Record{Time: time.Now().UnixMilli(), Value: make([]byte, 100_000)}).Build()

	for key, req := range map[string]kmsg.Request{
		access.ProducerByteRate: newProduceRequest(9, -1, "shop.orders", records),
		access.ConsumerByteRate: newFetchRequest("shop.orders", 0, 0),
	} {
		b.dialAs(t, "admin").mustRequest(newProduceRequest(9, -1, "shop.orders", records))
		setQuota(kadm.AlterClientQuotaOp{Key: key, Value: 100})
		throttleOf := func(user string) int32 {
			millis, _ := b.dialAs(t, user).mustRequest(req).(kmsg.ThrottleResponse).Throttle()
			return millis
		}

		if ofShop, ofAdmin := throttleOf("shop"), throttleOf("admin"); ofShop < 900_000 || ofAdmin != 0 {
			t.Errorf("%s: the users are to wait for %d and %d ms", key, ofShop, ofAdmin)
		}
		ignoring := b.dialAs(t, "shop")
		ignoring.timeout = 300 * time.Millisecond
		if _, err := ignoring.request(req); !errors.Is(err, os.ErrDeadlineExceeded) {
			t.Errorf("%s: a client that does not wait gets %v", key, err)
		}
		b.dialAs(t, "shop").mustRequest(emptyRequest(kmsg.Metadata, 9))

		setQuota(kadm.AlterClientQuotaOp{Key: key, Remove: true})
		_ = ignoring.conn.SetDeadline(time.Now().Add(time.Minute))
		if _, err := ignoring.read(); err != nil {
			t.Errorf("%s: after the quota was lifted: %v", key, err)
		}
		b.awaitRefusal(t, key)
	}
}
