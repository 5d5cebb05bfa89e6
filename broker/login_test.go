package broker

import (
	"context"
	"errors"
	"maps"
	"testing"
	"time"

	"github.com/prometheus/client_golang/prometheus"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/sasl"
	"github.com/twmb/franz-go/pkg/sasl/oauth"
	"github.com/twmb/franz-go/pkg/sasl/plain"
	"github.com/twmb/franz-go/pkg/sasl/scram"

	"github.com/penstockio/penstock/internal/access"
	"github.com/penstockio/penstock/internal/access/accesstest"
	"github.com/penstockio/penstock/internal/access/audit"
	"github.com/penstockio/penstock/internal/test/testenv"
)

// securedBroker is a broker with a listener for each protocol. The user admin is a super user, and shop may use the topics
// and groups that begin with shop.
type securedBroker struct {
	*Broker
	authority *testenv.Authority
	issuer    *testenv.Issuer
	auditDir  string
	metrics   *prometheus.Registry
}

func startSecuredBroker(t testing.TB, settings map[string]string) *securedBroker {
	t.Helper()
	b := &securedBroker{authority: testenv.NewAuthority(t), issuer: testenv.NewIssuer(t), auditDir: t.TempDir()}
	log := audit.New(audit.Config{Dir: b.auditDir}, discardLogs())
	t.Cleanup(func() { log.Close() })

	cfg := Config{DataDir: t.TempDir(), Settings: b.issuer.Settings("")}
	cfg.Security = Security{Access: access.NewStore(access.Config{Audit: log}), BootstrapUser: "admin", BootstrapPassword: "admin-secret"}
	for _, name := range []string{"PLAINTEXT", "SSL", "SASL_PLAINTEXT", "SASL_SSL"} {
		cfg.Listeners = append(cfg.Listeners, Listener{Name: name, Host: "127.0.0.1"})
	}
	maps.Copy(cfg.Settings, map[string]string{
		"ssl.keystore.location":                     b.authority.Issue("broker").File,
		"listener.name.ssl.ssl.client.auth":         "required",
		"listener.name.ssl.ssl.truststore.location": b.authority.File,
		"listener.name.ssl.ssl.crl.location":        b.authority.CRLFile,
		"ssl.principal.mapping.rules":               "RULE:CN=(.*)/$1/",
	})
	maps.Copy(cfg.Settings, settings)
	b.metrics = prometheus.NewRegistry()
	b.Broker = startBrokerWithMetrics(t, cfg, b.metrics)

	accesstest.PutUser(t, b.access, access.User{Name: "shop"})
	accesstest.Allow(t, b.access, "User:shop", access.Topic, "shop*", access.Read, access.Write, access.Create)
	accesstest.Allow(t, b.access, "User:shop", access.Group, "shop*", access.Read)
	return b
}

func (b *securedBroker) listener(name string) boundListener {
	for _, l := range b.listeners {
		if l.Name == name {
			return l
		}
	}
	panic("no listener " + name)
}

func (b *securedBroker) addrOf(listener string) string {
	return b.listener(listener).socket.Addr().String()
}

// client returns a client of a listener. Its TLS has no certificate, unless an option says otherwise.
func (b *securedBroker) client(t testing.TB, listener string, opts ...kgo.Opt) *kgo.Client {
	t.Helper()
	base := []kgo.Opt{kgo.SeedBrokers(b.addrOf(listener))}
	if b.listener(listener).served.TLS != nil {
		base = append(base, kgo.DialTLSConfig(b.authority.ClientConfig()))
	}
	return newClient(t, b.Broker, append(base, opts...)...)
}

// as returns the option to log in with SCRAM as a user of accesstest.PutUser.
func as(user string) kgo.Opt {
	return kgo.SASL(scram.Auth{User: user, Pass: user + "-secret"}.AsSha256Mechanism())
}

func produceTo(t testing.TB, client *kgo.Client, topic string) error {
	return client.ProduceSync(withTimeout(t, time.Minute), &kgo.Record{Topic: topic, Value: []byte("v")}).FirstErr()
}

func TestEachMechanismLogsInWithTheRightSecretOnly(t *testing.T) {
	b := startSecuredBroker(t, nil)
	expired := b.issuer.Token("shop", map[string]any{"exp": time.Now().Add(-time.Minute).Unix()})
	mechanisms := func(password, token string) []sasl.Mechanism {
		return []sasl.Mechanism{
			plain.Auth{User: "shop", Pass: password}.AsMechanism(),
			scram.Auth{User: "shop", Pass: password}.AsSha256Mechanism(),
			scram.Auth{User: "shop", Pass: password}.AsSha512Mechanism(),
			oauth.Auth{Token: token}.AsMechanism(),
		}
	}

	for _, listener := range []string{"SASL_PLAINTEXT", "SASL_SSL"} {
		for _, m := range mechanisms("shop-secret", b.issuer.Token("shop", nil)) {
			client := b.client(t, listener, kgo.SASL(m))
			if err := produceTo(t, client, "shop.orders"); err != nil {
				t.Errorf("%s, %s: %v", listener, m.Name(), err)
			}
			if err := produceTo(t, client, "bank"); !errors.Is(err, kerr.TopicAuthorizationFailed) {
				t.Errorf("%s, %s: to another topic: %v", listener, m.Name(), err)
			}
		}

		for _, m := range mechanisms("wrong", expired) {
			err := b.client(t, listener, kgo.SASL(m)).Ping(t.Context())
			if err == nil || m.Name() != "OAUTHBEARER" && !errors.Is(err, kerr.SaslAuthenticationFailed) {
				t.Errorf("%s, %s with a wrong secret: %v", listener, m.Name(), err)
			}
		}
	}
}

func TestACertificateSaysWhoTheClientIs(t *testing.T) {
	b := startSecuredBroker(t, nil)
	with := func(c ...testenv.Certificate) *kgo.Client {
		return b.client(t, "SSL", kgo.DialTLSConfig(b.authority.ClientConfig(c...)))
	}

	if err := produceTo(t, with(b.authority.Issue("shop")), "shop.orders"); err != nil {
		t.Error(err)
	}
	if err := produceTo(t, with(b.authority.Issue("other")), "shop.orders"); !errors.Is(err, kerr.TopicAuthorizationFailed) {
		t.Errorf("another user: %v", err)
	}

	for name, client := range map[string]*kgo.Client{
		"none":                 with(),
		"an expired one":       with(b.authority.IssueUntil("shop", time.Now().Add(-time.Hour))),
		"of another authority": with(testenv.NewAuthority(t).Issue("shop")),
	} {
		ctx, cancel := context.WithTimeout(t.Context(), 5*time.Second)
		if err := client.Ping(ctx); err == nil {
			t.Errorf("with %s the client got in", name)
		}
		cancel()
	}
}
