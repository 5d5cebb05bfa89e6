package mysql

import (
	"context"
	"fmt"
	"regexp"

	"github.com/penstockio/penstock/connectors/mysql/internal/binlog"
	"github.com/penstockio/penstock/connectors/mysql/internal/schema"
	"github.com/penstockio/penstock/connectors/mysql/internal/server"
)

// learnDatabaseCharset asks the server for the default character set of a statement's database, if the catalog lacks
// it. CREATE DATABASE IF NOT EXISTS does not tell it, because that is also logged if it has done nothing.
func (s *sender) learnDatabaseCharset(ctx context.Context, statement *schema.Statement) error {
	name, stated := statement.Database, statement.ConditionalCharset()
	isNeeded := len(statement.Tables) > 0 || stated != ""
	if !isNeeded || s.tables.Catalog.HasDatabase(name) || !s.settings.CapturesDatabase(name) {
		return nil
	}

	databases, err := s.conn.Databases()
	present := databases[name]
	if err != nil || present == "" || present == stated {
		return err
	}

	effect, err := s.lookahead.EffectOnCharsetAfter(ctx, name, s.commit.End)
	if err != nil {
		return err
	}
	if effect == server.Untouched {
		s.tables.Catalog.SetDatabase(name, present)
		s.history.Add(&schema.Record{Database: name, Databases: map[string]string{name: present}})
	} else if stated != "" {
		s.log.Warn("CREATE DATABASE IF NOT EXISTS is taken to have created the database. If it existed with another "+
			"character set, take a new snapshot of its tables", "database", name, "charset", stated)
	}
	return nil
}

// zoneSuffix matches the end of a literal that names its own time zone.
var zoneSuffix = regexp.MustCompile(`:[\d.]+[-+]\d\d:\d\d$`)

// convertDefaultsToUTC converts the defaults that a statement gives to TIMESTAMP columns from the zone of its session.
// The server does it, since only it knows what a name such as SYSTEM means.
func (s *sender) convertDefaultsToUTC(query binlog.Query) error {
	if query.TimeZone == "" || query.TimeZone == "+00:00" {
		return nil
	}

	for _, value := range query.TimestampDefaults(s.tables.Catalog) {
		isLiteral := value.Kind == schema.StringDefault || value.Kind == schema.NumberDefault
		if !isLiteral || zoneSuffix.MatchString(value.Text) {
			continue
		}

		// The result is null for a zero date, and if the zone makes no difference.
		converted, err := s.conn.Value(fmt.Sprintf("NULLIF(CONVERT_TZ(%s, %s, '+00:00'), CAST(%[1]s AS DATETIME(6)))",
			server.QuoteText(value.Text), server.QuoteText(query.TimeZone)))
		if err != nil {
			return err
		}
		if converted != "" {
			*value = schema.Default{Kind: schema.StringDefault, Text: converted}
		}
	}
	return nil
}
