package sink

import (
	"context"
	"crypto/sha256"
	"fmt"
	"strings"
	"unicode/utf8"

	connectapi "github.com/penstockio/penstock/connect-api"
	"github.com/penstockio/penstock/connectors/jdbc/internal/sqldb"
)

// hashLength is the length of what a shortened name ends with: an underscore and eight hexadecimal digits.
const hashLength = 9

// cutName returns as much of a table's name as the database allows, if room is left for a suffix of that length.
func cutName(d sqldb.Dialect, name string, suffix int) string {
	switch {
	case d == sqldb.PostgreSQL:
		return cutBytes(name, maxPostgreSQLName-suffix)
	case d.IsMySQL():
		return cutCharacters(name, 64-suffix)
	case d == sqldb.Oracle:
		return cutBytes(name, 128-suffix)
	case d == sqldb.SQLServer:
		return cutCharacters(name, 128-suffix)
	}
	return name
}

func cutBytes(name string, limit int) string {
	if len(name) <= limit {
		return name
	}
	return strings.ToValidUTF8(name[:limit], "")
}

func cutCharacters(name string, limit int) string {
	if utf8.RuneCountInString(name) <= limit {
		return name
	}
	return string([]rune(name)[:limit])
}

func isTooLong(d sqldb.Dialect, name sqldb.TableName) bool {
	return cutName(d, name.Table, 0) != name.Table
}

// shortName returns the table that stands for a name which is too long. Its name ends with a hash of the whole one. Users
// have tables of such names, so the rule must not change.
//
// Confluent's sink only cuts a name in PostgreSQL. Under its class name, a table that it may have left is used instead.
func (s *settings) shortName(ctx context.Context, db *sqldb.DB, long sqldb.TableName) (sqldb.TableName, error) {
	hashed, cut := long, long
	sum := sha256.Sum256([]byte(long.Table))
	hashed.Table = cutName(db.Dialect, long.Table, hashLength) + s.identifier(db.Dialect, fmt.Sprintf("_%x", sum[:4]))
	if !s.usesCutNames || db.Dialect != sqldb.PostgreSQL {
		return hashed, nil
	}

	cut.Table = cutName(db.Dialect, long.Table, 0)
	for _, name := range []sqldb.TableName{hashed, cut} {
		if description, err := db.Describe(ctx, db, name); err != nil || description != nil {
			return name, err
		}
	}
	return hashed, nil
}

// shorten is like shortName, but remembers the result and tells the user.
func (t *task) shorten(ctx context.Context, long sqldb.TableName) (sqldb.TableName, error) {
	if name, ok := t.shortNames[long]; ok {
		return name, nil
	}

	t.abandonStream() // it has the only connection
	name, err := t.settings.shortName(ctx, t.db, long)
	if err != nil {
		return name, err
	}
	t.shortNames[long] = name
	t.cachedBytes += 200 + len(long.Table)

	t.Status.Set(connectapi.Condition{
		Code:     codeNameShortened,
		Subject:  connectapi.Subject{Table: name.String()},
		Severity: connectapi.SeverityInfo,
		Message: fmt.Sprintf("the name %.300s is too long for %s, so its rows go into table %s. To choose another name, set "+
			"topics.to.tables.mapping, and rename the table", long, t.db.Dialect, name),
	})
	return name, nil
}
