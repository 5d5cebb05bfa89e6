package main

import (
	"errors"
	"fmt"
	"net"
	"os"
	"path/filepath"
	"strconv"
	"strings"
	"time"

	"github.com/penstockio/penstock/internal/test/testenv"
)

// readersSection compares 8 readers with 1, when each connection to either database is slow.
func readersSection(rows, rounds int) error {
	const bytesPerSecond = 2_000_000
	from, to, stopServers, err := startTwoPostgres()
	if err != nil {
		return err
	}
	defer stopServers()
	if err := createPostgresTable(from, rows); err != nil {
		return err
	}

	slowURL := map[*testenv.Postgres]func(url string) string{}
	for _, server := range []*testenv.Postgres{from, to} {
		listener, err := net.Listen("tcp", "127.0.0.1:0")
		if err != nil {
			return err
		}
		defer func() { _ = listener.Close() }()

		address := "127.0.0.1:" + strconv.Itoa(server.Port)
		go serveSlowly(listener, address, bytesPerSecond)
		slowURL[server] = func(url string) string { return strings.Replace(url, address, listener.Addr().String(), 1) }
	}

	withReaders := func(readers int) arm {
		load := func(target string) (cost, error) {
			return loadWithReaders(slowURL[from](from.URL("postgres")), slowURL[to](target), readers)
		}
		return arm{fmt.Sprint("readers: ", readers), func() (cost, error) { return loadIntoPostgres(to, rows, load) }}
	}
	return comparison{
		title: fmt.Sprintf("%d rows from PostgreSQL into PostgreSQL, with 2 MB/s for each connection", rows),
		count: rows,
		unit:  "row",
		ours:  withReaders(8),
		peer:  withReaders(1),
	}.run(rounds)
}

func loadWithReaders(source, target string, readers int) (cost, error) {
	run, err := newSyncRun()
	if err != nil {
		return cost{}, err
	}
	path := filepath.Join(run.dir, "pipeline.yaml")
	file := fmt.Sprintf("name: copy\nsource: {url: %q}\ntargets: {to: {url: %q}}\nloads: {readers: %d}\n", source, target, readers)
	if err := os.WriteFile(path, []byte(file), 0o600); err != nil {
		return cost{}, err
	}

	c, _, err := measureCommand(run.command("sync", "-f", path, "--once"), run.dataDir())
	return c, errors.Join(err, run.remove("copy"))
}

// serveSlowly is a proxy that limits each direction of each connection, until the listener is closed.
func serveSlowly(listener net.Listener, address string, bytesPerSecond int) {
	for {
		client, err := listener.Accept()
		if err != nil {
			return
		}
		server, err := net.Dial("tcp", address)
		if err != nil {
			_ = client.Close()
			continue
		}

		go copySlowly(server, client, bytesPerSecond)
		go copySlowly(client, server, bytesPerSecond)
	}
}

// copySlowly makes up for a late timer, but not for time in which a connection was idle.
func copySlowly(to, from net.Conn, bytesPerSecond int) {
	const maxCredit = 5 * time.Millisecond
	defer func() { _ = errors.Join(to.Close(), from.Close()) }()

	buffer, due := make([]byte, 16<<10), time.Now()
	for {
		n, readErr := from.Read(buffer)
		if earliest := time.Now().Add(-maxCredit); due.Before(earliest) {
			due = earliest
		}
		due = due.Add(time.Duration(n) * time.Second / time.Duration(bytesPerSecond))
		time.Sleep(time.Until(due))

		if _, err := to.Write(buffer[:n]); err != nil || readErr != nil {
			return
		}
	}
}
