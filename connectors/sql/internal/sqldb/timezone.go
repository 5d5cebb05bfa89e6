package sqldb

import (
	"context"
	"fmt"
	"time"
)

// SessionZone is the time zone of a session, in the forms that its server's setting takes.
type SessionZone struct {
	Name   string // empty for SQLite, whose sessions have no zone
	Offset string // the present one, such as +01:00; only for MySQL and MariaDB
}

// UsualTimeZone returns the time zone that the server gives to an ordinary session of the user. It opens such a session,
// since those of a DB choose UTC as they connect, which hides the settings of the server, the database and the role.
func (db *DB) UsualTimeZone(ctx context.Context) (zone SessionZone, _ error) {
	if db.Dialect != PostgreSQL && !db.Dialect.IsMySQL() {
		return zone, nil
	}

	ordinary, err := open(db.cfg, func(u *jdbcURL) {
		u.keepsTimeZone = true
		u.set("prepareThreshold", "0") // see OpenUnprepared
	})
	if err != nil {
		return zone, err
	}
	defer func() { _ = ordinary.Close() }() // it has written nothing

	session := ordinary.DB // which joins no group of ctx
	if db.Dialect == PostgreSQL {
		err = session.QueryRowContext(ctx, "SELECT pg_catalog.current_setting('TimeZone')").Scan(&zone.Name)
	} else {
		const query = "SELECT @@session.time_zone, TIMESTAMPDIFF(SECOND, UTC_TIMESTAMP(), NOW())"
		var seconds int
		err = session.QueryRowContext(ctx, query).Scan(&zone.Name, &seconds)
		zone.Offset = time.Now().In(time.FixedZone("", seconds)).Format("-07:00")
	}
	if err != nil {
		return zone, fmt.Errorf("reading the user's time zone from %s: %w", db, err)
	}
	return zone, nil
}
