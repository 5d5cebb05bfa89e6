package objects

import (
	"testing"

	"github.com/penstockio/penstock/connectors/internal/pgdump"
	"github.com/penstockio/penstock/internal/pipeline/dbobjects"
)

func TestAForeignServerWithAPasswordIsLeftOut(t *testing.T) {
	for options, hasPassword := range map[string]bool{
		`password 'pw'`:                          true,
		`password E'p\\w'`:                       true,
		`dbname 'host=db password = pw'`:         true,
		`uri 'x://user:pw@host'`:                 true,
		`uri 'redis://:pw@host:6379'`:            true,
		`url 'jdbc:x://me@corp:p''/w@host/shop'`: true,
		`uri 'x://user@host:5432/shop'`:          false,
		`uri 'x://host:5432', owner 'me@corp'`:   false,
		`host 'db', port '5432'`:                 false,
	} {
		sql := "CREATE SERVER other FOREIGN DATA WRAPPER w OPTIONS (\n    " + options + "\n);"

		o := join([]dbobjects.Object{{Address: "1"}}, []pgdump.Entry{{Address: "1", Kind: "SERVER", SQL: sql}})[0]

		if (o.SQL == "") != hasPassword || (o.LeftOut != "") != hasPassword {
			t.Errorf("%s: the SQL is %q, and the reason to leave it out is %q", options, o.SQL, o.LeftOut)
		}
	}
}
