package rules

import (
	"fmt"
	"strings"
	"testing"

	connectapi "github.com/penstockio/penstock/connect-api"
	"github.com/penstockio/penstock/connect-api/tablestream"
)

func expectWaiting(t *testing.T, set *Set, table *Table, want string) {
	t.Helper()
	var names []string
	for _, c := range set.WaitingIn(table) {
		names = append(names, c.Name)
	}
	if got := strings.Join(names, " "); got != want {
		t.Errorf("in table %s the columns [%s] wait, want [%s]", table.Name, got, want)
	}
}

func TestANewColumnWaitsInATableThatHidesAnything(t *testing.T) {
	const unseen = "rename email old, add email, copy old email, "
	for _, c := range []struct{ keys, statements, want string }{
		{maskRule, "add contact, convert email contact", "contact"},
		{maskRule, unseen + "drop old, rename email contact", "contact"},
		{excludeRule, "drop email, look, add contact", "contact"},
		{excludeRule, "add a, look, rename a b", "b"},
		{maskRule + `, "allow": ["Contact"]`, "add contact, add other", "other"},
		{maskRule + `, "new_columns": "allow"`, "add contact", ""},
		{listRule, "add contact", ""},
		{`"where": "true"`, "add contact", ""},
	} {
		m := newMigratedTable(c.keys, false)

		m.runAll(c.statements)
		m.set.Resume(m.known)

		expectWaiting(t, m.set, m.known, c.want)
		expectPause(t, m.set, m.known, "<nil>")
		if sent := m.sent(t); c.want != "" && strings.Contains(sent, c.want+"=") {
			t.Errorf("with %s, %s sends %s", c.keys, c.statements, sent)
		}
	}
}

func TestOnlyTheEndOfAWaitChangesTheEpoch(t *testing.T) {
	m := newMigratedTable(maskRule, false)
	first := m.set.ApplyAlone(m.known)

	m.runAll("add city, add other")
	waiting := m.set.ApplyAlone(m.known)
	m.set.Approve(m.known, []string{"city", "name"})
	m.look()
	approved := m.set.ApplyAlone(m.known)

	expectWaiting(t, m.set, m.known, "other")
	if waiting.Definition.Epoch != first.Definition.Epoch || approved.Definition.Epoch == first.Definition.Epoch {
		t.Error("the table is resynced when a column begins to wait, or is not when it is approved")
	}
	if approved.Hidden() != first.Hidden() {
		t.Error("the approval rules out a comparison")
	}
}

func TestABooleanWaitsOnceItGetsAnotherType(t *testing.T) {
	m := newMigratedTable(maskRule, false)
	columns := textColumns("1:id", "2:name", "3:email", "4:note", "5:flag")
	columns[4].Schema.Schema = connectapi.OptionalBooleanSchema
	m.set.Alter(m.known, columns, false)
	m.set.NoteSent(m.known)
	expectWaiting(t, m.set, m.known, "")

	m.runAll("add flag, copy email flag")

	expectWaiting(t, m.set, m.known, "flag")
	if sent := m.sent(t); !strings.Contains(sent, "flag=") || strings.Contains(sent, "secret") {
		t.Errorf("the targets get %s, want the column without its value", sent)
	}
}

func TestAGeneratedColumnWaitsIfAnInputIsHiddenOrWaits(t *testing.T) {
	set, _ := parseRule(maskRule)
	table := tableWith("t", "id", "email", "lowered", "domain", "twice", "unknown", "a", "b")
	for i, inputs := range map[int]string{2: "EMAIL", 3: "lowered", 4: "id", 5: tablestream.UnknownInputs, 6: "b", 7: "a"} {
		table.Columns[i].Inputs = []string{inputs}
	}
	expectWaiting(t, set, table, "lowered domain unknown")

	set.Approve(table, []string{"lowered"})
	expectWaiting(t, set, table, "unknown")

	stricter, _ := parseRule(`"mask": {"email": "hash", "id": "hash"}`)
	table.Columns[2].Inputs = []string{"email", "id"}
	expectWaiting(t, stricter, table, "lowered domain twice unknown")
}

func TestTheApprovalOfAGeneratedColumnDoesNotCoverALaterMaskOfItsInput(t *testing.T) {
	set, _ := parseRule(maskRule)
	later, _ := parseRule(`"mask": {"email": "hash", "nick": "hash"}`)
	table := tableWith("t", "id", "email", "nick", "lowered")
	table.Columns[2].IsNew, table.Columns[3].Inputs = true, []string{"nick"}

	set.Approve(table, []string{"nick", "lowered"})

	expectWaiting(t, set, table, "")
	expectWaiting(t, later, table, "lowered")
}

func TestALongChainOfGeneratedColumnsIsFollowed(t *testing.T) {
	set, _ := parseRule(maskRule)
	names := []string{"id", "email"}
	for i := range 100 {
		names = append(names, fmt.Sprint("g", i))
	}
	table := tableWith("t", names...)
	for i := 2; i < len(names); i++ {
		table.Columns[i].Inputs = names[i-2 : i]
	}

	expectWaiting(t, set, table, strings.Join(names[2:], " "))
}

func TestAHiddenFieldMakesItsJSONAndItsNamesakesWait(t *testing.T) {
	set, _ := Parse(`[{"match": "t", "extract": {"city": {"from": "details", "path": "city", "type": "string"}},
		"mask": {"city": "hash"}}, {"match": "*"}]`, "secret")
	table, renamed := tableWith("t", "id", "details"), tableWith("clients", "id", "details")
	renamed.FormerNames = []tablestream.Name{table.Name}

	expectWaiting(t, set, table, "details")
	expectWaiting(t, set, renamed, "details")
	expectWaiting(t, set, tableWith("orders", "id", "city", "details"), "city")
}

func TestANamesakeWaitsUnlessItWasStoredOrIsHiddenEverywhere(t *testing.T) {
	const rules = `{"match": "t", "mask": {"email": "hash"}}, {"match": "*"}`
	set, _ := Parse("["+rules+"]", "secret")
	common, _ := Parse("["+rules+`, {"match": "", "common": true, "mask": {"email": "hash"}}]`, "secret")
	orders, stored, keyed := tableWith("orders", "id", "Email"), tableWith("orders", "id", "email"), tableWith("logins", "email")
	keyed.Key = []string{"email"}

	set.Upgrade(stored)

	expectWaiting(t, set, orders, "Email")
	expectWaiting(t, set, stored, "")
	expectPause(t, set, keyed, "since it is in the key")
	expectWaiting(t, common, orders, "")
	expectPause(t, common, tableWith("other", "id"), "<nil>")
	if got := common.MaskOf(orders, 1); got != tablestream.Hashed {
		t.Errorf("the mask for all tables gives the column the mask %q", got)
	}
}

func TestAStoredTableKeepsItsWaitingColumnsWithoutFurtherValues(t *testing.T) {
	set, _ := parseRule(maskRule)
	table := tableWith("t", "id", "email", "lowered", "contact")
	table.Columns[3].MayReplace = []string{"email"}
	set.Upgrade(table)

	table.Columns[2].Inputs = []string{"email"}

	expectWaiting(t, set, table, "lowered contact")
	if got := fmt.Sprint(set.MaskOf(table, 2), " ", set.MaskOf(table, 3)); got != "null null" {
		t.Errorf("the columns get %s, want null, since the targets may have them", got)
	}
}

func TestTheColumnsThatASuccessorAddsWait(t *testing.T) {
	m := newMigratedTable(maskRule, false)
	m.runAll("add city, add other")
	m.set.Approve(m.known, []string{"city"})
	names := []string{"id", "email", "name", "city", "other", "mail"}
	successor, undefined := tableWith("t", names...), tableWith("t")

	m.set.Succeed(successor, m.known)
	m.set.Succeed(undefined, m.known)
	m.set.Alter(undefined, textColumns(names...), false)

	expectWaiting(t, m.set, successor, "other mail")
	expectWaiting(t, m.set, undefined, "other mail")
}

func TestTheColumnsThatANewTableHasBeyondItsOriginalWait(t *testing.T) {
	for _, c := range []struct{ rules, columns, want string }{
		{`"match": "a_*", "to": "a"`, "id name mobile", "mobile"},
		{`"match": "a_*"`, "id name phone other", "other"},
		{`"match": "a_*"`, "id name", ""},
		{`"match": "a_*"`, "id title", ""},
		{`"match": "a_1"`, "id name mobile", "mobile"},
		{`"match": "a_1"`, "id phone title", "phone"},
		{`"match": "a_1"`, "id e164", "e164"},
	} {
		set, _ := Parse(`[{`+c.rules+`, "mask": {"phone": "hash"}}, {"match": "*"}]`, "secret")
		original, added := tableWith("a_1", "id", "name", "phone"), tableWith("a_2", strings.Fields(c.columns)...)
		original.Key, added.MayBeCopy = []string{"id"}, true
		set.Alter(original, textColumns("id", "name", "phone", "e164"), false)

		set.NoteOriginals(added, []*Table{original})

		expectWaiting(t, set, added, c.want)
	}
}
