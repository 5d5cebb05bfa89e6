package server

import (
	"cmp"
	"context"
	"crypto/tls"
	"errors"
	"fmt"
	"math"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/go-mysql-org/go-mysql/client"
	"github.com/go-mysql-org/go-mysql/mysql"

	connectapi "github.com/penstockio/penstock/connect-api"
	"github.com/penstockio/penstock/connectors/internal/dbtls"
	"github.com/penstockio/penstock/connectors/internal/relational"
	"github.com/penstockio/penstock/connectors/mysql/internal/binlog"
	"github.com/penstockio/penstock/connectors/mysql/internal/protocol"
	"github.com/penstockio/penstock/connectors/mysql/internal/schema"
)

// Conn is a connection. Only Abort may be called while another method runs.
type Conn struct {
	Client   *client.Conn
	Dialect  schema.Dialect
	Identity string // tells the server from its replicas: MySQL's server_uuid, MariaDB's server_id

	// Order compares positions of the log. LogFiles sets it, so call that before going back to an older position.
	Order binlog.Order

	cfg          *Config
	socket       *limitedConn
	defaultModes []string // the sql_mode with which the session has begun
	stopWatching func() bool
	prefetched   map[string]prefetchedResult // by their queries; each serves once

	aborted context.Context // ends with Abort
	abort   context.CancelFunc
}

// Connect returns a connection, which is aborted when ctx ends.
func Connect(ctx context.Context, cfg *Config) (*Conn, error) {
	tlsConfig, err := cfg.newTLSConfig(cfg.policy().EffectiveMode())
	if err != nil {
		return nil, err
	}

	c := &Conn{cfg: cfg}
	err = cfg.policy().LogIn(func(attempt dbtls.Attempt) (err error) {
		if attempt.Mode != cfg.policy().EffectiveMode() {
			if tlsConfig, err = cfg.newTLSConfig(attempt.Mode); err != nil {
				return err
			}
		}
		if attempt.Mode == dbtls.Preferred {
			return c.logInPreferringTLS(ctx, tlsConfig, attempt)
		}
		return c.logIn(ctx, tlsConfig, attempt)
	})
	if err != nil {
		return nil, cfg.explain(err)
	}

	if err := c.prepareSession(); err != nil {
		c.Close()
		if hasPasswordExpired(err) { // MariaDB lets the user log in
			return nil, cfg.explain(err)
		}
		return nil, fmt.Errorf("preparing a session on %s: %w", cfg.Address(), err)
	}
	return c, nil
}

// logIn connects and logs in. Without tlsConfig the connection is not encrypted.
func (c *Conn) logIn(ctx context.Context, tlsConfig *tls.Config, attempt dbtls.Attempt) error {
	password, err := c.cfg.PasswordFor(ctx, c.cfg.Address(), c.cfg.User, string(c.cfg.Password))
	if err != nil {
		return err
	}

	socket, err := openSocket(ctx, c.cfg)
	if err != nil {
		return err
	}
	c.socket, c.stopWatching = socket, context.AfterFunc(ctx, func() { _ = socket.Close() })
	c.aborted, c.abort = context.WithCancel(context.Background())

	useTLS := func(conn *client.Conn) error {
		conn.SetTLSConfig(tlsConfig)
		conn.AllowCleartextPasswords() // the socket withholds it, by stricter rules
		if attempt.WithholdsClearPassword {
			socket.guarded = conn
		}
		return nil
	}
	c.Client, err = protocol.Guard(func() (*client.Conn, error) {
		return client.ConnectWithDialer(ctx, "tcp", c.cfg.Address(), c.cfg.User, password, "", socket.asDialer, useTLS)
	})
	if err != nil {
		c.Abort()
		return socket.explain(err)
	}

	socket.liftLimits()
	return nil
}

// lockWaitSeconds is how long a statement waits for a metadata lock.
const lockWaitSeconds = 30

// prepareSession finds out what the server is, and switches off all settings that change or limit what is read.
func (c *Conn) prepareSession() error {
	for i, statement := range relational.SplitStatements(c.cfg.InitialStatements) {
		if err := c.Exec(statement); IsTransient(err) {
			return err
		} else if err != nil {
			const key = "database.initial.statements"
			return connectapi.ConfigError(key, fmt.Errorf("statement %d of %s: %w", i+1, key, err))
		}
	}

	var err error
	if c.Dialect, err = c.readDialect(); err != nil {
		return err
	}

	timeLimit, identity := "max_execution_time", "server_uuid"
	if c.Dialect.IsMariaDB {
		timeLimit, identity = "max_statement_time", "server_id"
	}
	const hour = 3600
	err = c.Exec(fmt.Sprintf("SET NAMES utf8mb4, time_zone='+00:00', sql_mode='%s', autocommit=1, "+
		"sql_select_limit=18446744073709551615, sql_big_selects=1, sql_quote_show_create=1, completion_type=0, %s=0, "+
		"lock_wait_timeout=%d, wait_timeout=604800, net_write_timeout=%d, net_read_timeout=%d",
		c.sqlMode(allowInvalidDates), timeLimit, lockWaitSeconds, cmp.Or(c.cfg.WriteTimeout, hour), cmp.Or(c.cfg.ReadTimeout, hour)))
	if err != nil {
		return err
	}

	if err := c.Exec("COMMIT"); err != nil { // init_connect may have begun a transaction, which would keep locks
		return err
	}
	if err := c.showEverythingAsItIs(); IsTransient(err) { // other errors mean that the server has no such setting
		return err
	}

	// The readers of a snapshot wait within their transactions. Only MariaDB has these limits.
	if c.Dialect.IsMariaDB {
		if err := c.Exec("SET idle_transaction_timeout=0, idle_readonly_transaction_timeout=0"); IsTransient(err) {
			return err
		}
	}

	c.Identity, err = c.Variable(identity)
	return err
}

// allowInvalidDates is the sql_mode without which a date such as February 30 can't be the bound of a chunk.
const allowInvalidDates = "ALLOW_INVALID_DATES"

// sqlMode returns the given modes, and those of the server that change how it computes. Virtual columns and the
// expressions of partitions depend on these.
func (c *Conn) sqlMode(modes ...string) string {
	for _, mode := range []string{"NO_UNSIGNED_SUBTRACTION", "TIME_TRUNCATE_FRACTIONAL", "TIME_ROUND_FRACTIONAL"} {
		if slices.Contains(c.defaultModes, mode) {
			modes = append(modes, mode)
		}
	}
	return strings.Join(modes, ",")
}

// readDialect finds out what the server is. MariaDB can be set to tell any version, but only it executes /*M! comments.
// The same round trip sets defaultModes.
func (c *Conn) readDialect() (schema.Dialect, error) {
	row, err := c.Row(5, "SELECT @@version, @@lower_case_table_names, @@global.character_set_server, 0 /*M! +1 */, "+
		"@@sql_mode LIMIT 1") // sql_select_limit may still be 0
	if err != nil {
		return schema.Dialect{}, err
	}
	c.defaultModes = strings.Split(row[4], ",")

	var major, minor, patch int
	_, _ = fmt.Sscanf(row[0], "%d.%d.%d", &major, &minor, &patch)
	namesMariaDB := strings.Contains(strings.ToLower(row[0]), "mariadb")
	dialect := schema.Dialect{
		IsMariaDB:      namesMariaDB || row[3] == "1",
		Version:        major*10000 + minor*100 + patch,
		LowerCaseNames: int(toNumber(row[1])),
		Charset:        row[2],
	}

	if dialect.IsMariaDB && (!namesMariaDB || major < 10) {
		dialect.Version, err = c.probeMariaDBVersion()
	}
	if mayHaveEarlyJSON := !dialect.IsMariaDB && dialect.Version >= 5_07_08 && dialect.Version < 8_00_11; mayHaveEarlyJSON {
		var one string
		one, err = c.Value("CAST(1e0 AS JSON) LIMIT 1")
		dialect.HasEarlyJSON = one == "1"
	}
	return dialect, err
}

// probeMariaDBVersion returns the highest version whose comments the server executes, which is its own.
func (c *Conn) probeMariaDBVersion() (int, error) {
	executed, ignored := 10_00_00, 99_99_99
	for ignored-executed > 1 {
		middle := (executed + ignored) / 2
		row, err := c.Row(1, fmt.Sprintf("SELECT 0 /*M!%d +1 */ LIMIT 1", middle))
		if err != nil {
			return 0, err
		}

		if row[0] == "1" {
			executed = middle
		} else {
			ignored = middle
		}
	}
	return executed, nil
}

// showEverythingAsItIs undoes the settings by which MySQL hides generated keys, and MariaDB hides events or shows old
// versions of rows.
func (c *Conn) showEverythingAsItIs() error {
	if !c.Dialect.IsMariaDB {
		return c.Exec("SET show_gipk_in_create_table_and_information_schema=1")
	}

	if err := c.Exec("SET skip_replication=0"); err != nil {
		return err
	}

	asOf, err := c.Value("@@system_versioning_asof")
	if err != nil || asOf == "DEFAULT" {
		return err
	}
	// A session can't switch it off. This is the last second in which current rows are valid.
	return c.Exec("SET system_versioning_asof='2038-01-19 03:14:07'")
}

// Another returns a second connection to the same server. It is aborted together with the first.
func (c *Conn) Another(ctx context.Context) (*Conn, error) {
	other, err := Connect(ctx, c.cfg)
	if err != nil {
		return nil, err
	}

	if other.Identity != c.Identity {
		other.Close()
		return nil, fmt.Errorf("%w: %s led to server %s, and now leads to %s",
			mysql.ErrBadConn, c.cfg.Address(), c.Identity, other.Identity)
	}

	stop := context.AfterFunc(c.aborted, other.Abort)
	context.AfterFunc(other.aborted, func() { stop() })
	return other, nil
}

// Close says goodbye, so that the server does not log an aborted connection, and closes the connection.
func (c *Conn) Close() {
	_ = c.socket.SetDeadline(time.Now().Add(time.Second))
	_ = c.Client.Quit()
	c.Abort()
}

// IsAborted reports whether the connection was closed or aborted.
func (c *Conn) IsAborted() bool { return c.aborted.Err() != nil }

// Abort closes the connection at once. A query that is under way fails.
func (c *Conn) Abort() {
	c.stopWatching()
	c.abort()
	_ = c.socket.Close()
}

// InServerZone calls work while the session has the server's default time zone instead of UTC.
func (c *Conn) InServerZone(work func() error) error {
	if err := c.Exec("SET time_zone=DEFAULT"); err != nil {
		return err
	}

	err := work()
	return errors.Join(err, c.Exec("SET time_zone='+00:00'"))
}

// WithServerDates calls work while the session accepts invalid dates only if the server does so by default.
func (c *Conn) WithServerDates(work func() error) error {
	if slices.Contains(c.defaultModes, allowInvalidDates) {
		return work()
	}
	if err := c.Exec("SET sql_mode=" + QuoteText(c.sqlMode())); err != nil {
		return err
	}

	err := work()
	return errors.Join(err, c.Exec("SET sql_mode="+QuoteText(c.sqlMode(allowInvalidDates))))
}

// Flavor returns mysql or mariadb.
func (c *Conn) Flavor() string {
	if c.Dialect.IsMariaDB {
		return mysql.MariaDBFlavor
	}
	return mysql.MySQLFlavor
}

// Exec runs statements, one after the other.
func (c *Conn) Exec(statements ...string) error {
	for _, statement := range statements {
		if _, err := c.Rows(0, statement); err != nil {
			return err
		}
	}
	return nil
}

const maxResultBytes = 32 << 20

// limitResult limits the time and the bytes of the next result.
func (c *Conn) limitResult() {
	if c.cfg.QueryTimeout > 0 {
		_ = c.socket.SetDeadline(time.Now().Add(c.cfg.QueryTimeout))
	}
	c.socket.limitTo(maxResultBytes)
}

func (c *Conn) liftResultLimits() {
	if c.cfg.QueryTimeout > 0 {
		_ = c.socket.SetDeadline(time.Time{})
	}
	c.socket.limitTo(math.MaxInt64)
}

func (c *Conn) execute(query string) (*mysql.Result, error) {
	if ahead, isPrefetched := c.prefetched[query]; isPrefetched {
		delete(c.prefetched, query)
		return ahead.result, ahead.err
	}

	c.limitResult()
	defer c.liftResultLimits()
	result, err := protocol.Execute(c.Client, query)
	if c.socket.isOverLimit() {
		c.Abort()
		return nil, fmt.Errorf("the result of a statement has more than %d MiB", maxResultBytes>>20)
	}

	if err != nil && Code(err) == 0 {
		err = fmt.Errorf("%w: %w", mysql.ErrBadConn, err) // such as the server's last words, which come out of turn
	}
	return result, err
}

// Rows returns so many columns of each row of a result, as text. Null, and a column that is not there, are empty.
func (c *Conn) Rows(columns int, query string) ([][]string, error) {
	result, err := c.execute(query)
	if err != nil {
		return nil, err
	}
	defer result.Close()
	if !result.HasResultset() {
		return nil, nil
	}

	rows := make([][]string, result.RowNumber())
	for i := range rows {
		rows[i] = make([]string, columns)
		for j := range min(columns, result.ColumnNumber()) {
			text, err := result.GetString(i, j)
			if err != nil {
				return nil, err
			}
			rows[i][j] = strings.Clone(text) // the result's memory is reused
		}
	}
	return rows, nil
}

// Row is like Rows for the first row. If there is none, all columns are empty.
func (c *Conn) Row(columns int, query string) ([]string, error) {
	rows, err := c.Rows(columns, query)
	if len(rows) == 0 {
		return make([]string, columns), err
	}
	return rows[0], nil
}

// Value returns the value of an SQL expression.
func (c *Conn) Value(expression string) (string, error) {
	row, err := c.Row(1, "SELECT "+expression)
	if err != nil {
		return "", fmt.Errorf("asking the server for %.200s: %w", expression, err)
	}
	return row[0], nil
}

// Variable returns a global variable, or "" if the server does not have it.
func (c *Conn) Variable(name string) (string, error) {
	value, err := c.Value("@@global." + name)
	if Code(err) == mysql.ER_UNKNOWN_SYSTEM_VARIABLE {
		return "", nil
	}
	return value, err
}

// rowsOfEither runs a query, or if the server does not know it, the same query under another name.
func (c *Conn) rowsOfEither(columns int, query, otherName string) ([][]string, error) {
	rows, err := c.Rows(columns, query)
	if Code(err) == mysql.ER_PARSE_ERROR {
		return c.Rows(columns, otherName)
	}
	return rows, err
}

// Grant returns the statement that gives privileges to the connection's user.
func (c *Conn) Grant(privileges, on string) string {
	user, host := c.cfg.User, "%"
	if account, err := c.Value("CURRENT_USER()"); err == nil {
		if at := strings.LastIndexByte(account, '@'); at >= 0 {
			user, host = account[:at], account[at+1:]
		}
	}
	return fmt.Sprintf("GRANT %s ON %s TO %s@%s", privileges, on, QuoteText(user), QuoteText(host))
}

// QuoteName returns the name of a column or database for use in SQL.
func QuoteName(name string) string {
	return "`" + strings.ReplaceAll(name, "`", "``") + "`"
}

// QuoteTable returns the name of a table for use in SQL.
func QuoteTable(id schema.TableID) string {
	return QuoteName(id.Database) + "." + QuoteName(id.Name)
}

// QuoteText returns a string literal.
func QuoteText(text string) string {
	return "'" + strings.NewReplacer(`\`, `\\`, `'`, `''`).Replace(text) + "'"
}

// toNumber returns 0 for null.
func toNumber(text string) uint64 {
	n, _ := strconv.ParseUint(text, 10, 64)
	return n
}
