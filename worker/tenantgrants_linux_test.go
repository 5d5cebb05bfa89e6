package worker

import (
	"net/netip"
	"os"
	"strings"
	"testing"

	"github.com/penstockio/penstock/connect-api/plugintest"
	"github.com/penstockio/penstock/internal/access"
	"github.com/penstockio/penstock/internal/access/accesstest"
	"github.com/penstockio/penstock/internal/test/tier"
	"github.com/penstockio/penstock/rest/api"
)

func TestATenantCannotUseTheDataDirectoryUntilItIsGranted(t *testing.T) {
	tier.In(t, tier.Full)
	w := startSecuredWorker(t)
	const remedy = "add data-directory to tenant.grants"
	w.check(os.Symlink(w.path("data"), w.path("link")))
	w.check(os.Symlink(w.path("public"), w.path("later")))
	w.check(os.WriteFile(w.path("public"), nil, 0o600))

	w.check(w.put(w.shop, "reader", "file-source", "topic", "shop.a", "file", w.path("later")))
	w.awaitTask("reader", api.Running, "")
	w.stop()
	w.check(os.Remove(w.path("later")))
	w.check(os.Symlink(w.path("data/keys/secrets.key"), w.path("later")))
	w.start(w.path("data"), nil)

	w.awaitTask("reader", api.Failed, remedy)
	if err := w.put(w.shop, "writer", "file-sink", "topics", "shop.b", "file", w.path("link/new")); err == nil {
		w.awaitTask("writer", api.Failed, remedy)
	} else if !strings.Contains(err.Error(), remedy) {
		t.Errorf("a sink into the data directory got %v", err)
	}
	if _, err := os.Stat(w.path("data/new")); err == nil {
		t.Error("the sink has created its file")
	}
	w.check(w.put(w.admin, "of-admin", "file-sink", "topics", "shop.b", "file", w.path("data/of-admin")))
	w.awaitTask("of-admin", api.Running, "")

	w.stop()
	w.start(w.path("data"), map[string]string{"tenant.grants": "data-directory"})
	w.awaitTask("reader", api.Running, "")
}

func TestATenantCannotReadTheFilesOfTheNode(t *testing.T) {
	tier.In(t, tier.Full)
	w := startSecuredWorker(t)
	const remedy = "add data-directory to tenant.grants"
	w.check(os.WriteFile(w.path("admin-password"), []byte("canary\n"), 0o600))

	err := w.put(w.shop, "reader", "file-source", "topic", "shop.a", "file", w.path("admin-password"))

	if err == nil {
		w.awaitTask("reader", api.Failed, remedy)
	} else if !strings.Contains(err.Error(), remedy) {
		t.Errorf("a source of the password file got %v", err)
	}
}

func TestATenantCannotReachTheWorkersListeners(t *testing.T) {
	tier.In(t, tier.Full)
	w := startSecuredWorker(t)
	const remedy = "add listeners to tenant.grants"
	own, calls := countingServer(t)
	address := strings.TrimPrefix(own, "http://")
	byName := strings.Replace(own, "127.0.0.1", "localhost", 1)
	accesstest.Allow(t, w.store, "User:shop", access.Plugin, "http-*", access.Describe)
	w.check(os.Link(plugintest.Build(t, "connectors/cmd/penstock-connector-http"), w.path("plugins/http")))
	w.stop()
	w.listeners = []netip.AddrPort{netip.MustParseAddrPort(address)}
	w.start(w.path("data"), nil)

	err := w.put(w.shop, "registry", "file-sink", "topics", "shop.a",
		"value.converter", "AvroConverter", "value.converter.schema.registry.url", byName)
	if err == nil || !strings.Contains(err.Error(), remedy) {
		t.Errorf("a schema registry at the listener got %v", err)
	}
	for owner, isRefused := range map[string]bool{"shop": true, "": false} {
		client, err := w.clients.OwnedBy(owner).ConsumerCluster("test", map[string]string{"bootstrap.servers": address})
		w.check(err)
		if err := client.Ping(t.Context()); err == nil || strings.Contains(err.Error(), remedy) != isRefused {
			t.Errorf("a Kafka client of %q got %v", owner, err)
		}
		client.Close()
	}
	w.check(w.put(w.shop, "sink", "http-sink", "topics", "shop.a", "http.url", byName))
	w.produce("shop.a")
	w.awaitTask("sink", api.Failed, remedy)
	if n := calls.Load(); n > 0 {
		t.Errorf("the listener got %d requests", n)
	}

	w.stop()
	w.start(w.path("data"), map[string]string{"tenant.grants": "listeners"})
	w.await("the sink calls the listener", func() bool { return calls.Load() > 0 })
}
