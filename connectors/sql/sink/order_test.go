package sink

import (
	"fmt"
	"testing"

	connectapi "github.com/penstockio/penstock/connect-api"
	"github.com/penstockio/penstock/connectors/sql/internal/sqldb"
)

//tier:long These tests run hand-written connectors with real servers.

func inTopic(topic string, r record) record {
	r.topic = topic
	return r
}

func TestForeignKeysSeeTheOrderOfRecords(t *testing.T) {
	onEach(t, func(t *testing.T, db *database) {
		const child = "CREATE TABLE %s (id BIGINT PRIMARY KEY, v BIGINT, " +
			"FOREIGN KEY (v) REFERENCES %s (id) ON DELETE %s)"
		db.MustExec(fmt.Sprintf(child, "t", "t", "CASCADE"), "CREATE TABLE p (id BIGINT PRIMARY KEY, v BIGINT)",
			fmt.Sprintf(child, "c", "p", "SET NULL"))
		if db.Dialect == sqldb.SQLite {
			db.Keys["connection.url"] += "&foreign_keys=on"
		}
		r := db.start(keepsCopy)
		r.write(row(1, nil), row(2, nil), row(3, "1"), row(4, "3"), inTopic("p", row(1, nil)))

		r.write(row(3, "2"), tombstone(1))
		r.write(inTopic("p", row(2, nil)), inTopic("c", row(1, "1")), inTopic("p", tombstone(1)),
			inTopic("p", row(1, nil)))

		db.Expect(allRows, "2,NULL 3,2 4,3")
		db.Expect("SELECT id, v FROM c", "1,NULL")
	})
}

func TestTriggersSeeEachRecordInItsOrder(t *testing.T) {
	onEach(t, func(t *testing.T, db *database) {
		const note = "UPDATE seen SET v = concat(v, new.v);"
		db.MustExec("CREATE TABLE t (id BIGINT PRIMARY KEY, v TEXT)", "CREATE TABLE seen (v TEXT)",
			"INSERT INTO seen VALUES ('')")
		if db.Dialect == sqldb.PostgreSQL {
			db.MustExec("CREATE FUNCTION note() RETURNS trigger LANGUAGE plpgsql AS 'BEGIN "+note+" RETURN new; END'",
				"CREATE TRIGGER note BEFORE INSERT ON t FOR EACH ROW EXECUTE FUNCTION note()")
		} else {
			db.MustExec("CREATE TRIGGER note BEFORE INSERT ON t FOR EACH ROW BEGIN " + note + " END")
		}

		db.start(keepsCopy).write(row(2, "a"), row(1, "b"), row(2, "c"), tombstone(1))

		db.Expect("SELECT v FROM seen", "abc")
	})
}

func TestKeysThatTheDatabaseTakesForEqualKeepTheirOrder(t *testing.T) {
	const uuid = "23e4567-e89b-12d3-a456-426614174000"
	type keyCase struct{ column, first, second string }
	everywhere := []keyCase{{"DECIMAL(9,2)", "1.00", "1.0"}, {"BIGINT", "07", "7"}}
	mysql := []keyCase{
		{"VARCHAR(9)", "bob", "Bob"},
		{"VARCHAR(9) CHARACTER SET utf8mb4 COLLATE utf8mb4_bin", "a ", "a"},
		{"DATETIME", "2024-01-01 10:00:00.2", "2024-01-01 10:00:00.1"},
		{"TIME", "10:00:00.2", "10:00:00.1"},
		{"BINARY(4)", "hi\x00", "hi"},
		{"FLOAT", "1.10000001", "1.1"},
	}
	cases := map[sqldb.Dialect][]keyCase{
		sqldb.MySQL:   mysql,
		sqldb.MariaDB: mysql,
		sqldb.SQLite:  {{"TEXT COLLATE NOCASE", "bob", "Bob"}},
		sqldb.PostgreSQL: {
			{"citext", "bob", "Bob"},
			{"text COLLATE caseless", "bob", "Bob"},
			{"char(3)", "a ", "a"},
			{"uuid", "a" + uuid, "A" + uuid},
			{"numeric(9,1)", "1.02", "1.01"},
			{"timestamp(0)", "2024-01-01 10:00:00.2", "2024-01-01 10:00:00.1"},
		},
	}

	onEach(t, func(t *testing.T, db *database) {
		if db.Dialect == sqldb.PostgreSQL {
			db.MustExec("CREATE EXTENSION IF NOT EXISTS citext SCHEMA public",
				"CREATE COLLATION caseless (provider = icu, locale = 'und-u-ks-level2', deterministic = false)")
		}
		upserts, updates := db.start(keepsCopy+"pk.fields=id"), db.start(keepsCopy+"pk.fields=id insert.mode=update")

		for i, c := range append(cases[db.Dialect], everywhere...) {
			name := fmt.Sprint("t", i)
			db.MustExec("CREATE TABLE " + name + " (id " + c.column + " PRIMARY KEY, v TEXT)")
			keyed := func(key, v string) record {
				return record{topic: name, key: encoded(connectapi.StringSchema, key), value: row(0, v).value}
			}
			deleted := record{topic: name, key: keyed(c.second, "").key}
			query := "SELECT v FROM " + name + " -- " + c.column

			upserts.write(keyed(c.first, "old"), keyed(c.second, "new"))
			db.Expect(query, "new")
			updates.write(keyed(c.second, "a"), keyed(c.first, "b"), keyed(c.second, "c"))
			db.Expect(query, "c")
			upserts.write(keyed(c.first, "deleted"), deleted)
			db.Expect(query, "")
		}
	})
}

func TestUsualTableGetsFewStatements(t *testing.T) {
	onEach(t, func(t *testing.T, db *database) {
		r := db.start(keepsCopy)
		r.write(row(1, "a"))

		for _, record := range []record{row(1, "a"), tombstone(2), row(1, "b"), tombstone(3), row(4, "c")} {
			change, err := r.task.Reader.Read(&connectapi.Record{Topic: "t", Key: record.key, Value: record.value})
			must(t, err)
			must(t, r.task.add(t.Context(), change))
		}

		if steps := r.task.batch.Plan(db.Dialect, r.task.batch.WritableFrom(0)); len(steps) != 2 {
			t.Errorf("got %d steps, want one that deletes and one that upserts", len(steps))
		}
	})
}
