package sink

import (
	"strings"
	"testing"
	"time"

	connectapi "github.com/penstockio/penstock/connect-api"
	"github.com/penstockio/penstock/connectors/sql/internal/sqldb"
)

//tier:long These tests run hand-written connectors with real servers.

func TestColumnOfBitsGetsTheBitsOfStringsAndNumbers(t *testing.T) {
	onEach(t, func(t *testing.T, db *database) {
		five, ten, twoHundred, all := "5", "A", "C8", strings.Repeat("F", 16)
		if db.Dialect == sqldb.PostgreSQL {
			five, ten, twoHundred, all = "00000101", "00001010", "11001000", strings.Repeat("1", 64)
		}

		db.expectCells("", "BIT(8)",
			cellCase{row(1, "00000101"), five},
			cellCase{rowWith(integer, int64(10)), ten},
			cellCase{rowWith(connectapi.BytesSchema, []byte{200}), twoHundred},
			cellCase{rowWith(connectapi.Int8Schema, int8(-56)), twoHundred},
			cellCase{jsonRow("-56"), twoHundred},
			cellCase{jsonRow("-129"), refused},
			cellCase{jsonRow("256"), refused},
			cellCase{row(1, "5"), refused})
		db.expectCells("", "BIT(64)",
			cellCase{rowWith(integer, int64(-1)), all},
			cellCase{row(1, strings.Repeat("1", 64)), all},
			cellCase{row(1, "BQ=="), refused},
			cellCase{jsonRow("5.5"), refused},
			cellCase{jsonRow("[1]"), refused})
	}, servers...)
}

func TestYearIsWrittenFromItsFirstDay(t *testing.T) {
	date := connectapi.NewDate().MustBuild()
	onEach(t, func(t *testing.T, db *database) {
		db.expectCells("", "YEAR",
			cellCase{rowWith(date, time.Date(1901, 1, 1, 0, 0, 0, 0, time.UTC)), "1901"},
			cellCase{rowWith(date, int32(0)), "1970"},
			cellCase{rowWith(date, int32(2000)), refused},
			cellCase{rowWith(integer, int64(2000)), "2000"})
	}, sqldb.MySQL, sqldb.MariaDB)
}
