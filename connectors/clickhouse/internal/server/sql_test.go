package server

import (
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"net/url"
	"strings"
	"testing"

	connectapi "github.com/penstockio/penstock/connect-api"
	"github.com/penstockio/penstock/internal/test/testenv"
	"github.com/penstockio/penstock/internal/test/tier"
)

func TestMain(m *testing.M) { testenv.Main(m) }

func clientOf(s *testenv.ClickHouse, settings map[string]string) *Client {
	return New(Options{
		URL:      url.URL{Scheme: "http", Host: fmt.Sprint("127.0.0.1:", s.Port)},
		User:     testenv.ClickHouseUser,
		Password: testenv.ClickHousePassword,
		Database: "default",
		Settings: settings,
	})
}

func TestAnInsertMayHaveRowsForManyPartitions(t *testing.T) {
	tier.In(t, tier.Oracle)
	s := testenv.SharedClickHouse(t)
	s.MustQuery(t, "CREATE TABLE default.days (day UInt8) ENGINE = MergeTree PARTITION BY day ORDER BY day")
	in := Insert{Table: "days", Columns: []string{"day"}, Format: "RowBinary"}
	for day := range byte(101) {
		in.Data = append(in.Data, day)
	}

	err := clientOf(s, nil).Insert(t.Context(), in)
	limitedErr := clientOf(s, map[string]string{partitionLimit: "50"}).Insert(t.Context(), in)

	if count := s.MustQuery(t, "SELECT count() AS n FROM default.days")[0]["n"]; err != nil || count != "101" {
		t.Errorf("the table has %s rows: %v", count, err)
	}
	if connectapi.KindOf(limitedErr) == connectapi.Transient || !strings.Contains(fmt.Sprint(limitedErr), "larger partitions") {
		t.Errorf("with the user's own limit: %v", limitedErr)
	}
}

func TestATableOfAnySizeIsTruncated(t *testing.T) {
	tier.In(t, tier.Oracle)
	s := testenv.SharedClickHouse(t)
	s.MustQuery(t, "CREATE TABLE default.large ENGINE = MergeTree ORDER BY number AS SELECT number FROM numbers(1000)")
	c := clientOf(s, map[string]string{"max_table_size_to_drop": "1"})

	plainErr := c.Exec(t.Context(), "TRUNCATE TABLE default.large")
	err := c.Truncate(t.Context(), "large")

	if plainErr == nil || err != nil {
		t.Errorf("a plain TRUNCATE gives %v, and the client's %v", plainErr, err)
	}
}

// The engine of the tests has no Keeper, so a stand-in plays a server with a replicated table.
func TestRowsThatAreReadAgainAreInsertedWithAQuorum(t *testing.T) {
	quorums := make(chan string, 1)
	standIn := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		body, _ := io.ReadAll(r.Body)
		switch values, text := r.URL.Query(), string(body); {
		case text == "SELECT version()":
			fmt.Fprint(w, "25.8.1.1")
		case strings.Contains(text, "system.tables") && strings.Contains(text, "'replicated'"):
			fmt.Fprint(w, `{"data": [["ReplicatedReplacingMergeTree"]]}`)
		case strings.Contains(text, "system.tables"):
			fmt.Fprint(w, `{"data": []}`)
		default:
			quorums <- values.Get("insert_quorum") + "/" + values.Get("insert_quorum_parallel")
		}
	}))
	defer standIn.Close()
	address, _ := url.Parse(standIn.URL)
	key := []string{"id"}

	for _, c := range []struct {
		in       Insert
		settings map[string]string
		want     string
	}{
		{Insert{Table: "replicated", Key: key}, nil, "auto/0"},
		{Insert{Table: "replicated", Key: key, Kept: []string{"v"}}, nil, "auto/0"},
		{Insert{Table: "replicated", Key: key}, map[string]string{"insert_quorum": "0"}, "0/"},
		{Insert{Table: "replicated"}, nil, "/"},
		{Insert{Table: "plain", Key: key}, nil, "/"},
	} {
		if err := New(Options{URL: *address, Settings: c.settings}).Insert(t.Context(), c.in); err != nil {
			t.Fatal(err)
		}
		if got := <-quorums; got != c.want {
			t.Errorf("%+v with %v has the quorum %q, want %q", c.in, c.settings, got, c.want)
		}
	}
}
