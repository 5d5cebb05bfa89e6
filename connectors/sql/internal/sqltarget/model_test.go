package sqltarget

import (
	"database/sql"
	"flag"
	"fmt"
	"strings"
	"testing"

	connectapi "github.com/penstockio/penstock/connect-api"
	"github.com/penstockio/penstock/connect-api/replica"
	"github.com/penstockio/penstock/connect-api/replica/replicatest"
	"github.com/penstockio/penstock/connectors/sql/internal/dbtest"
	"github.com/penstockio/penstock/connectors/sql/internal/sqldb"
	"github.com/penstockio/penstock/connectors/sql/internal/sqltarget/postgresql"
	"github.com/penstockio/penstock/internal/pipeline/spec/streamspec"
	"github.com/penstockio/penstock/internal/test/testenv"
	"github.com/penstockio/penstock/internal/test/tier"
)

//tier:slowrace These tests go through long lists of cases.

func TestMain(m *testing.M) { testenv.Main(m) }

var (
	integer   = connectapi.Int64Schema
	keySchema = connectapi.NewStruct("").Field("id", integer).MustBuild()
)

var must = dbtest.Must

// database is a sandbox with the helpers of this package.
type database struct{ *dbtest.Sandbox }

func newDatabase(t testing.TB, d sqldb.Dialect) *database { return &database{dbtest.New(t, d)} }

func onEach(t *testing.T, test func(t *testing.T, db *database), dialects ...sqldb.Dialect) {
	dbtest.OnEach(t, func(t *testing.T, db *dbtest.Sandbox) { test(t, &database{db}) }, dialects...)
}

var replicaSeeds = flag.Uint64("replica.seeds", 1, "how many seeds the model of replicas runs with in each mode")

func (db *database) replicaTarget(t *testing.T) replica.Target {
	return db.replicaTargetWith(t, streamspec.TableConsistency)
}

func (db *database) replicaTargetWith(t *testing.T, consistency string) replica.Target {
	target, err := New(Config{Consistency: consistency, Connection: sqldb.Config{
		URL: db.Keys["connection.url"], User: db.Keys["connection.user"], Password: connectapi.Password(db.Keys["connection.password"]),
	}})
	must(t, err)
	renameAnySize(target)
	return target
}

// renameAnySize lets a swap in PostgreSQL rename even the small tables of a test.
func renameAnySize(target *Target) {
	if d, ok := target.Dialect.(*postgresql.Dialect); ok {
		d.MinRenamedBytes = 0
	}
}

func (db *database) readReplica(t *testing.T, table string) (all []replicatest.Row) {
	parts := strings.Split(table, ".")
	for i := range parts {
		parts[i] = db.Dialect.Quote(parts[i])
	}
	// A new text each time, since a prepared statement of PostgreSQL can't change its columns.
	rows, err := db.Query(fmt.Sprintf("SELECT * FROM %s /* %d */", strings.Join(parts, "."), dbtest.NextNumber()))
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
		open := func(t *testing.T) replica.Target { return db.replicaTargetWith(t, streamspec.Transactional) }
		for seed := range *replicaSeeds {
			replicatest.Run(t, 100+seed, replicatest.System{Open: open, Read: db.readReplica, Steps: 60})
		}
	})
}

func TestReplicasInOceanBaseEqualTheirSources(t *testing.T) {
	tier.In(t, tier.Chaos)
	db := &database{dbtest.NewOceanBase(t)}
	for _, mode := range []string{replica.Mirror, replica.SoftDelete, replica.History} {
		t.Run(mode, func(t *testing.T) {
			replicatest.Run(t, 0, replicatest.System{Open: db.replicaTarget, Read: db.readReplica, Mode: mode, Steps: 100})
		})
	}
}
