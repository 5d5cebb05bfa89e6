package sqldb

import (
	"cmp"
	"context"
	"database/sql"
	"errors"
	"fmt"
	"strings"
	"time"

	connectapi "github.com/penstockio/penstock/connect-api"
	"github.com/penstockio/penstock/connectors/internal/awsiam"
	"github.com/penstockio/penstock/connectors/internal/dial"
	"github.com/penstockio/penstock/connectors/sql/internal/lockstep"
	"github.com/penstockio/penstock/internal/settingname"
)

// connectTimeout is how long connecting may take, unless the URL says otherwise.
const connectTimeout = 8 * time.Second

// DB is a database. It connects when it is first used, and again after a connection has broken.
type DB struct {
	*sql.DB
	Dialect Dialect
	Zone    *time.Location // of columns with a date and a time, but no zone

	cfg     Config
	url     *jdbcURL
	usesIAM bool
}

// IsOceanBase reports whether the URL names OceanBase. Its dialect is MySQL, but it has no InnoDB.
func (db *DB) IsOceanBase() bool { return db.url != nil && db.url.isOceanBase }

// login is whom to log in as, and how to get to the server.
type login struct {
	user, password string

	awsiam.AuthConfig
	dial.SSHConfig
}

// Open returns the database of a configuration, without connecting to it. All its errors are a connectapi.ConfigError.
func Open(cfg Config) (*DB, error) {
	return open(cfg, func(*jdbcURL) {})
}

// OpenUnprepared is like Open, but leaves no prepared statements in a session of PostgreSQL. Many poolers can't keep them.
func OpenUnprepared(cfg Config) (*DB, error) {
	return open(cfg, func(u *jdbcURL) {
		if u.dialect == PostgreSQL {
			u.set("prepareThreshold", "0")
		}
	})
}

// OpenWithoutTimeLimits is like Open, but lifts the limits that MySQL and MariaDB have for the time of a statement.
func OpenWithoutTimeLimits(cfg Config) (*DB, error) {
	return open(cfg, func(u *jdbcURL) { u.liftsTimeLimits = true })
}

func open(cfg Config, adjust func(*jdbcURL)) (*DB, error) {
	u, err := parseURL(cfg.URL)
	if err != nil {
		return nil, connectapi.ConfigError(URLKey, err)
	}
	for name, value := range cfg.properties() {
		u.set(name, value)
	}
	adjust(u)

	db := &DB{Dialect: u.dialect, cfg: cfg, url: u, usesIAM: cfg.UsesIAM()}
	db.Zone, err = cfg.zone()
	if err := errors.Join(err, cfg.checkDialect(u.dialect)); err != nil {
		return nil, err
	}

	as := login{
		user:       cmp.Or(u.take("user", "userName"), cfg.User),
		password:   cmp.Or(u.take("password"), string(cfg.Password)),
		AuthConfig: cfg.AuthConfig,
		SSHConfig:  cfg.SSHConfig,
	}
	if err := as.check(u); err != nil {
		return nil, err
	}

	switch u.dialect {
	case PostgreSQL:
		db.DB, err = openPostgreSQL(u, as)
	case MySQL, MariaDB:
		db.DB, err = openMySQL(u, as)
	case SQLite:
		db.DB, err = openSQLite(u)
	case SQLServer:
		db.DB, err = openSQLServer(u, as)
	case Oracle:
		db.DB, err = openOracle(u, as)
	}
	if err != nil {
		return nil, connectapi.ConfigError(URLKey, err)
	}
	return db, nil
}

// String names the database for a user, as in "PostgreSQL at db:5432".
func (db *DB) String() string {
	if db.Dialect == SQLite {
		return "SQLite at " + db.url.database
	}
	return fmt.Sprintf("%s at %s", db.Dialect, strings.Join(db.url.hosts, ","))
}

// Database returns the name of the database in the URL, which may be empty. For SQLite it is the path of the file.
func (db *DB) Database() string {
	return db.url.database
}

// Warnings returns a connectapi.ConfigWarning for properties that have no effect, and for a dialect that is not
// proven.
func (db *DB) Warnings() error {
	var warnings []error
	if names := db.url.unused(); len(names) > 0 {
		text := "these properties of the Java driver have no effect: " + strings.Join(names, ", ")
		warnings = append(warnings, &connectapi.ConfigWarning{Key: URLKey, Text: text})
	}
	if !db.Dialect.IsProven() {
		text := fmt.Sprintf("the connector was never tested against a server of %s; check its results", db.Dialect)
		warnings = append(warnings, &connectapi.ConfigWarning{Key: URLKey, Text: text})
	}
	return errors.Join(warnings...)
}

// Check connects. If that fails, it returns a connectapi.ConfigError at the key that is most likely wrong.
func (db *DB) Check(ctx context.Context) error {
	err := db.PingContext(ctx)
	if err == nil {
		return nil
	}

	if failure, isOnTheWay := errors.AsType[*dial.Error](err); isOnTheWay {
		return failure.Blame(fmt.Errorf("connecting to %s: %w", db, failure))
	}

	switch Classify(err) {
	case LoginRefused:
		if db.usesIAM {
			return connectapi.ConfigErrorf(awsiam.Key, "logging in to %s with an IAM token: %w. %s", db, err, awsiam.RefusalAdvice)
		}
		err = fmt.Errorf("logging in to %s: %w; check %s and %s",
			db, err, settingname.Of("connection.user"), settingname.Of("connection.password"))
		return connectapi.ConfigError("connection.password", err)
	case Away:
		err = connectapi.NotConnectedError(err)
	}
	return connectapi.ConfigError(URLKey, fmt.Errorf("connecting to %s: %w", db, err))
}

// ExecContext runs a statement, in the group of ctx if that has one.
func (db *DB) ExecContext(ctx context.Context, query string, args ...any) (sql.Result, error) {
	return lockstep.Or(ctx, db.DB).ExecContext(ctx, query, args...)
}

// QueryContext runs a query, in the group of ctx if that has one.
func (db *DB) QueryContext(ctx context.Context, query string, args ...any) (*sql.Rows, error) {
	return lockstep.Or(ctx, db.DB).QueryContext(ctx, query, args...)
}

// QueryRowContext runs a query, in the group of ctx if that has one.
func (db *DB) QueryRowContext(ctx context.Context, query string, args ...any) *sql.Row {
	return lockstep.Or(ctx, db.DB).QueryRowContext(ctx, query, args...)
}
