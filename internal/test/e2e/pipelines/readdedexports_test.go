package pipelines

import (
	"fmt"
	"net/url"
	"os/exec"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/penstockio/penstock/internal/test/testenv"
	"github.com/penstockio/penstock/internal/test/tier"
)

var typesOfSQLite = []exactType{
	expressions("INTEGER", "-9223372036854775808|9223372036854775807"),
	expressions("REAL", "0.1|0.1 + 0.2|5e-324|9e999|-9e999"),
	expressions("NUMERIC", "1|9.5|0.1 + 0.2|1e300"),
	expressions("DECIMAL(10,2)", "100|10.25"),
	expressions("BOOLEAN", "0|1"),
	texts("TEXT", `|NULL|007| a |\N|"😀,"`+"|\t\r\n"),
	texts("VARCHAR(3)", "1.10|1.5"),
	expressions("BLOB", "x''|x'005c4eff'|x'5c4e'"),
	texts("DATE", "2024-02-29|0001-01-01"),
	texts("DATETIME", "2024-02-29 10:00:00|2024-02-29 10:00:00.120000"),
	texts("TIMESTAMP", "2024-02-29T10:00:00Z|2024-02-29T10:00:00.123456789+02:00"),
	texts("TIME", "10:00|23:59:59.5"),
	texts("JSON", `{"a": [1, null]}|"s"|true`),
	texts("UUID", "123e4567-e89b-12d3-a456-426614174000"),
}

// exportCase is a database with tables of all its types.
type exportCase struct {
	*database
	tables []exactTable
}

func newExportCase(t *testing.T, kind string) *exportCase {
	if kind == sqlite {
		db, _ := newSQLiteSource(t)
		return &exportCase{database: db}
	}

	c := &exportCase{database: newDatabase(t, kind)}
	c.SetMaxOpenConns(1) // for its temporary table
	if kind == postgres {
		c.exec(userTypesInPostgres)
	}
	return c
}

func (c *exportCase) try(statement string) bool {
	if c.kind == mySQL || c.kind == mariaDB {
		statement = "SET sql_mode = 'NO_BACKSLASH_ESCAPES'; " + statement
	}
	_, err := c.Exec(statement)
	return err == nil
}

// lostValues match a type and a value that the exports in a format do not hold, and mostly replace with a warning.
var lostValues = map[string]*regexp.Regexp{
	"all": regexp.MustCompile(`^(numeric|amount).* '-?(NaN|Infinity)'|^timestamp.* '2942|^"bit"|^grid '(\[|\{\{)|` +
		`^(DATE|TIMESTAMP).*(-00|-02-31)|'invalid'|x'eda080'|d800|00e9d83d`),
	"jsonl":   regexp.MustCompile(`(?i)^(json|jsonb|document) ('null'|.*[:,0] )`), // JSON is written without spaces
	"parquet": regexp.MustCompile(`^(date|timestamp)(tz|\(3\))? '-?infinity|^time(\(2\))? '24:00|^varbit '(0|')`),
}

func isLost(format string, t exactType, value string) bool {
	return lostValues[format] != nil && lostValues[format].MatchString(t.declared+" "+value)
}

// types returns the types and the values that the server has, and that some format holds.
func (c *exportCase) types() (types []exactType) {
	all := map[string][]exactType{postgres: scalarsOfPostgres, sqlite: typesOfSQLite, mySQL: typesOfMySQL, mariaDB: typesOfMySQL}
	for _, t := range all[c.kind] {
		if !c.try("DROP TABLE IF EXISTS probe; CREATE TEMPORARY TABLE probe (c " + t.declared + ")") {
			continue
		}
		t.values = slices.DeleteFunc(slices.Clone(t.values), func(value string) bool {
			return isLost("all", t, value) || !c.try("INSERT INTO probe VALUES ("+value+")")
		})
		if len(t.values) > 0 {
			types = append(types, t)
		}
	}

	if c.kind == postgres {
		types = append(types, arraysOf(types)...)
	}
	return types
}

// arraysOf returns an array of each type, with the values that all formats hold.
func arraysOf(types []exactType) (arrays []exactType) {
	for _, t := range types {
		if slices.Contains([]string{"int2vector", "oidvector", "grid", "document"}, t.declared) { // sources send those as texts
			continue
		}

		elements := ""
		for _, value := range t.values {
			if !isLost("jsonl", t, value) && !isLost("parquet", t, value) {
				elements += value + "::" + t.declared + ", "
			}
		}
		arrays = append(arrays, exactType{t.declared + "[]", []string{"'{}'", "ARRAY[" + elements + "NULL::" + t.declared + "]"}})
	}
	return append(arrays, texts("int[]", "{{1,2},{3,NULL}}"))
}

// create creates a table with a column for each type, and a row for each value. The last row has only nulls.
func (c *exportCase) create(columns []exactType) {
	table := exactTable{fmt.Sprint("t", len(c.tables)), columns}
	c.tables = append(c.tables, table)

	definition, rows := "n INT PRIMARY KEY", 0
	for i, t := range columns {
		definition, rows = definition+fmt.Sprintf(", c%d %s", i, t.declared), max(rows, len(t.values))
	}
	c.exec("CREATE TABLE " + table.name + " (" + definition + ")")

	for n := range rows + 1 {
		values := []string{fmt.Sprint(n)}
		for _, t := range columns {
			values = append(values, append(slices.Clip(t.values), "NULL")[min(n, len(t.values))])
		}
		c.exec("INSERT INTO " + table.name + " VALUES (" + strings.Join(values, ", ") + ")")
	}
}

// print returns the cells of all tables as the database's own client prints them.
func (c *exportCase) print() (tables [][][]string) {
	u, err := url.Parse(c.url)
	must(c.t, err)

	const endOfTable = "end of table"
	script, endOfCell, endOfRow := "", "\t", "\n"
	for _, table := range c.tables {
		selection := "SELECT * FROM " + table.name + " ORDER BY n"
		if c.kind == postgres {
			selection = "COPY (" + selection + ") TO STDOUT"
		}
		script += selection + "; SELECT '" + endOfTable + "';\n"
	}

	client := exec.Command("mariadb", "--no-defaults", "-uroot", "-h127.0.0.1", "-P"+u.Port(), "--default-character-set=utf8mb4",
		"--skip-ssl", "--binary-as-hex", "-NB", c.name)
	switch c.kind {
	case postgres:
		client = exec.Command(testenv.SharedPostgres(c.t).Program("psql"), "-XAtq", "-v", "ON_ERROR_STOP=1", c.url)
	case sqlite:
		client, endOfCell, endOfRow = exec.Command("sqlite3", "-quote", "-separator", "\x01", "-newline", "\x02", u.Path), "\x01", "\x02"
	}
	client.Stdin = strings.NewReader(script)
	printed, err := client.CombinedOutput()
	if err != nil {
		c.t.Fatalf("%s: %v\n%.1000s", client.Path, err, printed)
	}

	var rows [][]string
	for line := range strings.SplitSeq(string(printed), endOfRow) {
		if rows = append(rows, strings.Split(line, endOfCell)); strings.Contains(line, endOfTable) {
			tables, rows = append(tables, rows[:len(rows)-1]), nil
		}
	}
	return tables
}

func (c *exportCase) expectPrinted(format string, want [][][]string) {
	c.t.Helper()
	for i, rows := range c.print() {
		if len(rows) != len(want[i]) || len(rows) == 0 {
			c.t.Errorf("from %s, table %s has %d rows, want %d", format, c.tables[i].name, len(rows), len(want[i]))
			continue
		}
		for n, row := range rows {
			for at, t := range c.tables[i].columns {
				isSkipped := c.kind != sqlite && n < len(t.values) && isLost(format, t, t.values[n])
				if got, want := row[at+1], want[i][n][at+1]; got != want && !isSkipped {
					c.t.Errorf("from %s, %s has %.200q, want %.200q", format, t.declared, got, want)
				}
			}
		}
	}
}

//tier:long It runs a pipeline or a copy into other targets than search and lakes.
func TestExportsCanBeAddedToTablesOfTheSameDefinition(t *testing.T) {
	tier.In(t, tier.Full)
	for kind, plugin := range map[string]string{postgres: postgres, mySQL: mySQL, mariaDB: mySQL, sqlite: "jdbc"} {
		t.Run(kind, func(t *testing.T) {
			c, out, in := newExportCase(t, kind), newCopies(t, plugin), newCopies(t, "files")
			for columns := range slices.Chunk(c.types(), 100) {
				c.create(columns)
			}
			want := c.print()
			for _, format := range []string{"csv", "jsonl", "parquet"} {
				out.copy(0, "Copied", c.url, in.pathOf(format), "--format", format)
			}

			// The upsert of JSON lines finds one row, and inserts the others.
			for format, mode := range map[string]string{"csv": "--append", "jsonl": "--upsert", "parquet": "--append"} {
				for _, table := range c.tables {
					c.exec("DELETE FROM " + table.name)
					if mode == "--upsert" {
						c.exec("INSERT INTO " + table.name + " (n) VALUES (0)")
					}
				}

				in.copy(0, " inserted", in.pathOf(format), c.url, mode)

				c.expectPrinted(format, want)
			}
		})
	}
}
