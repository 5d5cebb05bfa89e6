package mysql

import (
	"fmt"
	"slices"
	"strings"

	"github.com/penstockio/penstock/connectors/mysql/internal/binlog"
	"github.com/penstockio/penstock/connectors/mysql/internal/objects"
	"github.com/penstockio/penstock/connectors/mysql/internal/schema"
	"github.com/penstockio/penstock/connectors/mysql/internal/server"
)

// A session with another binlog_format logs a statement in the place of its rows. Through a trigger, a view or a stored function,
// such a statement may have changed any table, so a pipeline resyncs all of them. Tools such as pt-heartbeat log statements all the
// time, so the task first asks the server whether the statement can have had such an effect.

// sideEffects is what the server has said about the objects through which a statement can change other tables.
type sideEffects struct {
	readAt    binlog.Position           // it serves the statements that were logged before
	functions []string                  // in lower case
	causes    map[schema.TableID]string // empty for a plain table
}

// resyncAfterSideEffects resyncs all tables if a statement may have changed others than it names.
func (s *sender) resyncAfterSideEffects(statement binlog.Query) error {
	cause, err := s.findSideEffect(statement)
	if err != nil {
		return fmt.Errorf("looking for the triggers of a statement that was logged instead of rows: %w", err)
	}
	if cause != "" {
		s.replicas.InvalidateAll("a session logged a statement instead of rows (binlog_format), which may have changed any " +
			"table, since " + cause)
	}
	return nil
}

func (s *sender) findSideEffect(statement binlog.Query) (cause string, err error) {
	known := &s.sideEffects
	if known.causes == nil || !s.conn.Order.IsBefore(s.commit.Start, known.readAt) {
		if *known, err = readSideEffects(s.conn); err != nil {
			return "", err
		}
	}

	text := strings.ToLower(strings.Join(strings.Fields(strings.ReplaceAll(statement.SQL, "`", "")), ""))
	if at := slices.IndexFunc(known.functions, func(name string) bool { return strings.Contains(text, name+"(") }); at >= 0 {
		return "it may call the function " + known.functions[at], nil
	}

	for _, id := range statement.Tables {
		if _, isKnown := known.causes[id]; !isKnown && !s.settings.IsIgnoredBuiltin(id.Database) {
			if cause, err = s.describeSideEffects(id); err != nil {
				return "", err
			}
			known.causes[id] = cause
		}
		if known.causes[id] != "" {
			return known.causes[id], nil
		}
	}
	return "", nil
}

func readSideEffects(conn *server.Conn) (sideEffects, error) {
	end, err := conn.LogEnd()
	if err != nil {
		return sideEffects{}, err
	}
	rows, err := conn.Rows(1, "SELECT DISTINCT LOWER(routine_name) FROM information_schema.routines "+
		"WHERE routine_type = 'FUNCTION' AND routine_schema <> 'sys'")
	if err != nil {
		return sideEffects{}, err
	}
	return sideEffects{readAt: end, functions: slices.Concat(rows...), causes: map[schema.TableID]string{}}, nil
}

// describeSideEffects returns why a write to a table may change other tables, or "". Triggers that the user can't see only count in
// the captured databases, since no user has privileges on the tables of each tool.
func (t *task) describeSideEffects(id schema.TableID) (string, error) {
	database, name := server.QuoteText(id.Database), server.QuoteText(id.Name)
	rows, err := t.conn.Rows(1, fmt.Sprintf(`SELECT CONCAT('has the trigger ', trigger_name) FROM information_schema.triggers
		WHERE event_object_schema = %s AND event_object_table = %s UNION ALL SELECT 'is a view' FROM information_schema.tables
		WHERE table_schema = %[1]s AND table_name = %[2]s AND table_type = 'VIEW'`, database, name))
	switch {
	case err != nil:
		return "", err
	case len(rows) > 0:
		return id.String() + " " + rows[0][0], nil
	case !t.settings.CapturesDatabase(id.Database):
		return "", nil
	}

	if seesTriggers, err := objects.SeesTriggers(t.conn, id.Database); seesTriggers || err != nil {
		return "", err
	}
	return fmt.Sprintf("the user can't see whether %s has triggers. To avoid such resyncs, run %s",
		id, t.conn.Grant("TRIGGER", server.QuoteName(id.Database)+".*")), nil
}
