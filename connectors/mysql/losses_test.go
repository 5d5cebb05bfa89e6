package mysql_test

import (
	"fmt"
	"slices"
	"strings"
	"testing"

	connectapi "github.com/penstockio/penstock/connect-api"
	"github.com/penstockio/penstock/connectors/internal/cdctest"
	"github.com/penstockio/penstock/connectors/mysql/internal/mysqltest"
)

// findingsText returns the errors and warnings of a validation as one text.
func (f *fixture) findingsText() string {
	f.t.Helper()
	findings, err := f.Validate()
	f.must(err)
	return fmt.Sprint(findings)
}

func TestAValueThatItsFieldCannotHoldFailsTheTaskUntilASettingDecides(t *testing.T) {
	const warn = "event.converting.failure.handling.mode=warn"
	for name, c := range map[string]struct {
		column, value string
		named         string // in the error
		isForeseen    bool   // by the validation
		setting, want string
	}{
		"kept unsigned": {
			"BIGINT UNSIGNED", "18446744073709551615", "bigint.unsigned.handling.mode=precise", true,
			"bigint.unsigned.handling.mode=precise", "18446744073709551615",
		},
		"negative unsigned": {
			"BIGINT UNSIGNED", "18446744073709551615", "bigint.unsigned.handling.mode=long", true, "bigint.unsigned.handling.mode=long", "-1",
		},
		"zero date":    {"DATE NOT NULL", "'0000-00-00'", warn, true, warn, "1970-01-01"},
		"partial date": {"DATETIME", "'2024-00-10 10:00:00'", warn, true, warn, "null"},
		"converter": {
			"DATE NOT NULL", "'0000-00-00'", "ZeroDateFallbackConverter", true, "converters=z z.type=ZeroDateFallbackConverter", "null",
		},
		"character without Unicode": {"VARCHAR(9) CHARSET cp1250", "x'81'", warn, false, warn, "'?'"},
	} {
		for _, isInSnapshot := range []bool{true, false} {
			t.Run(fmt.Sprintf("%s/%v", name, isInSnapshot), func(t *testing.T) {
				t.Parallel()
				f := newFixture(t, mysqltest.SharedServer(t, mysqltest.MariaDB))
				f.session.Exec("SET sql_mode = ''", "CREATE TABLE t (id INT PRIMARY KEY, v "+c.column+")")
				if got := f.findingsText(); strings.Contains(got, c.named) != c.isForeseen {
					t.Errorf("the validation says %s", got)
				}
				if !isInSnapshot {
					f.run()
					f.Stop()
				}

				f.session.Exec("INSERT INTO t VALUES (1, " + c.value + ")")
				f.Start()
				err := f.Await(func() bool { return len(f.events()) > 0 })

				if err == nil || !cdctest.ContainsWords(err.Error(), f.expand("$db.t.v "+c.named)) {
					t.Fatalf("the task has sent %q, and ended with %v", f.events(), err)
				}
				f.Stop()
				f.run(strings.Fields(strings.ReplaceAll(c.setting, "=", " "))...)
				f.wantEvents(map[bool]string{true: "r", false: "c"}[isInSnapshot] + " id=1 v=" + c.want)
			})
		}
	}
}

func TestATruncationIsSentWithoutAWarning(t *testing.T) {
	t.Parallel()
	f := newFixture(t, mysqltest.SharedServer(t, mysqltest.MariaDB))
	f.session.Exec("CREATE TABLE t (id INT PRIMARY KEY)")
	f.run()

	f.session.Exec("TRUNCATE t")
	f.MustCatchUp()

	if got := f.events(); len(got) != 1 || got[0][0] != 't' || len(f.Conditions()) > 0 {
		t.Errorf("the events are %q, and the conditions %v", got, f.Conditions())
	}
}

func TestTheRemedyForLostRowsReplacesTheTable(t *testing.T) {
	t.Parallel()
	f := newFixture(t, mysqltest.SharedServer(t, mysqltest.MariaDB))
	f.session.Exec("CREATE TABLE keyless (n INT)", "CREATE TABLE emptied (id INT PRIMARY KEY)", "INSERT INTO keyless VALUES (1), (2)",
		"INSERT INTO emptied VALUES (1)")
	f.run("name", "shop", "skipped.operations", "t")
	f.session.Exec("TRUNCATE keyless", "TRUNCATE emptied", "INSERT INTO keyless VALUES (3)")
	c := f.AwaitCondition("table-truncated", connectapi.Subject{Table: f.expand("$db.emptied")})
	if want := f.expand("penstock connector snapshot shop $db.emptied --replace"); !strings.HasSuffix(c.Message, want) {
		t.Errorf("the condition says %q", c.Message)
	}

	f.signal("execute-snapshot", `{"data-collections": [".*"], "type": "replace"}`)

	f.must(f.Await(func() bool {
		return !slices.ContainsFunc(f.Conditions(), func(other connectapi.Condition) bool { return other.Code == c.Code })
	}))
	f.wantEqualReplica(&cdctest.Replica{})
}

func TestATableWithAnOverrideIsNotReplaced(t *testing.T) {
	t.Parallel()
	f := newFixture(t, mysqltest.SharedServer(t, mysqltest.MariaDB))
	f.session.Exec("CREATE TABLE t (id INT PRIMARY KEY)")
	f.run("snapshot.select.statement.overrides", "$db.t", "snapshot.select.statement.overrides.$db.t", "SELECT * FROM $db.t WHERE FALSE")
	f.session.Exec("INSERT INTO t VALUES (1)")

	f.signal("execute-snapshot", `{"data-collections": ["$db.t"], "type": "replace"}`)

	f.awaitLog(1, "can't be replaced, since snapshot.select.statement.overrides")
	f.wantEvents("c id=1")
}

func TestAReloadOfATableWithoutAKeyIsRefused(t *testing.T) {
	t.Parallel()
	f := newFixture(t, mysqltest.SharedServer(t, mysqltest.MariaDB))
	f.session.Exec("CREATE TABLE keyless (n INT)", "CREATE TABLE t (id INT PRIMARY KEY)")

	for pattern, want := range map[string]string{".*": "these have none: $db.keyless.", "$db.t": "", "$db.gone": "matches no captured table"} {
		f.Config["reload.tables"] = f.expand(`["` + pattern + `"]`)

		if got := f.findingsText(); !strings.Contains(got, f.expand(want)) || want == "" && got != "[]" {
			t.Errorf("for %s the validation says %s", pattern, got)
		}
	}
}
