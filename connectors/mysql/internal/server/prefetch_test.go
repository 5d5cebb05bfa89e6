package server

import (
	"fmt"
	"strconv"
	"strings"
	"testing"

	"github.com/go-mysql-org/go-mysql/mysql"

	connectapi "github.com/penstockio/penstock/connect-api"
	"github.com/penstockio/penstock/internal/test/testenv"
	"github.com/penstockio/penstock/internal/test/testenv/delayproxy"
	"github.com/penstockio/penstock/internal/test/tier"
)

func TestPrefetchedQueriesShareRoundTripsAndKeepTheirErrors(t *testing.T) {
	tier.In(t, tier.Full)
	proxy, err := delayproxy.Start(testenv.SharedMariaDB(t).Port, 0)
	must(t, err)
	defer proxy.Close()

	definition, err := connectapi.ConfigOf[Config]()
	must(t, err)
	cfg, err := connectapi.DecodeConfig[Config](definition, map[string]string{
		"database.hostname": "127.0.0.1",
		"database.port":     strconv.Itoa(proxy.Port()),
		"database.user":     "root",
	})
	must(t, err)
	conn, err := Connect(t.Context(), &cfg)
	must(t, err)
	defer conn.Close()

	const failing = maxPrefetched - 2
	queries := make([]string, 2*maxPrefetched)
	for i := range queries {
		queries[i] = fmt.Sprintf("SELECT REPEAT(%s, %d)", QuoteText(`';\`), 10*i)
	}
	queries[failing] = "SELECT 1 FROM mysql.missing"

	before := proxy.RoundTrips()
	for i, query := range Prefetching(conn, queries, func(query string) []string { return []string{query} }) {
		row, err := conn.Row(1, query)
		if IsMissing(err) != (i == failing) || i != failing && row[0] != strings.Repeat(`';\`, 10*i) {
			t.Fatalf("query %d has returned %.40q and %v", i, row[0], err)
		}
	}

	if got := proxy.RoundTrips() - before; got != 8 {
		t.Errorf("two batches, a failed query and the query after it have taken %d round trips", got)
	}
	if err := conn.Exec("SELECT 1; SELECT 2"); Code(err) != mysql.ER_PARSE_ERROR {
		t.Errorf("after the loop, two statements in one request have returned %v", err)
	}
}
