package postgres_test

import (
	"testing"

	"github.com/penstockio/penstock/connectors/postgres/internal/pgtest"
	"github.com/penstockio/penstock/internal/test/testenv"
	"github.com/penstockio/penstock/internal/test/tier"
)

func replicateVirtualColumn(t *testing.T, config settings) replicas {
	return replicateIn(t, pgtest.NewDatabase(t, testenv.SharedPostgresVersion(t, 18)), config,
		"CREATE TABLE t (id int PRIMARY KEY, n int, v numeric(6,1) GENERATED ALWAYS AS (n / 3.0))", "INSERT INTO t VALUES (1, 1), (2, 2)")
}

func TestANewExpressionOfAVirtualColumnCausesAResync(t *testing.T) {
	tier.In(t, tier.Oracle)
	r := replicateVirtualColumn(t, settings{"publication.autocreate.mode": "all_tables"})

	r.apply("ALTER TABLE t RENAME n TO m", "ALTER TABLE t RENAME v TO w", "ALTER TABLE t ALTER w SET NOT NULL")
	r.wantEqual("t")

	for _, statements := range [][]string{
		{"ALTER TABLE t ALTER w SET EXPRESSION AS (m / 7.0)"},
		{"ALTER TABLE t ALTER w TYPE numeric(9,4)"},
		{"ALTER TABLE t ALTER w SET EXPRESSION AS (m)", "INSERT INTO t VALUES (3, 3)", "ALTER TABLE t ALTER w SET EXPRESSION AS (m / 7.0)"},
	} {
		t.Log(statements)
		r.apply(statements...)
		r.wantEqual("t")
	}

	r.applyWhileDown("ALTER TABLE t ALTER w SET EXPRESSION AS (m * 3)")
	r.wantEqual("t")
}

func TestAVirtualColumnThatKeepsItsExpressionCausesNoResync(t *testing.T) {
	tier.In(t, tier.Oracle)
	r := replicateVirtualColumn(t, nil)

	r.apply("ALTER TABLE t RENAME n TO m", "ALTER TABLE t RENAME v TO w", "ALTER TABLE t ALTER w SET NOT NULL")
	r.applyWhileDown("INSERT INTO t VALUES (3, 3)")

	r.wantEqual("t")
	r.WantLoads("t", 1)
}
