package sink

import (
	"fmt"
	"maps"
	"math"
	"math/big"
	"math/rand/v2"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	connectapi "github.com/penstockio/penstock/connect-api"
	"github.com/penstockio/penstock/connect-api/table"
	"github.com/penstockio/penstock/connectors/sql/internal/dbtest"
	"github.com/penstockio/penstock/connectors/sql/internal/sqldb"
	"github.com/penstockio/penstock/internal/test/testenv"
	"github.com/penstockio/penstock/internal/test/tier"
)

const (
	allRows     = "SELECT id, v FROM t ORDER BY id"
	placeholder = "__debezium_unavailable_value"
)

//tier:long It runs a hand-written connector with real servers.
func TestEachCombinationOfModesWorksOrIsRefused(t *testing.T) {
	onEach(t, func(t *testing.T, db *database) {
		first, second := row(1, "a"), row(1, "b")
		first.headers = []connectapi.Header{{Name: "id", Value: encoded(integer, int64(1))}}
		second.headers = first.headers

		for _, mode := range []string{"insert", "upsert", "update"} {
			for _, keyMode := range []string{noKey, kafkaKey, recordKey, valueKey, headerKey} {
				for _, deletes := range []bool{false, true} {
					name := fmt.Sprint(mode, "_", keyMode, "_", deletes)
					keys := fmt.Sprintf("auto.create=true table.name.format=%s pk.mode=%s delete.enabled=%v ", name,
						keyMode, deletes)
					if keyMode == valueKey {
						keys += "pk.fields=id "
					}
					isRefused := deletes && keyMode != recordKey || mode != "insert" && keyMode == noKey
					findings := db.findings(keys + "insert.mode=" + mode)
					if strings.Contains(findings, "error") != isRefused {
						t.Errorf("%s: got %q", name, findings)
					}
					if isRefused {
						continue
					}

					db.start(keys).write(first)
					r := db.start(keys + "insert.mode=" + mode) // its offsets begin at 0 again
					want, failures := "b", []int(nil)
					if mode == "insert" && keyMode == noKey {
						want = "a b"
					} else if mode == "insert" {
						want, failures = "a", []int{0}
					}
					r.writeWithFailures(failures, second)
					db.Expect("SELECT v FROM "+name+" ORDER BY v", want)

					if r.write(tombstone(1)); deletes {
						want = ""
					}
					db.Expect("SELECT v FROM "+name+" ORDER BY v", want)
				}
			}
		}
	})
}

// The model applies one record after the other. The table has a second unique key, which the records compete for.
//
//tier:long It runs a hand-written connector with real servers.
func TestBatchesEndLikeSingleRecords(t *testing.T) {
	tier.In(t, tier.Quick, tier.Chaos)
	onEach(t, func(t *testing.T, db *database) {
		db.MustExec("CREATE TABLE t (id BIGINT PRIMARY KEY, v VARCHAR(30) UNIQUE, n BIGINT)")
		r := db.start(keepsCopy + "truncate.enabled=true")
		random := rand.New(rand.NewPCG(testenv.Seed(t), 1))
		wide := structOf("id", integer, "v", optionalText, "n", integer)
		type modelRow struct{ v, n string }
		model := map[int]modelRow{}

		for round := range testenv.Rounds(30, 1000) {
			var records []record
			for range 1 + random.IntN(40) {
				id, v, n := random.IntN(12), fmt.Sprint(random.IntN(16)), random.Int64N(100)
				old, exists := model[id]
				if !exists {
					old = modelRow{"NULL", "NULL"}
				}
				isTaken := slices.ContainsFunc(slices.Collect(maps.Values(model)), func(m modelRow) bool {
					return m.v == v
				})

				switch choice := random.IntN(100); {
				case choice < 1:
					records = append(records, inEnvelope("t", record{}))
					clear(model)
				case choice < 25:
					records = append(records, tombstone(id))
					delete(model, id)
				case choice < 40 || isTaken:
					records, model[id] = append(records, rowOf(wide, id, placeholder, n)), modelRow{
						old.v,
						fmt.Sprint(n),
					}
				case choice < 60:
					records, model[id] = append(records, row(id, v)), modelRow{v, old.n}
				default:
					records, model[id] = append(records, inEnvelope("u", rowOf(wide, id, v, n))), modelRow{
						v,
						fmt.Sprint(n),
					}
				}
			}

			r.write(records...)

			var want []string
			for _, id := range slices.Sorted(maps.Keys(model)) {
				want = append(want, fmt.Sprintf("%d,%s,%s", id, model[id].v, model[id].n))
			}
			if db.Expect("SELECT id, v, n FROM t ORDER BY id", strings.Join(want, " ")); t.Failed() {
				t.Fatalf("in round %d", round)
			}
		}
	})
}

//tier:long It runs a hand-written connector with real servers.
func TestOnlyTheBadRowsOfABatchFail(t *testing.T) {
	onEach(t, func(t *testing.T, db *database) {
		db.MustExec("CREATE TABLE t (id BIGINT PRIMARY KEY, v VARCHAR(5) NOT NULL UNIQUE, CHECK (length(v) <= 5))")
		var records []record
		for id := range 3000 {
			records = append(records, row(id, fmt.Sprint(id)))
		}
		records[0], records[1234], records[2999] = row(0, nil), row(1234, "too long"), row(2999, "7")

		db.start(keepsCopy).writeWithFailures([]int{0, 1234, 2999}, records...)

		db.Expect("SELECT count(*), min(id), max(id) FROM t", "2997,1,2998")
		db.Expect("SELECT id FROM t WHERE v = '7'", "7")
	})
}

//tier:long It runs a hand-written connector with real servers.
func TestNothingIsCommittedIfAFailedRecordEndsTheTask(t *testing.T) {
	onEach(t, func(t *testing.T, db *database) {
		db.MustExec("CREATE TABLE t (id BIGINT PRIMARY KEY, v TEXT NOT NULL)")
		r := db.start("delivery.guarantee=exactly_once")
		r.isIntolerant = true

		err := r.try(row(1, "a"), row(2, nil), row(3, "c"))

		expectKind(t, err, connectapi.Data)
		db.Expect(allRows, "")
		db.Expect("SELECT next_offset FROM penstock_offsets", "0")
	})
}

//tier:long It runs a hand-written connector with real servers.
func TestRecordsBeforeOneThatEndsTheTaskAreCommitted(t *testing.T) {
	onEach(t, func(t *testing.T, db *database) {
		for name, bad := range map[string]record{
			"refused":     row(3, nil),
			"without key": {value: row(3, "c").value},
			"unreadable":  inEnvelope("?", row(3, "c")),
		} {
			db.MustExec("DROP TABLE IF EXISTS t", "DROP TABLE IF EXISTS penstock_offsets",
				"CREATE TABLE t (id BIGINT PRIMARY KEY, v TEXT NOT NULL)")
			r := db.start("delivery.guarantee=exactly_once pk.mode=record_key batch.size=4 errors.tolerance=none")

			r.writeWithFailures([]int{2}, row(1, "a"), row(2, "b"), bad, row(4, "d"), row(5, "e"))

			db.Expect(allRows+" -- "+name, "1,a 2,b")
			db.Expect("SELECT next_offset FROM penstock_offsets -- "+name, "2")
		}
	})
}

//tier:long It runs a hand-written connector with real servers.
func TestDeferredConstraintFailsItsRecord(t *testing.T) {
	onEach(t, func(t *testing.T, db *database) {
		db.MustExec("CREATE TABLE t (id BIGINT PRIMARY KEY, v BIGINT REFERENCES t DEFERRABLE INITIALLY DEFERRED)")

		db.start(keepsCopy).writeWithFailures([]int{1}, row(1, nil), row(2, "9"), row(3, "1"))

		db.Expect(allRows, "1,NULL 3,1")
	}, sqldb.PostgreSQL)
}

//tier:long It runs a hand-written connector with real servers.
func TestEngineWithoutTransactionsGetsNoRowTwice(t *testing.T) {
	onEach(t, func(t *testing.T, db *database) {
		db.MustExec("CREATE TABLE t (id BIGINT, v VARCHAR(1)) ENGINE=MyISAM", "CREATE VIEW seen AS SELECT * FROM t")

		for _, target := range []string{"table.name.format=t", "table.name.format=seen"} {
			db.MustExec("DELETE FROM t")
			db.start(target).writeWithFailures([]int{2}, row(1, "a"), row(2, "b"), row(3, "cc"), row(4, "d"))

			db.Expect(allRows, "1,a 2,b 4,d")
			expectText(t, db.findings(target+" topics=t delivery.guarantee=exactly_once"), "error at delivery.guarantee")
		}
	}, sqldb.MySQL, sqldb.MariaDB)
}

func TestConstraintThatEndsTheTransactionIsNamed(t *testing.T) {
	db := newDatabase(t, sqldb.SQLite)
	db.MustExec("CREATE TABLE t (id BIGINT, v TEXT UNIQUE ON CONFLICT ROLLBACK)")

	err := db.start("").try(row(1, "a"), row(2, "a"))

	expectKind(t, err, connectapi.Data, "UNIQUE constraint failed: t.v", "ABORT")
	db.Expect(allRows, "")
}

//tier:long It runs a hand-written connector with real servers.
func TestBadInput(t *testing.T) {
	with := func(schema *connectapi.Schema, value any) record {
		return rowOf(structOf("id", integer, "v", schema), 2, value)
	}
	date, decimal := connectapi.NewDate().MustBuild(), connectapi.NewDecimal(2).MustBuild()
	year := func(n int) time.Time { return time.Date(n, 12, 31, 0, 0, 0, 0, time.UTC) }
	huge := connectapi.Decimal{Unscaled: new(big.Int).Lsh(big.NewInt(1), 100), Scale: 2}
	nullKey := row(2, "a")
	nullKey.key = encoded(structOf("id", connectapi.OptionalInt64Schema), map[string]any{})
	const everywhere = "PostgreSQL MySQL MariaDB SQLite"

	cases := []struct {
		name, column string
		record       record
		failsIn      string // it is written in the other dialects
		reason       string
	}{
		{"no key", "TEXT", record{value: row(2, "a").value}, everywhere, "message.key.columns"},
		{"null in the key", "TEXT", nullKey, everywhere, `"id" is null`},
		{"key without fields", "TEXT", jsonRecord("2", `{"v":"a"}`), everywhere, "pk.fields must name one column"},
		{
			"empty key", "TEXT",
			record{key: encoded(structOf(), map[string]any{}), value: row(2, "a").value},
			everywhere, "no field",
		},
		{"empty struct", "TEXT", record{key: tombstone(2).key, value: encoded(structOf(), map[string]any{})}, "", ""},
		{"missing field", "TEXT", rowOf(keySchema, 2), "", ""},
		{
			"missing column", "TEXT", rowOf(structOf("id", integer, "w", optionalText), 2, "a"), everywhere,
			"auto.evolve",
		},
		{"two fields for a column", "TEXT", jsonRecord(`{"id":2}`, `{"v":"a","V":"b"}`), everywhere, "two fields"},
		{"text for an integer", "INT", row(2, "12a"), everywhere, "type string does not fit column v of table"},
		{"fraction for an integer", "INT", with(connectapi.Float64Schema, 1.5), everywhere, "no whole number"},
		{"whole decimal for an integer", "INT", with(decimal, connectapi.Decimal{Unscaled: big.NewInt(3)}), "", ""},
		{"integer too large", "INT", with(integer, int64(1<<40)), "PostgreSQL MySQL MariaDB", "out of range"},
		{"NaN", "DOUBLE PRECISION", with(connectapi.Float64Schema, math.NaN()), "", ""},
		{"year 0", "DATE", with(date, year(0)), "", ""},
		{"year 9999", "DATE", with(date, year(9999)), "", ""},
		{"year 10000", "DATE", with(date, year(10000)), "", ""},
		{"number for a date", "DATE", with(integer, int64(20240101)), "PostgreSQL MySQL MariaDB", "no unit"},
		{"decimal beyond the precision", "DECIMAL(10,2)", with(decimal, huge), everywhere, ""},
		{"invalid UTF-8", "TEXT", row(2, "a\xff"), everywhere, "UTF-8"},
		{"zero byte", "TEXT", row(2, "a\x00"), "", ""},
		{"text too long", "CHAR(2)", row(2, "abc"), "PostgreSQL MySQL MariaDB", "too long"},
		{"unknown operation", "TEXT", inEnvelope("x", row(2, "a")), everywhere, "unknown operation"},
		{"event without a row", "TEXT", inEnvelope("c", tombstone(2)), everywhere, "no row"},
	}

	onEach(t, func(t *testing.T, db *database) {
		for i, c := range cases {
			t.Run(c.name, func(t *testing.T) {
				db := &database{&dbtest.Sandbox{DB: db.DB, T: t, Keys: db.Keys}}
				db.MustExec(fmt.Sprintf("CREATE TABLE t%d (id BIGINT PRIMARY KEY, v %s)", i, c.column))
				r := db.start(fmt.Sprintf("%s auto.evolve=false table.name.format=t%d", keepsCopy, i))
				want, failures := "1 2 3", []int(nil)
				if slices.Contains(strings.Fields(c.failsIn), db.Dialect.String()) {
					want, failures = "1 3", []int{1}
				}

				r.writeWithFailures(failures, row(1, nil), c.record, row(3, nil))

				db.Expect(fmt.Sprintf("SELECT id FROM t%d ORDER BY id", i), want)
				if failures != nil {
					expectText(t, strings.ToLower(r.failed[1].Error()), strings.ToLower(c.reason))
				}
			})
		}
	})
}

//tier:long It runs a hand-written connector with real servers.
func TestRowThatBreaksADeferredConstraintDoesNotKeepItsKeyFromAnother(t *testing.T) {
	db := newDatabase(t, sqldb.PostgreSQL)
	db.MustExec("CREATE TABLE t (id BIGINT PRIMARY KEY, v BIGINT REFERENCES t DEFERRABLE INITIALLY DEFERRED)")

	db.start("").writeWithFailures([]int{0}, row(1, "9"), row(1, nil))

	db.Expect(allRows, "1,NULL")
}

//tier:long It runs a hand-written connector with real servers.
func TestRowLargerThanAPacketFails(t *testing.T) {
	onEach(t, func(t *testing.T, db *database) {
		r := db.start(keepsCopy)

		r.writeWithFailures([]int{1}, row(1, strings.Repeat("a", 5<<20)), row(2, strings.Repeat("a", 17<<20)),
			row(3, "c"))

		expectText(t, r.failed[1], "max_allowed_packet")
		db.Expect("SELECT length(v) FROM t ORDER BY id", "5242880 1")
	}, sqldb.MariaDB)
}

//tier:long It runs a hand-written connector with real servers.
func TestTableIsCreatedAndExtendedWithinABatch(t *testing.T) {
	onEach(t, func(t *testing.T, db *database) {
		const odd = `it's "a" \ ü`
		withDefault := connectapi.NewSchema(connectapi.TypeString).Default(odd).MustBuild()
		flag := connectapi.NewSchema(connectapi.TypeBoolean).Default(true).MustBuild()
		wide := structOf("id", integer, "v", optionalText, "n", integer, "d", withDefault, "f", flag, "a`\"?; b",
			optionalText)

		db.start(keepsCopy).write(tombstone(1), row(1, "a"), rowOf(wide, 2, "b", int64(7), "x", false, "y"), row(3, "c"))

		db.Expect("SELECT id, n, d FROM t ORDER BY id", "1,NULL,"+odd+" 2,7,x 3,NULL,"+odd)
		db.Expect("SELECT id FROM t WHERE NOT f AND "+db.Dialect.Quote("a`\"?; b")+" = 'y'", "2")
	})
}

//tier:long It runs a hand-written connector with real servers.
func TestTasksCreateAndAlterATableTogether(t *testing.T) {
	onEach(t, func(t *testing.T, db *database) {
		wide := structOf("id", integer, "v", optionalText, "n", integer)
		var tasks sync.WaitGroup
		for id := range 4 {
			r := db.start(keepsCopy)
			tasks.Go(func() {
				err := r.try(row(id, "a"), rowOf(wide, id, "b", int64(id)))
				for connectapi.KindOf(err) == connectapi.Transient && sqldb.Classify(err) == sqldb.Conflict {
					err = r.try(row(id, "a"), rowOf(wide, id, "b", int64(id)))
				}
				if err != nil {
					t.Error(err)
				}
			})
		}
		tasks.Wait()

		db.Expect("SELECT count(*), sum(n) FROM t", "4,6")
	})
}

//tier:long It runs a hand-written connector with real servers.
func TestTableThatSomebodyAltersIsReadAgain(t *testing.T) {
	onEach(t, func(t *testing.T, db *database) {
		db.MustExec("CREATE TABLE t (id BIGINT PRIMARY KEY, v INT)")
		r := db.start(keepsCopy + "auto.evolve=false")
		r.write(row(1, "1"))

		db.MustExec("DROP TABLE t", "CREATE TABLE t (id BIGINT PRIMARY KEY, v TEXT, n BIGINT)")
		r.write(row(2, "text"), rowOf(structOf("id", integer, "n", integer), 3, int64(4)))
		db.Expect("SELECT id, v, n FROM t ORDER BY id", "2,text,NULL 3,NULL,4")

		db.MustExec("DROP TABLE t")
		r.write(row(4, "new"))
		db.Expect(allRows, "4,new")
	})
}

//tier:long It runs a hand-written connector with real servers.
func TestTableThatDoesNotFitTheConfigurationEndsTheTask(t *testing.T) {
	onEach(t, func(t *testing.T, db *database) {
		r := db.start(keepsCopy + "auto.create=false")
		expectKind(t, r.try(row(1, "a")), connectapi.Config, "table t does not exist")

		db.MustExec("CREATE TABLE t (id BIGINT, v TEXT)")
		expectKind(t, r.try(row(1, "a")), connectapi.Config, "unique index on exactly (id)")

		db.MustExec("CREATE UNIQUE INDEX i ON t (id)")
		db.start(keepsCopy).write(row(1, "a"))
	})
}

//tier:long It runs a hand-written connector with real servers.
func TestLeftOutValuesAreKept(t *testing.T) {
	onEach(t, func(t *testing.T, db *database) {
		texts := connectapi.NewArray(connectapi.StringSchema).Optional().MustBuild()
		schema := structOf("id", integer, "v", connectapi.StringSchema, "b", connectapi.OptionalBytesSchema, "a",
			texts, "n", integer)
		r := db.start(keepsCopy)
		r.write(rowOf(schema, 1, "long", []byte("bytes"), []any{"x"}, int64(1)))
		before := db.Text("SELECT v, b, a FROM t")

		r.write(rowOf(schema, 1, placeholder, []byte(placeholder), []any{placeholder}, int64(2)))
		r.write(rowOf(schema, 1, placeholder, []byte(placeholder), []any{"b68a35a7-17ad-35b3-af2a-ae46edb4545a"}, int64(2)))
		r.write(rowOf(schema, 1, `{"`+placeholder+`":"`+placeholder+`"}`, []byte(placeholder), []any{"x"}, int64(2)))
		db.Expect("SELECT v, b, a, n FROM t", before+",2")
		if r.activity != "" {
			t.Errorf("got the activity %q", r.activity)
		}

		r.write(rowOf(schema, 2, "new", []byte(placeholder), nil, int64(3)))
		db.Expect("SELECT b, n FROM t WHERE id = 2", "NULL,3")
		expectText(t, r.activity, table.CodeUnavailable+": table t has new rows without their values of b")
	})
}

// lacking returns a record with the header that lists the fields whose values the source has left out.
func lacking(names string, r record) record {
	r.headers = []connectapi.Header{{Name: "__penstock.unavailable", Value: encoded(connectapi.StringSchema, names)}}
	return r
}

//tier:long It runs a hand-written connector with real servers.
func TestFieldsThatTheHeaderListsAreKept(t *testing.T) {
	onEach(t, func(t *testing.T, db *database) {
		schema := structOf("id", integer, "v", optionalText, "size", integer, "n", integer)
		changes := []record{
			lacking(`["v","size"]`, rowOf(schema, 1, nil, int64(0), int64(2))),
			lacking(`["size"]`, inEnvelope("u", rowOf(schema, 1, "newer", int64(0), int64(3)))),
			lacking(`["v","size"]`, jsonRecord(`{"id":1}`, `{"id":1,"v":null,"size":0,"n":4}`)),
			rowOf(schema, 2, "new", int64(8), int64(1)),
			lacking(`["v"]`, rowOf(schema, 2, nil, int64(9), int64(2))),
		}
		r := db.start(keepsCopy)
		r.write(rowOf(schema, 1, "long", int64(7), int64(1)))

		for range 2 { // the second time is a replay
			r.write(changes...)
			db.Expect("SELECT id, v, size, n FROM t ORDER BY id", "1,newer,7,4 2,new,9,2")
		}
		if r.activity != "" {
			t.Errorf("got the activity %q", r.activity)
		}
	})
}

//tier:long It runs a hand-written connector with real servers.
func TestRowWhoseKeyChangesGetsNoValuesOfAnotherRow(t *testing.T) {
	onEach(t, func(t *testing.T, db *database) {
		r := db.start(keepsCopy)
		r.write(row(1, "first"), row(2, "second"))

		r.write(tombstone(2), tombstone(1), lacking(`["v"]`, inEnvelope("c", row(2, nil))))

		db.Expect("SELECT id, v FROM t", "2,NULL")
		expectText(t, r.activity, "new rows without their values of v")
	})
}

//tier:long It runs a hand-written connector with real servers.
func TestRoundedDecimalGetsALastingWarning(t *testing.T) {
	onEach(t, func(t *testing.T, db *database) {
		db.MustExec("CREATE TABLE t (id BIGINT PRIMARY KEY, v DECIMAL(10,2))")
		r := db.start(keepsCopy)

		if r.write(row(1, "1.2300")); r.activity != "" {
			t.Errorf("got the activity %q", r.activity)
		}
		r.write(row(1, "1.234"))

		expectText(t, r.activity, table.CodeValueRounded+": column v of table t")
	}, sqldb.PostgreSQL, sqldb.MySQL)
}

//tier:long It runs a hand-written connector with real servers.
func TestKeysThatAreNearlyEqualStayApart(t *testing.T) {
	onEach(t, func(t *testing.T, db *database) {
		decimal := connectapi.NewDecimal(1).Parameter("connect.decimal.precision", "30").MustBuild()
		schema := structOf("s", connectapi.StringSchema, "n", integer, "d", decimal)
		keyed := func(s string, n, d int64) record {
			unscaled := connectapi.Decimal{Unscaled: big.NewInt(1<<60 + d), Scale: 1}
			return record{
				key:   encoded(schema, fieldsOf(schema, s, 1<<60+n, unscaled)),
				value: row(0, fmt.Sprint(s, n, d)).value,
			}
		}
		r := db.start(keepsCopy)
		r.write(keyed("a", 0, 0), keyed("A", 0, 0), keyed("a", 1, 0), keyed("a", 0, 1), keyed("b", 0, 0),
			keyed("b", 0, 1))

		r.write(record{key: keyed("a", 0, 0).key}, record{key: keyed("c", 0, 0).key})
		r.write(record{key: keyed("b", 0, 0).key})

		db.Expect("SELECT v FROM t ORDER BY s = 'A', s, n, d", "a0 1 a1 0 b0 1 A0 0")

		r.write(keyed("d", 0, 0), keyed("d ", 0, 0))
		db.Expect("SELECT count(*) FROM t WHERE s LIKE 'd%'", "2")
	})
}

//tier:long It runs a hand-written connector with real servers.
func TestNamesThatPostgreSQLWouldCutAreRefused(t *testing.T) {
	db := newDatabase(t, sqldb.PostgreSQL)
	longest := strings.Repeat("ü", 31) + "a"
	withField := func(name string) record { return rowOf(structOf("id", integer, name, integer), 1, int64(2)) }
	r := db.start(keepsCopy)

	r.writeWithFailures([]int{1}, inTopic(longest, withField(longest)), inTopic(longest, withField(longest+"b")))

	expectText(t, r.failed[1], "PostgreSQL keeps only 63")
	inLongSchema := db.start(keepsCopy + "table.name.format=" + longest + "b.t")
	expectKind(t, inLongSchema.try(row(1, "a")), connectapi.Config, "PostgreSQL keeps only 63")
	expectText(t, db.findings(exactlyOnce+"offsets.table.name=b"+longest), "error at offsets.table.name")
}

//tier:long It runs a hand-written connector with real servers.
func TestFieldWithAnotherCaseGetsItsOwnColumnIfTheRowHasBoth(t *testing.T) {
	db := newDatabase(t, sqldb.PostgreSQL)
	db.start(keepsCopy).write(row(1, "a"))

	db.start(keepsCopy).write(rowOf(structOf("id", integer, "v", optionalText, "V", optionalText), 1, "b", "c"))

	db.Expect(`SELECT v, "V" FROM t`, "b,c")
}

//tier:long It runs a hand-written connector with real servers.
func TestRecordsWithoutSchemas(t *testing.T) {
	onEach(t, func(t *testing.T, db *database) {
		const source = `"source":{"connector":"mysql","db":"shop","ts_ms":1}`
		r := db.start(keepsCopy + "pk.fields=id")

		r.write(
			jsonRecord(`1`, `{"v":"a","n":null,"list":[]}`),
			jsonRecord(`{"id":2}`, `{"op":"c","before":null,"after":{"id":2,"v":"b","n":5,"list":[1]},`+source+`}`),
			jsonRecord(`3`, `{"v":"c"}`),
			jsonRecord(`{"id":3}`, `{"op":"d","before":{"id":3},"after":null,`+source+`}`),
		)
		db.Expect("SELECT id, v, n, list FROM t ORDER BY id", "1,a,NULL,[] 2,b,5,[1]")

		r.write(jsonRecord(`2`, `{"v":null,"n":6,"list":[]}`), jsonRecord(`1`, ``))
		db.Expect("SELECT id, v, n, list FROM t", "2,NULL,6,[]")
	})
}

//tier:long It runs a hand-written connector with real servers.
func TestColumnsThatTheDatabaseFills(t *testing.T) {
	onEach(t, func(t *testing.T, db *database) {
		identity := map[sqldb.Dialect]string{sqldb.PostgreSQL: "GENERATED ALWAYS AS IDENTITY", sqldb.SQLite: ""}
		counted, ok := identity[db.Dialect]
		if !ok {
			counted = "AUTO_INCREMENT"
		}
		db.MustExec("CREATE TABLE t (id INTEGER " + counted +
			" PRIMARY KEY, v INT GENERATED ALWAYS AS (n + 1) STORED, n INT)")
		schema := structOf("id", integer, "v", integer, "n", integer)

		db.start(keepsCopy).write(rowOf(schema, 0, int64(0), int64(1)), rowOf(schema, 7, int64(0), int64(2)))

		db.Expect(allRows, "0,2 7,3")
	})
}

//tier:long It runs a hand-written connector with real servers.
func TestKeysOfTheJavaConnectors(t *testing.T) {
	const debezium, confluent = "connector.class=" + debeziumClass + " ", "connector.class=" + confluentClass + " "
	withDefault := connectapi.NewSchema(connectapi.TypeString).Optional().Default("default").MustBuild()
	r := rowOf(structOf("id", integer, "V", withDefault, "w", integer), 1, nil, int64(1_500_000))
	r.topic = "Shop.Fruit"
	plain := record{value: encoded(connectapi.StringSchema, "line")}

	for _, c := range []struct {
		keys        string
		record      record
		query, want string
	}{
		{"", r, `SELECT "V" FROM "Shop_Fruit"`, "NULL"},
		{debezium + "primary.key.mode=record_key", r, `SELECT v FROM shop_fruit`, "NULL"},
		{
			debezium + "quote.identifiers=true collection.name.format=x_${topic}", r, `SELECT "V" FROM "x_Shop_Fruit"`,
			"NULL",
		},
		{
			debezium + "collection.name.format=${source.db}_${source.table}", inEnvelope("c", r),
			`SELECT id FROM shop_fruit`, "1",
		},
		{debezium + "field.include.list=Shop.Fruit:w,other:id", r, `SELECT * FROM shop_fruit`, "1500000"},
		{debezium + "field.exclude.list=V", r, `SELECT * FROM shop_fruit`, "1,1500000"},
		{confluent + "table.name.format=t", r, `SELECT "V" FROM t`, "NULL"},
		{confluent + "table.name.format=t", inEnvelope("c", r), `SELECT "V" FROM t`, "NULL"},
		{confluent + "table.name.format=t replace.null.with.default=true", r, `SELECT "V" FROM t`, "default"},
		{
			confluent + "table.name.normalize=true quote.sql.identifiers=never", r, `SELECT v FROM shop_fruit`,
			"NULL",
		},
		{
			"topics.to.tables.mapping=Shop.Fruit:t fields.whitelist=w pk.mode=kafka", r, `SELECT * FROM t`,
			"Shop.Fruit,0,0,1500000",
		},
		{
			"table.name.format=t timestamp.fields.list=w db.timezone=Asia/Tokyo", r, `SELECT w::text FROM t`,
			"1970-01-01 09:00:01.5",
		},
		{"", plain, `SELECT record_value FROM t`, "line"},
	} {
		db := newDatabase(t, sqldb.PostgreSQL)

		db.start("schema.evolution=basic " + c.keys).write(c.record)

		db.Expect(c.query, c.want)
		db.Close()
	}
}

//tier:long It runs a hand-written connector with real servers.
func TestDotsOfATopicNameASchemaUnderConfluentsClass(t *testing.T) {
	db := newDatabase(t, sqldb.PostgreSQL)
	r := row(1, "a")
	r.topic = db.Text("SELECT current_schema()") + ".t"

	db.start(keepsCopy + "connector.class=" + confluentClass).write(r)

	db.Expect(allRows, "1,a")
}

func TestWhatIsSwitchedOffIsCountedInTheStatus(t *testing.T) {
	db := newDatabase(t, sqldb.SQLite)
	r := db.start(keepsCopy + "delete.enabled=false")

	r.write(row(1, "a"), inEnvelope("d", tombstone(1)), tombstone(1), inEnvelope("t", record{}))

	db.Expect(allRows, "1,a")
	expectText(t, r.activity, "left out 2 tombstones", "left out 1 truncate")
}

//tier:long It runs a hand-written connector with real servers.
func TestErrorsCanHideValues(t *testing.T) {
	db := newDatabase(t, sqldb.MariaDB)
	db.MustExec("CREATE TABLE t (id BIGINT, v VARCHAR(9) UNIQUE)")
	r := db.start("trim.sensitive.log=true")

	r.writeWithFailures([]int{1}, row(1, "canary"), row(2, "canary"))

	if strings.Contains(r.failed[1].Error(), "canary") {
		t.Errorf("got %v", r.failed[1])
	}
}

func TestTruncationThatCrossesAnotherPartitionGetsALastingWarning(t *testing.T) {
	at := func(millis int64, partition int32, r record) record {
		r.millis, r.partition = millis, partition
		return r
	}
	truncation := at(20, 0, inEnvelope("t", record{}))

	for name, c := range map[string]struct {
		records []record
		warns   bool
	}{
		"in order":            {[]record{at(10, 1, row(1, "a")), truncation, at(20, 1, row(2, "b"))}, false},
		"in one partition":    {[]record{at(30, 0, row(1, "a")), truncation, at(10, 0, row(2, "b"))}, false},
		"after a newer row":   {[]record{at(30, 1, row(1, "a")), truncation}, true},
		"before an older row": {[]record{at(5, 0, row(2, "b")), truncation, at(10, 1, row(1, "a"))}, true},
	} {
		r := newDatabase(t, sqldb.SQLite).start(keepsCopy + "truncate.enabled=true")

		r.write(c.records...)

		if strings.Contains(r.activity, table.CodeOutOfOrder) != c.warns {
			t.Errorf("%s: got the activity %q", name, r.activity)
		}
	}
}

//tier:long It runs a hand-written connector with real servers.
func TestViewsAndRulesGetTheirInserts(t *testing.T) {
	db := newDatabase(t, sqldb.PostgreSQL)
	db.MustExec("CREATE TABLE t (id BIGINT, v TEXT)", "CREATE VIEW shown AS TABLE t", "CREATE TABLE ruled (LIKE t)",
		"CREATE RULE r AS ON INSERT TO ruled DO INSTEAD INSERT INTO t VALUES (new.id, new.v)")

	db.start("table.name.format=shown").write(row(1, "a"))
	db.start("table.name.format=ruled").write(row(2, "b"))

	db.Expect(allRows, "1,a 2,b")
}
