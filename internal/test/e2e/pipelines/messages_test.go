package pipelines

import (
	"fmt"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/penstockio/penstock/internal/test/testenv"
	"github.com/penstockio/penstock/internal/test/tier"
	"github.com/penstockio/penstock/rest/api"
)

// foreignWords are those of connectors and topics, which somebody who has typed URLs does not know.
var foreignWords = regexp.MustCompile(
	`database\.(user|password|hostname|port|dbname)|connection\.\w+|replica\.\w+|partition|topic|offset`)

func expectUsersWords(t *testing.T, printed string, texts ...string) {
	t.Helper()
	if word := foreignWords.FindString(printed); word != "" {
		t.Errorf("the output has %q:\n%s", word, printed)
	}
	for _, text := range texts {
		if count := strings.Count(printed, text); count != 1 {
			t.Errorf("the output has %q %d times, want once:\n%s", text, count, printed)
		}
	}
}

func TestAWrongURLIsExplainedInItsOwnWords(t *testing.T) {
	tier.In(t, tier.Full)
	source, other := newDatabase(t, mariaDB), newDatabase(t, postgres)
	source.exec("CREATE TABLE t (id INT PRIMARY KEY)")
	p := newPipelineOf(t, source.url, mySQL, targetIn(other), &target{plugin: postgres})
	withPassword := strings.NewReplacer("root@", "root:mistyped@", ":secret@", ":mistyped@").Replace
	withPort := func(url string) string {
		return regexp.MustCompile(`:\d+/`).ReplaceAllString(url, fmt.Sprintf(":%d/", testenv.FreePort()))
	}

	for _, c := range []struct {
		source, target string
		want           []string
	}{
		{
			withPassword(source.url), withPassword(other.url),
			[]string{"Check the URL's user and the URL's password", "target postgres can't be used (postgres://"},
		},
		{
			withPort(source.url), withPort(other.url),
			[]string{"Check the URL's host, the URL's port and", "the source can't be used (mysql://"},
		},
		{
			withPassword(other.url), withPassword(source.url),
			[]string{"the source can't be used (postgres://", "target mysql can't be used (mysql://"},
		},
		{"jdbc:" + withPassword(source.url), other.url, []string{"the source can't be used (mysql://"}},
	} {
		code, printed := p.run("sync", "--once", c.source, c.target)

		expectUsersWords(t, printed, c.want...)
		if code == 0 || strings.Contains(printed, "mistyped") {
			t.Errorf("sync has exited with %d, or has printed the password:\n%s", code, printed)
		}
	}
}

func TestTheProblemOfATableIsPrintedOnce(t *testing.T) {
	tier.In(t, tier.Full)
	db := newDatabase(t, postgres)
	db.exec("CREATE TABLE taken (id INT PRIMARY KEY); CREATE TABLE keyless (id INT); CREATE TABLE fine (id INT PRIMARY KEY)")
	p := newPipeline(db, sqlite, sqlite)
	_, err := openTarget(t, p.targets[0]).Exec("CREATE TABLE taken (id INT)")
	must(t, err)

	before := digestOf(t, filepath.Dir(strings.TrimPrefix(p.targets[0].url, "sqlite://")))
	expectActions(t, p.plan(), "fine:create:create keyless:pause:pause taken:pause:create")
	if digestOf(t, filepath.Dir(strings.TrimPrefix(p.targets[0].url, "sqlite://"))) != before {
		t.Error("the plan has changed the file of SQLite")
	}

	for _, command := range [][]string{{"plan"}, {"sync", "--once"}, {"sync", "--once"}} {
		code, printed := p.run(slices.Concat(command, p.args)...)

		expectUsersWords(t, printed, "was not made by a pipeline", "has no usable replica identity")
		if code != 1 {
			t.Errorf("%s has exited with %d, want 1", command[0], code)
		}
	}

	printed, err := p.command(t.Context(), "pipeline", "status").Output()
	must(t, err)
	expectUsersWords(t, string(printed), "was not made by a pipeline", "has no usable replica identity")
}

func TestAGrantOnSomeTablesIsNamed(t *testing.T) {
	tier.In(t, tier.Full)
	db, user := newDatabase(t, mariaDB), newName()
	db.exec("CREATE TABLE seen (id INT PRIMARY KEY); CREATE TABLE unseen (id INT PRIMARY KEY)",
		fmt.Sprintf(`CREATE USER %[1]s@'127.0.0.1'; GRANT REPLICATION SLAVE, REPLICATION CLIENT ON *.* TO %[1]s@'127.0.0.1';
			GRANT SELECT ON seen TO %[1]s@'127.0.0.1'`, user))
	p := newPipelineOf(t, strings.Replace(db.url, "root@", user+"@", 1), mySQL, newTarget(t, sqlite))

	for _, command := range [][]string{{"plan"}, {"sync", "--once"}, {"verify"}} {
		p.expectPrinted(slices.Concat(command, p.args), 0, "any other table is not replicated", "GRANT SELECT ON `"+db.name+"`.*")
	}
}

func TestTheStatusListsARenamedTableOnlyUnderItsNewName(t *testing.T) {
	tier.In(t, tier.Full)
	db, target := newDatabase(t, mariaDB), newTarget(t, sqlite)
	db.exec("CREATE TABLE language (id INT PRIMARY KEY); INSERT INTO language VALUES (1)")
	s, copied := startServer(db), openTarget(t, target)
	s.file.Targets["copy"] = api.PipelineTarget{URL: target.url}
	s.apply()
	s.await("the table streams", func(status api.PipelineStatus) bool { return status.Counts[api.TableStreaming] == 1 })

	db.exec("RENAME TABLE language TO lang", "INSERT INTO lang VALUES (2)")
	s.awaitIDs(copied, "lang", 2, 1+2)

	status := s.await("the target reports the new name", func(status api.PipelineStatus) bool {
		return slices.ContainsFunc(status.Tables, func(table api.PipelineTable) bool { return table.Targets["copy"].Table == "lang" })
	})
	if status.Counts[api.TableDropped] > 0 {
		t.Errorf("the status still has the old name: %+v", status.Tables)
	}
}
