package pipelines

import (
	"strings"
	"testing"

	"github.com/penstockio/penstock/internal/test/tier"
	"github.com/penstockio/penstock/rest/api"
)

//tier:long These tests run pipelines or copies into other targets than search and lakes.

func TestAValueThatIsNoLabelOfAChosenEnumNamesItsRow(t *testing.T) {
	tier.In(t, tier.Full)
	db, into := newDatabase(t, postgres), newDatabase(t, postgres)
	db.exec(`CREATE TABLE loaded (id INT PRIMARY KEY, mood TEXT); CREATE TABLE streamed (LIKE loaded INCLUDING ALL);
		INSERT INTO loaded VALUES (1, 'glad'), (2, NULL), (7, 'odd')`)
	into.exec("CREATE TYPE mood AS ENUM ('glad')")
	s := startServer(db)
	s.file.Targets["copy"] = api.PipelineTarget{URL: into.url, Mode: "history", Types: []api.TypeRule{{Column: "*.mood", To: "mood"}}}
	awaitRefusal := func(table string) {
		s.await("the status names the row of "+table, func(status api.PipelineStatus) bool {
			return strings.Contains(stateOf(status, table, "copy").Cause, `in the row with id = "7"`)
		})
	}

	s.apply()
	awaitRefusal("loaded")

	s.awaitState("streamed", api.TableStreaming)
	db.exec("INSERT INTO streamed VALUES (1, 'glad')")
	s.awaitIDs(into.DB, "streamed", 1, 1)
	into.exec("ALTER TYPE mood ADD VALUE 'sad'")
	db.exec("INSERT INTO streamed VALUES (2, 'sad')")
	s.awaitIDs(into.DB, "streamed", 2, 1+2)

	db.exec("INSERT INTO streamed VALUES (7, 'odd')")
	awaitRefusal("streamed")
}

func TestANewLabelThatARowUsesAtOnceGetsItsPlace(t *testing.T) {
	tier.In(t, tier.Full)
	db, into := newDatabase(t, postgres), newDatabase(t, postgres)
	db.exec("CREATE TYPE size AS ENUM ('s', 'l'); CREATE TABLE t (id INT PRIMARY KEY, one size, many size[])")
	s := startServer(db)
	s.file.Targets["copy"] = api.PipelineTarget{URL: into.url, Schema: "full"}
	s.apply()
	s.awaitBarrier()

	db.exec("INSERT INTO t VALUES (1, 's')",
		"ALTER TYPE size ADD VALUE 'm, or so' BEFORE 'l'", "INSERT INTO t VALUES (2, 'm, or so')",
		"ALTER TYPE size ADD VALUE 'xs' BEFORE 's'", "INSERT INTO t VALUES (3, NULL, '{xs}')")
	s.awaitIDs(into.DB, "t", 3, 1+2+3)

	expectRows(t, into.DB, "SELECT enum_range(NULL::size)::text", `{xs,s,"m, or so",l}`)
}
