package objects

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"strings"

	connectapi "github.com/penstockio/penstock/connect-api"
	"github.com/penstockio/penstock/connect-api/tablescan"
	"github.com/penstockio/penstock/connect-api/tablestream"
	"github.com/penstockio/penstock/connectors/internal/inventory"
	"github.com/penstockio/penstock/connectors/internal/pgdump"
	"github.com/penstockio/penstock/connectors/postgres/internal/server"
	"github.com/penstockio/penstock/internal/pipeline/dbobjects"
)

// NewSession returns a session that serves the requests of package dbobjects, and passes all others on.
func NewSession(target *server.Target, other connectapi.Scanner) connectapi.Scanner {
	s := &session{target: target}
	s.Scanner = dbobjects.WithHandler(other, s.handle)
	return s
}

type session struct {
	connectapi.Scanner
	target *server.Target
	conn   *server.Conn // nil before the first request
}

func (s *session) Close(ctx context.Context) error {
	if s.conn != nil {
		s.conn.Close()
	}
	return s.Scanner.Close(ctx)
}

func (s *session) handle(ctx context.Context, r dbobjects.Request) (response dbobjects.Response, err error) {
	if s.conn == nil {
		if s.conn, err = s.target.Connect(context.WithoutCancel(ctx)); err != nil {
			return response, err
		}
	}
	defer context.AfterFunc(ctx, s.conn.Abort)()

	switch r.Op {
	case dbobjects.OpVersion:
		response.Database, err = s.identify()
	case dbobjects.OpList:
		response.Database = &dbobjects.Database{Dialect: tablestream.PostgreSQL}
		response.Database.Objects, err = inventory.PostgreSQL(s.conn.Query)
		if err == nil && r.IsWayBack {
			exposePartitions(response.Database)
			err = s.addContents(response.Database, advanceSequence)
		}
		if err == nil && r.WantsDefinitions {
			s.defineTables(ctx, response.Database, r.SearchPath)
		}
	case dbobjects.OpDump:
		response.Database, err = s.dump(ctx, r)
	case dbobjects.OpListLarge:
		response.Page, err = s.listLarge(r.Page.After)
	case dbobjects.OpReadLarge:
		response.Pieces, err = r.Pieces, s.readLarge(r.Pieces)
	default:
		err = fmt.Errorf("the source has no operation %.40q", r.Op)
	}
	return response, err
}

// The version covers the functions, and each use of something that is neither a relation nor a schema.
const identityQuery = `
SELECT format('%I (OID %s)', datname, oid), (
	SELECT count(*) || ' ' || COALESCE(sum(hashtext(xmin::text)), 0) FROM (
		SELECT xmin FROM pg_proc WHERE oid >= 16384
		UNION ALL
		SELECT xmin FROM pg_depend WHERE refobjid >= 16384 AND deptype = 'n'
			AND refclassid NOT IN ('pg_class'::regclass, 'pg_namespace'::regclass)) AS catalog_rows)
FROM pg_database WHERE datname = current_database()`

func (s *session) identify() (*dbobjects.Database, error) {
	d := &dbobjects.Database{Dialect: tablestream.PostgreSQL, CopiesAhead: true}
	rows, err := s.conn.Query(identityQuery)
	for _, row := range rows {
		d.ID, d.Version = row[0], row[1]
	}
	return d, err
}

func (s *session) dump(ctx context.Context, r dbobjects.Request) (*dbobjects.Database, error) {
	d, err := s.identify()
	if err != nil {
		return nil, err
	}
	entries, err := s.readEntries(ctx, r.SearchPath)
	if err != nil {
		return nil, fmt.Errorf("schema: database can't read the database: %w", err)
	}
	listed, err := inventory.PostgreSQL(s.conn.Query)
	if err != nil {
		return nil, err
	}

	d.Objects = join(listed, entries)
	if r.WantsDefinitions {
		d.Definitions = pgdump.Definitions(d.Objects, entries)
	}
	if err := s.addContents(d, setSequence); err != nil {
		return nil, err
	}
	if err := s.addRowsOfExtensions(d); err != nil {
		return nil, err
	}
	d.Roles, err = s.readRoles(entries)
	return d, err
}

func (s *session) readEntries(ctx context.Context, searchPath string) ([]pgdump.Entry, error) {
	programs, err := pgdump.Find(ctx, searchPath, s.conn.Version)
	if err != nil {
		return nil, err
	}

	lent, err := s.conn.Sibling(ctx)
	if err != nil {
		return nil, err
	}
	defer lent.Close()
	return programs.ReadEntries(ctx, lent.Lend())
}

// defineTables adds the definitions of what the full schema creates. That schema also works without pg_dump.
func (s *session) defineTables(ctx context.Context, d *dbobjects.Database, searchPath string) {
	entries, err := s.readEntries(ctx, searchPath)
	if err != nil {
		d.DefinitionsError = err.Error()
	}
	d.Definitions = slices.DeleteFunc(pgdump.Definitions(d.Objects, entries), func(d dbobjects.Definition) bool {
		return !d.IsOfSchema && !d.IsShared()
	})
}

// addContents adds the values of the sequences that belong to no table, and the refreshes of materialized views.
func (s *session) addContents(d *dbobjects.Database, statementFor func(string, tablescan.Sequence) string) error {
	rows, err := s.conn.Query("SELECT oid::regclass FROM pg_class WHERE NOT relispopulated")
	if err != nil {
		return err
	}
	unpopulated := slices.Concat(rows...)

	for _, o := range d.Objects {
		switch {
		case o.Kind == dbobjects.MaterializedView && !slices.Contains(unpopulated, o.Identity):
			sql := "REFRESH MATERIALIZED VIEW " + o.Identity + "; ANALYZE " + o.Identity
			d.Objects = append(d.Objects, detailOf(o, dbobjects.Contents, sql))
		case o.Kind == dbobjects.Sequence && !o.IsOfSchema:
			value, err := s.conn.SequenceValue(o.Name)
			if err != nil {
				return err
			}
			d.Objects = append(d.Objects, detailOf(o, dbobjects.Value, statementFor(o.Identity, value)))
		}
	}
	return nil
}

// exposePartitions has the partitions compared like other objects, since the way back creates none for an old table.
func exposePartitions(d *dbobjects.Database) {
	for i, o := range d.Objects {
		if o.Kind == dbobjects.Table && o.Name != o.Table {
			d.Objects[i].IsOfSchema = false
		}
	}
}

// setSequence returns the statement that gives a sequence a value.
func setSequence(name string, value tablescan.Sequence) string {
	return fmt.Sprintf("SELECT setval(%s, %s, %t)", server.QuoteText(name), cmp.Or(value.Last, value.Next), value.Last != "")
}

// advanceSequence is like setSequence, but leaves a sequence alone that is ahead. Applications that have not moved may
// still use it.
func advanceSequence(name string, value tablescan.Sequence) string {
	const format = `%s FROM %s, pg_sequence WHERE seqrelid = %s::regclass
		AND (seqcycle OR (%s::numeric - last_value - seqincrement * is_called::int) * seqincrement > 0)`
	return fmt.Sprintf(format, setSequence(name, value), name, server.QuoteText(name), value.Next)
}

// configurationQuery selects the tables of extensions that may have rows of users, such as the jobs of pg_cron.
const configurationQuery = `
SELECT c.oid::regclass, nspname, relname FROM pg_extension, unnest(extconfig, extcondition) AS config (oid, condition)
JOIN pg_class c USING (oid) JOIN pg_namespace n ON n.oid = relnamespace
WHERE CASE WHEN relkind <> 'r' THEN false
	WHEN row_security_active(c.oid) OR NOT (has_schema_privilege(n.oid, 'USAGE') AND has_table_privilege(c.oid, 'SELECT')) THEN true
	ELSE query_to_xml(format('SELECT 1 FROM %s %s LIMIT 1', c.oid::regclass, condition), false, true, '')::text <> '' END`

// addRowsOfExtensions lists those tables like the user's own, so that they are named unless the pipeline replicates them.
func (s *session) addRowsOfExtensions(d *dbobjects.Database) error {
	rows, err := s.conn.Query(configurationQuery)
	for _, row := range rows {
		o := dbobjects.Object{Kind: dbobjects.Table, Identity: row[0] + " with its rows", IsOfSchema: true}
		o.Name = tablestream.Name{Namespace: row[1], Table: row[2]}
		o.Table = o.Name
		d.Objects = append(d.Objects, o)
	}
	return err
}

// rolesQuery selects the roles that the database refers to and their members, each after the roles that it is in. The first
// superuser has no dependencies, so OWNERS stands for the owners in the dump.
const rolesQuery = `
WITH RECURSIVE own AS (
	SELECT oid FROM pg_database WHERE datname = current_database()
), used (oid, depth) AS (
	SELECT oid, 0 FROM pg_roles WHERE rolname !~ '^pg_' AND (rolname IN (OWNERS) OR oid IN (
		SELECT refobjid FROM pg_shdepend, own
		WHERE dbid = own.oid AND classid <> 'pg_publication'::regclass OR dbid = 0 AND objid = own.oid
		UNION SELECT setrole FROM pg_db_role_setting, own WHERE setdatabase = own.oid))
	UNION
	SELECT member, depth + 1 FROM used JOIN pg_auth_members ON roleid = used.oid
)
SELECT rolname, concat_ws(' ', format('CREATE ROLE %I', rolname), CASE WHEN NOT rolinherit THEN 'NOINHERIT' END,
	CASE WHEN rolbypassrls AND NOT rolsuper THEN 'BYPASSRLS' END, CASE WHEN rolcanlogin THEN 'LOGIN' END, (
		SELECT 'IN ROLE ' || string_agg(DISTINCT roleid::regrole::text, ', ') FROM pg_auth_members
		WHERE member = r.oid AND roleid IN (SELECT oid FROM used)))
FROM pg_roles r JOIN (SELECT oid, max(depth) AS depth FROM used GROUP BY oid) deepest USING (oid) ORDER BY depth, rolname`

func (s *session) readRoles(entries []pgdump.Entry) (roles []dbobjects.Role, _ error) {
	owners := []string{"NULL"}
	for _, e := range entries {
		if owner := server.QuoteText(e.Owner); e.OwnerSQL != "" && e.Kind != "PUBLICATION" && !slices.Contains(owners, owner) {
			owners = append(owners, owner)
		}
	}

	rows, err := s.conn.Query(strings.Replace(rolesQuery, "OWNERS", strings.Join(owners, ", "), 1))
	for _, row := range rows {
		isOwner := slices.Contains(owners, server.QuoteText(row[0]))
		roles = append(roles, dbobjects.Role{Name: row[0], SQL: row[1], IsOwner: isOwner})
	}
	return roles, err
}
