package mysql_test

import (
	"fmt"
	"slices"
	"strconv"
	"testing"

	"github.com/penstockio/penstock/connectors/internal/cdctest"
)

//tier:long These tests run hand-written connectors with real servers.

// A transaction of this many rows of 100 KB is too large to be kept in memory.
const largeTransactionRows = 100

func (f *fixture) insertLargeTransaction() {
	insertRows(f.session, "t", largeTransactionRows, "(%d, REPEAT('x', 100000))")
}

func (f *fixture) wantLargeTransactionOnce() {
	f.t.Helper()
	want := []string{"BEGIN <nil>"}
	for i := 1; i <= largeTransactionRows; i++ {
		want = append(want, fmt.Sprint(i, i))
	}
	want = append(want, fmt.Sprint("END ", largeTransactionRows))

	// The transactions of markers come before and after it.
	records := f.Records()
	first := slices.IndexFunc(records, func(r cdctest.Record) bool { return r.Op() != "" })
	var got []string
	for _, record := range records[max(first-1, 0):] {
		field := func(path ...string) any { return cdctest.Field(record.Value, path...) }
		if record.Op() != "" {
			got = append(got, fmt.Sprint(field("after", "id"), field("transaction", "total_order")))
		} else if len(got) < len(want) {
			got = append(got, fmt.Sprint(field("status"), " ", field("event_count")))
		}
	}

	if !slices.Equal(got, want) {
		f.t.Errorf("got %q", got)
	}
}

func TestLargeTransactionResumesInItsMiddle(t *testing.T) {
	onBothServers(t, func(t *testing.T, f *fixture) {
		f.session.Exec("CREATE TABLE t (id INT PRIMARY KEY, v LONGBLOB)")
		f.run("provide.transaction.metadata", "true")
		f.insertLargeTransaction()
		f.MustCatchUp()

		f.crashAfter(largeTransactionRows / 2)
		f.run()

		f.wantLargeTransactionOnce()
	})
}

func TestConnectionBreaksWhileALargeTransactionIsSent(t *testing.T) {
	onBothServers(t, func(t *testing.T, f *fixture) {
		proxy := cdctest.StartProxy(t, f.Server.Addr())
		f.session.Exec("CREATE TABLE t (id INT PRIMARY KEY, v LONGBLOB)")
		f.run("provide.transaction.metadata", "true", "database.port", strconv.Itoa(proxy.Port))

		proxy.CutAfter(largeTransactionRows * 150_000) // in the middle of its second reading
		f.insertLargeTransaction()
		f.awaitLog(1, "connecting again")

		f.wantLargeTransactionOnce()
	})
}
