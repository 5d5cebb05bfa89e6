package mysql

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"

	"github.com/penstockio/penstock/connect-api/tablestream"
	"github.com/penstockio/penstock/connectors/sql/internal/sqltarget/fullschema"
	"github.com/penstockio/penstock/connectors/sql/internal/sqltarget/wholedb"
	"github.com/penstockio/penstock/internal/pipeline/dbobjects"
)

func TestAnyChangeOfATableIsADifferenceButTheOrderOfIndexesIsNone(t *testing.T) {
	random := rand.New(rand.NewPCG(1, 2))
	check := showCheck{Expectation: &fullschema.Expectation{OwnColumns: []string{"_row_hash"}}}
	linesOf := func(elements ...[]string) wholedb.Lines {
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

		if d := wholedb.CompareLines(source, linesOf(columns, []string{"`_row_hash` char(32)"}, indexes)); !d.IsEmpty() {
			t.Fatalf("%q differs from itself: %v", columns, d)
		}
		for _, changed := range []wholedb.Lines{
			linesOf(columns[1:], columns[:1], indexes),
			linesOf(columns, indexes[1:]),
			linesOf([]string{"`c0` text COMMENT '" + texts[chosen[1]] + "'"}, columns[1:], indexes),
		} {
			if !wholedb.CompareLines(source, changed).IsLoss() {
				t.Fatalf("%q counts as equal to %q", changed.All, source.All)
			}
		}
	}
}

func TestOnlyTheNameOfTheDatabaseIsRewritten(t *testing.T) {
	r := newRewriter(&dbobjects.Database{Objects: []dbobjects.Object{
		{Name: tablestream.Name{Namespace: "shop", Table: "t"}}, {Name: tablestream.Name{Namespace: "shop", Table: "shop"}},
	}}, "new")
	random := rand.New(rand.NewPCG(1, 2))

	// In these, § stands for the database.
	common := []string{"§.t", "§ . `t`.id", "§.shop.t", "shop.id", "myshop.t", "other.shop.t", "'it''s shop.t'", "/* it's */", "-- it's\n", "`'`"}
	for mode, own := range map[string][]string{
		"":                                 {`"shop.t"`, `'\' shop.t'`},
		"ANSI_QUOTES,NO_BACKSLASH_ESCAPES": {`§."t"`, `'\'`},
	} {
		parts := append(own, common...)
		for range 50 {
			random.Shuffle(len(parts), func(i, j int) { parts[i], parts[j] = parts[j], parts[i] })
			text, name := strings.Join(parts, " "), []string{"shop", "`shop`"}[random.IntN(2)]

			got := r.rewrite(dbobjects.Object{SQL: strings.ReplaceAll(text, "§", name), Settings: map[string]string{"sql_mode": mode}})

			if got != strings.ReplaceAll(text, "§", "`new`") {
				t.Fatalf("%s\nhas become\n%s", text, got)
			}
		}
	}
}
