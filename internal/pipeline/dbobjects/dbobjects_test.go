package dbobjects

import (
	"math/rand/v2"
	"strings"
	"testing"

	"github.com/penstockio/penstock/connect-api/tablestream"
)

func TestBatchesHaveEachByteOnceAndInOrder(t *testing.T) {
	random := rand.New(rand.NewPCG(1, 2))
	for range 200 {
		objects := make([]LargeObject, random.IntN(9))
		for i := range objects {
			objects[i] = LargeObject{OID: uint32(i), Size: random.Int64N(5)*maxBatchBytes/2 + random.Int64N(2)}
		}

		ends := map[uint32]int64{}
		for batch := range inBatches(objects) {
			size := int64(0)
			for i, p := range batch {
				if size += p.Length; p.Offset != ends[p.OID] || size > maxBatchBytes || i > 0 && batch[i-1].OID == p.OID {
					t.Fatalf("%v have the batch %v", objects, batch)
				}
				ends[p.OID] += p.Length
			}
		}

		for _, o := range objects {
			if end, hasPiece := ends[o.OID]; !hasPiece || end != o.Size {
				t.Fatalf("the pieces of %v end at %d", o, end)
			}
		}
	}
}

func TestRulesLeaveOutWhatTheTextOfAnObjectNeeds(t *testing.T) {
	named := func(kind, name, sql string) Object {
		o := Object{Kind: kind, Identity: name, Name: tablestream.Name{Namespace: "shop", Table: name}, SQL: sql}
		if kind == Table {
			o.Table, o.IsOfSchema = o.Name, true
		}
		return o
	}
	copies := Copies{"shop.people": {Hidden: []string{"Pin"}}, "shop.orders": {IsFiltered: true}, "shop.old": {IsRenamed: true}}

	for sql, want := range map[string]string{
		"SELECT id, log, orders FROM people":                "",
		"SELECT pin FROM other.people":                      "",
		"select `shop`.`people`.`pin` from `shop`.`people`": "hides the column Pin",
		`INSERT INTO "log" VALUES (1)`:                      "needs table shop.log",
		"SELECT 1 FROM people JOIN orders":                  "filters the rows",
		"EXECUTE 'DELETE FROM old'":                         "another name",
		"SELECT tell ()":                                    "needs function tell",
	} {
		d := Database{Dialect: tablestream.MySQL, Objects: []Object{
			named(View, "v", sql), named(Function, "tell", "SELECT pin FROM people"),
			named(Table, "people", ""), named(Table, "orders", ""), named(Table, "old", ""), named(Table, "log", ""),
		}}

		got := d.For(copies).Objects[0]

		if !strings.Contains(got.LeftOut, want) || (want == "") != (got.SQL == sql) {
			t.Errorf("%s is left out because %q, want %q", sql, got.LeftOut, want)
		}
	}
}
