package mysql

import (
	"context"
	"maps"
	"regexp"
	"slices"
	"time"

	connectapi "github.com/penstockio/penstock/connect-api"
	"github.com/penstockio/penstock/connectors/internal/relational"
	"github.com/penstockio/penstock/connectors/mysql/internal/schema"
	"github.com/penstockio/penstock/connectors/mysql/internal/server"
)

// publishStatement sends a statement of the log to the schema change topic, once for each table that it has changed.
func (t *task) publishStatement(from origin, statement *schema.Statement, changes []schema.Change) {
	t.schemaChanges++
	from.thread = 0
	if len(changes) == 0 || len(statement.Tables) == 0 {
		from.table = schema.TableID{Database: statement.Database}
		if len(statement.Tables) > 0 {
			from.table = statement.Tables[0]
		}
		t.publishSchemaChange(from, statement.Text)
		return
	}

	for _, change := range changes {
		from.table = change.ID
		if change.IsForgotten {
			t.publishSchemaChange(from, statement.Text)
		} else {
			t.publishSchemaChange(from, statementFor(change, statement), change)
		}
	}
}

var (
	dropTablePrefix   = regexp.MustCompile(`^DROP TABLE (IF EXISTS )?`) // the server writes this statement itself
	renameTablePrefix = regexp.MustCompile(`(?is)^\s*(/\*.*?\*/\s*)*RENAME\s`)
)

// statementFor returns the part of a statement that has made one change. As in Debezium, a consumer that runs the
// statements of all events drops or renames each table once.
func statementFor(change schema.Change, statement *schema.Statement) string {
	if prefix := dropTablePrefix.FindString(statement.Text); prefix != "" {
		return prefix + server.QuoteTable(change.ID)
	}

	from, to := change.PreviousID, change.ID
	renamesSeveral := len(statement.Tables) > 2 && renameTablePrefix.MatchString(statement.Text)
	switch {
	case !renamesSeveral || from.Name == "":
		return statement.Text
	case from.Database == to.Database:
		return "RENAME TABLE " + server.QuoteName(from.Name) + " TO " + server.QuoteName(to.Name)
	}
	return "RENAME TABLE " + server.QuoteTable(from) + " TO " + server.QuoteTable(to)
}

// publishDefinitions sends statements that would create the tables of a first snapshot to the schema change topic.
func (t *task) publishDefinitions(ctx context.Context, v *view) error {
	publish := func(id schema.TableID, sql string, changes ...schema.Change) {
		t.publishSchemaChange(snapshotOrigin(id, v.position, "true"), sql, changes...)
	}

	publish(schema.TableID{}, v.definitions.locales.Server)

	byDatabase := map[string][]server.Definition{}
	for _, definition := range v.definitions.tables {
		id := definition.Table.ID
		byDatabase[id.Database] = append(byDatabase[id.Database], definition)

		publish(id, "DROP TABLE IF EXISTS "+server.QuoteTable(id), schema.Change{Type: schema.Drop, ID: id})
		if err := t.out.FlushIfFull(ctx); err != nil {
			return err
		}
	}

	for _, database := range slices.Sorted(maps.Keys(byDatabase)) {
		id, name := schema.TableID{Database: database}, server.QuoteName(database)
		publish(id, "DROP DATABASE IF EXISTS "+name)
		publish(id, "CREATE DATABASE "+name+v.definitions.locales.Databases[database])
		publish(id, "USE "+name)

		for _, definition := range byDatabase[database] {
			table := definition.Table
			publish(table.ID, definition.SQL, schema.Change{Type: schema.Create, ID: table.ID, Table: table})
			if err := t.out.FlushIfFull(ctx); err != nil {
				return err
			}
		}
	}
	return nil
}

func (t *task) publishSchemaChange(from origin, sql string, changes ...schema.Change) {
	s, database := t.settings, from.table.Database
	isAboutServer := database == "" && from.snapshot != ""
	if !s.SendsSchemaChanges || !isAboutServer && !s.CapturesDatabase(database) {
		return
	}
	if s.OnlyCapturedTables && from.table.Name != "" && !s.IsCaptured(from.table) {
		return
	}

	value := t.source.encode(from)
	value = connectapi.AppendInt(value, time.Now().UnixMilli())
	value = connectapi.AppendString(connectapi.AppendNotNull(value), database)
	value = connectapi.AppendNull(value) // schemaName
	value = relational.AppendOptionalString(value, sql)
	value = schema.AppendTableChanges(value, changes, s.SendsComments)
	t.out.Add(t.source.schemaChanges, connectapi.AppendString(nil, database), value)
}
