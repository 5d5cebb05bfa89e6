package sink

import (
	"fmt"
	"strings"
	"testing"

	"go.mongodb.org/mongo-driver/v2/bson"

	connectapi "github.com/penstockio/penstock/connect-api"
	"github.com/penstockio/penstock/connect-api/replica"
	"github.com/penstockio/penstock/connect-api/replica/replicatest"
	"github.com/penstockio/penstock/internal/test/testenv"
	"github.com/penstockio/penstock/internal/test/testenv/mongotest"
	"github.com/penstockio/penstock/internal/test/tier"
)

//tier:norace The test needs a server that only the long tiers install.

func TestMain(m *testing.M) { testenv.Main(m) }

func TestReplicasEqualTheirSources(t *testing.T) {
	tier.In(t, tier.Chaos)
	server, seed := mongotest.Start(t, mongotest.Options{}), testenv.Seed(t)

	open := func(t *testing.T) replica.Target {
		conn, err := Config{URI: connectapi.Password(server.URI()), Database: "d"}.connect()
		if err != nil {
			t.Fatal(err)
		}

		// The model restarts its tasks without letting time pass, and none of them leaves a request on its way.
		opened := &target{connection: conn}
		if _, err := opened.states().UpdateMany(t.Context(), bson.M{}, bson.M{"$unset": bson.M{"lease": true}}); err != nil {
			t.Fatal(err)
		}
		return opened
	}
	read := func(t *testing.T, name string) (rows []replicatest.Row) {
		var documents []bson.M
		cursor, err := server.Client.Database("d").Collection(name).Find(t.Context(), bson.M{})
		if err == nil {
			err = cursor.All(t.Context(), &documents)
		}
		if err != nil {
			t.Fatal(err)
		}

		for _, document := range documents {
			row := replicatest.Row{}
			for field, value := range document {
				if field != "_id" && !strings.HasPrefix(field, nanosPrefix) {
					row[field] = fmt.Sprint(value)
				}
			}
			rows = append(rows, row)
		}
		return rows
	}

	for _, mode := range []string{replica.Mirror, replica.SoftDelete, replica.History} {
		t.Run(mode, func(t *testing.T) { replicatest.Run(t, seed, replicatest.System{Mode: mode, Open: open, Read: read}) })
	}
}
