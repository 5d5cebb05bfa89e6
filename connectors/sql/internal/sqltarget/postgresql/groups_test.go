package postgresql

import (
	"errors"
	"fmt"
	"testing"

	"github.com/penstockio/penstock/connectors/sql/internal/batches"
	"github.com/penstockio/penstock/connectors/sql/internal/dbtest"
	"github.com/penstockio/penstock/connectors/sql/internal/sqldb"
	"github.com/penstockio/penstock/internal/test/testenv"
)

func TestMain(m *testing.M) { testenv.Main(m) }

func TestOnlyTheRefusedOfManyChangesAreUndone(t *testing.T) {
	db := dbtest.New(t, sqldb.PostgreSQL)
	db.MustExec("CREATE TABLE done (n int)")
	var changes [][]string
	for i := range 7 {
		changes = append(changes, []string{fmt.Sprintf("INSERT INTO done VALUES (%d)", i), fmt.Sprint("SELECT 1 / ", i%4)})
	}

	tx, err := db.BeginTx(t.Context(), nil)
	dbtest.Must(t, err)

	causes, err := tryEach(t.Context(), &batches.Transaction{Tx: tx}, changes)
	dbtest.Must(t, errors.Join(err, tx.Commit()))

	db.Expect("SELECT string_agg(n::text, '' ORDER BY n) FROM done", "12356")
	for i := range changes {
		if (causes[i] != nil) != (i%4 == 0) {
			t.Errorf("change %d has the cause %v", i, causes[i])
		}
	}
}
