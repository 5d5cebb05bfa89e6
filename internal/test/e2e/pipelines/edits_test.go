package pipelines

import (
	"cmp"
	"database/sql"
	"encoding/json"
	"fmt"
	"slices"
	"strings"
	"testing"

	"github.com/penstockio/penstock/internal/test/testenv"
	"github.com/penstockio/penstock/internal/test/tier"
	"github.com/penstockio/penstock/rest/api"
)

func TestATargetWithAListOfTablesFollowsANewName(t *testing.T) {
	tier.In(t, tier.Full)
	db := newDatabase(t, postgres)
	db.exec("CREATE TABLE customers (id INT PRIMARY KEY); INSERT INTO customers VALUES (1)")
	s := startServer(db)
	mirror, history := s.addSQLite("copy", ""), s.addSQLite("past", "history")
	for _, name := range []string{"customers", "clients"} {
		s.file.Tables = []api.TableRule{{Match: "customers", To: name}}
		s.listTables("copy", name)
		s.listTables("past", name)
		s.apply()
		s.awaitBarrier()
		db.exec("UPDATE customers SET id = id + 1")
		s.awaitBarrier()
	}

	expectRows(t, mirror, "SELECT name FROM sqlite_schema WHERE name LIKE 'c%'", "clients")
	expectRows(t, mirror, "SELECT id FROM clients", "3")
	expectRows(t, history, "SELECT DISTINCT id FROM clients WHERE id > 0 ORDER BY id", "1 2 3")
}

func TestThePlanWarnsOfARenamedTarget(t *testing.T) {
	tier.In(t, tier.Full)
	db := newDatabase(t, postgres)
	db.exec("CREATE TABLE t (id INT PRIMARY KEY)")
	s := startServer(db)
	s.addSQLite("copy", "")
	s.apply()
	s.awaitBarrier()

	s.file.Targets = map[string]api.PipelineTarget{"renamed": s.file.Targets["copy"]}
	plan, err := s.Client().PlanPipeline(t.Context(), s.file)

	must(t, err)
	if !strings.Contains(fmt.Sprint(plan.Warnings), "target copy under a new name") || plan.IsOK {
		t.Errorf("the plan has the warnings %v, and IsOK is %t", plan.Warnings, plan.IsOK)
	}
}

func (s *server) listTables(target string, names ...string) {
	edited := s.file.Targets[target]
	edited.Tables = names
	s.file.Targets[target] = edited
}

func TestRandomEditsOfARunningPipeline(t *testing.T) {
	tier.In(t, tier.Full)
	runEditModel(t, testenv.Seed(t), postgres, 4)
}

func TestManyRandomEditsOfARunningPipeline(t *testing.T) {
	tier.In(t, tier.Chaos)
	for seed := *firstSeed; seed < *firstSeed+*seeds; seed++ {
		kind := sources[seed%2]
		t.Run(fmt.Sprint(seed, "-", kind), func(t *testing.T) { runEditModel(t, seed, kind, 12) })
	}
}

// editModel edits the names, the lists of tables and the rules of a pipeline, while the source's rows change.
type editModel struct {
	*model
	server  *server
	tables  []*editedTable
	targets map[string]*sql.DB
	hasList bool // the targets besides "all" list their tables
}

// editedTable is what the pipeline's file says about a table.
type editedTable struct {
	source, to string

	minID                          int // 0: it has no filter
	isLeftOut, isUnlisted          bool
	excludesColumn, computesColumn bool
}

func runEditModel(t *testing.T, seed uint64, kind string, rounds int) {
	db := newDatabase(t, kind)
	m := &editModel{model: newModel(t, seed, db), server: startServer(db), targets: map[string]*sql.DB{}, hasList: true}
	for name, mode := range map[string]string{"all": "", "listed": "", "whole": "", "past": "soft_delete"} {
		m.targets[name] = m.server.addSQLite(name, mode)
	}
	m.server.file.Targets["whole"] = api.PipelineTarget{URL: m.server.file.Targets["whole"].URL, Consistency: "transactional"}
	for _, name := range []string{"a", "b", "c"} {
		db.exec("CREATE TABLE " + name + " (id INT PRIMARY KEY, n INT)")
		m.tables = append(m.tables, &editedTable{source: name})
	}

	for range rounds {
		m.applyAmongChanges()
		m.server.awaitBarrier()
		m.expectEqual()

		for range 1 + m.IntN(3) {
			m.edit()
		}
		if m.IntN(4) == 0 { // the next edit overtakes this one
			m.applyAmongChanges()
			m.edit()
		}
	}
}

func (m *editModel) edit() {
	t, other := pick(m.model, m.tables...), pick(m.model, m.tables[1:]...) // the first table stays, so that no list is empty
	switch m.IntN(9) {
	case 0, 1, 2:
		t.to = pick(m.model, "", t.source+"_new", m.name(t.source))
	case 3:
		other.isUnlisted = !other.isUnlisted
	case 4:
		other.isLeftOut = !other.isLeftOut
	case 5:
		m.hasList = !m.hasList
	case 6:
		t.minID = m.IntN(3) * 4
	case 7:
		t.excludesColumn = !t.excludesColumn
	default:
		t.computesColumn = !t.computesColumn
	}
}

func (t *editedTable) name() string { return cmp.Or(t.to, t.source) }

func (t *editedTable) rule() api.TableRule {
	r := api.TableRule{Match: t.source, To: t.to}
	if t.minID > 0 {
		r.Where = fmt.Sprint("row.id >= ", t.minID)
	}
	if t.excludesColumn {
		r.Exclude = []string{"n"}
	}
	if t.computesColumn {
		r.Add = map[string]string{"twice": "row.id * 2"}
	}
	return r
}

func (m *editModel) applyAmongChanges() {
	var rules []api.TableRule
	var listed []string
	for _, t := range m.tables {
		if t.isLeftOut {
			continue
		}
		if rules = append(rules, t.rule()); m.hasList && !t.isUnlisted {
			listed = append(listed, t.name())
		}
	}
	m.server.file.Tables = rules
	for _, target := range []string{"listed", "whole", "past"} {
		m.server.listTables(target, listed...)
	}

	m.changeRows()
	text, _ := json.Marshal(rules)
	m.story = append(m.story, fmt.Sprintf("-- apply %s with the list %q", text, listed))
	m.server.apply()
	m.changeRows()
}

func (m *editModel) changeRows() {
	for _, t := range m.tables {
		m.try("UPDATE %s SET n = n + 1; DELETE FROM %[1]s WHERE id = %[2]d; INSERT INTO %[1]s VALUES (%[3]d, 0)",
			t.source, m.IntN(30), m.IntN(30))
	}
}

// expectEqual compares each table that a target should have with what the source selects for its rule.
func (m *editModel) expectEqual() {
	for _, t := range m.tables {
		inSource, inTarget := "id", "id"
		if !t.excludesColumn {
			inSource, inTarget = "id, n", "id, n"
		}
		if t.computesColumn {
			inSource, inTarget = inSource+", id * 2 AS twice", inTarget+", twice"
		}
		_, want := query(m.db.t, m.db.DB, fmt.Sprintf("SELECT %s FROM %s WHERE id >= %d ORDER BY id", inSource, t.source, t.minID))

		for name, db := range m.targets {
			target, text := m.server.file.Targets[name], "SELECT * FROM "+t.name()
			if t.isLeftOut || target.Tables != nil && !slices.Contains(target.Tables, t.name()) {
				continue
			}
			if target.Mode != "" {
				text = "SELECT " + inTarget + " FROM " + t.name() + " WHERE NOT _is_deleted"
			}
			if _, got := query(m.db.t, db, text+" ORDER BY id"); fmt.Sprint(got) != fmt.Sprint(want) {
				m.db.t.Fatalf("table %s in target %s has %v, want %v", t.name(), name, got, want)
			}
		}
	}
}
