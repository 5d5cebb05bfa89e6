package mysql

import (
	"cmp"
	"context"
	"database/sql/driver"
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/penstockio/penstock/connect-api/replica"
	"github.com/penstockio/penstock/connect-api/tablescan"
	"github.com/penstockio/penstock/connectors/internal/inventory"
	"github.com/penstockio/penstock/connectors/sql/internal/batches"
	"github.com/penstockio/penstock/connectors/sql/internal/sqldb"
	"github.com/penstockio/penstock/connectors/sql/internal/sqltarget/dialect"
	"github.com/penstockio/penstock/connectors/sql/internal/sqltarget/store"
	"github.com/penstockio/penstock/connectors/sql/internal/sqltarget/wholedb"
	"github.com/penstockio/penstock/internal/pipeline/dbobjects"
)

// DDL can't be rolled back. So a rehearsal really creates the views and routines, which do nothing by themselves, and
// only tries the privileges for triggers and events. It ends by comparing the tables with the source's (showcheck.go).

// objectSteps implements [dialect.ObjectSteps].
type objectSteps struct {
	*Dialect
	list func() (replica.OwnTables, error)
}

func (d *Dialect) ObjectSteps(list func() (replica.OwnTables, error)) dialect.ObjectSteps {
	return objectSteps{d, list}
}

func (d *Dialect) ListObjects(ctx context.Context, r dbobjects.Request) (map[string]dbobjects.Object, []tablescan.SchemaGap, error) {
	present, err := objectSteps{Dialect: d}.readPresent(ctx, r.Database)
	return present, nil, err
}

// Prepare has nothing to do, since no table needs a routine.
func (objectSteps) Prepare(context.Context, *dbobjects.Database) ([]string, error) { return nil, nil }

func (objectSteps) CopyLarge(context.Context, dbobjects.Request) (dbobjects.Response, error) {
	return dbobjects.Response{}, errors.New("MySQL has no large objects")
}

var quote = sqldb.MySQL.Quote

// databaseFor returns the database that gets the objects of one in the source.
func (m objectSteps) databaseFor(source string) string { return cmp.Or(m.DB.Database(), source) }

func namespacesOf(d *dbobjects.Database) (namespaces []string) {
	for _, o := range d.Objects {
		if o.Name.Namespace != "" && !slices.Contains(namespaces, o.Name.Namespace) {
			namespaces = append(namespaces, o.Name.Namespace)
		}
	}
	return namespaces
}

// readPresent returns the target's objects under the names that they have in the source.
func (m objectSteps) readPresent(ctx context.Context, d *dbobjects.Database) (wholedb.ByKey, error) {
	present := wholedb.ByKey{}
	return present, m.InTransaction(ctx, func(tx *batches.Transaction) error {
		query := func(sql string) ([][]string, error) { return sqldb.Texts(ctx, tx, sql) }
		for _, namespace := range namespacesOf(d) {
			objects, err := inventory.MySQL(query, m.databaseFor(namespace))
			if err != nil {
				return err
			}
			for _, o := range objects {
				o.Identity = namespace + "." + o.Name.Table
				present[o.Key()] = o
			}
		}
		return nil
	})
}

func (m objectSteps) Plan(ctx context.Context, d *dbobjects.Database) (gaps []tablescan.SchemaGap, _ error) {
	present, err := m.readPresent(ctx, d)
	if err != nil {
		return nil, err
	}

	// A user who may not read the accounts can hardly name another definer, and the rehearsal says so.
	rows, _ := sqldb.Texts(ctx, m.DB, "SELECT CONCAT(user, '@', host) FROM mysql.user")
	known := map[string]bool{"": true}
	for _, row := range rows {
		known[inventory.Account(row[0])] = true
	}

	hasEvents, names := false, map[[3]string]string{}
	for _, o := range d.Objects {
		if o.SQL == "" || o.Kind == dbobjects.Locale {
			continue
		}

		name := [3]string{o.Kind, m.databaseFor(o.Name.Namespace), o.Name.Table}
		if other := names[name]; other != "" {
			return nil, fmt.Errorf("%s and %s would get the same name. Remove the database from the target's URL", other, o.Key())
		}
		names[name], hasEvents = o.Key(), hasEvents || o.Kind == dbobjects.Event

		if len(rows) > 0 && !known[o.Definer] {
			sql := fmt.Sprintf("CREATE USER %s ACCOUNT LOCK, and grant it what %s needs", o.Definer, o.Key())
			gaps, known[o.Definer] = append(gaps, dbobjects.Role{Name: o.Definer, SQL: sql}.Gap(true)), true
		}
	}

	isOff, err := sqldb.HasRows(ctx, m.DB, "FROM DUAL WHERE @@event_scheduler <> 'ON'")
	if hasEvents && isOff {
		gaps = append(gaps, dbobjects.Object{Kind: "a running", Identity: "event scheduler"}.Gap("event_scheduler is not ON"))
	}
	return append(gaps, wholedb.LeftOut(d, present)...), err
}

// recordName returns the name of the table with the record. Several pipelines may write into one server.
func (m objectSteps) recordName() string {
	return store.OwnPrefix + "objects_" + replica.Name{Table: m.Owner}.Hash()
}

// findRecord returns the database that has the table with the record, or "".
func (m objectSteps) findRecord(ctx context.Context) (string, error) {
	rows, err := sqldb.Texts(ctx, m.DB, "SELECT table_schema FROM information_schema.tables WHERE table_name = ?", m.recordName())
	return cmp.Or(slices.Concat(rows...)...), err
}

func (m objectSteps) recordIn(database string) string { return quote(database) + "." + m.recordName() }

func (m objectSteps) Rehearse(ctx context.Context, r dbobjects.Request) (dbobjects.Response, error) {
	stored := *r.Database
	stored.Definitions = nil
	gaps, err := m.tryObjects(ctx, &stored)
	if err != nil {
		return dbobjects.Response{}, err
	}

	response, err := m.CheckTables(ctx, r)
	response.Gaps = append(gaps, response.Gaps...)
	return response, err
}

func (m objectSteps) tryObjects(ctx context.Context, d *dbobjects.Database) ([]tablescan.SchemaGap, error) {
	database, err := m.findRecord(ctx)
	if err != nil {
		return nil, err
	}
	database = cmp.Or(database, m.databaseFor(cmp.Or(namespacesOf(d)...)))
	if err := m.replaceRecord(ctx, m.recordIn(database), d); err != nil {
		return nil, err
	}

	present, err := m.readPresent(ctx, d)
	if err != nil {
		return nil, err
	}

	// A view can't have its name yet if the copy of a dropped table has that. The cutover moves the table away.
	tried, name := *d, m.recordName()
	tried.Objects = slices.DeleteFunc(slices.Clone(d.Objects), func(o dbobjects.Object) bool {
		return o.Kind == dbobjects.View && present.Has(dbobjects.Object{Kind: dbobjects.Table, Identity: o.Identity})
	})
	rewriter := newRewriter(d, m.DB.Database())

	return m.createAll(ctx, &tried, func(o dbobjects.Object) []string {
		standIn := map[string]string{
			dbobjects.Trigger: "BEFORE DELETE ON " + name + " FOR EACH ROW DO 0",
			dbobjects.Event:   "ON SCHEDULE EVERY 1 DAY DISABLE DO DO 0",
		}[o.Kind]
		if standIn == "" {
			return m.statementsFor(o, rewriter)
		}

		create := fmt.Sprintf("CREATE DEFINER = %s %s %s %s", cmp.Or(o.Definer, "CURRENT_USER"), o.Kind, name, standIn)
		drop := "DROP " + o.Kind + " IF EXISTS " + name
		return []string{"USE " + quote(database), drop, create, drop}
	})
}

// replaceRecord stores some objects. It first drops what an earlier rehearsal has created, and the source no longer has.
func (m objectSteps) replaceRecord(ctx context.Context, table string, d *dbobjects.Database) error {
	return m.InTransaction(ctx, func(tx *batches.Transaction) error {
		create := "CREATE TABLE IF NOT EXISTS " + table + " (id INT PRIMARY KEY, record LONGTEXT NOT NULL)" +
			tableOptions
		if err := tx.ExecAll(ctx, create); err != nil {
			return err
		}

		r, err := wholedb.ReadRecord(ctx, tx, table)
		if err != nil {
			return err
		}

		wanted := wholedb.Index(d.Objects)
		for _, was := range cmp.Or(r.Rehearsed, d).Objects {
			wasCreated := was.SQL != "" && (was.IsRoutine() || was.Kind == dbobjects.View)
			if wasCreated && wanted[was.Key()].SQL == "" {
				if err := tx.ExecAll(ctx, m.drop(was)); err != nil {
					return err
				}
			}
		}

		r.Rehearsed = d
		_, err = tx.ExecContext(ctx, "REPLACE INTO "+table+" VALUES (1, ?)", r.Encode())
		return err
	})
}

func (m objectSteps) Restore(ctx context.Context) ([]tablescan.SchemaGap, error) {
	database, err := m.findRecord(ctx)
	if database == "" {
		return nil, cmp.Or(err, wholedb.ErrNotRehearsed)
	}
	r, err := wholedb.ReadRecord(ctx, m.DB, m.recordIn(database))
	if err != nil || r.Rehearsed == nil {
		return nil, cmp.Or(err, wholedb.ErrNotRehearsed)
	}

	rewriter := newRewriter(r.Rehearsed, m.DB.Database())
	return m.createAll(ctx, r.Rehearsed, func(o dbobjects.Object) []string { return m.statementsFor(o, rewriter) })
}

func (m objectSteps) Forget(ctx context.Context) error {
	database, err := m.findRecord(ctx)
	if database != "" {
		_, err = m.DB.ExecContext(ctx, "DROP TABLE "+m.recordIn(database))
	}
	return err
}

func (m objectSteps) drop(o dbobjects.Object) string {
	return "DROP " + o.Kind + " IF EXISTS " + quote(m.databaseFor(o.Name.Namespace)) + "." + quote(o.Name.Table)
}

func (m objectSteps) statementsFor(o dbobjects.Object, r rewriter) []string {
	use := "USE " + quote(m.databaseFor(o.Name.Namespace))
	if collation, isLocale := strings.CutPrefix(o.SQL, "ALTER DATABASE COLLATE "); isLocale {
		return []string{use, "ALTER DATABASE COLLATE " + quote(m.collationFor(collation))}
	}
	return []string{use, m.drop(o), r.rewrite(o)}
}

// collationFor returns the collation that a table would get for one of the source.
func (m objectSteps) collationFor(source string) string {
	return cmp.Or(m.SchemaServer().CollationFor(source), source)
}

// createAll runs the statements for each object with the settings of that object, and returns what the target lacks.
func (m objectSteps) createAll(
	ctx context.Context, d *dbobjects.Database, statementsFor func(dbobjects.Object) []string,
) ([]tablescan.SchemaGap, error) {
	gaps, err := m.Plan(ctx, d)
	if err != nil {
		return nil, err
	}

	conn, err := m.DB.Conn(ctx)
	if err != nil {
		return nil, err
	}
	defer func() { _ = conn.Raw(func(any) error { return driver.ErrBadConn }) }() // that keeps its settings out of the pool

	causes, err := wholedb.CreateAll(d.Objects, func(o dbobjects.Object) (cause, _ error) {
		modes := strings.Split(o.Settings["sql_mode"], ",")
		modes = slices.DeleteFunc(modes, func(mode string) bool { return mode == "NO_AUTO_CREATE_USER" && !m.server.isMariaDB })
		collation := m.collationFor(cmp.Or(o.Settings["collation_connection"], "utf8mb4_general_ci"))
		_, cause = conn.ExecContext(ctx, "SET lock_wait_timeout = 5, sql_mode = ?, collation_connection = ?, time_zone = ?",
			strings.Join(modes, ","), collation, cmp.Or(o.Settings["time_zone"], "+00:00"))

		for statements := statementsFor(o); len(statements) > 0 && cause == nil; statements = statements[1:] {
			_, cause = conn.ExecContext(ctx, statements[0])
		}
		if cause != nil && (store.IsTransient(ctx, cause) || errors.Is(cause, driver.ErrBadConn)) {
			return nil, cause
		}
		return cause, nil
	})

	for _, o := range d.Objects {
		if cause := causes[o.Key()]; cause != nil {
			gaps = append(gaps, o.Refusal(cause.Error()))
		}
	}
	return gaps, err
}
