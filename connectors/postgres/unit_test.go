package postgres

import (
	"os"
	"slices"
	"strings"
	"testing"
	"time"

	connectapi "github.com/penstockio/penstock/connect-api"
	"github.com/penstockio/penstock/connect-api/cdc"
	"github.com/penstockio/penstock/connectors/internal/idlekeys"
	"github.com/penstockio/penstock/connectors/internal/relational"
	"github.com/penstockio/penstock/connectors/postgres/internal/pgoutput"
	"github.com/penstockio/penstock/connectors/postgres/internal/server"
)

func TestOffsetHasItsStoredForm(t *testing.T) {
	o := offset{position: 0x1_0000_2000, micros: 1_700_000_000_000_000, extension: extension{
		history: history{
			System:     "7400000000000000001",
			Timeline:   2,
			Sent:       0x1_0000_3001,
			Start:      0x1_0000_0010,
			QuietFrom:  0x1_0000_1030,
			LastCommit: 0x1_0000_1030,
			Last:       pgoutput.Transaction{XID: 4_000_000_000, Commit: 0x1_0000_1000, Micros: 1_700_000_000_000_000},
			Partial: partialTransaction{
				XID:      7,
				LSN:      0x1_0000_0800,
				Count:    3,
				Commit:   0x1_0000_3000,
				Micros:   1_700_000_000_000_001,
				kind:     pgoutput.Update,
				complete: 0x1_0000_0700,
			},
		},
		Publications: []string{"dbz_publication"},
		Tables:       seenTables{Newest: 16400, NewestFirst: 16390, Filters: 7, Former: []uint32{16395}},
		Hidden:       hiddenColumns{{16390, 2, [3]string{"public", "t", "secret"}, 1, 25}},
		MadeSlot:     "shop",
	}}
	o.Tables.setNames(map[tableMark]uint16{markOf(16400, true): 1, markOf(16390, false): 2})
	o.IncrementalJobs = cdc.Jobs{{Table: cdc.TableID{Namespace: "public", Name: "t"}, TableNumber: 16390, After: cdc.Bound{"5"}}}
	golden, err := os.ReadFile("testdata/offset-v1.json")
	if err != nil {
		t.Fatal(err)
	}

	stored := o.encode()
	decoded, err := decodeOffset(connectapi.Offset(strings.TrimSpace(string(golden))))

	if string(stored)+"\n" != string(golden) {
		t.Errorf("got\n%s\nwant\n%s", stored, golden)
	}
	if err != nil || decoded.encode() != stored || !decoded.Tables.has(16400) || decoded.Tables.has(16395) {
		t.Errorf("it is read as %+v (%v)", decoded, err)
	}
}

func TestPositionsAboveTheLargestSignedNumberSurvive(t *testing.T) {
	o := offset{position: 1<<63 + 5}

	decoded, err := decodeOffset(o.encode())

	if err != nil || decoded.position != o.position {
		t.Errorf("got %s (%v), want %s", decoded.position, err, o.position)
	}
}

func TestLossOfASlotIsForeseen(t *testing.T) {
	const limit, megabyte, never = 10_000 << 20, 1 << 20, -1

	// Each 10 seconds, the server writes and the connector confirms so many megabytes.
	simulate := func(count int, written, confirmed pgoutput.LSN) time.Duration {
		var checks []slotCheck
		for i := range pgoutput.LSN(count) {
			slot := &server.Slot{HasLimit: true, Restart: 1 + i*confirmed*megabyte, LogEnd: 1 + i*written*megabyte}
			slot.SafeBytes = limit - slot.RetainedBytes()
			checks = append(checks, slotCheck{time.Unix(10*int64(i), 0), slot})
		}
		if left := timeLeft(checks); left >= 0 {
			return left.Round(time.Second)
		}
		return never
	}

	got := []time.Duration{simulate(3, 100, 0), simulate(11, 100, 0), simulate(60, 100, 100), simulate(60, 100, 90), simulate(60, 200, 0)}

	if want := []time.Duration{never, 15 * time.Minute, never, 9410 * time.Second, 0}; !slices.Equal(got, want) {
		t.Errorf("got %v, want %v", got, want)
	}
}

func TestEachKeyHasAConditionOrIsAlwaysInEffect(t *testing.T) {
	const always = `
		errors.max.retries retriable.restart.connector.wait.ms schema.include.list schema.exclude.list table.ignore.builtin
		slot.name slot.drop.on.delete slot.check.interval.ms slot.confirm.interval.ms publication.name publish.via.partition.root
		snapshot.mode snapshot.locking.mode snapshot.lock.timeout.ms snapshot.chunk.size event.converting.failure.handling.mode
		include.schema.comments database.hostname database.port database.user database.password database.dbname
		database.targetServerType database.sslmode database.sslfactory database.channelBinding database.initial.statements
		database.tcpKeepAlive connect.timeout.ms database.query.timeout.ms topic.prefix topic.delimiter topic.naming.strategy
		schema.name.adjustment.mode field.name.adjustment.mode table.include.list table.exclude.list column.include.list
		column.exclude.list message.key.columns column.propagate.source.type datatype.propagate.source.type
		provide.transaction.metadata extended.headers.enabled heartbeat.interval.ms snapshot.select.statement.overrides
		snapshot.max.threads snapshot.delay.ms signal.enabled.channels notification.enabled.channels decimal.handling.mode
		time.precision.mode binary.handling.mode hstore.handling.mode interval.handling.mode money.fraction.digits
		table.independent.list include.unknown.datatypes text.fallback date.infinity.mode array.json.columns`
	s := &settings{Settings: &relational.Settings{Settings: &cdc.Settings{}}, target: &server.Target{}}

	undecided, err := idlekeys.Undecided[Config](s.keyConditions(), always)

	if err != nil || len(undecided) > 0 {
		t.Errorf("give these keys a condition, or list them as always in effect: %q (%v)", undecided, err)
	}
}
