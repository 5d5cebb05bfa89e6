package inventory

import (
	"fmt"
	"strings"

	"github.com/penstockio/penstock/connect-api/tablestream"
	"github.com/penstockio/penstock/internal/pipeline/dbobjects"
)

// MySQLColumns is the number of columns in the queries of [MySQL].
const MySQLColumns = 4

// Each row of these has the kind, the name, the table and the definer of an object. Triggers fire in the order of their creation.
var mySQLQueries = []string{
	`SELECT IF(table_type = 'SEQUENCE', 'sequence', 'table'), table_name, IF(table_type = 'SEQUENCE', '', table_name), ''
		FROM information_schema.tables WHERE table_schema = %s AND table_type <> 'VIEW' ORDER BY 2`,
	"SELECT routine_type, routine_name, '', definer FROM information_schema.routines WHERE routine_schema = %s ORDER BY 1, 2",
	"SELECT 'view', table_name, '', COALESCE(definer, '') FROM information_schema.views WHERE table_schema = %s ORDER BY 2",
	`SELECT 'trigger', trigger_name, event_object_table, COALESCE(definer, '') FROM information_schema.triggers
		WHERE trigger_schema = %s ORDER BY 3, action_order, 2`,
	"SELECT 'event', event_name, '', definer FROM information_schema.events WHERE event_schema = %s ORDER BY 2",
}

// MySQL returns the objects of a database that the user may see, without their SQL. The session must not have the mode
// NO_BACKSLASH_ESCAPES.
func MySQL(query Query, database string) (objects []dbobjects.Object, _ error) {
	literal := "'" + strings.NewReplacer(`\`, `\\`, `'`, `''`).Replace(database) + "'"
	for _, text := range mySQLQueries {
		rows, err := query(fmt.Sprintf(text, literal))
		if err != nil {
			return nil, fmt.Errorf("listing the objects of database %s: %w", database, err)
		}

		for _, row := range rows {
			name := tablestream.Name{Namespace: database, Table: row[1]}
			o := dbobjects.Object{Kind: strings.ToLower(row[0]), Identity: name.String(), Name: name, Definer: Account(row[3])}
			if o.IsOfSchema = o.Kind == dbobjects.Table; row[2] != "" {
				o.Table = tablestream.Name{Namespace: database, Table: row[2]}
			}
			if !strings.HasPrefix(name.Table, "_penstock_") {
				objects = append(objects, o)
			}
		}
	}
	return objects, nil
}

// Account returns USER@HOST as SQL. A role of MariaDB has no host.
func Account(text string) string {
	quote := func(name string) string { return "`" + strings.ReplaceAll(name, "`", "``") + "`" }
	switch at := strings.LastIndexByte(text, '@'); {
	case at <= 0:
		return ""
	case at == len(text)-1:
		return quote(text[:at])
	default:
		return quote(text[:at]) + "@" + quote(text[at+1:])
	}
}
