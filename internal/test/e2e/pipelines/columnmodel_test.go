package pipelines

import (
	"fmt"
	"math/rand/v2"
	"strings"
	"testing"
	"time"

	"github.com/penstockio/penstock/internal/test/testenv"
	"github.com/penstockio/penstock/internal/test/tier"
)

func TestRandomChangesAndKillsWithColumnRules(t *testing.T) {
	tier.In(t, tier.Full, tier.Seeds)
	runColumnModel(t, testenv.Seed(t), postgres, iceberg, sqlite)
}

func TestRandomChangesAndKillsWithColumnRulesAndAllLakes(t *testing.T) {
	tier.In(t, tier.Chaos)
	for seed := *firstSeed; seed < *firstSeed+*seeds; seed++ {
		kind := sources[seed%3]
		t.Run(fmt.Sprint(seed, "-", kind), func(t *testing.T) {
			runColumnModel(t, seed, kind, iceberg, delta, hudi, parquet, clickHouse)
		})
	}
}

const columnRules = `tables:
  - match: LineItems
    columns: [ItemID, TotalDue, CustNo, PinCode]
    rename: {ItemID: id, CustNo: customer_id, PinCode: pin}
    mask: {PinCode: "null"}
    where: row.floor != 0
    extract:
      HomeCity: {from: Details, path: address.city, type: text}
      floor: {from: Details, path: address.floor, type: int}
`

// ruledColumn is a column that the rules name.
type ruledColumn struct {
	first, name string // in the rules, and now
	types       []string
	values      []string

	// mayBeUnseen is true for a PostgreSQL column that was added in this round. The model does not rename such a column:
	// PostgreSQL logs no DDL, so a source that is behind would never learn its first name.
	mayBeUnseen bool
}

// columnModel changes the table of columnRules, and above all the columns that those name.
type columnModel struct {
	*model
	table                             string
	id, total, customer, pin, details *ruledColumn
}

func runColumnModel(t *testing.T, seed uint64, kind string, targets ...string) {
	const rounds, steps = 2, 20
	db := newDatabase(t, kind)
	m := newColumnModel(&model{Rand: rand.New(rand.NewPCG(seed, 0)), db: db})
	defer func() {
		if t.Failed() {
			t.Logf("the statements were:\n%s", strings.Join(m.story, "\n"))
		}
	}()

	for i := range targets {
		targets[i] += `, names: snake_case, types: [{from: numeric, to: "decimal(14,4)"}, {column: "*.id", to: text}]`
	}
	p := newShopInto(db, columnRules, targets...)
	p.mayHaveGaps = true
	p.once()
	m.expectIn(p.targets)

	for range rounds {
		p.start()
		p.letWork(patience)
		for range steps {
			m.step()
			p.letWork(time.Duration(m.IntN(100)) * time.Millisecond)
			m.mayKill(p, rounds*steps)
		}
		p.once()
		m.expectIn(p.targets)

		for _, c := range m.others() {
			c.mayBeUnseen = false
		}
	}
	p.expectVerified()
}

func newColumnModel(base *model) *columnModel {
	db := base.db
	named := func(name string, types []string, values ...string) *ruledColumn {
		return &ruledColumn{first: name, name: name, types: types, values: values}
	}
	outOfLine := db.either("'{}'", `(SELECT json_build_object('address', '{"city": "Oslo"}'::json, 'rest', string_agg(md5(n::text), ''))
		FROM generate_series(1, 200) n)`)

	m := &columnModel{
		model:    base,
		table:    db.quote("LineItems"),
		id:       named("ItemID", []string{"INT", "BIGINT"}),
		total:    named("TotalDue", []string{db.either("DECIMAL(50,4)", "NUMERIC"), "DECIMAL(9,3)", "TEXT"}, "0", "-1.25", "99.125", "NULL"),
		customer: named("CustNo", []string{"INT", "BIGINT", "VARCHAR(9)"}, "1", "2", "NULL"),
		pin:      named("PinCode", []string{"VARCHAR(9)", "TEXT"}, "'secret'"),
		details: named("Details", []string{"JSON", db.either("LONGTEXT", "JSONB"), "TEXT"}, "NULL", outOfLine,
			`'{"address": {"city": "Köln", "floor": 2}}'`, `'{"address": {"city": "Bonn", "floor": 0}}'`, `'{"address": {"floor": 7}}'`),
	}

	m.try("CREATE TABLE %s (%s INT PRIMARY KEY)", m.table, db.quote(m.id.name))
	for _, c := range m.others() {
		m.try("ALTER TABLE %s ADD %s %s", m.table, db.quote(c.name), c.types[0])
	}
	for range 12 {
		m.insert()
	}
	return m
}

func (m *columnModel) others() []*ruledColumn {
	return []*ruledColumn{m.total, m.customer, m.pin, m.details}
}

func (m *columnModel) insert() {
	names, values := m.db.quote(m.id.name), fmt.Sprint(m.IntN(40))
	for _, c := range m.others() {
		names, values = names+", "+m.db.quote(c.name), values+", "+pick(m.model, c.values...)
	}
	m.try("INSERT INTO %s (%s) VALUES (%s)", m.table, names, values)
}

func (m *columnModel) step() {
	c, quote := pick(m.model, m.others()...), m.db.quote
	some, value := fmt.Sprintf("%s %% 5 = %d", quote(m.id.name), m.IntN(5)), pick(m.model, c.values...)
	alter, withKey := "ALTER TABLE "+m.table, pick(m.model, c, c, m.id)

	switch n := m.IntN(20); {
	case n < 5:
		m.insert()
	case n < 11:
		m.try("UPDATE %s SET %s = %s WHERE %s", m.table, quote(c.name), value, some)
	case n < 12:
		m.try("DELETE FROM %s WHERE %s", m.table, some)
	case n < 14:
		m.try("%s ADD %s VARCHAR(9) DEFAULT 'secret'", alter, m.name("later"))
	case n < 17 && withKey.mayBeUnseen:
	case n < 17:
		name := m.name("NewName")
		m.try("%s RENAME COLUMN %s TO %s", alter, quote(withKey.name), quote(name))
		withKey.name = name
	case n < 19:
		retype := m.db.either("%s MODIFY %s %s", "%s ALTER %s TYPE %s USING %[2]s::text::%[3]s")
		m.try(retype, alter, quote(withKey.name), pick(m.model, withKey.types...))
	default:
		m.try("%s DROP COLUMN %s", alter, quote(c.name))
		m.try("%s ADD %s %s DEFAULT %s", alter, quote(c.first), c.types[0], c.values[0])
		c.name, c.mayBeUnseen = c.first, m.db.kind == postgres
	}
}

// expectIn compares the targets with what the source's own SQL makes of the table.
func (m *columnModel) expectIn(targets []*target) {
	db, total := m.db, strings.NewReplacer("TotalDue", "total_due", "NewName", "new_name").Replace(m.total.name)
	field := func(name string) string {
		return fmt.Sprintf(db.either("JSON_VALUE(%s, '$.address.%s')", "%s::json #>> '{address,%s}'"), db.quote(m.details.name), name)
	}
	const text = "SELECT %s AS id, %s AS %s, %s AS customer_id, %s AS home_city, %s AS floor FROM %s WHERE COALESCE(%[6]s, '') <> '0'"
	_, want := query(db.t, db.DB, fmt.Sprintf(text, db.quote(m.id.name), db.quote(m.total.name), total, db.quote(m.customer.name),
		field("city"), field("floor"), m.table))

	table := sourceTable{db.namespace, "line_items", []column{
		{"id", "int", true}, {total, "numeric", false}, {name: "customer_id"}, {name: "pin"}, {name: "home_city"}, {name: "floor"},
	}}
	for _, g := range targets {
		g.expect(db.t, table, want)
	}
	if db.t.Failed() {
		db.t.FailNow()
	}
}
