package schema

import (
	"fmt"
	"math/rand/v2"
	"testing"

	"github.com/penstockio/penstock/connect-api/tablestream"
)

func TestStatementsNameTheValuesOfTheirPartitions(t *testing.T) {
	const (
		ranges = "RANGE (n) (PARTITION a VALUES LESS THAN (-5), PARTITION b VALUES LESS THAN (10) ENGINE = InnoDB, " +
			"PARTITION c VALUES LESS THAN (10 + 10), PARTITION d VALUES LESS THAN (30))"
		lists = "LIST (n) SUBPARTITION BY HASH (n) (PARTITION a VALUES IN (1, NULL, 3) (SUBPARTITION s), PARTITION b DEFAULT)"
		days  = "RANGE (to_days(`d`)) (PARTITION a VALUES LESS THAN (719528), PARTITION b VALUES LESS THAN (TO_DAYS('1970-01-02')))"
		large = "RANGE (u) (PARTITION a VALUES LESS THAN (10), PARTITION b VALUES LESS THAN (20), " +
			"PARTITION z VALUES LESS THAN (18000000000000000000))"
		halves = "RANGE (u DIV 2) (PARTITION a VALUES LESS THAN (5))"
		pairs  = "RANGE COLUMNS (n, d) (PARTITION a VALUES LESS THAN (1, MAXVALUE), PARTITION b VALUES LESS THAN (5, '2020-01-01'))"
	)
	for _, c := range [][3]string{
		{ranges, "DROP PARTITION a", "{[[-9223372036854775808 -6]] true}"},
		{ranges, "TRUNCATE PARTITION B", "{[[-5 9]] false}"},
		{ranges, "DROP PARTITION c", "{[[10 29]] false}"},
		{ranges, "EXCHANGE PARTITION d WITH TABLE u", "{[[10 29]] false}"},
		{ranges, "EXCHANGE PARTITION d WITH TABLE u WITHOUT VALIDATION", "unknown"},
		{ranges, "CONVERT TABLE u TO PARTITION e VALUES LESS THAN (40)", "{[[30 39]] false}"},
		{ranges, "REORGANIZE PARTITION a, b INTO (PARTITION e VALUES LESS THAN (10))", "{[] false}"},
		{ranges, "REORGANIZE PARTITION c INTO (PARTITION e VALUES LESS THAN (15 + 5))", "{[] false}"},
		{large, "REORGANIZE PARTITION z INTO (PARTITION c VALUES LESS THAN (25))", "{[[25 9223372036854775807]] false}"},
		{large, "REORGANIZE PARTITION b, z INTO (PARTITION c VALUES LESS THAN (5 * 5))", "{[[10 9223372036854775807]] false}"},
		{large, "REORGANIZE PARTITION a, b INTO (PARTITION c VALUES LESS THAN (20))", "{[] false}"},
		{large, "REORGANIZE PARTITION z INTO (PARTITION c VALUES LESS THAN (25), PARTITION z VALUES LESS THAN MAXVALUE)", "{[] false}"},
		{halves, "REORGANIZE PARTITION a INTO (PARTITION c VALUES LESS THAN (25))", "unknown"},
		{ranges, "TRUNCATE PARTITION ALL", "unknown"},
		{ranges, "DISCARD PARTITION a TABLESPACE", "unknown"},
		{lists, "REORGANIZE PARTITION a INTO (PARTITION e VALUES IN (3, 4))", "{[[1 1]] true}"},
		{lists, "TRUNCATE PARTITION s", "unknown"},
		{lists, "DROP PARTITION b", "unknown"},
		{days, "DROP PARTITION b", "{[[0 86399999999]] false}"},
		{pairs, "DROP PARTITION b", "{[[1 5]] false}"},
		{"RANGE (n DIV 2) (PARTITION a VALUES LESS THAN (5))", "TRUNCATE PARTITION a", "unknown"},
	} {
		var d Dialect
		table, err := d.ParseTable(TableID{"db", "t"}, "CREATE TABLE t (n INT, d DATE, u BIGINT UNSIGNED) CHARSET utf8mb4 PARTITION BY "+c[0])
		if err != nil {
			t.Fatal(err)
		}

		got := "unknown"
		if values, areKnown := d.Parse("ALTER TABLE t "+c[1], Session{Database: "db"}).ReplacedValues(table); areKnown {
			got = fmt.Sprint(values)
		}
		if got != c[2] {
			t.Errorf("%s in a table by %s gives %s, and not %s", c[1], c[0], got, c[2])
		}
	}
}

func TestPartitionsByRangesHaveEachValueOnce(t *testing.T) {
	for seed := range uint64(200) {
		random := rand.New(rand.NewPCG(seed, 0))
		p := &Partitioning{Partitions: []Partition{{Name: "last"}}}
		for bound := 0; bound < 100; bound += 1 + random.IntN(20) {
			clause := fmt.Sprintf("REORGANIZE PARTITION last INTO (PARTITION p%d VALUES LESS THAN (%[1]d), "+
				"PARTITION last VALUES LESS THAN MAXVALUE)", bound)
			if name := p.Partitions[random.IntN(len(p.Partitions))].Name; name != "last" && random.IntN(2) == 0 {
				clause = "DROP PARTITION " + name
			}
			p = p.after(Dialect{}.Parse("ALTER TABLE db.t "+clause, Session{}).partitions)
		}

		n, holders := random.Int64N(120)-10, 0
		for _, part := range p.Partitions {
			if values, _ := p.valuesOf(part.Name); values.Overlaps(tablestream.Span{n, n}) {
				holders++
			}
		}
		if holders != 1 {
			t.Fatalf("seed %d: %d of the partitions %v have the value %d", seed, holders, p.Partitions, n)
		}
	}
}
