package worker

import (
	"os"
	"slices"
	"testing"

	"github.com/penstockio/penstock/internal/access"
	"github.com/penstockio/penstock/internal/access/accesstest"
	"github.com/penstockio/penstock/rest/api"
	"github.com/penstockio/penstock/runtime"
)

func TestConnectorsFailWhenTheirOwnerLeaves(t *testing.T) {
	w := startSecuredWorker(t)
	accesstest.PutUser(t, w.store, access.User{Name: "shop", Roles: []string{"sales"}})
	shop := access.NewContext(t.Context(), w.store.NewSession(access.Origin{}, access.Identity{User: "shop"}))
	w.check(os.WriteFile(w.path("secrets/shop/password"), []byte("canary"), 0o600))
	w.check(w.put(shop, "c", "file-sink", "topics", "shop.a"))
	w.check(w.put(shop, "d", "file-sink", "topics", "shop.a", "db.password", "${dir:"+w.path("secrets/shop")+":password}"))
	w.awaitTask("c", api.Running, "")
	w.awaitTask("d", api.Running, "")

	accesstest.EditUser(t, w.store, "shop", func(u *access.User) { u.IsDisabled = true })
	w.awaitTask("c", api.Failed, "its owner shop is disabled")
	w.awaitTask("d", api.Failed, "its owner shop is disabled")

	w.check(w.retry(func() error { return w.Stop(w.admin, "d") }))
	if work := w.ActiveWorkOf("shop"); !slices.Equal(work, []string{"connector c"}) {
		t.Errorf("the user is said to own %q", work)
	}

	accesstest.Change(t, w.store, func(c *access.Changes) error { return c.DeleteUser("shop") })
	w.awaitTask("c", api.Failed, "its owner shop was deleted")

	w.check(w.patch(w.admin, "c", runtime.OwnerKey, ""))
	w.awaitTask("c", api.Running, "")
}

func TestDeletingAnOwnerThatAnEarlierReleaseHasStoredStopsItsConnectors(t *testing.T) {
	w := startSecuredWorker(t)
	accesstest.PutUser(t, w.store, access.User{Name: "shop", Roles: []string{"sales"}})
	w.stop()
	for name, owner := range map[string]string{"c": "user=shop", "of-token": "role=sales&user=guest"} {
		w.storeRecord("connector-"+name, map[string]any{"properties": map[string]string{
			"name":            name,
			"connector.class": "file-sink",
			"file":            w.path(name),
			"topics":          "shop.a",
			runtime.OwnerKey:  owner,
		}})
	}
	w.storePausedPipeline("p", map[string]string{runtime.OwnerKey: "user=shop"})

	w.start(w.path("data"), nil)
	w.await("the connector and the pipeline know that their owner is stored", func() bool {
		keys := w.keysWith("stored=true")
		return slices.Contains(keys, "connector-c") && slices.Contains(keys, "penstock-pipeline-p")
	})
	accesstest.Change(t, w.store, func(c *access.Changes) error { return c.DeleteUser("shop") })

	w.awaitTask("c", api.Failed, "its owner shop was deleted")
	w.awaitTask("of-token", api.Running, "")
}
