package schema

import (
	"fmt"
	"slices"
	"strings"
	"testing"
)

// catalogAfter returns a catalog that has applied statements in the database d.
func catalogAfter(t *testing.T, d Dialect, statements ...string) *Catalog {
	t.Helper()

	c := NewCatalog(d)
	c.SetDatabase("d", "utf8mb4")
	for _, sql := range statements {
		if _, err := c.Apply(d.Parse(sql, testSession)); err != nil {
			t.Fatalf("%s: %v", sql, err)
		}
	}

	return c
}

func TestClausesOfAlterTableApplyAtOnce(t *testing.T) {
	const create = "create table t (id int primary key, a int not null unique, b varchar(20) not null unique, c date)"

	for pair := range slices.Chunk(readLines(t, "testdata/alter.txt"), 2) {
		table := catalogAfter(t, testMariaDB, create, "alter table t "+pair[0]).Table(testID)

		if got, want := outline(table), strings.TrimSpace(pair[1]); got != want {
			t.Errorf("%s\n got %s\nwant %s", pair[0], got, want)
		}
	}
}

// outline returns columns and unique indexes in the form of testdata/alter.txt.
func outline(t *Table) string {
	var columns, indexes []string
	for _, c := range t.Columns {
		text := c.Name + " " + c.Type
		if c.isShortString() {
			text += fmt.Sprintf("(%d)", c.Length)
		}
		columns = append(columns, text)
	}

	for _, index := range t.Indexes {
		if index.Name == primaryName {
			indexes = append(indexes, "primary"+columnList(index))
		} else if index.IsUnique {
			indexes = append(indexes, "unique"+columnList(index))
		}
	}
	slices.Sort(indexes)

	return strings.Join(append(columns, indexes...), ", ")
}

func columnList(index Index) string {
	var names []string
	for _, part := range index.Parts {
		names = append(names, part.Column)
	}

	return "(" + strings.Join(names, ",") + ")"
}

func TestTableIsForgottenRatherThanGuessed(t *testing.T) {
	for sql, wantsError := range map[string]bool{
		"ALTER TABLE t ADD b UNHEARD":             true,
		"ALTER TABLE t ADD b INT UNHEARD":         true,
		"ALTER TABLE t ADD a INT":                 true,
		"ALTER TABLE t MODIFY missing INT":        true,
		"ALTER TABLE t DROP INDEX missing":        true,
		"ALTER TABLE t CONVERT TO CHARSET latin1": true,
		"RENAME TABLE unknown TO t":               false,
		"CREATE OR REPLACE TABLE t LIKE unknown":  false,
		"CREATE OR REPLACE TABLE t SELECT 1":      false,
	} {
		c := catalogAfter(t, testMariaDB, "CREATE TABLE t (a ENUM('é') UNIQUE)", "CREATE TABLE a (a INT)")

		changes, err := c.Apply(testMariaDB.Parse(sql, testSession))
		_, _ = c.Apply(testMariaDB.Parse("CREATE TABLE IF NOT EXISTS t (b INT)", testSession))

		want := []Change{{Type: Drop, ID: testID, IsForgotten: true}}
		if (err != nil) != wantsError || !slices.Equal(changes, want) || c.Table(testID) != nil {
			t.Errorf("%s: changes %v, error %v, table %s", sql, changes, err, c.Table(testID))
		}
	}
}

func TestUnknownCharsetIsAnErrorOnlyIfNeeded(t *testing.T) {
	c := catalogAfter(t, testMySQL, "CREATE TABLE e.t (a INT, b TEXT CHARSET latin1)")

	_, err := c.Apply(testMySQL.Parse("ALTER TABLE e.t ADD c TEXT", testSession))

	if err == nil {
		t.Error("the character set was guessed")
	}
}

func TestLowerCaseTableNames(t *testing.T) {
	for setting, want := range []string{"d.Tab (a int)", "d.tab (a int, b int)", "d.Tab (a int, b int)"} {
		d := Dialect{LowerCaseNames: setting}
		c := catalogAfter(t, d, "CREATE TABLE Tab (a INT)", "ALTER TABLE D.TAB ADD b INT")

		table := c.Tables()[0]
		if got := fmt.Sprint(table.ID, table); got != want {
			t.Errorf("with lower_case_table_names=%d: got %s, want %s", setting, got, want)
		}
	}
}
