// Package supabase keeps the users of Supabase's Data API out of new tables in PostgreSQL.
//
// Anybody can connect to that API as the role anon, or sign up for the role authenticated. Default privileges give those roles
// each new table, and only row level security keeps them from its rows.
package supabase

import (
	"fmt"
	"strings"
)

// revokeFromDataAPI is a block for one table. A plain REVOKE would fail on the servers that lack the roles.
const revokeFromDataAPI = `DECLARE who regrole; BEGIN
FOR who IN SELECT DISTINCT grantee FROM pg_class, aclexplode(relacl)
	WHERE oid = %[1]s::regclass AND pg_has_role(relowner, 'USAGE') AND grantee <> relowner
		AND grantee IN (to_regrole('anon'), to_regrole('authenticated'))
LOOP EXECUTE format('REVOKE ALL ON %%s FROM %%s', %[1]s::regclass, who); END LOOP; END`

// CloseToAnonymous returns the statement that revokes the privileges of both roles on a table, a view or a sequence. It works
// on any PostgreSQL server.
func CloseToAnonymous(quoted string) string {
	return "DO " + literal(fmt.Sprintf(revokeFromDataAPI, literal(quoted)))
}

func literal(text string) string {
	return "E'" + strings.NewReplacer(`\`, `\\`, `'`, `''`).Replace(text) + "'"
}
