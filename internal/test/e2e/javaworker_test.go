package e2e

import (
	"context"
	"database/sql"
	"fmt"
	"maps"
	"path/filepath"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	_ "github.com/jackc/pgx/v5/stdlib"
	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/penstockio/penstock/internal/test/testenv"
	"github.com/penstockio/penstock/internal/test/tier"
)

// The tests in this file run unmodified connectors in the Java host and in a worker of Kafka Connect, and compare what they write.

// twins is a server with the Java host, and a worker of Kafka Connect with the same jars on a broker of its own.
type twins struct {
	t      *testing.T
	ours   *testenv.Penstock
	theirs *testenv.JavaConnect
	sides  [2]*testenv.Penstock // for clients: ours, and the broker of theirs
}

func startTwins(t *testing.T, jars ...string) *twins {
	t.Helper()
	broker := testenv.NewBroker(t)
	broker.Start(t)
	w := &twins{t: t, ours: newServer(t, "java"), theirs: testenv.NewJavaConnect(t, broker.Addr)}
	w.sides = [2]*testenv.Penstock{w.ours, {Broker: broker.Addr}}

	w.ours.AddJavaPlugin(t, "tested", jars...)
	testenv.InstallJars(t, filepath.Join(w.theirs.Dir, "plugins", "tested"), jars...)
	w.ours.Start(t)
	w.theirs.Start(t)
	return w
}

// create creates a connector on both sides. In the values, SIDE becomes 0 or 1, and BROKER the side's broker.
func (w *twins) create(name string, cfg config) {
	w.t.Helper()
	var configs [2]config
	for side := range configs {
		configs[side] = config{"key.converter": jsonConverter, "value.converter": jsonConverter}
		for key, value := range cfg {
			configs[side][key] = strings.NewReplacer("SIDE", strconv.Itoa(side), "BROKER", w.sides[side].Broker).Replace(value)
		}
	}
	w.ours.Create(w.t, name, configs[0])
	w.theirs.Create(w.t, name, configs[1])
}

// disturb calls change five times, with its number, and waits after each until both sides have written the same. Meanwhile
// our connectors are paused, restarted and killed.
func (w *twins) disturb(connectors []string, change func(round int), written func(side int) []string) {
	w.t.Helper()
	forEach := func(method, path string) {
		for _, name := range connectors {
			if a := call(w.t, w.ours, method, "/connectors/"+name+path, ""); a.code >= 300 {
				w.t.Fatalf("%s of %s: %d %s", path, name, a.code, a.body)
			}
		}
	}

	for round, disturbance := range []func(){
		func() {},
		func() {
			forEach("PUT", "/pause")
			awaitTask(w.t, w.ours, connectors[0], time.Minute, "PAUSED")
		},
		func() { forEach("POST", "/restart?includeTasks=true") },
		func() { killJava(w.t, w.ours) },
		func() { w.ours.Kill(); w.ours.Start(w.t) },
	} {
		before := len(written(1))
		disturbance()
		change(round)
		forEach("PUT", "/resume")
		w.awaitEqual(round, before, written)
	}
}

// awaitEqual waits until Kafka Connect has written something new, and we the same. What a kill has repeated counts once.
func (w *twins) awaitEqual(round, before int, written func(side int) []string) {
	w.t.Helper()
	var ours, theirs []string
	defer func() {
		for i := 0; w.t.Failed() && i < max(len(ours), len(theirs)); i++ {
			if i >= min(len(ours), len(theirs)) || ours[i] != theirs[i] {
				w.t.Logf("at %d we have\n%v\nand Kafka Connect\n%v", i, ours[min(i, len(ours)):min(i+1, len(ours))],
					theirs[min(i, len(theirs)):min(i+1, len(theirs))])
				return
			}
		}
	}()

	testenv.Eventually(w.t, time.Minute, fmt.Sprintf("both have written the same in round %d", round), func() bool {
		ours, theirs = withoutRepeats(written(0)), withoutRepeats(written(1))
		return len(theirs) > before && slices.Equal(ours, theirs)
	})
	w.t.Logf("round %d: %d are equal", round, len(ours))
}

func withoutRepeats(all []string) []string {
	seen := map[string]bool{}
	return slices.DeleteFunc(all, func(s string) bool {
		defer func() { seen[s] = true }()
		return seen[s]
	})
}

// topicReader returns a function for disturb that reads topics. What mask matches is left out.
func (w *twins) topicReader(mask string, topics ...string) func(side int) []string {
	taps := [2]*tap{newTap(w.t, w.sides[0], topics...), newTap(w.t, w.sides[1], topics...)}
	masked := regexp.MustCompile(mask)
	return func(side int) (records []string) {
		taps[side].more(100 * time.Millisecond)
		byPartition := map[string][]string{}
		for _, r := range taps[side].recs {
			partition := fmt.Sprint(r.Topic, r.Partition)
			text := fmt.Sprintf("%s %s %s %t %s", partition, r.Key, r.Value, r.Value == nil, r.Headers)
			byPartition[partition] = append(byPartition[partition], masked.ReplaceAllString(text, ""))
		}
		for _, partition := range slices.Sorted(maps.Keys(byPartition)) {
			records = append(records, byPartition[partition]...)
		}
		return records
	}
}

func TestFileStreamWritesTheSameAsInKafkaConnect(t *testing.T) {
	tier.In(t, tier.Oracle)
	w := startTwins(t, testenv.KafkaJars(t, "connect-file")...)
	dir := t.TempDir()
	write(t, dir+"/in", "")
	w.create("in", config{"connector.class": "org.apache.kafka.connect.file.FileStreamSourceConnector", "file": dir + "/in", "topic": "lines"})
	w.create("out", config{"connector.class": "org.apache.kafka.connect.file.FileStreamSinkConnector", "file": dir + "/outSIDE", "topics": "lines"})
	topic := w.topicReader("^$", "lines")

	w.disturb([]string{"in", "out"}, func(round int) {
		for i := range 100 {
			add(t, dir+"/in", fmt.Sprintf("line %d of round \"%d\"\n", i, round)) // its offsets are right only for ASCII
		}
	}, func(side int) []string {
		return append(topic(side), strings.Split(readFile(t, fmt.Sprint(dir, "/out", side)), "\n")...)
	})
}

func TestMirrorMakerWritesTheSameAsInKafkaConnect(t *testing.T) {
	tier.In(t, tier.Oracle)
	w := startTwins(t, testenv.KafkaJars(t, "connect-mirror", "connect-mirror-client")...)
	broker := testenv.NewBroker(t)
	broker.Start(t)
	source := &testenv.Penstock{Broker: broker.Addr}
	admin := kadm.NewClient(client(t, source))
	if _, err := admin.CreateTopic(t.Context(), 2, 1, nil, "orders"); err != nil {
		t.Fatal(err)
	}
	commit := func(offset int64) {
		offsets := kadm.Offsets{}
		offsets.AddOffset("orders", 0, offset, -1)
		if err := admin.CommitAllOffsets(t.Context(), "shop", offsets); err != nil {
			t.Fatal(err)
		}
	}
	commit(0)

	for _, kind := range []string{"Source", "Heartbeat", "Checkpoint"} {
		const bytes = "org.apache.kafka.connect.converters.ByteArrayConverter"
		w.create(kind, config{
			"connector.class": "org.apache.kafka.connect.mirror.Mirror" + kind + "Connector", "key.converter": bytes, "value.converter": bytes,
			"header.converter": bytes, "source.cluster.alias": "east", "target.cluster.alias": "west", "topics": "orders",
			"source.cluster.bootstrap.servers": broker.Addr, "target.cluster.bootstrap.servers": "BROKER",
			"offset-syncs.topic.location": "target", "offset.lag.max": "0", "emit.checkpoints.interval.seconds": "1",
			"replication.factor": "1", "offset-syncs.topic.replication.factor": "1", "checkpoints.topic.replication.factor": "1",
			"heartbeats.topic.replication.factor": "1", "sync.topic.acls.enabled": "false",
		})
	}

	mirrored := w.topicReader("^$", "east.orders")
	w.disturb([]string{"Source", "Heartbeat", "Checkpoint"}, func(round int) {
		var records []*kgo.Record
		for i := range 20 {
			headers := []kgo.RecordHeader{{Key: "h", Value: []byte{0xff, byte(i)}}, {Key: "null"}}
			records = append(records, &kgo.Record{Topic: "orders", Partition: int32(i % 2), Key: fmt.Append(nil, round, i), Headers: headers})
			if i%5 > 0 {
				records[i].Value = []byte{0, byte(i), 0xfe}
			}
		}
		produce(t, source, records...)
	}, mirrored)

	// Checkpoints need the offsets that commitRecord gets. A kill may have repeated records on our side, so the group's end
	// may have another offset there.
	commit(50)
	for side, server := range w.sides {
		copies := newTap(t, server, "east.orders").toEnd(t, "east.orders")
		end := len(slices.DeleteFunc(copies, func(r *kgo.Record) bool { return r.Partition != 0 }))
		want := fmt.Sprintf("0000%016x%016x", 50, end)
		newTap(t, server, "east.checkpoints.internal").until(t, time.Minute, fmt.Sprint("checkpoint ", want, " on side ", side),
			func(records []*kgo.Record) bool {
				return slices.ContainsFunc(records, func(r *kgo.Record) bool { return strings.HasPrefix(fmt.Sprintf("%x", r.Value), want) })
			})

		if beat := newTap(t, server, "heartbeats").count(t, time.Minute, 1)[0]; string(beat.Key) != "\x00\x04east\x00\x04west" {
			t.Errorf("side %d has the heartbeat %q", side, beat.Key)
		}
	}
}

// debeziumMask matches what differs between two runs of a Debezium source: times, the id of the run, and the position of a
// snapshot.
const debeziumMask = `"ts_[mun]s":\d+|\{__debezium.context.runId [^}]*\}`

// changeRows inserts, updates and deletes, and in one round adds a column.
func changeRows(round int, exec func(statement string)) {
	if round == 2 {
		exec("ALTER TABLE shop.items ADD note VARCHAR(20) DEFAULT 'none'")
	}
	id := 10 * (round + 1)
	exec(fmt.Sprintf("INSERT INTO shop.items (id, name, price, day, seen, weight) VALUES "+
		"(%d, 'é😀', -12.34, '1969-12-31', '2026-01-02 03:04:05.678', 1.5), (%d, NULL, NULL, NULL, NULL, NULL)", id, id+1))
	exec(fmt.Sprintf("UPDATE shop.items SET name = 'changed' WHERE id = %d", id))
	exec(fmt.Sprintf("DELETE FROM shop.items WHERE id = %d", id+1))
}

const itemsTable = "CREATE TABLE shop.items (id INT PRIMARY KEY, name VARCHAR(20) DEFAULT 'x', price DECIMAL(10,2), day DATE, " +
	"seen TIMESTAMP(3) NULL, weight FLOAT)"

// compareDebezium runs a Debezium source on the table shop.items.
func (w *twins) compareDebezium(cfg config, mask string, exec func(statement string)) {
	exec(itemsTable)
	exec("INSERT INTO shop.items (id, price) VALUES (1, 1.5), (2, 0)")
	maps.Copy(cfg, config{
		"topic.prefix": "db", "database.hostname": "127.0.0.1", "table.include.list": "shop.items",
		"key.converter.schemas.enable": "true", "value.converter.schemas.enable": "true",

		"value.converter.replace.null.with.default": "true", // the default of Kafka Connect, but not ours
	})
	w.create("cdc", cfg)

	events := w.topicReader(debeziumMask+mask, "db.shop.items")
	w.awaitEqual(-1, 1, events)
	testenv.Eventually(w.t, time.Minute, "the snapshot's offset is stored", func() bool {
		return strings.Contains(call(w.t, w.ours, "GET", "/connectors/cdc/offsets", "").body, `"partition"`)
	})
	w.disturb([]string{"cdc"}, func(round int) { changeRows(round, exec) }, events)
}

func binlogConfig(class string, port int) config {
	return config{
		"connector.class": class, "database.port": strconv.Itoa(port), "database.user": "root", "database.password": "",
		"database.server.id": "700SIDE", "database.connectionTimeZone": "UTC",
		"schema.history.internal.kafka.bootstrap.servers": "BROKER", "schema.history.internal.kafka.topic": "history",
	}
}

func TestDebeziumForMySQLWritesTheSameAsInKafkaConnect(t *testing.T) {
	tier.In(t, tier.Oracle)
	w := startTwins(t, testenv.DebeziumPlugin(t, "mysql", "3.6.1.Final")...)
	db := testenv.SharedMySQL(t)
	exec := func(statement string) { t.Helper(); must(0, db.Exec(statement)) }
	exec("DROP DATABASE IF EXISTS shop")
	exec("CREATE DATABASE shop")

	w.compareDebezium(binlogConfig("io.debezium.connector.mysql.MySqlConnector", db.Port), "", exec)
}

func TestDebeziumForMariaDBWritesTheSameAsInKafkaConnect(t *testing.T) {
	tier.In(t, tier.Oracle)
	w := startTwins(t, testenv.DebeziumPlugin(t, "mariadb", "3.5.0.Final")...)
	db := testenv.SharedMariaDB(t)
	db.Exec(t, "DROP DATABASE IF EXISTS shop; CREATE DATABASE shop CHARACTER SET utf8mb4")

	w.compareDebezium(binlogConfig("io.debezium.connector.mariadb.MariaDbConnector", db.Port), "", func(s string) { db.Exec(t, s) })
}

// openPostgres is called before startTwins, since the server stops only after its clients.
func openPostgres(t *testing.T) (db *sql.DB, port int) {
	port = testenv.StartPostgres(t)
	db = must(sql.Open("pgx", fmt.Sprintf("postgres://postgres:secret@127.0.0.1:%d/postgres", port)))
	t.Cleanup(func() { _ = db.Close() })
	return db, port
}

func TestDebeziumForPostgreSQLWritesTheSameAsInKafkaConnect(t *testing.T) {
	tier.In(t, tier.Oracle)
	db, port := openPostgres(t)
	w := startTwins(t, testenv.DebeziumPlugin(t, "postgres", "3.6.1.Final")...)
	exec := func(statement string) { must(db.ExecContext(context.Background(), statement)) }
	exec("CREATE SCHEMA shop; CREATE PUBLICATION dbz_publication FOR ALL TABLES")

	// Each side has a slot of its own, which begins elsewhere. The sequence has the commit that was seen before.
	w.compareDebezium(config{
		"connector.class": "io.debezium.connector.postgresql.PostgresConnector", "database.port": strconv.Itoa(port),
		"database.user": "postgres", "database.password": "secret", "database.dbname": "postgres",
		"plugin.name": "pgoutput", "slot.name": "sideSIDE",
	}, `|"sequence":"\[[^\]]*\]"|"txId":\d+,"lsn":\d+([^}]*\}[^}]*"op":"r")`, exec)

	testenv.Eventually(t, time.Minute, "our slot has come as far as theirs", func() (isAsFar bool) {
		const query = "SELECT max(confirmed_flush_lsn) = max(confirmed_flush_lsn) FILTER (WHERE slot_name = 'side0') FROM pg_replication_slots"
		return db.QueryRowContext(t.Context(), query).Scan(&isAsFar) == nil && isAsFar
	})
}

func TestDebeziumJDBCSinkWritesTheSameAsInKafkaConnect(t *testing.T) {
	tier.In(t, tier.Oracle)
	db, port := openPostgres(t)
	w := startTwins(t, testenv.DebeziumPlugin(t, "jdbc", "3.5.0.Final")...)
	w.create("sink", config{
		"connector.class": "io.debezium.connector.jdbc.JdbcSinkConnector", "topics": "items",
		"connection.url": fmt.Sprintf("jdbc:postgresql://127.0.0.1:%d/postgres", port), "connection.username": "postgres",
		"connection.password": "secret", "collection.name.format": "sideSIDE", "schema.evolution": "basic",
		"insert.mode": "upsert", "primary.key.mode": "record_key", "delete.enabled": "true",
		"key.converter.schemas.enable": "true", "value.converter.schemas.enable": "true",
	})
	const key = `{"schema":{"type":"struct","fields":[{"field":"id","type":"int32"}]},"payload":{"id":%d}}`
	const row = `{"schema":{"type":"struct","fields":[{"field":"id","type":"int32"},{"field":"name","type":"string","optional":true},` +
		`{"field":"price","type":"bytes","name":"org.apache.kafka.connect.data.Decimal","parameters":{"scale":"2"}},` +
		`{"field":"at","type":"int64","name":"org.apache.kafka.connect.data.Timestamp"},{"field":"raw","type":"bytes"}]},` +
		`"payload":{"id":%d,"name":"é %d","price":"/wE=","at":1700000000123,"raw":"AP8="}}`

	w.disturb([]string{"sink"}, func(round int) {
		for _, side := range w.sides {
			var records []*kgo.Record
			for id := 10*round - 2; id < 10*round+10; id++ {
				records = append(records, &kgo.Record{Topic: "items", Key: fmt.Appendf(nil, key, id), Value: fmt.Appendf(nil, row, id, round)})
			}
			produce(t, side, append(records, &kgo.Record{Topic: "items", Key: fmt.Appendf(nil, key, 10*round+3)})...)
		}
	}, func(side int) []string {
		var rows string // empty while there is no table
		query := fmt.Sprintf("SELECT string_agg(t::text, ';' ORDER BY id) FROM side%d t", side)
		_ = db.QueryRowContext(t.Context(), query).Scan(&rows)
		return strings.Split(rows, ";")
	})

	// This sink throws the error of a put only in the next one.
	must(db.ExecContext(t.Context(), "ALTER TABLE side0 ADD CONSTRAINT small CHECK (id < 1000)"))
	produce(t, w.ours, &kgo.Record{Topic: "items", Key: fmt.Appendf(nil, key, 1000), Value: fmt.Appendf(nil, row, 1000, 0)})
	awaitTask(t, w.ours, "sink", time.Minute, "FAILED")
	must(db.ExecContext(t.Context(), "ALTER TABLE side0 DROP CONSTRAINT small"))
	testenv.Eventually(t, time.Minute, "the refused row is written after all", func() bool {
		return db.QueryRowContext(t.Context(), "SELECT 1 FROM side0 WHERE id = 1000").Scan(new(int)) == nil
	})
}
