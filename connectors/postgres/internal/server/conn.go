package server

import (
	"context"
	"crypto/tls"
	"errors"
	"fmt"
	"maps"
	"net"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/jackc/pgx/v5/pgconn"

	"github.com/penstockio/penstock/connect-api/sourcedb"
	"github.com/penstockio/penstock/connectors/internal/dbtls/pgtls"
	"github.com/penstockio/penstock/connectors/internal/dial"
	"github.com/penstockio/penstock/connectors/internal/relational"
	"github.com/penstockio/penstock/connectors/postgres/internal/pgoutput"
)

// MaxNameBytes is the length to which the server cuts names.
const MaxNameBytes = 63

// FirstUserOID is the lowest OID of objects that do not come with the server.
const FirstUserOID = 16384

// LockTimeout is how long a statement waits for a lock by default. While it does, the task reads no changes.
const LockTimeout = 2 * time.Second

const (
	maxAnswerBytes  = 256 << 20 // of a question to the catalog; that is half a million tables
	oldestVersion   = 13
	maxMessageBytes = 1<<30 + 1<<20 // the server can't build a larger one
)

// Conn is a session. It is not safe for concurrent use, except for Abort and Disconnect.
type Conn struct {
	Version   int // the major version
	IsStandby bool
	Charset   *Charset // nil if the server converts all text to UTF-8

	target     *Target
	host       host
	startedAt  string // of the server; it tells two servers behind one address apart
	searchPath string // of the user
	cache      catalogCache

	pg           *pgconn.PgConn
	socket       net.Conn   // below TLS
	idleSiblings chan *Conn // see WithSibling

	ctx   context.Context
	abort context.CancelFunc
}

// Connect opens a session on the first host that is of the right kind. Its statements end when ctx does.
func (t *Target) Connect(ctx context.Context) (*Conn, error) {
	var reasons []string
	failure := &connectError{}

	for _, h := range t.hosts {
		c, err := t.connectTo(ctx, h, nil)
		if err == nil && t.accepts(c) {
			return c, nil
		}
		if err == nil {
			c.Close()
			err = fmt.Errorf("%w: %s is not what database.targetServerType=%s asks for", errWrongServer, h, t.ServerType)
		}
		if len(t.hosts) == 1 {
			return nil, err
		}

		reasons = append(reasons, err.Error())
		failure.cause, failure.isTransient = errors.Join(failure.cause, err), failure.isTransient || IsTransient(err)
	}

	failure.text = strings.Join(reasons, "; ")
	return nil, failure
}

// Sibling opens another session on the same server.
func (c *Conn) Sibling(ctx context.Context) (*Conn, error) {
	return c.sibling(ctx, nil)
}

func (c *Conn) sibling(ctx context.Context, parameters map[string]string) (*Conn, error) {
	other, err := c.target.connectTo(ctx, c.host, parameters)
	if err == nil && other.startedAt != c.startedAt {
		other.Close()
		return nil, fmt.Errorf("%w: two connections to %s have reached different servers. If that happens again, "+
			"connect to the server itself, and not to a load balancer", errWrongServer, c.host)
	}
	return other, err
}

func (t *Target) connectTo(ctx context.Context, h host, parameters map[string]string) (*Conn, error) {
	cfg, err := t.driverConfig(h, parameters)
	if err != nil {
		return nil, err
	}
	if cfg.Password, err = t.PasswordFor(ctx, h.String(), t.User, cfg.Password); err != nil {
		return nil, t.newConnectError(h, err)
	}
	var pg *pgconn.PgConn
	err = pgtls.LogIn(t.policy, cfg, func() (err error) {
		pg, err = pgconn.ConnectConfig(ctx, cfg)
		return err
	})
	if err != nil {
		return nil, t.newConnectError(h, err)
	}

	c := &Conn{target: t, host: h, pg: pg, socket: pg.Conn()}
	if encrypted, isTLS := c.socket.(*tls.Conn); isTLS {
		c.socket = encrypted.NetConn()
	}
	c.idleSiblings = make(chan *Conn)
	c.ctx, c.abort = context.WithCancel(ctx)
	isReplication := parameters["replication"] != ""
	if !isReplication { // a pooler never shares a replication session
		err = c.checkPooler(cfg)
	}
	if err == nil {
		err = c.setUp(isReplication)
	}
	if err != nil {
		c.Close()
		return nil, err
	}
	return c, nil
}

// driverConfig returns a configuration that takes nothing from the environment, such as a password from .pgpass.
func (t *Target) driverConfig(h host, parameters map[string]string) (*pgconn.Config, error) {
	attempts, err := t.tlsAttempts(h)
	if err != nil {
		return nil, err
	}
	cfg, err := pgconn.ParseConfig("host=none port=5432 user=none password=none sslmode=disable sslnegotiation=postgres " +
		"sslcertmode=allow target_session_attrs=any require_auth='' min_protocol_version=3.0 max_protocol_version=3.0")
	if err != nil {
		return nil, fmt.Errorf("a variable PG... in the worker's environment is wrong: %w", err)
	}

	cfg.Host, cfg.Port, cfg.TLSConfig = h.name, h.port, attempts[0]
	for _, attempt := range attempts[1:] {
		cfg.Fallbacks = append(cfg.Fallbacks, &pgconn.FallbackConfig{Host: h.name, Port: h.port, TLSConfig: attempt})
	}
	cfg.Database, cfg.User, cfg.Password = t.Database, t.User, string(t.Password)
	cfg.ChannelBinding, cfg.ConnectTimeout, cfg.MaxProtocolMessageBodyLen = t.ChannelBinding, t.ConnectTimeout, maxMessageBytes

	dialer := &net.Dialer{}
	if !t.KeepsAlive {
		dialer.KeepAlive = -1
	}
	cfg.DialFunc = dialer.DialContext
	if t.HasTunnel() {
		cfg.DialFunc, cfg.LookupFunc = t.Dial, dial.KeepName
	}

	connect, gather := cfg.DialFunc, dial.GatherResults
	if parameters["replication"] != "" {
		gather = dial.GatherStream
	}
	cfg.DialFunc = func(ctx context.Context, network, address string) (net.Conn, error) {
		conn, err := connect(ctx, network, address)
		if err != nil {
			return nil, err
		}
		return gather(conn), nil
	}

	cfg.RuntimeParams = map[string]string{"application_name": t.Application, "client_encoding": "UTF8"}
	maps.Copy(cfg.RuntimeParams, parameters)
	return cfg, nil
}

// sessionSettings make the text of values the same everywhere, and undo limits that are meant for applications. With
// row_security off, a query fails where a policy would hide rows. And no statement waits for a standby that is away.
const sessionSettings = `SET DateStyle = 'ISO, MDY'; SET IntervalStyle = postgres; SET TimeZone = UTC; SET bytea_output = hex;
SET extra_float_digits = 1; SET standard_conforming_strings = on; SET client_min_messages = notice; SET row_security = off;
SET jit = off; SET statement_timeout = 0; SET idle_in_transaction_session_timeout = 0;
SET default_transaction_isolation = 'read committed'; SET synchronous_commit = local;
SELECT pg_catalog.current_setting('server_version_num'), pg_catalog.pg_is_in_recovery(), pg_catalog.pg_postmaster_start_time(),
	pg_catalog.current_setting('search_path')`

func (c *Conn) setUp(isReplication bool) error {
	for _, statement := range relational.SplitStatements(c.target.InitialStatements) {
		if isReplication && !strings.EqualFold(strings.Fields(statement)[0], "SET") {
			continue
		}
		if err := c.Exec(statement); err != nil {
			return fmt.Errorf("running database.initial.statements: %w", err)
		}
	}

	row, err := firstRow(c.query(sessionSettings))
	if isReplication && Code(err) == codeProtocolViolation && strings.Contains(err.Error(), "login failed") {
		return fmt.Errorf("setting up the session on %s: %w. The server has refused PgBouncer's replication connection, and "+
			"only their logs say why. It may need ALTER ROLE %s REPLICATION, or ALTER SYSTEM SET max_wal_senders",
			c.host, err, QuoteName(c.target.User))
	}
	if err != nil {
		return fmt.Errorf("setting up the session on %s: %w", c.host, err)
	}
	c.Version, c.IsStandby, c.startedAt, c.searchPath = int(row.number()/10000), row.flag(), row.text(), row.text()
	if c.Version < oldestVersion {
		return fmt.Errorf("the server at %s is PostgreSQL %d, but the connector needs %d or later", c.host, c.Version, oldestVersion)
	}

	// Text in SQL_ASCII may be any bytes. The server would refuse to send those that are not UTF-8.
	encoding := "UTF8"
	if c.pg.ParameterStatus("server_encoding") == "SQL_ASCII" {
		encoding = "SQL_ASCII"
	}
	settings := "SET client_encoding = " + encoding + "; " + lockTimeoutSQL(LockTimeout)
	if c.Version >= 14 {
		settings += "; SET idle_session_timeout = 0"
	}
	if c.Version >= 17 {
		settings += "; SET transaction_timeout = 0"
	}
	if err := c.Exec(settings); err != nil {
		return err
	}

	c.Charset, err = c.readCharset(c.pg.ParameterStatus("server_encoding"))
	return err
}

func lockTimeoutSQL(timeout time.Duration) string {
	return fmt.Sprintf("SET lock_timeout = %d", timeout.Milliseconds())
}

// Address returns the host and the port of the server.
func (c *Conn) Address() string {
	return c.host.String()
}

// IsEncrypted reports whether the connection uses TLS.
func (c *Conn) IsEncrypted() bool {
	_, isTLS := c.pg.Conn().(*tls.Conn)
	return isTLS
}

// IsPooled reports whether a pooler stands between the connection and the server. It gives the client a process id of its
// own making.
func (c *Conn) IsPooled() (bool, error) {
	pid, err := c.serverProcess()
	return err == nil && pid != strconv.FormatUint(uint64(c.pg.PID()), 10), err
}

// Abort ends the running statement and all later ones.
func (c *Conn) Abort() {
	c.abort()
}

// Disconnect is like Abort, and also closes the socket. So the server ends the transaction even while nobody reads a result. It
// may be called while another method runs.
func (c *Conn) Disconnect() {
	c.abort()
	_ = c.socket.Close()
}

// StartedAt returns when the server was started. It tells the server from all others.
func (c *Conn) StartedAt() string {
	return c.startedAt
}

// Close ends the session. If a statement was aborted, it waits a moment until the server has been told.
func (c *Conn) Close() {
	ctx, cancel := context.WithTimeout(context.WithoutCancel(c.ctx), time.Second)
	defer cancel()

	c.abort()
	_ = c.pg.Close(ctx)
	select {
	case <-c.pg.CleanupDone():
	case <-ctx.Done():
	}
}

// IsBroken reports whether the connection was lost or aborted.
func (c *Conn) IsBroken() bool {
	return c.pg.IsClosed() || c.ctx.Err() != nil
}

// Exec runs statements. Several of them form one transaction.
func (c *Conn) Exec(sql string) error {
	_, err := c.query(sql)
	return err
}

// ExecUnlessLocked is like Exec for statements that lock tables. The application's statements queue behind a request for an
// exclusive lock, so it gives up such a request after a moment.
func (c *Conn) ExecUnlessLocked(sql string) error {
	if isExclusive := strings.HasPrefix(sql, "ALTER TABLE "); isExclusive {
		sql = "SET LOCAL lock_timeout = 100; " + sql
	}
	return c.Exec(sql)
}

// Query returns the rows of a query about the catalog, with an empty text for NULL. Names mean the server's own
// functions and operators, whatever other users have put on the search path.
func (c *Conn) Query(sql string) ([][]string, error) {
	return c.queryAnyText("SET search_path = pg_catalog, pg_temp; " + sql +
		"; SELECT set_config('search_path', " + QuoteText(c.searchPath) + ", false)")
}

// Value returns the first value of a query about the catalog, or "" if it has no rows.
func (c *Conn) Value(sql string) (string, error) {
	rows, err := c.Query(sql)
	if err != nil || len(rows) == 0 {
		return "", err
	}
	row := fields(rows[0])
	return row.text(), nil
}

// query returns the rows of the first statement that has a result.
func (c *Conn) query(sql string) ([][]string, error) {
	if c.target.QueryTimeout == 0 {
		return c.queryWithin(c.ctx, sql)
	}

	ctx, cancel := context.WithTimeout(c.ctx, c.target.QueryTimeout)
	defer cancel()
	rows, err := c.queryWithin(ctx, sql)
	if err != nil && errors.Is(ctx.Err(), context.DeadlineExceeded) {
		err = fmt.Errorf("%s has not responded within database.query.timeout.ms: %w", c.host, err)
	}
	return rows, err
}

func (c *Conn) queryWithin(ctx context.Context, sql string) (rows [][]string, err error) {
	const valueOverhead = 32
	size := 0

	results, hasResult := c.pg.Exec(ctx, sql), false
	for results.NextResult() {
		result := results.ResultReader()
		isWanted := !hasResult && len(result.FieldDescriptions()) > 0
		hasResult = hasResult || isWanted

		for isWanted && result.NextRow() {
			row := make([]string, len(result.Values()))
			for i, value := range result.Values() {
				row[i], size = string(value), size+len(value)+valueOverhead
			}
			if size += valueOverhead; size > maxAnswerBytes {
				c.Abort()
				_ = results.Close()
				return nil, fmt.Errorf("%s has responded with more than %d MiB", c.host, maxAnswerBytes>>20)
			}
			rows = append(rows, row)
		}
		_, _ = result.Close() // results has the error
	}
	return rows, results.Close()
}

// fields are the values of a row. Each method takes the next one. After the last they return zeros.
type fields []string

func firstRow(rows [][]string, err error) (*fields, error) {
	if err == nil && len(rows) == 0 {
		err = errors.New("the server has returned no row")
	}
	if err != nil {
		return nil, err
	}
	return (*fields)(&rows[0]), nil
}

func (f *fields) text() (text string) {
	if len(*f) > 0 {
		text, *f = (*f)[0], (*f)[1:]
	}
	return text
}

func (f *fields) number() int64 {
	n, _ := strconv.ParseInt(f.text(), 10, 64)
	return n
}

// numbers returns the numbers in the next value, which has spaces between them.
func (f *fields) numbers() (numbers []int64) {
	for words := fields(strings.Fields(f.text())); len(words) > 0; {
		numbers = append(numbers, words.number())
	}
	return numbers
}

func (f *fields) oid() uint32       { return uint32(f.number()) }
func (f *fields) xid() uint32       { return uint32(f.number()) }
func (f *fields) flag() bool        { return slices.Contains([]string{"t", "true"}, f.text()) }
func (f *fields) letter() byte      { return (f.text() + " ")[0] }
func (f *fields) lsn() pgoutput.LSN { return pgoutput.ParseLSN(f.text()) }

// QuoteName returns a name as an identifier of SQL.
func QuoteName(name string) string {
	return `"` + strings.ReplaceAll(name, `"`, `""`) + `"`
}

// QuoteTable returns the name of a table with its schema.
func QuoteTable(id sourcedb.TableID) string {
	return QuoteName(id.Namespace) + "." + QuoteName(id.Name)
}

// QuoteText returns a text as a literal of SQL.
func QuoteText(text string) string {
	return "'" + strings.ReplaceAll(text, "'", "''") + "'"
}

// join returns the texts of items, separated by commas.
func join[T any](items []T, text func(T) string) string {
	texts := make([]string, len(items))
	for i, item := range items {
		texts[i] = text(item)
	}
	return strings.Join(texts, ", ")
}

func formatOID(oid uint32) string {
	return strconv.FormatUint(uint64(oid), 10)
}

// Lend returns the session for another client, such as pg_dump. Afterwards the connection can only be closed.
func (c *Conn) Lend() *pgconn.PgConn { return c.pg }
