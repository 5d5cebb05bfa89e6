package pipelines

import (
	"fmt"
	"maps"
	"strings"
	"testing"

	"github.com/penstockio/penstock/internal/test/testenv"
	"github.com/penstockio/penstock/internal/test/tier"
)

// expectSparkReads has Spark decode all values of a table.
func expectSparkReads(t *testing.T, folder string, rows int) {
	t.Helper()
	if values, err := testenv.Spark(t, folder, "to_json(struct(*))"); err != nil || len(values) != rows {
		t.Errorf("Spark reads %d of the %d rows of %s: %.3000v", len(values), rows, folder, err)
	}
}

// sparkLines has an expression for each table, which gives the same text for a row in PostgreSQL and in Spark.
var sparkLines = map[string]string{
	"customers": "concat_ws(' ', 'customer', CAST(id AS VARCHAR(9)), name)",
	"events":    "concat_ws(' ', 'event', CAST(id AS VARCHAR(9)), CAST(day AS VARCHAR(10)), CAST(v AS VARCHAR(9)))",
}

func sparkLinesIn(db *database) (lines []string) {
	for table, expression := range sparkLines {
		_, rows := query(db.t, db.DB, "SELECT "+expression+" AS line FROM "+table)
		for _, r := range rows {
			lines = append(lines, r["line"])
		}
	}
	return lines
}

// expectSpark4Reads starts Spark once. It compares each lake with the source, and a tag of each Iceberg lake with the lines
// that the source had at its moment.
func expectSpark4Reads(db *database, lakes []*target, tag string, tagged []string) {
	db.t.Helper()
	var selections []string
	surplus := map[string]int{}
	expect := func(label, from string, want []string) { // @ stands for the table
		for table, expression := range sparkLines {
			relation := strings.ReplaceAll(from, "@", table)
			selections = append(selections, fmt.Sprintf("(SELECT '%s', %s FROM %s)", label, expression, relation))
		}
		for _, line := range want {
			surplus[label+"|"+line]--
		}
	}

	warehouses, current := map[string]string{}, sparkLinesIn(db)
	for i, lake := range lakes {
		name := fmt.Sprint("t", i)
		if lake.kind != iceberg {
			expect(name, "delta.`"+lake.folder()+"/public/@`", current)
			continue
		}
		warehouses[name] = lake.folder()
		expect(name, name+".public.@", current)
		expect(name+" at "+tag, name+".public.@ VERSION AS OF '"+tag+"'", tagged)
	}

	lines, err := testenv.Spark4(db.t, warehouses, strings.Join(selections, " UNION ALL "))
	must(db.t, err)

	for _, line := range lines {
		surplus[line]++
	}
	maps.DeleteFunc(surplus, func(_ string, count int) bool { return count == 0 })
	if len(surplus) > 0 {
		db.t.Errorf("what Spark reads differs from the source by %.3000s", fmt.Sprint(surplus))
	}
}

func TestSpark4ReadsLakesAfterDeletesTagsScopesAndForget(t *testing.T) {
	tier.In(t, tier.Oracle)
	db := newCustomers(t, postgres)
	db.exec("CREATE TABLE events (id int, day date, v int, PRIMARY KEY (id, day)) PARTITION BY RANGE (day)",
		months("CREATE TABLE events_$m PARTITION OF events FOR VALUES FROM ('2024-0$m-01') TO ('2024-0$n-01')", ";"),
		"INSERT INTO events SELECT n, make_date(2024, 1 + n % 8, 1 + n % 3), 0 FROM generate_series(1, 80) n")
	p := newShopInto(db, "", iceberg, "iceberg, config: {iceberg.tables.auto-create-props.format-version: '3'}",
		delta, deltaVectors)
	p.args = append(p.args, "--log-level", "info")
	p.once()

	db.exec("DELETE FROM customers WHERE id = 2", "DELETE FROM events WHERE id % 17 = 0",
		"UPDATE events SET v = 1 WHERE id < 5")
	p.expectOf("tag shop january", 0, "tagged")
	january := sparkLinesIn(db)

	db.exec("UPDATE customers SET name = 'zzgone second' WHERE id = 42", "DROP TABLE events_5",
		"TRUNCATE events_2; INSERT INTO events VALUES (1, '2024-02-29', 2)")
	if rows, isLoaded := p.countLoadedRows()["public.events"]; !isLoaded || rows > 10 {
		t.Fatalf("%d events were loaded, want a resync of only two partitions", rows)
	}
	expectSpark4Reads(db, p.targets, "january", january)

	db.exec("DELETE FROM customers WHERE id = 42")
	p.expectOf("forget shop customers id=42 --yes --remove-tags", 0, "and checked")
	p.expectOf("tag shop february", 0, "tagged")
	february := sparkLinesIn(db)

	db.exec("UPDATE customers SET name = 'Lovelace' WHERE id = 1", "DELETE FROM events WHERE id < 4")
	p.once()
	expectSpark4Reads(db, p.targets, "february", february)
}
