package sqldb

import (
	"fmt"
	"strings"
)

// Supabase serves the tables of PostgreSQL through its Data API, to which anybody can connect as the role anon, or sign up for the
// role authenticated. Default privileges give those roles each new table, and only row level security keeps them from its rows.

// revokeFromDataAPI is a block for one table. A plain REVOKE would fail on the servers that lack the roles.
const revokeFromDataAPI = `DECLARE who regrole; BEGIN
FOR who IN SELECT DISTINCT grantee FROM pg_class, aclexplode(relacl)
	WHERE oid = %[1]s::regclass AND pg_has_role(relowner, 'USAGE') AND grantee <> relowner
		AND grantee IN (to_regrole('anon'), to_regrole('authenticated'))
LOOP EXECUTE format('REVOKE ALL ON %%s FROM %%s', %[1]s::regclass, who); END LOOP; END`

// CloseToAnonymous returns the statements that keep anonymous users out of a new table or view. They belong into the transaction
// that creates it. Only PostgreSQL needs any.
func (d Dialect) CloseToAnonymous(quoted string) []string {
	if d != PostgreSQL {
		return nil
	}

	literal := func(text string) string { return "E'" + strings.NewReplacer(`\`, `\\`, `'`, `''`).Replace(text) + "'" }
	return []string{"DO " + literal(fmt.Sprintf(revokeFromDataAPI, literal(quoted)))}
}
