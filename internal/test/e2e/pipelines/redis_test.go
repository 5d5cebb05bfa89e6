package pipelines

import (
	"encoding/base64"
	"encoding/json"
	"fmt"
	"strings"
	"testing"

	goredis "github.com/redis/go-redis/v9"

	"github.com/penstockio/penstock/internal/test/testenv"
	"github.com/penstockio/penstock/internal/test/tier"
)

// Redis gets hashes, and Valkey JSON.
const (
	redis  = "redis"
	valkey = "valkey"
)

func redisTarget(t *testing.T, kind string, server *testenv.Redis) *target {
	ctx, client := t.Context(), goredis.NewClient(&goredis.Options{Addr: server.Addr(), Protocol: 2})
	t.Cleanup(func() { client.Close() })
	keysOf := func(table sourceTable) []string {
		keys, err := client.Keys(ctx, table.name+":*").Result()
		must(t, err)
		return keys
	}

	g := &target{kind: kind, url: kind + "://" + server.Addr(), plugin: redis}
	read := func(_ sourceTable, key string) row { return client.HGetAll(ctx, key).Val() }
	if kind == valkey {
		g.url += "?format=json"
		read = func(table sourceTable, key string) row {
			var members map[string]json.RawMessage
			must(t, json.Unmarshal([]byte(client.Get(ctx, key).Val()), &members))

			r := row{}
			for name, value := range members {
				text := string(value)
				_ = json.Unmarshal(value, &text) // all but strings stay JSON
				r[name] = text
			}
			return decodeBytes(table, r, base64.StdEncoding.DecodeString)
		}
	}

	g.read = func(table sourceTable) (columns []string, rows []row) {
		for _, key := range keysOf(table) {
			rows = append(rows, read(table, key))
		}
		return fieldsIn(rows), rows
	}
	g.damage = func(m *model, table sourceTable) string {
		keys := keysOf(table)
		if len(keys) == 0 {
			return "nothing"
		}
		if key, c := pick(m, keys...), pick(m, table.columns...); kind == redis && !c.isKey && m.IntN(2) == 0 {
			return client.HDel(ctx, key, c.name).String()
		}
		return client.Del(ctx, pick(m, keys...)).String()
	}
	return g
}

// fieldsIn returns the names that some rows have, for a target without definitions.
func fieldsIn(rows []row) (names []string) {
	seen := map[string]bool{}
	for _, r := range rows {
		for name := range r {
			if !seen[name] {
				seen[name], names = true, append(names, name)
			}
		}
	}
	return names
}

func TestRedisUnderRandomChangesAndFiftyKills(t *testing.T) {
	tier.In(t, tier.Chaos)
	runModelUntilKilled(t, testenv.Seed(t), postgres, redis, valkey)
}

// runModelUntilKilled is like runModel, but goes on until the server and the plugins were killed 50 times.
func runModelUntilKilled(t *testing.T, seed uint64, kind string, targets ...string) {
	db := newDatabase(t, kind)
	m, p := newModel(t, seed, db), newPipeline(db, targets...)
	for i := range 3 {
		m.createTable(i)
	}
	p.once()

	m.killFiftyTimes(p, m.step)
	expectEqual(db, p.targets...)
	m.verifyAndRepair(p)
}

func TestRedisHoldsValuesOfAllTypes(t *testing.T) {
	tier.In(t, tier.Oracle)
	expectAllTypesVerified(t, redis, valkey)
}

// expectAllTypesVerified loads and streams unusual values and keys, and has verify compare them.
func expectAllTypesVerified(t *testing.T, targets ...string) {
	for kind, statements := range map[string][2]string{
		postgres: {
			`CREATE TABLE t (id INT PRIMARY KEY, period INTERVAL, n NUMERIC, wide NUMERIC(60,10), f FLOAT8, f4 FLOAT4, u UUID, closes TIME,
				tz TIMETZ, until TIMESTAMPTZ, at TIMESTAMP, day DATE, j JSONB, js JSONB, jn JSON, ids BIGINT[], ats TIMESTAMP[], fs FLOAT8[],
				ns NUMERIC[], raws BYTEA[], b VARBIT, ok BOOLEAN, pt POINT, raw BYTEA, "a.b" TEXT, "$c" TEXT, _id TEXT);
			CREATE TABLE keys (at TIMESTAMP, name TEXT, raw BYTEA, n NUMERIC, PRIMARY KEY (name, at, raw, n))`,
			`INSERT INTO t VALUES (%d, '1 month 2 days 1.123456 seconds', 1.10, 1234567890123456789012345678901234567890.5, 'Infinity', 0.1,
				'00000000-0000-4000-8000-000000000001', '24:00:00', '10:00+02', 'infinity', '1969-12-31 23:59:59.999999', '0001-01-01',
				'{"a": [1, 2.5, 12345678901234567890123, null], "$date": "x", "": {}}', '"text"', 'null', '{9007199254740993,NULL}',
				'{2024-02-29 10:00:00.000001}', '{NaN,1.5}', '{1.1,2.22}', '{"\\x00ff"}', B'0101', true, '(1,2)', '\x00ff', '', 'Größe', 'own');
			INSERT INTO keys VALUES ('2024-02-29 10:00:00.00000%[1]d', 'a:b', '\x3a00', 1.50)`,
		},
		mariaDB: {
			`CREATE TABLE t (id BIGINT UNSIGNED PRIMARY KEY, y YEAR, stamp TIMESTAMP(6) NULL, closes TIME, zero DATE NOT NULL, b BIT(10),
				e ENUM('a', 'b'), s SET('a', 'b'), place POINT, f FLOAT)`,
			`SET sql_mode = ''; INSERT INTO t VALUES (1844674407370955161%d, 2020, '2038-01-19 03:14:07.999999', '-838:59:59', '0000-00-00',
				513, 'b', 'a,b', POINT(1, 2), 0.1)`,
		},
	} {
		t.Run(kind, func(t *testing.T) {
			db := newDatabase(t, kind)
			db.exec(statements[0], fmt.Sprintf(statements[1], 1))
			p := newPipeline(db, targets...)
			p.once()
			db.exec(fmt.Sprintf(statements[1], 2))
			p.once()

			for _, table := range p.verify().Tables {
				if text, _ := json.Marshal(table); table.Verdict != "equal" || table.SourceRows != 2 {
					t.Errorf("verify says %s", text)
				}
			}
		})
	}
}

func TestQuietTablesAreResyncedWhenRedisComesBackEmpty(t *testing.T) {
	tier.In(t, tier.Chaos)
	db, server := newDatabase(t, postgres), testenv.StartRedis(t, redis)
	expectResyncAfterLoss(db, redisTarget(t, redis, server), func() {
		server.Kill()
		server.Start(t)
	})
}

func expectResyncAfterLoss(db *database, g *target, loseData func()) {
	db.exec("CREATE TABLE quiet (id INT PRIMARY KEY, note TEXT)", "INSERT INTO quiet VALUES (1, 'a'), (2, 'b')")
	p := newPipelineOf(db.t, db.url, postgres, g)
	p.start()
	p.awaitStreaming()
	expectEqual(db, g)

	loseData()

	testenv.Eventually(db.t, 2*patience, "the rows are back", func() bool { return g.countDifferences(db, db.tables()[0]) == 0 })
}

func TestTheExampleForRedisRuns(t *testing.T) {
	tier.In(t, tier.Oracle)
	server := testenv.StartRedis(t, redis)
	runExample(t, "examples/redis/cache.yaml", redisTarget(t, redis, server), "127.0.0.1:6379", server.Addr())
}

// runExample runs a pipeline file for the demo's database, with another address of its target.
func runExample(t *testing.T, path string, g *target, address, actual string) {
	server, err := testenv.StartMariaDB()
	must(t, err)
	t.Cleanup(server.Stop)
	db := newDatabaseAt(t, mariaDB, server.Port, "shop")
	server.Exec(t, strings.Replace(readFile(t, "examples/demo/shop.sql"), "CREATE DATABASE shop;", "", 1))

	p := newPipelineOf(t, db.url, mySQL, g)
	p.useFile(db, strings.NewReplacer(address, actual, ":3306", fmt.Sprint(":", server.Port)).Replace(readFile(t, path)))
	p.once()

	expectEqual(db, g)
}
