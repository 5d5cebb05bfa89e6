package source

import (
	"fmt"
	"testing"

	"github.com/penstockio/penstock/internal/test/testenv"
	"github.com/penstockio/penstock/internal/test/tier"
)

func TestEachModeReadsOceanBaseAndResumes(t *testing.T) {
	tier.In(t, tier.Oracle)
	db := connect(t, "test", fmt.Sprintf("jdbc:oceanbase://127.0.0.1:%d/test", testenv.SharedOceanBase(t).Port), "root", "")
	db.createEvents()

	for _, mode := range incrementalModes {
		db.exec("DELETE FROM events")
		db.insert(1, 2, "2020-01-01 00:00:00.001")
		first := db.start(nil, mode)
		first.expect(1, 2)
		first.close()

		db.insert(3, 3, "2020-01-02 00:00:00")

		db.start(first.committed, mode).expect(3)
	}
}
