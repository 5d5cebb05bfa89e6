package objects

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"

	"github.com/penstockio/penstock/connectors/jdbc/internal/sqltarget/fullschema"
)

func TestAnyChangeOfATableIsADifferenceButTheOrderOfIndexesIsNone(t *testing.T) {
	random := rand.New(rand.NewPCG(1, 2))
	check := showCheck{Expectation: &fullschema.Expectation{OwnColumns: []string{"_row_hash"}}}
	linesOf := func(elements ...[]string) lines {
		return check.linesOf(parseShown("CREATE TABLE `t` (\n  " + strings.Join(slices.Concat(elements...), ",\n  ") + "\n) ENGINE=InnoDB"))
	}
	texts := []string{"", " USING BTREE", " COLLATE x", `\\`, "it''s _utf8mb4", "it''s ", "`", `,\n  `}

	for range 300 {
		var columns, indexes []string
		chosen := random.Perm(len(texts))
		for i := range 2 + random.IntN(4) {
			columns = append(columns, fmt.Sprintf("`c%d` text COMMENT '%s'", i, texts[chosen[i]]))
			indexes = append(indexes, fmt.Sprintf("KEY `k%d` (`c%[1]d`)", i))
		}
		source := linesOf(columns, indexes)
		random.Shuffle(len(indexes), func(i, j int) { indexes[i], indexes[j] = indexes[j], indexes[i] })

		if d := compareLines(source, linesOf(columns, []string{"`_row_hash` char(32)"}, indexes)); !d.isEmpty() {
			t.Fatalf("%q differs from itself: %v", columns, d)
		}
		for _, changed := range []lines{
			linesOf(columns[1:], columns[:1], indexes),
			linesOf(columns, indexes[1:]),
			linesOf([]string{"`c0` text COMMENT '" + texts[chosen[1]] + "'"}, columns[1:], indexes),
		} {
			if !compareLines(source, changed).isLoss() {
				t.Fatalf("%q counts as equal to %q", changed.all, source.all)
			}
		}
	}
}
