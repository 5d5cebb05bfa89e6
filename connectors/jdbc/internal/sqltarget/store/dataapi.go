package store

import (
	"context"
	"fmt"
	"slices"
	"strings"

	connectapi "github.com/penstockio/penstock/connect-api"
	"github.com/penstockio/penstock/connectors/jdbc/internal/batches"
	"github.com/penstockio/penstock/connectors/jdbc/internal/sqldb"
)

// Supabase serves the tables of PostgreSQL through its Data API, to which anybody can connect as the role anon, or sign
// up for the role authenticated. Default privileges give those roles each new table, and only row level security keeps
// them from its rows.

// anonymousDefaultsQuery selects each schema in which the role anon gets the user's new tables. An empty name stands for all.
const anonymousDefaultsQuery = `
SELECT DISTINCT quote_ident(current_user), COALESCE(quote_ident(nspname), '')
FROM pg_default_acl LEFT JOIN pg_namespace n ON n.oid = defaclnamespace, aclexplode(defaclacl)
WHERE defaclobjtype = 'r' AND defaclrole = to_regrole(quote_ident(current_user)) AND grantee = to_regrole('anon')
	AND COALESCE(nspname, '') NOT IN ('graphql', 'graphql_public', 'storage', 'supabase_functions')
ORDER BY 2`

// WarnOfDataAPI returns a warning if new replicas would be open to the role anon.
func (s *Store) WarnOfDataAPI(ctx context.Context) error {
	if s.DB.Dialect != sqldb.PostgreSQL {
		return nil
	}

	rows, err := sqldb.Texts(ctx, s.DB, anonymousDefaultsQuery)
	if err != nil {
		return warning(fmt.Sprintf("the default privileges for new tables can't be read: %v", err))
	}
	if len(rows) == 0 {
		return nil
	}

	var statements []string
	for _, row := range rows {
		scope := "FOR ROLE " + row[0]
		if row[1] != "" {
			scope += " IN SCHEMA " + row[1]
		}
		statements = append(statements, "ALTER DEFAULT PRIVILEGES "+scope+" REVOKE ALL ON TABLES FROM anon, authenticated")
	}
	return warning("the database gives each new table to the role anon. In Supabase, anybody with the project's " +
		"public key can then read and change the copied rows, unless their table has row level security. " +
		"Before the first load, run " +
		strings.Join(statements, "; ") + ". Revoke the privileges on existing tables too")
}

func warning(text string) error { return &connectapi.ConfigWarning{Key: sqldb.URLKey, Text: text} }

// dataAPIRolesQuery selects the roles of the Data API that have privileges on the table $1, if the user owns that table.
const dataAPIRolesQuery = `
SELECT DISTINCT grantee::regrole::text FROM pg_class, aclexplode(relacl)
WHERE oid = $1::regclass AND pg_has_role(relowner, 'USAGE') AND grantee <> relowner
	AND grantee IN (to_regrole('anon'), to_regrole('authenticated'))`

// HideFromDataAPI revokes the privileges of the Data API's roles on one of the sink's own tables. The name must be quoted.
func (s *Store) HideFromDataAPI(ctx context.Context, tx *batches.Transaction, table string) error {
	if s.DB.Dialect != sqldb.PostgreSQL {
		return nil
	}

	roles, err := sqldb.Texts(ctx, tx, dataAPIRolesQuery, table)
	if err != nil || len(roles) == 0 {
		return err
	}
	return tx.ExecAll(ctx, "REVOKE ALL ON "+table+" FROM "+strings.Join(slices.Concat(roles...), ", "))
}
