package pipelines

import (
	"fmt"
	"maps"
	"net"
	"net/url"
	"path/filepath"
	"reflect"
	"slices"
	"strings"
	"testing"

	amqp "github.com/rabbitmq/amqp091-go"

	"github.com/penstockio/penstock/internal/test/testenv"
	"github.com/penstockio/penstock/internal/test/tier"
	"github.com/penstockio/penstock/rest/api"
)

func TestEventsReachRabbitMQAndDoris(t *testing.T) {
	tier.In(t, tier.Clients)
	db, doris, rabbit := newDatabase(t, mariaDB), testenv.StartStreamLoad(t, "doris"), testenv.StartRabbitMQ(t)
	db.exec("CREATE TABLE t (id INT PRIMARY KEY, state TEXT); INSERT INTO t VALUES (1, 'new'), (2, 'new')")
	conn, err := amqp.Dial(fmt.Sprintf("amqp://%s:%s@127.0.0.1:%d", testenv.QueueUser, testenv.QueuePassword, rabbit.Port))
	must(t, err)
	defer conn.Close()
	channel, err := conn.Channel()
	must(t, err)
	_, err = channel.QueueDeclare("changes", true, false, false, false, nil)
	must(t, err)

	s := startEventServer(db, "queues", "doris")
	host, port, _ := net.SplitHostPort(doris.Address)
	s.file.Targets["doris"] = api.PipelineTarget{Connector: map[string]string{
		"connector.class": "doris", "doris.urls": host, "doris.http.port": port, "doris.user": "root", "doris.password": "secret",
		"doris.database": "shop", "converter.mode": "debezium_ingestion", "enable.delete": "true", "buffer.flush.time": "1",
	}}
	s.file.Targets["queue"] = api.PipelineTarget{Connector: map[string]string{
		"connector.class": "rabbitmq-sink", "rabbitmq.host": "127.0.0.1", "rabbitmq.port": fmt.Sprint(rabbit.Port),
		"rabbitmq.routing.key": "changes", "rabbitmq.username": testenv.QueueUser, "rabbitmq.password": testenv.QueuePassword,
	}}
	s.apply()
	s.awaitBarrier()
	db.exec("UPDATE t SET state = 'paid' WHERE id = 1; DELETE FROM t WHERE id = 2")
	s.awaitBarrier()

	if rows := doris.Rows("t"); len(rows) != 1 || rows[0]["state"] != "paid" {
		t.Errorf("Doris has %v", rows)
	}
	var events []changeEvent
	for range 4 {
		var e changeEvent
		message, _, err := channel.Get("changes", true)
		must(t, err)
		must(t, decodeExactly(message.Body, &e))
		events = append(events, e)
	}
	expectEvents(t, events, "r1:>new r2:>new u1:>paid d2:>")
}

// Debezium's source runs beside the pipeline, and its JDBC sink is one of the pipeline's targets.
func TestEventsEqualThoseOfDebezium(t *testing.T) {
	tier.In(t, tier.Oracle)
	db, copied, kafka := newDatabase(t, postgres), newDatabase(t, postgres), testenv.StartKafka(t)
	db.exec(`CREATE TABLE t (id INT PRIMARY KEY, state VARCHAR(9), price DECIMAL(6,2), day DATE, at TIMESTAMP, data BYTEA, weight FLOAT8);
		ALTER TABLE t REPLICA IDENTITY FULL; INSERT INTO t VALUES (1, 'new', 1.25, '2024-02-29', '2024-02-29 10:11:12.5', 'ab', 0.5)`)
	s := startEventServer(db, "java")
	for _, flavor := range []string{"postgres", "jdbc"} {
		folder, err := testenv.DebeziumJars(flavor)
		must(t, err)
		jars, _ := filepath.Glob(filepath.Join(folder, "*.jar"))
		s.AddJavaPlugin(t, flavor, jars...)
	}

	address, _ := url.Parse(db.url)
	s.Create(t, "debezium", map[string]string{
		"connector.class": "io.debezium.connector.postgresql.PostgresConnector", "penstock.plugin": "java", "plugin.name": "pgoutput",
		"database.hostname": "127.0.0.1", "database.port": address.Port(), "database.user": "postgres", "database.password": "secret",
		"database.dbname": db.name, "topic.prefix": "shop", "key.converter": "JsonConverter", "value.converter": "JsonConverter",
	})
	s.file.Targets["bus"] = api.PipelineTarget{URL: "kafka://" + kafka, HasOldValues: true, Config: map[string]string{"events.partitions": "1"}}
	s.file.Targets["jdbc"] = api.PipelineTarget{Connector: map[string]string{
		"connector.class": "io.debezium.connector.jdbc.JdbcSinkConnector", "penstock.plugin": "java",
		"connection.url": "jdbc:postgresql://" + address.Host + "/" + copied.name, "connection.username": "postgres",
		"connection.password": "secret", "insert.mode": "upsert", "primary.key.mode": "record_key", "delete.enabled": "true",
		"schema.evolution": "basic",
	}}
	awaitBoth := func(records int) {
		s.awaitBarrier()
		s.await("Debezium has caught up", func(api.PipelineStatus) bool { return len(recordsIn(t, s.Broker, "shop.public.t")) >= records })
	}
	s.apply()
	awaitBoth(1)
	db.exec("INSERT INTO t (id) VALUES (2)", "UPDATE t SET state = 'paid' WHERE id = 1", "DELETE FROM t WHERE id = 2", "UPDATE t SET id = 3")
	awaitBoth(8)

	if ours, theirs := comparableEvents(t, kafka), comparableEvents(t, s.Broker); !reflect.DeepEqual(ours, theirs) {
		t.Errorf("our events are\n%s\nand those of Debezium\n%s", strings.Join(ours, "\n"), strings.Join(theirs, "\n"))
	}
	expectEqual(db, targetIn(copied))
}

// comparableEvents returns the keys and values of a table's events with their schemas, but without their times and source blocks.
func comparableEvents(t *testing.T, broker string) (events []string) {
	for _, r := range recordsIn(t, broker, "shop.public.t") {
		var value struct {
			Schema struct {
				Name   string
				Fields []map[string]any
			}
			Payload map[string]any
		}
		if r.Value != nil {
			must(t, decodeExactly(r.Value, &value))
		}

		value.Schema.Fields = slices.DeleteFunc(value.Schema.Fields, func(f map[string]any) bool { return f["field"] == "source" })
		maps.DeleteFunc(value.Payload, func(name string, _ any) bool { return name == "source" || strings.HasPrefix(name, "ts_") })
		events = append(events, fmt.Sprintf("%s %v", r.Key, value))
	}
	return events
}
