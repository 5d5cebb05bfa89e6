package pipelines

import (
	"flag"
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/penstockio/penstock/internal/test/testenv"
	"github.com/penstockio/penstock/internal/test/tier"
)

const patience = time.Minute

var (
	firstSeed = flag.Uint64("first", 0, "the first seed of the model")
	seeds     = flag.Uint64("seeds", 30, "how many seeds the long run of the model has")
)

var sources = []string{mariaDB, postgres, mySQL}

func TestRandomChangesAndKills(t *testing.T) {
	seed := testenv.Seed(t)
	t.Run(mariaDB, func(t *testing.T) { runModel(t, seed, mariaDB, iceberg, sqlite) })
	t.Run(postgres, func(t *testing.T) { runModel(t, seed+1, postgres, postgres, parquet) })
}

func TestRandomChangesAndKillsWithAllTargets(t *testing.T) {
	tier.In(t, tier.Chaos)
	for seed := *firstSeed; seed < *firstSeed+*seeds; seed++ {
		kind := sources[seed%3]
		t.Run(fmt.Sprint(seed, "-", kind), func(t *testing.T) { runModel(t, seed, kind, allTargets...) })
	}
}

// model makes random statements. One that the database refuses is as good as any other.
type model struct {
	*rand.Rand
	db      *database
	counter int
	story   []string

	rows   int    // that a new table gets besides a few random ones, so that its load has several ranges
	spared string // a table that gets no random statement
}

func runModel(t *testing.T, seed uint64, kind string, targets ...string) {
	const steps = 40
	db := newDatabase(t, kind)
	m := &model{Rand: rand.New(rand.NewPCG(seed, 0)), db: db}
	p := newPipeline(db, targets...)
	p.mayHaveGaps = true
	defer func() {
		if t.Failed() {
			t.Logf("the statements were:\n%s", strings.Join(m.story, "\n"))
		}
	}()

	for i := range 3 {
		m.createTable(i)
	}
	m.createFamily()
	p.once()
	expectEqual(db, p.targets...)

	p.start()
	p.letWork(patience)
	stopVerifying := p.keepVerifying(db.name)
	for range steps {
		m.step()
		m.changeFamily()
		p.letWork(time.Duration(m.IntN(100)) * time.Millisecond)
		m.mayKill(p, steps)
	}
	stopVerifying()
	p.once()
	expectEqual(db, p.targets...)
	m.verifyAndRepair(p)
}

// mayKill kills the server once in so many calls, and a plugin three times.
func (m *model) mayKill(p *pipeline, calls int) {
	switch pids, n := p.plugins(), m.IntN(calls); {
	case n == 0:
		m.story = append(m.story, "-- the server is killed")
		p.kill()
		p.start()
		p.letWork(patience)
	case n < 4 && len(pids) > 0:
		m.story = append(m.story, "-- a plugin is killed")
		_ = syscall.Kill(pids[m.IntN(len(pids))], syscall.SIGKILL)
	}
}

func (m *model) try(format string, args ...any) {
	statement := fmt.Sprintf(format, args...)
	if _, err := m.db.Exec(statement); err == nil {
		m.story = append(m.story, fmt.Sprintf("%.300s;", statement))
	}
}

func (m *model) name(prefix string) string {
	m.counter++
	return fmt.Sprint(prefix, m.counter)
}

func pick[T any](m *model, choices ...T) T { return choices[m.IntN(len(choices))] }

func (m *model) dataType() string {
	return pick(m, "SMALLINT", "INT", "BIGINT", "VARCHAR(9)", "VARCHAR(40)", "TEXT", "DECIMAL(6,2)", "DECIMAL(12,4)", "DOUBLE PRECISION", "DATE",
		m.db.either("DATETIME(3)", "TIMESTAMP(3)"), m.db.either("BLOB", "BYTEA"))
}

// value returns a literal for a type. There are few of each, so that equal rows occur.
func (m *model) value(dataType string) string {
	switch c := (column{dataType: strings.ToLower(strings.Split(dataType, "(")[0])}); {
	case c.dataType == "decimal", c.dataType == "numeric", kindOf(c) == floatKind:
		return pick(m, "0", "-1.25", "99.5")
	case kindOf(c) == numberKind:
		return fmt.Sprint(m.IntN(12) - 2)
	case kindOf(c) == timeKind:
		return pick(m, "'1969-12-31'", "'2024-02-29'", "'2024-02-29 10:11:12.5'")
	case c.dataType == "text" && m.db.kind == postgres && m.IntN(3) == 0: // stored out of line
		return "(SELECT string_agg(md5(n::text), '') FROM generate_series(1, 200) n)"
	}
	return pick(m, "''", "'7'", "'it''s'", "'Größe'", "'a b'")
}

func (m *model) createTable(form int) {
	name, key := m.name("t"), []string{"id INT PRIMARY KEY", "id INT, part VARCHAR(9), PRIMARY KEY (part, id)", "id INT"}[form]
	m.try("CREATE TABLE %s (%s, %s %s, %s %s)", name, key, m.name("c"), m.dataType(), m.name("c"), m.dataType())
	if form == 2 && m.db.kind == postgres {
		m.try("ALTER TABLE %s REPLICA IDENTITY FULL", name)
	}
	if m.rows > 0 {
		part := []string{"", ", part", ""}[form]
		m.try("INSERT INTO %s (id%s) SELECT 20 + seq%s FROM %s", name, part, strings.Replace(part, "part", "concat('p', seq % 3)", 1),
			m.db.series(m.rows))
	}
	for _, table := range m.db.tables() {
		for i := 0; table.name == name && i < 6; i++ {
			m.insert(table)
		}
	}
}

func (m *model) insert(t sourceTable) {
	var values []string
	for _, c := range t.columns {
		value := m.value(c.dataType)
		if !c.isKey && m.IntN(4) == 0 {
			value = "NULL"
		}
		values = append(values, value)
	}
	m.try("INSERT INTO %s VALUES (%s)", t.name, strings.Join(values, ", "))
}

func (m *model) step() {
	tables := slices.DeleteFunc(m.db.tables(), func(t sourceTable) bool { return strings.HasPrefix(t.name, bankPrefix) || t.name == m.spared })
	t := pick(m, tables...)
	c, some := pick(m, t.columns...), fmt.Sprintf("%s %s %s", t.columns[0].name, pick(m, "=", "<", ">"), m.value(t.columns[0].dataType))

	switch n := m.IntN(100); {
	case n < 25:
		for range 1 + m.IntN(4) {
			m.insert(t)
		}
	case n < 45:
		m.try("UPDATE %s SET %s = %s WHERE %s", t.name, c.name, m.value(c.dataType), some)
	case n < 52:
		m.try("DELETE FROM %s WHERE %s", t.name, some)
	case n < 55 && t.columns[0].name == "id":
		m.try("UPDATE %s SET id = id + 100 WHERE %s", t.name, some)
	case n < 85:
		m.alter(t, c)
	case n < 88:
		m.try("TRUNCATE %s", t.name)
	case n < 91:
		m.try("ALTER TABLE %s RENAME TO %s", t.name, m.name("t"))
	case n < 94:
		if other := pick(m, tables...).name; other != t.name {
			m.try(m.db.either("RENAME TABLE %[1]s TO swap, %[2]s TO %[1]s, swap TO %[2]s",
				"ALTER TABLE %[1]s RENAME TO swap; ALTER TABLE %[2]s RENAME TO %[1]s; ALTER TABLE swap RENAME TO %[2]s"), t.name, other)
		}
	case n < 97 || len(tables) == 1:
		m.createTable(m.IntN(3))
	default:
		m.try("DROP TABLE %s", t.name)
	}
}

func (m *model) alter(t sourceTable, c column) {
	alter, dataType := "ALTER TABLE "+t.name+" ", m.dataType()
	hasKey := slices.ContainsFunc(t.columns, func(c column) bool { return c.isKey })

	switch n := m.IntN(12); {
	case n < 2:
		m.try("%sADD %s %s%s", alter, m.name("c"), dataType, m.db.either(pick(m, "", " AFTER "+c.name), ""))
	case n < 4:
		m.try("%sADD %s %s %s DEFAULT %s", alter, m.name("c"), dataType, pick(m, "", "NOT NULL"), m.value(dataType))
	case n < 6:
		m.try("%sRENAME COLUMN %s TO %s", alter, c.name, m.name("c"))
	case n == 6 && !c.isKey && len(t.columns) > 2:
		m.try("%sDROP COLUMN %s", alter, c.name)
		if m.IntN(2) == 0 { // another column gets its name
			m.try("%sADD %s %s", alter, c.name, dataType)
		}
	case n == 7 && hasKey && m.db.kind != postgres:
		m.try("%sDROP PRIMARY KEY", alter)
	case n == 8 && !hasKey:
		m.try("%sADD PRIMARY KEY (%s)", alter, c.name)
	case m.db.kind == postgres:
		m.try("%sALTER %s TYPE %s USING %[2]s::text::%[3]s", alter, c.name, dataType)
	default:
		m.try("%sMODIFY %s %s", alter, c.name, dataType)
	}
}
