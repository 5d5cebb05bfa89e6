package source

import (
	"regexp"
	"strings"
	"testing"

	connectapi "github.com/penstockio/penstock/connect-api"
	"github.com/penstockio/penstock/connect-api/sourcedb"
	"github.com/penstockio/penstock/connect-api/tablestream"
	"github.com/penstockio/penstock/internal/pipeline/source/rules"
)

// newRuleKeyTable returns the table "t" with the optional columns k and v, and rules that make k its key.
func newRuleKeyTable(t *testing.T, moreOfRule string) (*rules.Set, *sourceTable) {
	set, err := rules.Parse(`[{"match": "t", "key": ["k"]`+moreOfRule+`}]`, "secret")
	if err != nil {
		t.Fatal(err)
	}
	set.SendsOriginals = true

	table := &sourceTable{Table: rules.Table{Name: tablestream.Name{Table: "t"}}}
	for _, name := range []string{"k", "v"} {
		column := tablestream.Column{ID: name, Name: name, Schema: tablestream.Schema{Schema: connectapi.OptionalStringSchema}}
		table.Columns = append(table.Columns, rules.Column{Column: column})
	}
	table.projection = set.Apply(table.Name, []*rules.Table{&table.Table}).Projections[0]
	return set, table
}

// rowWithOriginal returns a row in which "" stands for null.
func rowWithOriginal(column int, loss tablestream.Loss, fields ...string) *sourcedb.Row {
	row := &sourcedb.Row{}
	for _, field := range fields {
		if field == "" {
			row.Data = connectapi.AppendNull(row.Data)
		} else {
			row.Data = connectapi.AppendString(connectapi.AppendNotNull(row.Data), field)
		}
		row.Ends = append(row.Ends, len(row.Data))
	}

	original := tablestream.Original{Column: column, Form: tablestream.PostgreSQLValue, Loss: loss, Data: []byte("NaN")}
	row.Originals = row.Originals.Append(original)
	return row
}

func TestAnEventGetsNoStandInAsItsKey(t *testing.T) {
	_, table := newRuleKeyTable(t, "")
	standIn := rowWithOriginal(0, tablestream.LossOfNumber, "", "1")
	table.stream = &tableStream{definition: &tablestream.Definition{}}
	w := &ChangeWriter{}

	for name, err := range map[string]error{
		"an insert": w.mirrorChange(table, &sourcedb.Change{Table: &sourcedb.Table{}, After: standIn}, false, true),
		"a delete":  w.mirrorChange(table, &sourcedb.Change{Before: standIn, IsBeforePartial: true}, true, false),
	} {
		if err == nil || !strings.Contains(err.Error(), "column k of its key") {
			t.Errorf("%s gives %v", name, err)
		}
	}

	for name, row := range map[string]*sourcedb.Row{
		"a stand-in outside the key": rowWithOriginal(1, tablestream.LossOfNumber, "1", ""),
		"a key with a field":         rowWithOriginal(0, tablestream.LossOfBounds, "1", "1"),
	} {
		if err := checkKeyOfEvent(table, row); err != nil {
			t.Errorf("%s gives %v", name, err)
		}
	}
}

func TestADocumentGetsNoStandInAsItsKey(t *testing.T) {
	set, table := newRuleKeyTable(t, "")
	row := rowWithOriginal(0, tablestream.LossOfNumber, "", "1")

	_, errOfStream := table.projection.AppendKey(nil, row)
	_, errOfDocument := set.ApplyAlone(&table.Table).Projections[0].AppendKey(nil, row)

	if errOfStream != nil {
		t.Errorf("a stream, which has the original, gives %v", errOfStream)
	}
	if errOfDocument == nil || !strings.Contains(errOfDocument.Error(), "column k of its key") {
		t.Errorf("a document gives %v", errOfDocument)
	}
}

func TestALostDetailOnlyCountsInAKey(t *testing.T) {
	const hashed = `, "mask": {"k": "hash", "v": "hash"}`
	hashes := regexp.MustCompile("^[0-9a-f]{64}$")
	for _, c := range []struct {
		rule   string
		column int
		want   string
	}{
		{"", 0, "NaN has lost detail"},
		{"", 1, "NaN has lost "},
		{hashed, 0, "HASH has lost hash"},
		{hashed, 1, ""},
	} {
		_, table := newRuleKeyTable(t, c.rule)
		row := rowWithOriginal(c.column, tablestream.LossOfDetail, "1", "1")

		var got string
		for o := range table.projection.AppendOriginals(nil, row).All() {
			got += hashes.ReplaceAllString(string(o.Data), "HASH") + " has lost " + string(o.Loss)
		}

		if got != c.want {
			t.Errorf("column %d with the rule %q gives %q, want %q", c.column, c.rule, got, c.want)
		}
	}
}
