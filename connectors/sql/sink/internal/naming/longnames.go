package naming

import (
	"context"
	"crypto/sha256"
	"fmt"
	"unicode/utf8"

	"github.com/penstockio/penstock/connectors/sql/internal/sqldb"
	"github.com/penstockio/penstock/internal/limits/shorten"
)

// hashLength is the length of what a shortened name ends with: an underscore and eight hexadecimal digits.
const hashLength = 9

// cutName returns as much of a table's name as the database allows, if room is left for a suffix of that length.
func cutName(d sqldb.Dialect, name string, suffix int) string {
	switch {
	case d == sqldb.PostgreSQL:
		return shorten.Cut(name, maxPostgreSQLName-suffix)
	case d.IsMySQL():
		return cutCharacters(name, 64-suffix)
	case d == sqldb.Oracle:
		return shorten.Cut(name, 128-suffix)
	case d == sqldb.SQLServer:
		return cutCharacters(name, 128-suffix)
	}
	return name
}

func cutCharacters(name string, limit int) string {
	if utf8.RuneCountInString(name) <= limit {
		return name
	}
	return string([]rune(name)[:limit])
}

// IsTooLong reports whether a table needs a ShortName.
func IsTooLong(d sqldb.Dialect, name sqldb.TableName) bool {
	return cutName(d, name.Table, 0) != name.Table
}

// ShortName returns the table that stands for a name which is too long. Its name ends with a hash of the whole one. Users
// have tables of such names, so the rule must not change.
//
// Confluent's sink only cuts a name in PostgreSQL. Under its class name, a table that it may have left is used instead.
func (r *Rules) ShortName(ctx context.Context, db *sqldb.DB, long sqldb.TableName) (sqldb.TableName, error) {
	hashed, cut := long, long
	sum := sha256.Sum256([]byte(long.Table))
	hashed.Table = cutName(db.Dialect, long.Table, hashLength) + r.Identifier(db.Dialect, fmt.Sprintf("_%x", sum[:4]))
	if !r.UsesCutNames || db.Dialect != sqldb.PostgreSQL {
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
