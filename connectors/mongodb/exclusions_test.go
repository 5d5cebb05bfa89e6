package mongodb

import (
	"fmt"
	"strings"
	"testing"

	"github.com/penstockio/penstock/connectors/internal/cdctest"
	"github.com/penstockio/penstock/connectors/mongodb/source"
	"github.com/penstockio/penstock/internal/test/testenv/mongotest"
	"github.com/penstockio/penstock/internal/test/tier"
)

func insertSecret(t *testing.T, server *mongotest.Server, collection string, id int) {
	run(t, server.Client.Database("shop"), fmt.Sprintf(
		`{"insert": %q, "documents": [{"_id": %d, "token": "SECRET", "cards": [{"kind": "a", "number": "SECRET"}]}]}`, collection, id))
}

func expectNoSecret(t *testing.T, c *cdctest.Connector) {
	t.Helper()
	for _, record := range c.Records() {
		if value := cdctest.FormatRow(record.Value); strings.Contains(value, "SECRET") {
			t.Fatalf("an excluded field is in %s", value)
		}
	}
}

func expectStop(t *testing.T, c *cdctest.Connector, want string) {
	t.Helper()
	if err := c.Await(func() bool { return false }); err == nil || !strings.Contains(err.Error(), want) {
		t.Fatalf("got the error %v, want %q", err, want)
	}
}

func TestExcludedFieldsAreHiddenOrTheTaskStops(t *testing.T) {
	tier.In(t, tier.Oracle)
	server := mongotest.Start(t, mongotest.Options{})
	excluding := func(list string) map[string]string {
		run(t, server.Client.Database("shop"), `{"dropDatabase": 1}`)
		return with(sourceConfig(server), "field.exclude.list", list)
	}

	t.Run("a renamed collection", func(t *testing.T) {
		c := newSource(t, excluding("shop.users.token,shop.users.cards.number"))
		insertSecret(t, server, "users", 1)
		c.Start()
		awaitKey(t, c, "1")

		run(t, server.Client.Database("admin"), `{"renameCollection": "shop.users", "to": "shop.customers"}`)
		insertSecret(t, server, "customers", 2)

		expectStop(t, c, "Add shop.customers.token,shop.customers.cards.number to field.exclude.list")
		expectFinding(t, source.Source, c.Config, "shop.users.token matches no collection")
		c.Config["field.exclude.list"] += ",shop.customers.token,shop.customers.cards.number"
		expectFinding(t, source.Source, c.Config, "")
		c.Restart()
		awaitKey(t, c, "2")
		expectNoSecret(t, c)
	})

	t.Run("a collection with dots", func(t *testing.T) {
		c := newSource(t, excluding("shop.app.staff.token,shop.app.staff.cards.number"))
		insertSecret(t, server, "app.staff", 1)

		c.Start()

		awaitKey(t, c, "1")
		expectNoSecret(t, c)
	})

	t.Run("an entry without a collection", func(t *testing.T) {
		c := newSource(t, excluding("customers.cards.number"))
		insertSecret(t, server, "customers", 1)

		c.Start()

		expectStop(t, c, "customers.cards.number matches no collection")
		expectFinding(t, source.Source, c.Config, "customers.cards.number matches no collection")
		expectNoSecret(t, c)
	})
}
