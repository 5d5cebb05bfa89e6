package pipelines

import (
	"fmt"
	"slices"
	"strings"
	"testing"

	"github.com/penstockio/penstock/internal/test/testenv"
	"github.com/penstockio/penstock/internal/test/tier"
)

// The columns have dictionaries, plain pages, or a dictionary that is given up. Their extreme values come late.
const mixedPages = `CREATE TABLE t AS SELECT n AS id, (n - 30000) * 300000000000000 AS big, n % 3 = 0 AS flag,
		(CASE WHEN n < 20000 THEN n % 5 ELSE 25000 - n END / 100.0)::numeric(8,2) AS price,
		((n - 30000) * 1e20)::numeric(30,2) AS wide, nullif(n % 1000, 7) / 8.0::float8 - 3 AS ratio,
		date '1969-12-01' + n % 400 AS due, timestamp '1969-12-31' + n * interval '1 minute' AS seen,
		(ARRAY['', 'new', NULL, 'old'])[1 + n % 4] AS label, CASE WHEN n > 20000 THEN repeat('z', 80) || n ELSE 'a' END AS memo
	FROM generate_series(1, 60000) n; ALTER TABLE t ADD PRIMARY KEY (id); ANALYZE`

func TestFiltersOfSparkAndTrinoMissNoRowOfALoadInColumns(t *testing.T) {
	tier.In(t, tier.Oracle)
	db, catalog := newDatabase(t, postgres), testenv.StartIcebergCatalog(t)
	db.exec(mixedPages)
	p := newPipelineOf(t, db.url, postgres, &target{kind: iceberg, plugin: iceberg, url: "iceberg+rest+" + catalog})
	p.args = append(p.args, "--log-level", "info")

	p.once()

	p.expectOutput("t format=columns")
	var selections []string
	for i, filter := range []string{
		"id = 60000", "big < -8999000000000000000", "big >= 9000000000000000000", "flag", "price = -350.00", "price = 0.04",
		"wide < -2999800000000000000000000.00", "wide > 0", "ratio = -3", "ratio IS NULL", "due = DATE '1969-12-01'",
		"seen < TIMESTAMP '1970-01-01 00:00:00'", "label = ''", "label IS NULL", "memo = 'a'", "memo = '" + strings.Repeat("z", 80) + "60000'",
	} {
		selections = append(selections, fmt.Sprintf("SELECT concat('%d:', CAST(sum(id) AS VARCHAR(20))) AS line FROM @t WHERE %s", i, filter))
	}
	sums := strings.Join(selections, " UNION ALL ")

	var want []string
	_, rows := query(t, db.DB, strings.ReplaceAll(sums, "@", ""))
	for _, r := range rows {
		want = append(want, r["line"])
	}
	slices.Sort(want)

	sums = strings.ReplaceAll(sums, "@", "lake.public.")
	if got, err := testenv.SparkInCatalog(t, catalog, sums); err != nil || !slices.Equal(got, want) {
		t.Errorf("Spark has the sums %v, want %v: %.3000v", got, want, err)
	}
	if got, err := testenv.StartTrino(t, catalog).Query(t.Context(), sums); err != nil || !slices.Equal(got, want) {
		t.Errorf("Trino has the sums %v, want %v: %.3000v", got, want, err)
	}
}
