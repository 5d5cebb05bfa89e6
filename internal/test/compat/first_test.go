package compat

import (
	"fmt"
	"os"
	"strings"
	"testing"

	"github.com/tidwall/gjson"
	"github.com/twmb/franz-go/pkg/kadm"

	"github.com/penstockio/penstock/internal/test/testenv"
	"github.com/penstockio/penstock/internal/test/tier"
	"github.com/penstockio/penstock/rest/api"
)

// These begin the topics of the two sources. The topics are PREFIX.shop.NAME, as those of the other scenarios.
const firstChanges, firstLines = "mysql_first.shop.", "mysql_lines.shop."

// The first release, c583956e, has only the connectors for MySQL, Elasticsearch, the lake and files. Its offsets and its schema
// history have no versions yet. This scenario uses nothing that it lacks.
func TestConnectorsOfTheFirstReleaseContinue(t *testing.T) {
	tier.In(t, tier.Full)
	t.Parallel()
	db := &mariaDB{}

	store := func(t *testing.T, w workspace) {
		p := newFirstPipeline(t, w, db, db.start(t))
		db.exec(t, `CREATE TABLE shop.items (id INT PRIMARY KEY, price DECIMAL(8,2), kind ENUM('a','b'), note VARCHAR(20));
			INSERT INTO shop.items VALUES (1, 1.5, 'a', 'first'), (2, 2.5, 'b', 'first'), (3, 3.5, 'b', 'first');`)
		check(t, os.WriteFile(w.path("in.txt"), []byte("one\ntwo\n"), 0o600))
		p.server.Start(t)
		p.create(t, firstSources(w))
		p.awaitTopics(t, "first", 3)
		p.awaitTopics(t, "lines", 2)

		p.create(t, firstSinks(w))
		db.exec(t, `ALTER TABLE shop.items ADD COLUMN stock INT UNSIGNED AFTER id;
			UPDATE shop.items SET stock = 4000000000, note = 'before' WHERE id > 1;`)
		p.awaitFirstSinks(t, 5, 2)

		check(t, p.server.Stop())
		p.search.save(t, w)
		db.save(t, w)
	}

	forEachArchive(t, "first", store, func(t *testing.T, w workspace, r release) {
		p := newFirstPipeline(t, w, db, db.restore(t, w))
		p.search.restore(t, w)

		// Only the stored history has the columns of the first update, since the table is altered before the source reads it.
		db.exec(t, `UPDATE shop.items SET note = 'stopped' WHERE id > 1;
			ALTER TABLE shop.items ADD COLUMN remark VARCHAR(20) FIRST;
			UPDATE shop.items SET note = 'after', remark = 'new' WHERE id = 3;
			DELETE FROM shop.items WHERE id = 2;`)
		check(t, os.WriteFile(w.path("in.txt"), []byte("one\ntwo\nthree\n"), 0o600))
		p.server.Start(t)
		p.awaitFirstSinks(t, 10, 3)

		r.expectSame(t, "first.txt", p.observeFirst(t))
	})
}

func newFirstPipeline(t *testing.T, w workspace, db database, port int) *pipeline {
	search := newSearchIndices(t, "first_*")
	server := newServer(t, w, []string{"mysql", "elasticsearch", "lake", "file"},
		"broker.num.partitions=2", "config.providers=env", "config.providers.env.class=EnvVarConfigProvider")
	server.Env = append(server.Env, fmt.Sprint("DATABASE_PORT=", port), "SEARCH_URL="+search.url)

	return &pipeline{db: db, search: search, workspace: w, server: server, admin: kadm.NewClient(newClient(t, server))}
}

func firstSources(w workspace) map[string]api.Config {
	return map[string]api.Config{
		"changes": {
			"connector.class":       "io.debezium.connector.mysql.MySqlConnector",
			"topic.prefix":          "mysql_first",
			"database.hostname":     "127.0.0.1",
			"database.port":         "${env:DATABASE_PORT}",
			"database.user":         "penstock",
			"database.password":     password,
			"database.include.list": "shop",
		},
		"lines": {"connector.class": "FileStreamSource", "file": w.path("in.txt"), "topic": firstLines + "lines"},
	}
}

func firstSinks(w workspace) map[string]api.Config {
	return map[string]api.Config{
		"search": {
			"connector.class":              "io.confluent.connect.elasticsearch.ElasticsearchSinkConnector",
			"topics":                       firstChanges + "items",
			"connection.url":               "${env:SEARCH_URL}",
			"behavior.on.null.values":      "DELETE",
			"transforms":                   "row,key,index",
			"transforms.row.type":          "io.debezium.transforms.ExtractNewRecordState",
			"transforms.key.type":          "org.apache.kafka.connect.transforms.ExtractField$Key",
			"transforms.key.field":         "id",
			"transforms.index.type":        "org.apache.kafka.connect.transforms.RegexRouter",
			"transforms.index.regex":       ".*",
			"transforms.index.replacement": "first_items",
		},
		"lake": {
			"connector.class":             "lake",
			"topics":                      firstChanges + "items",
			"location":                    "file://" + w.path("lake"),
			"rotate.schedule.interval.ms": "1000",
		},
		"out": {"connector.class": "FileStreamSink", "topics": firstLines + "lines", "file": w.path("out.txt")},
	}
}

// awaitFirstSinks waits until the sources have written so many records, and the sinks have committed them.
func (p *pipeline) awaitFirstSinks(t *testing.T, changes, lines int) {
	t.Helper()
	p.awaitTopics(t, "first", changes)
	p.awaitTopics(t, "lines", lines)

	p.awaitSink(t, "search", firstChanges)
	p.awaitSink(t, "lake", firstChanges)
	p.awaitSink(t, "out", firstLines)
}

// observeFirst returns the events with their rows, and what the sinks have written. A repeated record would show in each.
func (p *pipeline) observeFirst(t *testing.T) facts {
	current := p.search.observe(t)

	for _, record := range readToEnd(t, newClient(t, p.server), p.endOffsets(t, firstChanges)) {
		event := gjson.GetBytes(record.Value, "payload")
		subject := fmt.Sprintf("event %d:%d", record.Partition, record.Offset)
		current[subject] = strings.Join(strings.Fields(fmt.Sprintln(
			gjson.GetBytes(record.Key, "payload").Raw, event.Get("op").Str, event.Get("after").Raw)), " ")
		current.append(fmt.Sprintf("key %d %s", record.Partition, record.Key), fmt.Sprint(record.Offset))
	}

	rows, err := testenv.ReadLakeAll(p.workspace.path("lake"))
	check(t, err)
	for _, row := range rows {
		current.append(fmt.Sprintf("lake %d:%d", row.Partition, row.Offset), "written")
	}

	for line := range strings.FieldsSeq(string(readFile(t, p.workspace.path("out.txt")))) {
		current.append("file "+line, "written")
	}
	return current
}
