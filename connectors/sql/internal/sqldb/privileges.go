package sqldb

import "github.com/penstockio/penstock/connectors/internal/supabase"

// CloseToAnonymous returns the statements that keep anonymous users out of a new table, view or sequence. They belong into the
// transaction that creates it. Only PostgreSQL needs any.
func (d Dialect) CloseToAnonymous(quoted string) []string {
	if d != PostgreSQL {
		return nil
	}
	return []string{supabase.CloseToAnonymous(quoted)}
}
