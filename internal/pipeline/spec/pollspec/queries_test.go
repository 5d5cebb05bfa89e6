package pollspec

import (
	"math/rand/v2"
	"strings"
	"testing"
)

func TestOnlySemicolonsAndParenthesesOutsideQuotesAndCommentsCount(t *testing.T) {
	common := []string{"a", "(b)", "'; -- )'", "'it''s;'", `"(;"`, "/* '; */", "-- ;')\n", "é$"}
	endings := []string{"", ";", "; -- all orders", " ;; /* it's; */\n", ";\n-- a;\n-- b"}
	random := rand.New(rand.NewPCG(1, 1))

	for syntax, own := range [][]string{
		SQLite:     {"[;']", "`)`", `'\'`, "/* /* */"},
		PostgreSQL: {"$$;'$$", "$x$ $$; $x$", `E'''\';'`, `'\'`, "/* /* */ ;' */", "a # b", "a[1]"},
		MySQL:      {`'\';'`, "`;`", "# ';\n", "1--1"},
	} {
		syntax, parts := Syntax(syntax), append(own, common...)
		for range 500 {
			query := "SELECT "
			for range random.IntN(6) {
				query += parts[random.IntN(len(parts))] + " "
			}
			query += "z"

			whole := query + endings[random.IntN(len(endings))]
			if got := TrimQuery(whole, syntax); got != query || CheckSubquery(got, syntax) != nil {
				t.Fatalf("%q is trimmed to %q, or is refused", whole, got)
			}
			if cut := whole[:random.IntN(len(whole))]; !strings.HasPrefix(cut, TrimQuery(cut, syntax)) {
				t.Fatalf("%q is changed", cut)
			}
			for _, rest := range []string{"; SELECT 2", ") UNION SELECT (2", "(", " '", " /*"} {
				if CheckSubquery(TrimQuery(query+rest, syntax), syntax) == nil {
					t.Fatalf("%q is accepted", query+rest)
				}
			}
		}
	}
}
