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
	m.columns[2].value = "secret"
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
	case "look":
		m.look()
	}
}

// look passes the columns to the rules, and then the row as a change.
func (m *migratedTable) look() {
	var names, values []string
	for _, c := range m.columns {
		if values = append(values, c.value); m.isGuessed {
			names = append(names, c.name)
		} else {
			names = append(names, c.id+":"+c.name)
		}
	}

	m.set.Alter(m.known, textColumns(names...), m.isGuessed)
	if result := m.set.ApplyAlone(m.known); result.Problem == nil {
		m.set.NoteCopy(m.known, result.Projections[0], nil, rowOf(values...))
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
	const hiddenInContact, lacksName = "hidden column email in contact", "lacks the listed column name"
	const lacksEmail = "lacks the column email, which a rule hides, and may have its values in contact"
	const unseen = "rename email old, add email, copy old email, "

	for _, c := range []struct {
		keys, statements string
		isGuessed        bool
		want             string
	}{
		{maskRule, unseen + "drop old, rename email contact", false, lacksEmail},
		{maskRule, unseen + "rename email contact", false, hiddenInContact},
		{maskRule, unseen + "look, drop old, rename email contact", false, "contact=hash"},
		{excludeRule, "drop email, look, add contact", false, lacksEmail},
		{excludeRule, "add contact, look, drop email", false, lacksEmail},
		{excludeRule, "add contact, drop email, add email", false, hiddenInContact},
		{maskRule, "add contact, copy email contact", false, hiddenInContact},
		{maskRule, "add new, copy email new, look, drop email, rename new email", false, "email=hash"},
		{maskRule, "rename email contact, add email", true, "hidden column email in name or contact or note"},
		{maskRule, "rename email x, rename note email, rename x note", true, "hidden column email in name or note"},

		{listRule, "rename name full_name", true, lacksName},
		{listRule, "add full_name, look, drop name", false, lacksName},
		{listRule, "rename name x, rename email name, add email", true, "unlisted column email in name"},
		{listRule, "drop name, rename email name, add email", true, "unlisted column email in name"},
		{listRule, "drop name, drop email, add name", false, "lacks the unlisted column email"},

		{maskRule, "add other", true, "other=plain 5"},
		{maskRule, "drop name", true, "email=hash"},
		{maskRule, "add other, look, rename email contact", false, "contact=hash"},
		{excludeRule, "drop email", false, "[id=plain 1 name=plain 2 note=plain 4]"},
		{listRule, "drop name", false, "[id=plain 1]"},
		{listRule, "add other, rename name full_name, drop note", false, "full_name=plain 2"},
	} {
		m := newMigratedTable(c.keys, c.isGuessed)

		for statement := range strings.SplitSeq(c.statements+", look", ", ") {
			m.run(statement)
		}

		if got := m.sent(t); !strings.Contains(got, c.want) {
			t.Errorf("with %s, %s gives %s, want %s", c.keys, c.statements, got, c.want)
		}
		m.set.Approve(m.known)
		m.look()
		expectPause(t, m.set, m.known, "<nil>")
	}
}

func TestACorrectedRuleEndsThePauseOfAReplacedColumn(t *testing.T) {
	for _, c := range []struct{ keys, corrected string }{
		{maskRule, `"mask": {"contact": "hash"}`},
		{maskRule, `"mask": {"email": "hash", "contact": "null"}`},
		{listRule, `"columns": ["id", "full_name"]`},
	} {
		m := newMigratedTable(c.keys, false)
		for _, statement := range []string{"drop email", "drop name", "add contact", "add full_name", "look"} {
			if c.keys == listRule || statement != "add full_name" {
				m.run(statement)
			}
		}
		expectPause(t, m.set, m.known, "resume the table")

		corrected, _ := parseRule(c.corrected)

		expectPause(t, corrected, m.known, "<nil>")
	}
}

func TestTheCopyAndTheSuccessorOfATableInDoubtPauseToo(t *testing.T) {
	m := newMigratedTable(maskRule, false)
	for _, statement := range []string{"drop email", "add contact", "look"} {
		m.run(statement)
	}
	copied, successor, undefined := tableWith("backup", "id", "contact"), tableWith("t", "id", "contact"), tableWith("t")
	copied.MayBeCopy = true

	m.set.NoteOriginal(copied, m.known)
	m.set.Succeed(successor, m.known)
	m.set.Succeed(undefined, m.known)
	m.set.Alter(undefined, textColumns("id", "contact"), false)

	expectPause(t, m.set, copied, "may be a copy")
	expectPause(t, m.set, successor, "may have its values in contact")
	expectPause(t, m.set, undefined, "lacks the column email")
}

func TestAChangeThatMovesOrWrapsAHiddenValuePausesItsTable(t *testing.T) {
	const email = "ann@example.com"
	for _, c := range []struct {
		before, after, added string
		isCopy               bool
	}{
		{email, "", email, true},
		{email, email, `{"email": "` + email + `"}`, true},
		{email, "bob@example.com", "cat@example.com", false},
		{"Ann", "Ann", "Announcement", false},
	} {
		m := newMigratedTable(maskRule, false)
		m.run("add contact")
		m.look()
		before, after := rowOf("1", "Ann", c.before, "", ""), rowOf("1", "Ann", c.after, "", c.added)

		if got := m.set.NoteCopy(m.known, m.set.ApplyAlone(m.known).Projections[0], before, after); got != c.isCopy {
			t.Errorf("%+v counts as a copy: %t", c, got)
		}
	}
}

func TestASuccessorWithAnotherColumnPauses(t *testing.T) {
	m := newMigratedTable(maskRule, false)
	same, wider := tableWith("t", "id", "email", "name"), tableWith("t", "id", "name", "email", "note", "mail")

	m.set.Succeed(same, m.known)
	m.set.Succeed(wider, m.known)

	expectPause(t, m.set, same, "<nil>")
	expectPause(t, m.set, wider, "hidden column email in mail")
}

func TestARenameInOneTableChangesNothingInTheSuccessorOfAnother(t *testing.T) {
	m := newMigratedTable(maskRule, false)
	m.run("rename email login")
	m.look()
	staff := tableWith("t", "id", "login", "email")
	same, renamed := tableWith("n", "id", "login", "email"), tableWith("n", "id", "login", "mail")

	earlier := tableWith("n", "id", "login") // an earlier migration has used the same name for its copy
	earlier.MayBeCopy = true
	m.set.NoteOriginal(earlier, m.known)

	for _, successor := range []*Table{same, renamed} {
		successor.MayBeCopy = true
		m.set.Succeed(successor, earlier)
		m.set.NoteOriginal(successor, m.known)
		expectPause(t, m.set, successor, "its column login may have the values of a hidden column email")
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
	m.set.NoteOriginal(copied, m.known)

	m.set.Succeed(copied, tableWith("t", "id", "login"))

	if !m.set.Hides(copied, 1) {
		t.Error("login is no longer hidden")
	}
}

func TestANewTableOfAPatternPausesIfItHasAnotherColumnForAHiddenOne(t *testing.T) {
	for _, c := range []struct{ rule, columns, want string }{
		{`"match": "a_*", "to": "a"`, "id name mobile", "lacks the column phone, which a rule hides, and may have its values in mobile"},
		{`"match": "a_*"`, "id name mobile", "may have its values in mobile"},
		{`"match": "*", "to": "a"`, "id name mobile", "may have its values in mobile"},
		{`"match": "a_*"`, "id name phone other", "<nil>"},
		{`"match": "a_*"`, "id name", "<nil>"},
		{`"match": "a_*"`, "id title", "<nil>"},
		{`"match": "*"`, "id name title", "<nil>"},
	} {
		set, _ := Parse(`[{`+c.rule+`, "mask": {"phone": "hash"}}]`, "secret")
		added := tableWith("a_2", strings.Fields(c.columns)...)

		set.NoteOriginal(added, tableWith("a_1", "id", "name", "phone"))

		expectPause(t, set, added, c.want)
	}
}

func TestANewTableOfAnotherRuleKeepsAColumnThatOnlySharesTheNameOfARenamedOne(t *testing.T) {
	set, _ := Parse(`[{"match": "t", "exclude": ["email"]}, {"match": "a_*", "exclude": ["email"]}]`, "secret")
	original, added := tableWith("t", "id", "email"), tableWith("a_2", "id", "login", "email")
	set.Alter(original, textColumns("id", "email:login"), false)

	set.NoteOriginal(added, original)

	if set.Hides(added, 1) || !set.Hides(added, 2) {
		t.Errorf("the new table has the columns %+v", added.Columns)
	}
}

func TestANewColumnMayReplaceOneThatItsRowsLack(t *testing.T) {
	for _, c := range []struct{ keys, absent, want string }{
		{maskRule, "email", "hidden column email in new"},
		{listRule, "name", "listed column name in new"},
		{maskRule, "name", "<nil>"},
		{listRule, "email", "<nil>"},
	} {
		m, columns := newMigratedTable(c.keys, true), textColumns("id", "name", "email", "note", "new")
		for i := range columns {
			columns[i].MayReplace = []string{c.absent}
		}

		m.set.Alter(m.known, columns, true)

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
