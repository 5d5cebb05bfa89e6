package schema

import (
	"fmt"
	"strings"
	"testing"
)

func TestLaterNamesFollowATableAndItsColumns(t *testing.T) {
	const inShadow = "ALTER TABLE _r_gho CHANGE a x INT;"
	const swap = "RENAME TABLE r TO _r_del, _r_gho TO r"
	for text, want := range map[string]string{
		"ALTER TABLE r RENAME COLUMN A TO x; ALTER TABLE r CHANGE x y INT":                 "[] map[a:[x y]]",
		"ALTER TABLE r RENAME COLUMN a TO b, RENAME COLUMN b TO a":                         "[] map[a:[b] b:[a]]",
		"RENAME TABLE r TO s, o TO r; ALTER TABLE r CHANGE a x INT":                        "[s] map[]",
		"ALTER TABLE r RENAME TO s, CHANGE a x INT; ALTER TABLE s CHANGE x y INT":          "[s] map[a:[x y]]",
		"ALTER TABLE r DROP a; ALTER TABLE r ADD a INT; ALTER TABLE r CHANGE a x INT":      "[] map[]",
		"DROP TABLE r; CREATE TABLE r (a INT); ALTER TABLE r CHANGE a x INT, RENAME TO s2": "[] map[]",

		inShadow + swap:                        "[] map[a:[x]]",
		inShadow + "DROP TABLE _r_gho;" + swap: "[] map[]",
	} {
		var d Dialect
		var statements []*Statement
		for sql := range strings.SplitSeq(text, ";") {
			if s := d.Parse(sql, Session{Database: "shop"}); s.MayRenameOrDrop() {
				statements = append(statements, s)
			}
		}

		ids, columns := d.LaterNames(&Table{ID: TableID{"shop", "r"}, Columns: []Column{{Name: "a"}, {Name: "b"}}}, statements)

		var names []string
		for _, id := range ids {
			names = append(names, id.Name)
		}
		if got := fmt.Sprint(names, columns); got != want {
			t.Errorf("%s gives the names %s, want %s", text, got, want)
		}
	}
}
