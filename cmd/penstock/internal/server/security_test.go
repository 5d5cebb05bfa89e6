package server

import (
	"context"
	"log/slog"
	"net"
	"os"
	"path/filepath"
	"slices"
	"testing"
	"time"

	"github.com/prometheus/client_golang/prometheus"

	"github.com/penstockio/penstock/broker"
	"github.com/penstockio/penstock/internal/access"
	"github.com/penstockio/penstock/internal/access/accesstest"
	"github.com/penstockio/penstock/internal/localuser"
	"github.com/penstockio/penstock/runtime/kafka"
)

func TestTheWorkerLearnsTheFilesThatTenantsCannotUse(t *testing.T) {
	dir := t.TempDir()
	config, password := filepath.Join(dir, "server.properties"), filepath.Join(dir, "password")
	for path, content := range map[string]string{config: "log.level=error", password: "a-long-password"} {
		if err := os.WriteFile(path, []byte(content), 0o600); err != nil {
			t.Fatal(err)
		}
	}
	files := map[string]string{
		"bootstrap.password.file":                          password,
		"audit.dir":                                        filepath.Join(dir, "audit"),
		"listeners.https.ssl.keystore.location":            "/rest.pem",
		"broker.listener.name.outer.ssl.keystore.location": "/broker.pem",
	}
	s, err := LoadSettings("", []string{"PENSTOCK_CONFIG=" + config, "PENSTOCK_BOOTSTRAP_USER=admin"}, files, nil)
	if err != nil {
		t.Fatal(err)
	}
	n, err := newNode(s, serverParts)
	if err != nil {
		t.Fatal(err)
	}

	private := n.workerOptions().PrivatePaths

	files["--config"] = config
	for key, path := range files {
		if !slices.Contains(private, path) {
			t.Errorf("%s is not among %q", key, private)
		}
	}
}

// startBroker starts a broker without users. Without a guard, it serves everybody.
func startBroker(t *testing.T, guard *localuser.Guard) *broker.Broker {
	b, err := broker.Open(broker.Config{
		DataDir:   t.TempDir(),
		Listeners: []broker.Listener{{Name: "PLAINTEXT", Host: "127.0.0.1"}},
		Security:  broker.Security{Access: access.NewStore(access.Config{LocalUsers: guard})},
	}, slog.New(slog.DiscardHandler), prometheus.NewRegistry())
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = b.Close(context.Background()) })
	if err := b.Start(t.Context()); err != nil {
		t.Fatal(err)
	}
	return b
}

func TestAWorkersClientsReachTheirUsersBrokerWithItsToken(t *testing.T) {
	guard := accesstest.GuardWithToken(t)

	for name, b := range map[string]*broker.Broker{
		"the broker asks for the token":         startBroker(t, guard),
		"the token is left from another broker": startBroker(t, nil),
	} {
		_, port, _ := net.SplitHostPort(b.Addr())
		clients, err := kafka.New(kafka.Config{Bootstrap: []string{"localhost:" + port}}, slog.New(slog.DiscardHandler))
		if err != nil {
			t.Fatal(err)
		}
		client, err := clients.Raw("test")
		if err != nil {
			t.Fatal(err)
		}
		defer client.Close()

		n := &node{broker: b, localUsers: guard, security: broker.Security{Access: b.Access()}}
		defer n.offerToken(t.Context())() // after the client was made, as if the worker had started first

		ctx, cancel := context.WithTimeout(t.Context(), 10*time.Second)
		defer cancel()
		if err := client.Ping(ctx); err != nil {
			t.Errorf("%s: %v", name, err)
		}
	}
}
