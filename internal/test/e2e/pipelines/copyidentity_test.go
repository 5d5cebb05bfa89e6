package pipelines

import (
	"fmt"
	"io"
	"net"
	"strings"
	"testing"

	"github.com/penstockio/penstock/internal/test/tier"
)

// anotherAddressOf returns an address that leads to a local port.
func anotherAddressOf(t *testing.T, port int) string {
	listener, err := net.Listen("tcp", "127.0.0.1:0")
	must(t, err)
	t.Cleanup(func() { listener.Close() })

	pass := func(to, from net.Conn) {
		_, _ = io.Copy(to, from)
		to.Close()
	}
	go func() {
		for client, err := listener.Accept(); err == nil; client, err = listener.Accept() {
			server, err := net.Dial("tcp", fmt.Sprint("127.0.0.1:", port))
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

func TestCopyRecognizesItsSourceAtAnotherAddress(t *testing.T) {
	tier.In(t, tier.Full)
	for _, kind := range []string{postgres, mariaDB} {
		t.Run(kind, func(t *testing.T) { testCopyIntoItsSource(t, kind) })
	}
}

func TestCopyRecognizesMySQLAtAnotherAddress(t *testing.T) {
	tier.In(t, tier.Oracle)
	testCopyIntoItsSource(t, mySQL)
}

func testCopyIntoItsSource(t *testing.T, kind string) {
	other := newDatabase(t, kind)
	login, address, _ := strings.Cut(other.url, "@")
	var port int
	_, err := fmt.Sscanf(address, "127.0.0.1:%d/", &port)
	must(t, err)

	db := loglessServer{kind, port, port}.newDatabase(t)
	db.exec("CREATE TABLE a (id INT PRIMARY KEY); INSERT INTO a VALUES (1)")
	other.exec("CREATE TABLE a (id INT PRIMARY KEY); INSERT INTO a VALUES (2)")
	copyInto := func(name string) *pipeline {
		url := login + "@" + anotherAddressOf(t, port) + "/" + name
		return newPipelineOf(t, db.url, db.either(mySQL, postgres), &target{url: url, plugin: "jdbc"})
	}

	copyInto(db.name).copy(1, "is in the source's own database", "--replace")
	if kind != postgres { // without a database in the URL, each table goes into the one with its source's name
		copyInto("").copy(1, "is in the source's own database", "--replace")
	}
	copyInto(other.name).copy(0, "Copied 1 table", "--replace")

	expectRows(t, other.DB, "SELECT id FROM a", "1")
}
