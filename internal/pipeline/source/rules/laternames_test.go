package rules

import (
	"strings"
	"testing"

	connectapi "github.com/penstockio/penstock/connect-api"
	"github.com/penstockio/penstock/connect-api/tablestream"
)

func TestALaterNameHidesOnlyItsOwnColumn(t *testing.T) {
	const extractsSSN = `"mask": {"ssn": "hash"}, "extract": {"ssn": {"from": "phone", "path": "ssn", "type": "text"}}`
	for _, c := range []struct{ rules, laterTable, want string }{
		{`{"match": "r", "mask": {"phone": "hash"}}`, "r", "id= tel=hash note="},
		{`{"match": "r", "mask": {"tel": "hash"}}`, "r", "id= tel=hash note="},
		{`{"match": "r", "exclude": ["Phone"]}`, "r", "id= tel=exclude note="},
		{`{"match": "r", ` + extractsSSN + `}`, "r", "id= tel=exclude note="},
		{`{"match": "r", "columns": ["id", "phone"]}`, "r", "id= tel=exclude note=exclude"},
		{`{"match": "r2", "mask": {"phone": "null"}}, {"match": "*"}`, "r2", "id= tel=null note="},
		{`{"match": "r2", "columns": ["id", "phone"]}, {"match": "*"}`, "r2", "id= tel= note=exclude"},
		{`{"match": "other", "mask": {"phone": "hash"}}, {"match": "*"}`, "r2", "id= tel= note="},
	} {
		set, err := Parse("["+c.rules+"]", "secret")
		if err != nil {
			t.Fatal(err)
		}
		table := &Table{Name: tablestream.Name{Table: "r"}}
		for _, name := range []string{"id", "tel", "note"} {
			column := tablestream.Column{ID: name, Name: name, Schema: tablestream.Schema{Schema: connectapi.StringSchema}}
			table.Columns = append(table.Columns, Column{Column: column})
		}

		set.NoteLaterNames(table, LaterNames{
			Table:   []tablestream.Name{{Table: c.laterTable}},
			Columns: map[string][]string{"tel": {"mobile", "phone"}, "note": {"remark"}},
		})

		var masks []string
		for i, column := range table.Columns {
			masks = append(masks, column.Name+"="+set.MaskOf(table, i))
		}
		if got := strings.Join(masks, " "); got != c.want {
			t.Errorf("with %s the columns are %s, want %s", c.rules, got, c.want)
		}
	}
}
