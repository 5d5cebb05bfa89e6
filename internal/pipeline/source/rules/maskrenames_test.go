package rules

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"

	connectapi "github.com/penstockio/penstock/connect-api"
	"github.com/penstockio/penstock/connect-api/tablestream"
	"github.com/penstockio/penstock/internal/test/migrationtest"
	"github.com/penstockio/penstock/internal/test/testenv"
)

const (
	maskRule    = `"mask": {"email": "hash"}`
	excludeRule = `"exclude": ["email"]`
	listRule    = `"columns": ["id", "name"]`
)

// migratedTable is a table with one row, and what a source knows of it.
type migratedTable struct {
	set       *Set
	known     *Table
	isGuessed bool // the source matches columns by their names

	columns []storedColumn
	lastID  int
}

type storedColumn struct {
	id, name, value string
}

func newMigratedTable(keys string, isGuessed bool) *migratedTable {
	set, _ := parseRule(keys)
	m := &migratedTable{set: set, known: &Table{Name: tablestream.Name{Table: "t"}, Key: []string{"id"}}, isGuessed: isGuessed}
	for _, name := range []string{"id", "name", "email", "note"} {
		m.run("add " + name)
	}
	m.columns[2].value = "the secret"
	m.look()
	return m
}

func (m *migratedTable) indexOf(name string) int {
	return slices.IndexFunc(m.columns, func(c storedColumn) bool { return c.name == name })
}

// run runs a statement in the words of [migrationtest.Migrations]. The source looks at the table for the word look.
func (m *migratedTable) run(statement string) {
	switch words := strings.Fields(statement); words[0] {
	case "add":
		m.lastID++
		m.columns = append(m.columns, storedColumn{fmt.Sprint(m.lastID), words[1], fmt.Sprint("plain ", m.lastID)})
	case "drop":
		m.columns = slices.Delete(m.columns, m.indexOf(words[1]), m.indexOf(words[1])+1)
	case "rename":
		m.columns[m.indexOf(words[1])].name = words[2]
	case "copy":
		m.columns[m.indexOf(words[2])].value = strings.ToUpper(m.columns[m.indexOf(words[1])].value)
	case "convert":
		m.columns[m.indexOf(words[2])].value = strings.ReplaceAll(m.columns[m.indexOf(words[1])].value, " ", "")
	case "move":
		from := &m.columns[m.indexOf(words[1])]
		m.columns[m.indexOf(words[2])].value, from.value = from.value, ""
	case "look":
		m.look()
	}
}

// look passes the columns to the rules.
func (m *migratedTable) look() {
	var names []string
	for _, c := range m.columns {
		if m.isGuessed {
			names = append(names, c.name)
		} else {
			names = append(names, c.id+":"+c.name)
		}
	}

	m.set.Alter(m.known, textColumns(names...), m.isGuessed)
	m.set.NoteWaits(m.known)
	if m.set.ApplyAlone(m.known).Problem == nil {
		m.set.NoteSent(m.known)
	}
}

func (m *migratedTable) runAll(statements string) {
	for statement := range strings.SplitSeq(statements+", look", ", ") {
		m.run(statement)
	}
}

// sent returns what the targets get of the row, or why they get nothing. The source must have just looked.
func (m *migratedTable) sent(t *testing.T) string {
	var values []string
	for _, c := range m.columns {
		values = append(values, c.value)
	}
	return strings.ToLower(describeRow(t, m.set.ApplyAlone(m.known), rowOf(values...)))
}

func TestATablePausesIfAHiddenOrListedColumnMayBeReplaced(t *testing.T) {
	const hasMoved, lacksName = "column email of table t has another place", "lacks the listed column name"

	for _, c := range []struct {
		keys, statements string
		isGuessed        bool
		want             string
	}{
		{maskRule, "rename email old, add email, copy old email, look, drop old, rename email contact", false, "contact=hash"},
		{maskRule, "add new, copy email new, look, drop email, rename new email", false, "email=hash"},
		{maskRule, "rename email contact, add email", true, hasMoved},
		{maskRule, "rename email x, rename note email, rename x note", true, hasMoved},
		{maskRule, "drop note, rename email note", true, "lacks the column email"},

		{listRule, "rename name full_name", true, lacksName},
		{listRule, "add full_name, look, drop name", false, lacksName},
		{listRule, "rename name x, rename email name, add email", true, hasMoved},
		{listRule, "drop name, rename email name, add email", true, hasMoved},
		{listRule, "drop name, drop email, add name", false, "lacks the unlisted column email"},

		{maskRule, "drop name", true, "email=hash"},
		{maskRule, "add other, look, rename email contact", false, "contact=hash"},
		{excludeRule, "drop email", false, "[id=plain 1 name=plain 2 note=plain 4]"},
		{listRule, "drop name", false, "[id=plain 1]"},
		{listRule, "add other, rename name full_name, drop note", false, "full_name=plain 2"},
	} {
		m := newMigratedTable(c.keys, c.isGuessed)

		m.runAll(c.statements)

		if got := m.sent(t); !strings.Contains(got, c.want) {
			t.Errorf("with %s, %s gives %s, want %s", c.keys, c.statements, got, c.want)
		}
		m.set.Resume(m.known)
		m.look()
		expectPause(t, m.set, m.known, "<nil>")
	}
}

func TestACorrectedListEndsThePauseOfAReplacedColumn(t *testing.T) {
	m := newMigratedTable(listRule, false)
	m.runAll("drop name, add full_name")
	expectPause(t, m.set, m.known, "resume the table")

	corrected, _ := parseRule(`"columns": ["id", "full_name"]`)

	expectPause(t, corrected, m.known, "<nil>")
}

func TestARenameInOneTableChangesNothingInTheSuccessorOfAnother(t *testing.T) {
	m := newMigratedTable(maskRule, false)
	m.run("rename email login")
	m.look()
	staff := tableWith("t", "id", "login", "email")
	same, renamed := tableWith("n", "id", "login", "email"), tableWith("n", "id", "login", "mail")

	earlier := tableWith("n", "id", "login") // an earlier migration has used the same name for its copy
	earlier.MayBeCopy = true
	m.set.NoteOriginals(earlier, []*Table{m.known})

	for _, successor := range []*Table{same, renamed} {
		successor.MayBeCopy = true
		m.set.Succeed(successor, earlier)
		m.set.NoteOriginals(successor, []*Table{m.known})
		if !m.set.Hides(successor, 1) {
			t.Error("login is sent in a table that may be a copy")
		}
		m.set.Rename(successor, staff.Name)
		m.set.Succeed(successor, staff)
	}

	expectPause(t, m.set, renamed, "lacks the column email")
	expectPause(t, m.set, same, "<nil>")
	if m.set.Hides(same, 1) {
		t.Error("login is hidden in a table that has always shown it")
	}
}

func TestACopyThatWasSentWithAMaskKeepsItWhenItReplacesAnotherTable(t *testing.T) {
	m := newMigratedTable(maskRule, false)
	m.run("rename email login")
	m.look()
	copied := tableWith("t", "id", "login")
	m.set.NoteOriginals(copied, []*Table{m.known})

	m.set.Succeed(copied, tableWith("t", "id", "login"))

	if !m.set.Hides(copied, 1) {
		t.Error("login is no longer hidden")
	}
}

func TestANewTableOfAnotherRuleKeepsAColumnThatOnlySharesTheNameOfARenamedOne(t *testing.T) {
	set, _ := Parse(`[{"match": "t", "exclude": ["email"]}, {"match": "a_*", "exclude": ["email"]}]`, "secret")
	original, added := tableWith("t", "id", "email"), tableWith("a_2", "id", "login", "email")
	set.Alter(original, textColumns("id", "email:login"), false)

	set.NoteOriginals(added, []*Table{original})

	if set.Hides(added, 1) || !set.Hides(added, 2) {
		t.Errorf("the new table has the columns %+v", added.Columns)
	}
}

func TestInAnUnrelatedTableTheNewNameOfAHiddenColumnWaits(t *testing.T) {
	set, _ := Parse(`[{"match": "*", "mask": {"email": "hash"}}]`, "secret")
	original := tableWith("users", "id", "email")
	set.Alter(original, textColumns("id", "email:address"), false)
	backup, unrelated := tableWith("backup", "id", "address"), tableWith("depots", "id", "address", "size")

	set.NoteOriginals(backup, []*Table{original})
	set.NoteOriginals(unrelated, []*Table{original})

	if !set.HidesByName(backup, 1) || set.WaitingIn(backup) != nil {
		t.Errorf("the backup has the columns %+v", backup.Columns)
	}
	if waiting := set.WaitingIn(unrelated); len(waiting) != 1 || waiting[0].Name != "address" {
		t.Errorf("in the unrelated table, the columns %v wait", waiting)
	}
}

func TestANewColumnMayReplaceAListedOneThatItsRowsLack(t *testing.T) {
	for _, c := range []struct{ keys, absent, want string }{
		{listRule, "name", "lacks the listed column name"},
		{listRule, "email", "<nil>"},
		{maskRule, "name", "<nil>"},
	} {
		m := newMigratedTable(c.keys, true)

		m.set.Alter(m.known, textColumns("id", "name", "email", "note", "new"), true)
		m.set.NoteAbsent(m.known, []string{c.absent})

		expectPause(t, m.set, m.known, c.want)
	}
}

// The source looks at the table after each statement, as MySQL's does, or now and then, as the others do.
func TestRandomMigrationsRevealNoValue(t *testing.T) {
	random := rand.New(rand.NewPCG(testenv.Seed(t), 0))
	for range 1000 {
		keys, isGuessed := []string{maskRule, excludeRule, listRule}[random.IntN(3)], random.IntN(3) == 0
		m, looksInTen := newMigratedTable(keys, isGuessed), []int{0, 3, 10}[random.IntN(3)]
		statements := migrationtest.RandomMigration(random, random.IntN(len(migrationtest.Migrations)), keys == listRule)

		var story []string
		for i, statement := range statements {
			m.run(statement)
			if story = append(story, statement); random.IntN(10) >= looksInTen && i < len(statements)-1 {
				continue
			}

			m.look()
			if keys != listRule && !isGuessed && random.IntN(3) == 0 { // a resume approves no column
				m.set.Resume(m.known)
			}
			if story = append(story, "look"); strings.Contains(m.sent(t), "secret") {
				t.Fatalf("with %s (by names: %t), %s gives %s", keys, isGuessed, strings.Join(story, ", "), m.sent(t))
			}
		}
	}
}

func TestAColumnRanksAfterThoseThatHadItsNameBefore(t *testing.T) {
	m := newMigratedTable(`"where": "true"`, false)

	for _, statement := range []string{"add NAME", "add other", "look", "rename note Name_", "rename name nAme", "look"} {
		m.run(statement)
	}

	var got []string
	for _, c := range m.set.ApplyAlone(m.known).Definition.Columns {
		got = append(got, fmt.Sprint(c.Name, ":", c.NameRank))
	}
	if want := "[id:0 nAme:0 email:0 Name_:2 NAME:1 other:0]"; fmt.Sprint(got) != want {
		t.Errorf("the ranks are %s, want %s", got, want)
	}
}

func TestAPathThatNoRowHasIsReported(t *testing.T) {
	set, _ := parseRule(city)
	for documents, isReported := range map[string]bool{
		`{"addr": {"city": "Oslo"}}`:           true,
		`{"address": {"City": "Oslo"}}|{}`:     true,
		`{}|{"address": {"city": "Oslo"}}|{}`:  false,
		`{"address": {"city": null}}`:          false,
		`{"address": {"city": {"name": "a"}}}`: false,
	} {
		check := set.NewPathCheck(newOrders())

		for document := range strings.SplitSeq(documents, "|") {
			check.Add(rowOf("1", "x", "y", document))
		}

		if got := fmt.Sprint(check.Warnings()); strings.Contains(got, "doc has no field address.city") != isReported {
			t.Errorf("%s has the warnings %s", documents, got)
		}
	}

	check, row := set.NewPathCheck(newOrders()), rowOf("1", "x", "y")
	row.Data = connectapi.AppendNull(row.Data)
	row.Ends = append(row.Ends, len(row.Data))
	if check.Add(row); len(check.Warnings()) > 0 {
		t.Errorf("a table without documents has the warnings %s", check.Warnings())
	}
}
