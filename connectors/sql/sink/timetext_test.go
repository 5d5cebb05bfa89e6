package sink

import (
	"fmt"
	"testing"

	connectapi "github.com/penstockio/penstock/connect-api"
	"github.com/penstockio/penstock/connectors/sql/internal/sqldb"
)

//tier:long These tests run hand-written connectors with real servers.

// refused is the expected result for a value that the sink must not write.
const refused = ""

// cellCase is a record whose field is v, and what the database prints for it.
type cellCase struct {
	record record
	want   string
}

// expectCells writes each record alone into a new table with a column v.
func (db *database) expectCells(keys, declaration string, cases ...cellCase) {
	db.T.Helper()
	db.MustExec("DROP TABLE IF EXISTS t", "CREATE TABLE t (id BIGINT PRIMARY KEY, v "+declaration+")")
	r := db.start(keepsCopy + keys)

	for i, c := range cases {
		clear(r.failed)
		must(db.T, r.try(c.record))

		got := refused
		if len(r.failed) == 0 {
			_, cells := db.column("t", "v")
			got = cells[0]
		}
		if got != c.want {
			db.T.Errorf("%s %s, case %d, %.80q: got %q, want %q: %v",
				keys, declaration, i, c.record.value.Encoded(), got, c.want, r.failed)
		}
	}
	must(db.T, r.task.Close(db.T.Context()))
}

const berlin = "db.timezone=Europe/Berlin"

func TestTimestampInAStringIsUnderstoodOrRefused(t *testing.T) {
	inUTC := map[string]int{ // the hour on 2024-01-31
		"2024-01-31T10:00:00-08:00": 18, "2024-01-31 10:00:00-08:00": 18, "2024-01-31T10:00:00-0800": 18,
		"2024-01-31 10:30 +05:30": 5, "2024-01-31 09:30:00.000-00:30": 10, "20240131T100000-08": 18,
		"2024-01-31 10:00:00 UTC": 10, "2024-01-31 10:00:00 +00": 10, "2024-01-31t10:00:00z": 10,
		"2024-01-31T10:00:00": 9, "2024/01/31 10:00:00": 9, "2024-1-31 7:00": 6, "2024-01-31 10:00:30+00:00:30": 10,
	}
	unclear := []string{
		"2024-01-31 10:00:00 PST", "Wed, 31 Jan 2024 10:00:00 GMT", "2024-01-31 10:00:00 PM", "31.12.24", "01/02/03",
		"10:11:12", "now", "", "1706695200", "2024-02-30 10:00", "2024-01-31 24:00", "2024-01-31 10:60", "2024-13-01",
	}
	clock := connectapi.NewSchema(connectapi.TypeInt32).Name("io.debezium.time.Time").MustBuild()

	onEach(t, func(t *testing.T, db *database) {
		withoutZone, withZone, suffix := "DATETIME", "TIMESTAMP NULL", ""
		if db.Dialect == sqldb.PostgreSQL {
			withoutZone, withZone, suffix = "timestamp", "timestamptz", "+00"
		}
		var local, zoned []cellCase
		for text, hour := range inUTC {
			local = append(local, cellCase{row(1, text), fmt.Sprintf("2024-01-31 %02d:00:00", hour+1)})
			zoned = append(zoned, cellCase{row(1, text), fmt.Sprintf("2024-01-31 %02d:00:00%s", hour, suffix)})
		}
		for _, text := range unclear {
			local = append(local, cellCase{row(1, text), refused})
		}
		zoned = append(zoned, cellCase{rowWith(clock, int32(36_672_000)), refused})
		zoned = append(zoned, cellCase{jsonRow("240131.0"), refused})

		for _, keys := range []string{berlin, berlin + " timestamp.fields.list=v"} {
			db.expectCells(keys, withoutZone, local...)
			db.expectCells(keys, withZone, zoned...)
			db.expectCells(keys, "DATE",
				cellCase{row(1, "20240131"), "2024-01-31"},
				cellCase{row(1, "2024-01-30 23:00Z"), "2024-01-31"},
				cellCase{row(1, "2024-01-31T10:00:00"), refused},
				cellCase{row(1, "20240131103000"), refused})
			db.expectCells(keys, "TIME",
				cellCase{row(1, "10:30"), "10:30:00"},
				cellCase{row(1, "1030"), refused},
				cellCase{row(1, "10:30:00Z"), refused},
				cellCase{row(1, "2024-01-31 10:30"), refused})
		}
	}, servers...)
}

func TestTimesInStringsThatOnlyOneDatabaseHas(t *testing.T) {
	onEach(t, func(t *testing.T, db *database) {
		if db.Dialect == sqldb.MariaDB {
			db.expectCells("", "DATETIME", cellCase{row(1, "0000-00-00 00:00:00"), "0000-00-00 00:00:00"})
			db.expectCells("", "TIME",
				cellCase{row(1, "-838:59:59"), "-838:59:59"}, cellCase{row(1, "10:30:00Z"), "10:30:00"})
			return
		}

		db.expectCells("", "timestamptz",
			cellCase{row(1, "0044-03-15 10:00:00+00 BC"), "0044-03-15 10:00:00+00 BC"},
			cellCase{row(1, "-0043-03-15T10:00:00Z"), "0044-03-15 10:00:00+00 BC"},
			cellCase{row(1, "+12000-01-01T00:00:00.000001Z"), "12000-01-01 00:00:00.000001+00"})
		db.expectCells("db.timezone=Etc/UTC", "timetz", cellCase{row(1, "10:30"), "10:30:00+00"})
		db.expectCells(berlin, "timetz",
			cellCase{row(1, "10:30-08"), "10:30:00-08"},
			cellCase{row(1, "1970-01-01T10:30:00Z"), "10:30:00+00"},
			cellCase{row(1, "10:30"), refused})
		db.expectCells(berlin, "timestamp[]",
			cellCase{row(1, `{2024-01-31T10:00:00-08:00, NULL}`), `{"2024-01-31 19:00:00",NULL}`},
			cellCase{row(1, `[0:1]={"2024-01-31 10:00:00",infinity}`), `[0:1]={"2024-01-31 10:00:00",infinity}`},
			cellCase{row(1, `{}`), `{}`},
			cellCase{row(1, `{"01/02/03",2024-01-31}`), refused})
	}, sqldb.PostgreSQL, sqldb.MariaDB)
}
