package objects

import (
	"context"
	"fmt"
	"slices"
	"strings"

	"github.com/penstockio/penstock/connectors/internal/inventory"
	"github.com/penstockio/penstock/connectors/mysql/internal/schema"
	"github.com/penstockio/penstock/connectors/mysql/internal/server"
	"github.com/penstockio/penstock/internal/pipeline/dbobjects"
)

// NewHandler returns the handler for a server.
func NewHandler(cfg *server.Config) dbobjects.Handler {
	return func(ctx context.Context, r dbobjects.Request) (dbobjects.Response, error) {
		conn, err := server.Connect(ctx, cfg)
		if err != nil {
			return dbobjects.Response{}, err
		}
		defer conn.Close()

		d := &dbobjects.Database{Dialect: conn.Flavor()}
		switch r.Op {
		case dbobjects.OpVersion:
		case dbobjects.OpList:
			err = list(conn, d, r.Namespaces)
		case dbobjects.OpDump:
			err = dump(conn, d, r.Namespaces)
		default:
			err = fmt.Errorf("the source has no operation %.40q", r.Op)
		}
		if err == nil && r.WantsDefinitions {
			err = defineTables(conn, d)
		}
		return dbobjects.Response{Database: d}, err
	}
}

func list(conn *server.Conn, d *dbobjects.Database, databases []string) error {
	grants, err := conn.Rows(1, "SHOW GRANTS")
	if err != nil {
		return fmt.Errorf("reading the user's privileges: %w", err)
	}

	query := func(sql string) ([][]string, error) { return conn.Rows(inventory.MySQLColumns, sql) }
	for _, database := range databases {
		objects, err := inventory.MySQL(query, database)
		if err != nil {
			return err
		}
		d.Objects = append(d.Objects, objects...)

		if kinds, privileges := findUnseen(slices.Concat(grants...), database); len(kinds) > 0 {
			grant := conn.Grant(strings.Join(privileges, ", "), server.QuoteName(database)+".*")
			d.Objects = append(d.Objects, dbobjects.Object{
				Kind:     dbobjects.Unseen,
				Identity: strings.Join(kinds, " or ") + " that " + database + " may have",
				LeftOut:  "the source's user may not see them. Run " + grant,
			})
		}
	}
	return nil
}

func dump(conn *server.Conn, d *dbobjects.Database, databases []string) error {
	if err := list(conn, d, databases); err != nil {
		return err
	}

	for i := range d.Objects {
		switch o := &d.Objects[i]; o.Kind {
		case dbobjects.Table:
		case dbobjects.Sequence:
			o.LeftOut = "pipelines copy no sequences of MariaDB"
		case dbobjects.Unseen:
			return fmt.Errorf("schema: database can't copy %s, because %s", o.Key(), o.LeftOut)
		default:
			if err := define(conn, o); err != nil {
				return fmt.Errorf("reading %s: %w", o.Key(), err)
			}
		}
	}

	// The parameters of a routine get the character set that its database has.
	for _, database := range databases {
		row, err := conn.Row(1, "SELECT default_collation_name FROM information_schema.schemata WHERE schema_name = "+
			server.QuoteText(database))
		if err != nil {
			return fmt.Errorf("reading the collation of database %s: %w", database, err)
		}
		o := dbobjects.Object{Kind: dbobjects.Locale, Identity: "of " + database, SQL: "ALTER DATABASE COLLATE " + row[0]}
		o.Name.Namespace = database
		d.Objects = slices.Insert(d.Objects, 0, o)
	}
	return nil
}

// defineTables adds the definitions of the tables that the user may read.
func defineTables(conn *server.Conn, d *dbobjects.Database) error {
	for _, o := range d.Objects {
		if o.Kind != dbobjects.Table {
			continue
		}

		id := schema.TableID{Database: o.Name.Namespace, Name: o.Name.Table}
		row, err := conn.Row(2, "SHOW CREATE TABLE "+server.QuoteTable(id))
		if server.IsDenied(err) {
			continue
		} else if err != nil {
			return fmt.Errorf("reading the definition of table %s: %w", id, err)
		}

		d.Definitions = append(d.Definitions, dbobjects.Definition{
			Kind:       o.Kind,
			Name:       id.Name,
			Subject:    o.Key(),
			Table:      o.Name,
			SQL:        conn.Dialect.Parse(row[1], schema.Session{Database: id.Database}).Text, // without passwords
			IsOfSchema: true,
		})
	}
	return nil
}

// define reads the SQL and the settings of an object with SHOW CREATE.
func define(conn *server.Conn, o *dbobjects.Object) error {
	const maxColumns = 6
	name := server.QuoteTable(schema.TableID{Database: o.Name.Namespace, Name: o.Name.Table})
	row, err := conn.Row(maxColumns, "SHOW CREATE "+strings.ToUpper(o.Kind)+" "+name)
	if server.IsDenied(err) && o.Kind == dbobjects.View {
		return fmt.Errorf("%w. Run %s", err, conn.Grant("SELECT, SHOW VIEW", server.QuoteName(o.Name.Namespace)+".*"))
	} else if err != nil {
		return err
	}

	switch o.Kind {
	case dbobjects.View:
		o.SQL, o.Settings = row[1], map[string]string{"sql_mode": "", "collation_connection": row[3]}
	case dbobjects.Event:
		o.SQL, o.Settings = row[3], map[string]string{"sql_mode": row[1], "time_zone": row[2], "collation_connection": row[5]}
	default:
		o.SQL, o.Settings = row[2], map[string]string{"sql_mode": row[1], "collation_connection": row[4]}
	}
	if o.SQL == "" {
		return fmt.Errorf("the user may not see its definition. Run %s", conn.Grant("SELECT", "*.*"))
	}
	return nil
}
