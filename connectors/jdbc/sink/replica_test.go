package sink

import (
	"database/sql"
	"flag"
	"fmt"
	"strings"
	"testing"

	connectapi "github.com/penstockio/penstock/connect-api"
	"github.com/penstockio/penstock/connect-api/replica"
	"github.com/penstockio/penstock/connect-api/replica/replicatest"
	"github.com/penstockio/penstock/connect-api/tablestream"
	"github.com/penstockio/penstock/connectors/jdbc/internal/sqldb"
)

var replicaSeeds = flag.Uint64("replica.seeds", 1, "how many seeds the model of replicas runs with in each mode")

func (db *database) replicaTarget(t *testing.T) replica.Target {
	return db.replicaTargetWith(t, tablestream.TableConsistency)
}

func (db *database) replicaTargetWith(t *testing.T, consistency string) replica.Target {
	target, err := newReplicaTarget(Config{Consistency: consistency, Config: sqldb.Config{
		URL: db.keys["connection.url"], User: db.keys["connection.user"], Password: connectapi.Password(db.keys["connection.password"]),
	}})
	must(t, err)
	target.minRenamedBytes = 0
	return target
}

func (db *database) readReplica(t *testing.T, table string) (all []replicatest.Row) {
	parts := strings.Split(table, ".")
	for i := range parts {
		parts[i] = db.Dialect.Quote(parts[i])
	}
	// A new text each time, since a prepared statement of PostgreSQL can't change its columns.
	rows, err := db.Query(fmt.Sprintf("SELECT * FROM %s /* %d */", strings.Join(parts, "."), databases.Add(1)))
	must(t, err)
	defer rows.Close()

	names, err := rows.Columns()
	must(t, err)
	for rows.Next() {
		targets := make([]any, len(names))
		for i := range targets {
			targets[i] = new(sql.NullString)
		}
		must(t, rows.Scan(targets...))

		row := replicatest.Row{}
		for i, target := range targets {
			if cell := target.(*sql.NullString); cell.Valid {
				row[names[i]] = cell.String
			}
		}
		all = append(all, row)
	}
	must(t, rows.Err())
	return all
}

func TestReplicasEqualTheirSources(t *testing.T) {
	onEach(t, func(t *testing.T, db *database) {
		for seed := range *replicaSeeds {
			for _, mode := range []string{replica.Mirror, replica.SoftDelete, replica.History} {
				t.Run(fmt.Sprint(mode, seed), func(t *testing.T) {
					replicatest.Run(t, seed, replicatest.System{Open: db.replicaTarget, Read: db.readReplica, Mode: mode, Steps: 100})
				})
			}
		}
	})
}

func TestReadersOfTransactionalReplicasSeeOnlyStatesOfTheSource(t *testing.T) {
	onEach(t, func(t *testing.T, db *database) {
		open := func(t *testing.T) replica.Target { return db.replicaTargetWith(t, tablestream.Transactional) }
		for seed := range *replicaSeeds {
			replicatest.Run(t, 100+seed, replicatest.System{Open: open, Read: db.readReplica, Steps: 60})
		}
	})
}
