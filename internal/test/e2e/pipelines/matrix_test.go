package pipelines

import (
	"os"
	"slices"
	"strings"
	"testing"

	"github.com/penstockio/penstock/internal/test/testenv"
	"github.com/penstockio/penstock/internal/test/tier"
)

// tools/matrix.sh runs this test on each version of each database. In other runs, the source is the default MySQL.
func TestAPipelineFollowsThisVersionOfItsSource(t *testing.T) {
	tier.In(t, tier.Oracle)
	kinds := map[string]string{"": mySQL, "mysql": mySQL, "mariadb": mariaDB, "postgresql": postgres}
	db := newShop(t, kinds[testenv.MatrixServer()])
	_, rows := query(t, db.DB, "SELECT version() AS v")
	version := rows[0]["v"]
	t.Log("the source has the version", version)

	// Penstock would take the variables of the matrix for settings.
	for _, name := range []string{"PENSTOCK_MATRIX", "PENSTOCK_MYSQLD", "PENSTOCK_MARIADB", "PENSTOCK_POSTGRES"} {
		t.Setenv(name, "") // restores the variable after the test
		must(t, os.Unsetenv(name))
	}

	changes := slices.Clone(ordinaryChanges)
	if strings.HasPrefix(version, "5.7.") {
		olderSyntax := strings.NewReplacer(
			"RENAME COLUMN email TO mail", "CHANGE email mail VARCHAR(40)",
			"RENAME COLUMN name TO title", "CHANGE name title VARCHAR(20) NOT NULL")
		for i := range changes {
			changes[i].forMySQL = olderSyntax.Replace(changes[i].forMySQL)
		}
	}

	followChangesThroughKill(db, newPipeline(db, iceberg, sqlite), changes)
}
