package sqltarget

import (
	"bufio"
	"context"
	"crypto/sha256"
	"database/sql"
	"database/sql/driver"
	"encoding/binary"
	"fmt"
	"io"
	"net"
	"regexp"
	"strings"
	"sync"
	"testing"

	"modernc.org/sqlite"
)

// recorder collects the statements that a target sends. It is safe for concurrent use.
type recorder struct {
	mu   sync.Mutex
	text strings.Builder
	seen map[string]bool
}

var (
	// The pool opens and checks connections whenever it likes, and a spool sends keepalives.
	unrepeatable = regexp.MustCompile(`^(-- ping|SELECT 1|SELECT @@max_allowed_packet|SET .*character_set_client.*|` +
		`SET SESSION (innodb_snapshot_isolation|max_\w+_time) = 0)$`)

	randomName = regexp.MustCompile(`_penstock_[a-z2-7]{26}\b|Reader::\w+`)
)

// record adds a statement on one line. Of a long statement that it has already, it adds the beginning and a hash.
func (r *recorder) record(statement string) {
	const maxRepeatedBytes, maxBytes = 120, 4000
	statement = randomName.ReplaceAllString(strings.Join(strings.Fields(statement), " "), "RANDOM")
	if unrepeatable.MatchString(statement) {
		return
	}

	r.mu.Lock()
	defer r.mu.Unlock()
	if r.seen[statement] && len(statement) > maxRepeatedBytes || len(statement) > maxBytes {
		fmt.Fprintf(&r.text, "%.60s ... %.4x\n", statement, sha256.Sum256([]byte(statement)))
		return
	}
	r.seen[statement] = true
	r.text.WriteString(statement + "\n")
}

// note adds a comment.
func (r *recorder) note(format string, args ...any) {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.text.WriteString(randomName.ReplaceAllString(fmt.Sprintf(format, args...), "RANDOM") + "\n")
}

// proxy returns the address of a proxy for a server. It passes all that a client sends through read, which records
// each statement before the server gets its last byte.
func proxy(t *testing.T, server string, read func(client io.Reader, server io.Writer)) string {
	listener, err := net.Listen("tcp", "127.0.0.1:0")
	must(t, err)
	t.Cleanup(func() { listener.Close() })

	go func() {
		for {
			client, err := listener.Accept()
			if err != nil {
				return
			}
			upstream, err := net.Dial("tcp", server)
			if err != nil {
				client.Close()
				continue
			}

			go func() {
				defer client.Close()
				io.Copy(client, upstream)
			}()
			go func() {
				defer upstream.Close()
				read(bufio.NewReader(client), upstream)
			}()
		}
	}()
	return listener.Addr().String()
}

// relay passes one message on, after it has shown it to inspect. It reports false when the connection has ended.
func relay(client io.Reader, server io.Writer, headerBytes int, bodyBytes func([]byte) int, inspect func(header, body []byte)) bool {
	header := make([]byte, headerBytes)
	if _, err := io.ReadFull(client, header); err != nil {
		return false
	}
	body := make([]byte, bodyBytes(header))
	if _, err := io.ReadFull(client, body); err != nil {
		return false
	}

	inspect(header, body)
	_, err := server.Write(append(header, body...))
	return err == nil
}

// readPostgreSQL records simple queries, and each execution of a prepared statement.
func (r *recorder) readPostgreSQL(client io.Reader, server io.Writer) {
	bodyBytes := func(header []byte) int { return int(binary.BigEndian.Uint32(header[len(header)-4:])) - 4 }
	prepared := map[string]string{}
	inspect := func(header, body []byte) {
		switch texts := strings.SplitN(string(body), "\x00", 3); header[0] {
		case 'Q':
			r.record(texts[0])
		case 'P':
			prepared[texts[0]] = texts[1]
		case 'B':
			r.record(prepared[texts[1]])
		}
	}

	isOpen := relay(client, server, 4, bodyBytes, func(_, _ []byte) {}) // the startup message has no type
	for isOpen {
		isOpen = relay(client, server, 5, bodyBytes, inspect)
	}
}

// readMySQL records queries, and each statement when it is prepared.
func (r *recorder) readMySQL(client io.Reader, server io.Writer) {
	const query, prepare = 0x03, 0x16
	bodyBytes := func(header []byte) int { return int(binary.LittleEndian.Uint32(header) & 0xffffff) }
	inspect := func(header, body []byte) {
		if isCommand := header[3] == 0 && len(body) > 0; isCommand && (body[0] == query || body[0] == prepare) {
			r.record(string(body[1:]))
		}
	}

	for isOpen := true; isOpen; {
		isOpen = relay(client, server, 4, bodyBytes, inspect)
	}
}

// openSQLite returns a database whose statements are recorded. Loads can't use the C interface through it, so they
// fall back to one statement for each row.
func (r *recorder) openSQLite(t *testing.T, path string) *sql.DB {
	connector, err := sqlite.NewConnector("file:" + path + "?_txlock=immediate&_pragma=busy_timeout(5000)&_pragma=synchronous(off)")
	must(t, err)
	return sql.OpenDB(recordingConnector{connector, r})
}

type recordingConnector struct {
	driver.Connector
	*recorder
}

func (c recordingConnector) Connect(ctx context.Context) (driver.Conn, error) {
	conn, err := c.Connector.Connect(ctx)
	return recordingConn{conn, c.recorder}, err
}

type recordingConn struct {
	driver.Conn
	*recorder
}

func (c recordingConn) Prepare(query string) (driver.Stmt, error) {
	c.record(query)
	return c.Conn.Prepare(query)
}

func (c recordingConn) BeginTx(ctx context.Context, options driver.TxOptions) (driver.Tx, error) {
	c.record("BEGIN")
	tx, err := c.Conn.(driver.ConnBeginTx).BeginTx(ctx, options)
	return recordingTx{tx, c.recorder}, err
}

type recordingTx struct {
	driver.Tx
	*recorder
}

func (tx recordingTx) Commit() error {
	tx.record("COMMIT")
	return tx.Tx.Commit()
}

func (tx recordingTx) Rollback() error {
	tx.record("ROLLBACK")
	return tx.Tx.Rollback()
}
