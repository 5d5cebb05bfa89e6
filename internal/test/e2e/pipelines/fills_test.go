package pipelines

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"testing"

	"github.com/penstockio/penstock/internal/test/testenv"
	"github.com/penstockio/penstock/internal/test/tier"
)

// A resync would remove the row that only the targets have.
func TestANewColumnWithAConstantDefaultNeedsNoResync(t *testing.T) {
	tier.In(t, tier.Full)
	for _, source := range []string{mySQL, mariaDB, postgres} {
		t.Run(source, func(t *testing.T) {
			db := newUsers(t, source)
			p, targets := newSQLPipeline(db, postgres, mySQL, mariaDB, sqlite)
			p.once()
			for _, g := range targets {
				g.run("INSERT INTO @users (id) VALUES (99)")
			}

			addUsualColumns(db)
			p.once()

			for _, g := range targets {
				g.expectRows("SELECT plan, points FROM @users WHERE id = 99", "free,-7")
				g.run("DELETE FROM @users WHERE id = 99")
			}
			expectEqual(db, p.targets...)
			changeUsualColumns(db, p)
		})
	}
}

// A resync would copy the row that the binlog lacks.
func TestANewColumnWithAConstantDefaultNeedsNoResyncInTheOtherTargets(t *testing.T) {
	tier.In(t, tier.Oracle)
	db := newUsers(t, mariaDB)
	p := newPipeline(db, clickHouse, iceberg, delta, hudi, elasticsearch, mongoDB)
	p.once()
	db.exec("SET sql_log_bin = 0; INSERT INTO users VALUES (99); SET sql_log_bin = 1")

	addUsualColumns(db)
	p.once()

	db.exec("SET sql_log_bin = 0; DELETE FROM users WHERE id = 99; SET sql_log_bin = 1")
	expectEqual(db, p.targets...)
	changeUsualColumns(db, p)
}

func TestDefaultsOfPostgreSQLReachTheOtherTargets(t *testing.T) {
	tier.In(t, tier.Oracle)
	db := newUsers(t, postgres)
	p := newPipeline(db, clickHouse, iceberg, delta, hudi, elasticsearch, mongoDB)
	p.once()

	addUsualColumns(db)
	p.once()

	p.expectVerified()
}

func newUsers(t *testing.T, source string) *database {
	db := newDatabase(t, source)
	db.exec("CREATE TABLE users (id INT PRIMARY KEY); INSERT INTO users VALUES (1), (2), (3)")
	return db
}

// addUsualColumns runs the migrations that applications have most often, with changes of rows between them.
func addUsualColumns(db *database) {
	db.exec(`ALTER TABLE users ADD plan VARCHAR(10) NOT NULL DEFAULT 'free'; UPDATE users SET plan = 'paid' WHERE id = 1;
		ALTER TABLE users ADD points INT DEFAULT -7, ADD is_active BOOLEAN NOT NULL DEFAULT true; INSERT INTO users (id, points) VALUES (4, NULL);
		ALTER TABLE users ADD credit DECIMAL(8,2) DEFAULT 1.5, ADD note VARCHAR(20) NOT NULL DEFAULT '', ADD title VARCHAR(9) DEFAULT 'it''s 无?',
			ADD since DATE DEFAULT '2020-12-31', ADD score FLOAT8 DEFAULT 0`)
	db.exec(db.either(
		"ALTER TABLE users ADD visits INT NOT NULL, ADD state ENUM('new', 'old') DEFAULT 'old', ADD seen DATETIME DEFAULT '2020-01-02 03:04:05'",
		`ALTER TABLE users ADD seen TIMESTAMPTZ DEFAULT now(), ADD options JSONB DEFAULT '{"a": 1}'`))
}

// changeUsualColumns checks that the filled values outlast other changes of their columns.
func changeUsualColumns(db *database, p *pipeline) {
	db.exec("ALTER TABLE users RENAME COLUMN plan TO tariff; UPDATE users SET title = NULL WHERE id = 3")
	db.exec(db.either("ALTER TABLE users MODIFY points BIGINT", "ALTER TABLE users ALTER credit TYPE DECIMAL(12,2)"))
	p.once()
	expectEqual(db, p.targets...)
	p.expectVerified()
}

// Each table gets one column, so that a value which needs a resync does not hide a wrong one.
func TestDefaultsOfAllTypesReachOlderRows(t *testing.T) {
	tier.In(t, tier.Full, tier.Seeds)
	seed := testenv.Seed(t)
	for i, source := range []string{mySQL, mariaDB, postgres} {
		t.Run(source, func(t *testing.T) {
			g := &generator{Rand: rand.New(rand.NewPCG(seed, uint64(i))), db: newDatabase(t, source)}
			types := slices.Concat(commonTypes, mySQLTypes)
			if source == postgres {
				types = slices.Concat(commonTypes, postgresTypes)
			}
			for n := range len(types) * testenv.Rounds(1, 4) {
				marker := generatedColumn{name: fmt.Sprint("row_of_", n), columnType: typeOf("INT", numberValue, true)}
				g.db.exec(fmt.Sprintf("CREATE TABLE t%d (%s INT PRIMARY KEY); INSERT INTO t%[1]d VALUES (%[1]d)", n, marker.name))
				g.tables = append(g.tables, &generatedTable{name: fmt.Sprint("t", n), columns: []generatedColumn{marker}})
			}
			p := newPipeline(g.db, mySQL, mariaDB, postgres, sqlite)
			p.once()

			for n, table := range g.tables {
				c := generatedColumn{name: "added", columnType: types[n%len(types)]}
				clause := oneOf(g, []string{"NOT NULL", ""}) + " DEFAULT " + oneOf(g, c.values)
				if g.IntN(6) == 0 && (c.kind == textValue || c.kind == numberValue) {
					clause = "NOT NULL"
				}
				if table.definition = fmt.Sprintf("ALTER TABLE %s ADD added %s %s", table.name, c.declared, clause); g.try(table.definition) {
					table.columns = append(table.columns, c)
				}
			}
			p.once()
			g.compare(p)
		})
	}
}
