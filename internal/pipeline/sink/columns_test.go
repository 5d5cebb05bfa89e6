package sink

import (
	"bytes"
	"encoding/json"
	"fmt"
	"os"
	"testing"

	"github.com/penstockio/penstock/connect-api/replica"
	"github.com/penstockio/penstock/connect-api/tablestream"
	"github.com/penstockio/penstock/internal/pipeline/sink/shapes"
	"github.com/penstockio/penstock/internal/pipeline/sink/tablestate"
)

func describeShape(s *shapes.Shape) (text string) {
	for _, c := range s.SourceColumns() {
		text += fmt.Sprint(c.ID, ":", c.Name, " ")
	}
	return text
}

func TestAStyleOfNamesMergesNothing(t *testing.T) {
	designer := plainParts(replica.Config{Names: "snake_case"}).designer

	first := designer.Evolve(nil, define("1:CustNo", "2:cust_no", "3:OrderID")).Next
	second := designer.Evolve(first, define("1:CustNo", "3:OrderID", "4:order_id")).Next
	a, b := designer.TableNames(replica.Name{Table: "MyItems"}), designer.TableNames(replica.Name{Table: "my_items"})

	if got, want := describeShape(first)+describeShape(second), "1:cust_no_2 2:cust_no 3:order_id 1:cust_no_2 3:order_id 6:order_id_2 "; got != want {
		t.Errorf("the columns are %s, want %s", got, want)
	}
	if a[0].Table != "my_items" || a[1] == b[1] {
		t.Errorf("the tables may have the names %v and %v", a, b)
	}
}

func TestANewTableNamesItsColumnsAsTheFormerOneDid(t *testing.T) {
	designer := plainParts(replica.Config{Names: "snake_case"}).designer
	d, ranked := define("1:unitPrice", "2:unit_price"), define("1:unitPrice", "2:unit_price")
	ranked.Columns[1].NameRank = 1
	former := designer.Evolve(designer.Evolve(nil, define("1:unitPrice")).Next, d).Next
	inOtherStyle := plainParts(replica.Config{}).designer.Evolve(nil, define("1:unitPrice")).Next

	for _, c := range []struct {
		former *shapes.Shape
		d      *tablestream.Definition
		want   string
	}{
		{former, d, "1:unit_price 2:unit_price_2 []"},
		{nil, ranked, "1:unit_price 2:unit_price_2 [unitPrice is named unit_price unit_price is named unit_price_2]"},
		{inOtherStyle, d, "1:unit_price_2 2:unit_price [unit_price is named unit_price unitPrice is named unit_price_2]"},
	} {
		s := designer.FirstShape(c.former, c.d)

		if got := describeShape(s) + fmt.Sprint(designer.DescribeCollisions(c.former, s)); got != c.want {
			t.Errorf("the columns are %s, want %s", got, c.want)
		}
	}
}

func TestPastRowsFollowARenameThatComesWithAnotherEpoch(t *testing.T) {
	designer, swapped := plainParts(replica.Config{Mode: replica.History}).designer, define("8:b", "9:a")
	swapped.Epoch, swapped.Columns[0].RenamedFrom, swapped.Columns[1].RenamedFrom = "other", "a", "b"

	next := designer.Evolve(designer.Evolve(nil, define("1:a", "2:b")).Next, swapped).Next

	if got := describeShape(next); got != "1:b 2:a " {
		t.Errorf("the columns are %s", got)
	}
}

func TestAStateWithACastIsRead(t *testing.T) {
	const path = "testdata/state-v5-cast.json"
	cfg, d := replica.Config{}, define("1:total")
	d.Columns[0].RenamedFrom = "Amount"
	if err := cfg.UseTypes(`[{"column": "t.Amount", "to": "numeric(12,2)"}]`, 38); err != nil {
		t.Fatal(err)
	}
	designer := plainParts(cfg).designer
	want, _ := json.Marshal(tablestate.State{Version: 5, Mode: replica.Mirror, Live: designer.Evolve(nil, d).Next})

	stored, err := os.ReadFile(path)
	if err != nil || !bytes.Equal(stored, want) {
		t.Fatalf("the fixture is %s (%v), want %s", stored, err, want)
	}
	s, err := tablestate.Decode(stored)
	if err != nil || s.Version != 5 || s.Live.Columns[0].Native != "decimal(12,2)" || !designer.IsUpToDate(s.Live, d) {
		t.Errorf("the state is %+v: %v", s, err)
	}
}

func TestAStyleOfNamesLeavesTheAddedColumnsTheirNames(t *testing.T) {
	designer := plainParts(replica.Config{Names: "lower", Mode: replica.History}).designer

	shape := designer.Evolve(nil, define("1:id", "2:_OP")).Next

	if got := describeShape(shape) + shape.Table().ColumnWith(replica.RoleOp).Name; got != "1:id 2:_op_2 _op" {
		t.Errorf("the columns are %s", got)
	}
}
