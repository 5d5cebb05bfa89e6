package objects

import (
	"encoding/hex"
	"encoding/json"
	"fmt"
	"math"
	"strings"

	"github.com/penstockio/penstock/connectors/postgres/internal/server"
	"github.com/penstockio/penstock/internal/pipeline/dbobjects"
)

// The WAL does not show changes of large objects, so each gets a version. That comes from the transactions that have written
// its pages if the user may see those, and else from its content.
const (
	versionFromPages = `SELECT string_agg(pageno || ':' || xmin::text, ' ' ORDER BY pageno) FROM pg_largeobject WHERE loid = o.oid`

	versionFromContent = `SELECT string_agg(sha256(lo_get(o.oid, start, 1048576))::text, '' ORDER BY start)
		FROM generate_series(0, size, 1048576) start`
)

// In pageQuery, 262144 is the mode for reading.
const pageQuery = `
WITH o AS MATERIALIZED (
	SELECT oid, lo_lseek64(lo_open(oid, 262144), 0, 2) AS size, concat(
		format('ALTER LARGE OBJECT %s OWNER TO %s;', oid, lomowner::regrole),
		'COMMENT ON LARGE OBJECT ' || oid || ' IS ' || quote_literal(obj_description(oid, 'pg_largeobject')) || ';', (
			SELECT string_agg(format('GRANT %s ON LARGE OBJECT %s TO %s%s;', privilege_type, oid,
				COALESCE(NULLIF(grantee, 0)::regrole::text, 'PUBLIC'), CASE WHEN is_grantable THEN ' WITH GRANT OPTION' END), '')
			FROM aclexplode(lomacl))) AS sql
	FROM (SELECT * FROM pg_largeobject_metadata PAGE) page
)
SELECT json_build_object('oid', oid::bigint, 'size', size, 'sql', sql,
	'version', encode(sha256(convert_to(concat(size, sql, (VERSION)), 'UTF8')), 'base64'))
FROM o ORDER BY oid`

func (s *session) listLarge(after uint32) (dbobjects.Page, error) {
	page, version := dbobjects.Page{After: after, Last: math.MaxUint32}, versionFromContent
	if seesPages, err := s.conn.Value("SELECT has_table_privilege('pg_largeobject', 'SELECT')"); err != nil {
		return page, err
	} else if seesPages == "t" {
		version = versionFromPages
	}

	clauses := fmt.Sprintf("WHERE oid > '%d' ORDER BY oid LIMIT %d", after, dbobjects.PageSize)
	rows, err := s.conn.Query(strings.NewReplacer("PAGE", clauses, "VERSION", version).Replace(pageQuery))
	if server.Code(err) == server.CodeNoPrivilege {
		return page, fmt.Errorf("reading large objects: %w. Make the source's user a member of their owner, or run "+
			"ALTER ROLE %s SET lo_compat_privileges = on", err, server.QuoteName(s.target.User))
	} else if err != nil {
		return page, fmt.Errorf("listing large objects: %w", err)
	}

	page.Objects = make([]dbobjects.LargeObject, len(rows))
	for i, row := range rows {
		if err := json.Unmarshal([]byte(row[0]), &page.Objects[i]); err != nil {
			return page, fmt.Errorf("reading the list of large objects: %w", err)
		}
	}
	if len(rows) == dbobjects.PageSize {
		page.Last = page.Objects[len(rows)-1].OID
	}
	return page, nil
}

// readLarge reads the data of some pieces. The pieces of an object that was removed since it was listed stay empty.
func (s *session) readLarge(pieces []dbobjects.Piece) error {
	values := make([]string, len(pieces))
	for i, p := range pieces {
		values[i] = fmt.Sprintf("(%d, %d::oid, %d, %d)", i, p.OID, p.Offset, p.Length)
	}

	rows, err := s.conn.Query("SELECT encode(lo_get(m.oid, start, length), 'hex') FROM (VALUES " + strings.Join(values, ", ") +
		") AS p (place, oid, start, length) LEFT JOIN pg_largeobject_metadata m ON m.oid = p.oid ORDER BY place")
	for i := 0; i < min(len(rows), len(pieces)) && err == nil; i++ {
		pieces[i].Data, err = hex.DecodeString(rows[i][0])
	}
	if err != nil {
		return fmt.Errorf("reading large objects: %w", err)
	}
	return nil
}
