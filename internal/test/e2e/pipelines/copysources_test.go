package pipelines

import (
	"fmt"
	"io"
	"net"
	"strings"
	"testing"

	"github.com/penstockio/penstock/internal/test/tier"
)

// startBalancer returns an address that passes its connections to some ports in turn.
func startBalancer(t *testing.T, ports ...int) string {
	listener, err := net.Listen("tcp", "127.0.0.1:0")
	must(t, err)
	t.Cleanup(func() { listener.Close() })

	pass := func(to, from net.Conn) {
		io.Copy(to, from)
		to.Close()
	}
	go func() {
		for i := 0; ; i++ {
			client, err := listener.Accept()
			if err != nil {
				return
			}
			server, err := net.Dial("tcp", fmt.Sprint("127.0.0.1:", ports[i%len(ports)]))
			if err != nil {
				client.Close()
				continue
			}
			go pass(client, server)
			go pass(server, client)
		}
	}()
	return listener.Addr().String()
}

func testCopyThroughALoadBalancer(s loglessServer, db *database) {
	db.write("CREATE TABLE t (id INT PRIMARY KEY); INSERT INTO t SELECT generate_series(1, 1000)")
	balancer := startBalancer(db.t, s.port, s.port, s.readerPort, s.readerPort) // a session may take two attempts, for TLS
	db.url = strings.Replace(db.url, fmt.Sprint("127.0.0.1:", s.readerPort), balancer, 1)

	newPipeline(db, sqlite).copy(0, "Copied 1 table")
}

func TestACopyOfSQLiteSaysWhatToDo(t *testing.T) {
	tier.In(t, tier.Full)
	const (
		role    = "CREATE TABLE role (id integer PRIMARY KEY, made datetime); INSERT INTO role VALUES (1, '2025-01-02 03:04:05')"
		nullKey = "CREATE TABLE code (k text PRIMARY KEY, v int); INSERT INTO code VALUES ('a', 1), (NULL, 2)"
		twins   = "CREATE TABLE o (id PRIMARY KEY); INSERT INTO o VALUES (1), ('1')"
	)
	for name, c := range map[string]struct {
		statements, keys, types, want string
		code                          int
	}{
		"idle type":     {statements: role, types: "{from: datetime, to: timestamp}", want: "entry 1 of types matches no column"},
		"null key":      {statements: nullKey, code: 1, want: "leave it out with where"},
		"null left out": {statements: nullKey, keys: `tables: [{match: code, where: "row.k != null"}],`, want: "with 1 row"},
		"equal keys":    {statements: twins, code: 1, want: "differ only in their types"},
		"query":         {statements: twins, keys: `queries: {o: {sql: "select id from o; -- all orders"}},`, want: "with 2 rows"},
		"key as text":   {statements: role, keys: `queries: {q: {sql: "select * from role", key: "id, made"}},`, code: 1, want: "[id, made]"},
		"journal":       {statements: "PRAGMA journal_mode=delete; " + role, want: "is not in WAL mode"},
	} {
		t.Run(name, func(t *testing.T) {
			db, p := newSQLiteSource(t, newTarget(t, postgres))
			db.exec(c.statements)
			p.useFile(db, `{name: shop, source: {url: "SOURCE"}, `+c.keys+` targets: {copy: {url: "TARGET0", types: [`+c.types+`]}}}`)

			p.copy(c.code, c.want)
		})
	}
}
