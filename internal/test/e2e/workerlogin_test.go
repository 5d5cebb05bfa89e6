package e2e

import (
	"context"
	"fmt"
	"log/slog"
	"maps"
	"net/http"
	"net/http/httptest"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/prometheus/client_golang/prometheus"
	"github.com/twmb/franz-go/pkg/kadm"

	"github.com/penstockio/penstock/broker"
	"github.com/penstockio/penstock/internal/access"
	"github.com/penstockio/penstock/internal/test/testenv"
	"github.com/penstockio/penstock/internal/test/tier"
	"github.com/penstockio/penstock/runtime/kafka"
)

// startBrokerWithLogins starts a broker in this process, with the super user admin. It returns the addresses of its listeners
// for SASL_SSL and for client certificates.
func startBrokerWithLogins(t *testing.T, authority *testenv.Authority, issuer *testenv.Issuer) (withSASL, withCertificate string) {
	settings := issuer.Settings("")
	maps.Copy(settings, map[string]string{
		"ssl.keystore.location":                     authority.Issue("broker").File,
		"listener.name.ssl.ssl.client.auth":         "required",
		"listener.name.ssl.ssl.truststore.location": authority.File,
		"ssl.principal.mapping.rules":               "RULE:CN=(.*)/$1/",
	})
	withSASL, withCertificate = fmt.Sprint("127.0.0.1:", testenv.FreePort()), fmt.Sprint("127.0.0.1:", testenv.FreePort())
	listeners, err := broker.ParseListeners("SASL_SSL://" + withSASL + ",SSL://" + withCertificate)
	if err != nil {
		t.Fatal(err)
	}

	b, err := broker.Open(broker.Config{
		DataDir:   t.TempDir(),
		Listeners: listeners,
		Settings:  settings,
		Security:  broker.Security{Access: access.NewStore(access.Config{}), BootstrapUser: "admin", BootstrapPassword: "admin-secret"},
	}, slog.New(slog.DiscardHandler), prometheus.NewRegistry())
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = b.Close(context.Background()) })
	if err := b.Start(t.Context()); err != nil {
		t.Fatal(err)
	}
	return withSASL, withCertificate
}

func TestAWorkersClientsLogIn(t *testing.T) {
	tier.In(t, tier.Full)
	t.Parallel()
	authority, issuer, dir := testenv.NewAuthority(t), testenv.NewIssuer(t), t.TempDir()
	withSASL, withCertificate := startBrokerWithLogins(t, authority, issuer)
	newClients := func(address string, settings map[string]string) *kafka.Clients {
		settings["ssl.truststore.location"] = authority.File
		clients, err := kafka.New(kafka.Config{Bootstrap: []string{address}, Props: settings}, slog.New(slog.DiscardHandler))
		if err != nil {
			t.Fatal(err)
		}
		return clients
	}
	createTopic := func(admin *kadm.Client, topic string) error { // which only admin may
		ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
		defer cancel()
		_, err := admin.CreateTopic(ctx, 1, 1, nil, topic)
		return err
	}

	provider := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if id, secret, _ := r.BasicAuth(); id != "admin" || secret != "of-the-client" || r.PostFormValue("scope") != "kafka" {
			w.WriteHeader(http.StatusUnauthorized)
			return
		}
		fmt.Fprintf(w, `{"access_token":%q,"expires_in":3600}`, issuer.Token("admin", nil))
	}))
	defer provider.Close()
	write(t, filepath.Join(dir, "token"), issuer.Token("admin", nil)+"\n")

	const password = `M required username="admin" password="admin-secret";`
	for name, settings := range map[string]map[string]string{
		"plain":     {"sasl.mechanism": "PLAIN", kafka.JAASKey: password},
		"scram-256": {"sasl.mechanism": "SCRAM-SHA-256", kafka.JAASKey: password},
		"scram-512": {"sasl.mechanism": "SCRAM-SHA-512", kafka.JAASKey: password},
		"file":      {"sasl.mechanism": "OAUTHBEARER", kafka.TokenURLKey: "file:" + filepath.Join(dir, "token")},
		"endpoint": {
			"sasl.mechanism":  "OAUTHBEARER",
			kafka.TokenURLKey: provider.URL,
			kafka.JAASKey:     `M required clientId="admin" clientSecret="of-the-client" scope="kafka";`,
		},
		"endpoint-by-keys": {
			"sasl.mechanism":  "OAUTHBEARER",
			kafka.TokenURLKey: provider.URL,
			"sasl.oauthbearer.client.credentials.client.id":     "admin",
			"sasl.oauthbearer.client.credentials.client.secret": "of-the-client",
			"sasl.oauthbearer.scope":                            "kafka",
		},
	} {
		t.Run(name, func(t *testing.T) {
			settings["security.protocol"] = "SASL_SSL"
			settings["producer."+kafka.JAASKey] = settings[kafka.JAASKey]
			clients := newClients(withSASL, settings)
			admin, err := clients.Admin("test", map[string]string{"bootstrap.servers": withSASL})
			if err != nil {
				t.Fatal(err)
			}
			defer admin.Close()
			if err := createTopic(admin, name); err != nil {
				t.Error(err)
			}

			elsewhere := map[string]string{"bootstrap.servers": "evil:9092"}
			_, direct := clients.Producer("test", elsewhere)
			_, derived := clients.OfConsumers(elsewhere).Producer("test", nil)
			for _, err := range []error{direct, derived} {
				if err == nil || !strings.Contains(err.Error(), " needs ") {
					t.Errorf("a client for another cluster has the worker's credentials: %v", err)
				}
			}
		})
	}

	t.Run("renewed certificate", func(t *testing.T) {
		file := filepath.Join(dir, "worker.pem")
		write(t, file, readFile(t, authority.IssueUntil("admin", time.Now().Add(-time.Hour)).File))
		client, err := newClients(withCertificate, map[string]string{"security.protocol": "SSL", "ssl.keystore.location": file}).Raw("test")
		if err != nil {
			t.Fatal(err)
		}
		defer client.Close()
		if client.Ping(t.Context()) == nil {
			t.Fatal("an expired certificate was accepted")
		}

		write(t, file, readFile(t, authority.Issue("admin").File))

		if err := createTopic(kadm.NewClient(client), "renewed"); err != nil {
			t.Error(err)
		}
	})
}
