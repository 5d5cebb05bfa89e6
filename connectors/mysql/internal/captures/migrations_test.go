package captures

import (
	"strings"
	"testing"

	"github.com/penstockio/penstock/connectors/mysql/internal/schema"
)

func TestASwapNeedsAResyncUnlessItKeepsRowsAndValues(t *testing.T) {
	const isUnknown, dropsRows, changesValues = "does not show", "dropped rows", "changed values"
	for alter, want := range map[string]string{
		"ENGINE=InnoDB": "",
		"ADD c int NOT NULL DEFAULT 4, DROP b; ALTER TABLE _t_gho AUTO_INCREMENT=9": "",
		"CHANGE a c varchar(20), MODIFY id bigint, ADD INDEX (b)":                   "",
		"ADD UNIQUE (b, id), ADD UNIQUE (a)":                                        "",
		"ADD `check` text COLLATE utf8mb4_bin COMMENT 'partition'":                  "",

		"ADD UNIQUE (b)":                        dropsRows,
		"ADD UNIQUE (a(2))":                     dropsRows,
		"DROP y":                                dropsRows,
		"ADD CHECK (b > 0)":                     dropsRows,
		"ADD FOREIGN KEY (b) REFERENCES p (id)": dropsRows,
		"MODIFY a varchar(9) COLLATE utf8mb4_general_ci": dropsRows,
		"MODIFY b tinyint":                        changesValues,
		"MODIFY b int NOT NULL":                   changesValues,
		"DROP b, ADD b int":                       "name of another",
		"CHANGE x y int, CHANGE y x int":          "name of another",
		"ADD c int; ALTER TABLE _t_gho ADD d int": isUnknown,
		"ADD c int; ALTER TABLE t ADD INDEX (b)":  isUnknown,
		"ADD c int; TRUNCATE _t_gho":              isUnknown,
	} {
		d, id := schema.Dialect{Charset: "utf8mb4"}, schema.TableID{Database: "d", Name: "t"}
		c, shadow := schema.NewCatalog(d), schema.TableID{Database: "d", Name: "_t_gho"}
		script := "CREATE TABLE t (id int PRIMARY KEY, a varchar(9), b int, x int, y int, UNIQUE (a(5)), UNIQUE (x, y)) " +
			"CHARSET utf8mb4; CREATE TABLE _t_gho LIKE t; ALTER TABLE _t_gho " + alter
		for sql := range strings.SplitSeq(script, ";") {
			before, s := c.Table(shadow), d.Parse(sql, schema.Session{Database: "d"})
			if _, err := c.Apply(s); err != nil {
				t.Fatalf("%s: %v", sql, err)
			}
			if original := c.Table(id); s.Tables[0] == shadow {
				c.Put(original.WithMigration(original.MigrationAfter(s, before, c.Table(shadow))))
			}
		}

		_, got := ExplainSwap(d, c.Table(id), c.Table(shadow))

		if !strings.Contains(got, want) || want == "" && got != "" {
			t.Errorf("%s: the reason for a resync is %q, want %q", alter, got, want)
		}
	}
}
