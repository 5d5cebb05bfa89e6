package pipelines

import (
	"strings"
	"testing"

	"github.com/penstockio/penstock/internal/test/testenv"
	"github.com/penstockio/penstock/internal/test/tier"
)

const oceanBase = "oceanbase"

func oceanBaseTarget(t *testing.T) *target {
	g := targetIn(newDatabaseAt(t, mySQL, testenv.SharedOceanBase(t).Port, newName()))
	g.kind, g.url = oceanBase, oceanBase+strings.TrimPrefix(g.url, mySQL)
	return g
}

func TestOceanBaseUnderRandomChangesAndFiftyKills(t *testing.T) {
	tier.In(t, tier.Chaos)
	runModelUntilKilled(t, testenv.Seed(t), postgres, oceanBase)
}

func TestOceanBaseFollowsOrdinaryChanges(t *testing.T) {
	tier.In(t, tier.Oracle)
	db := newShop(t, mariaDB)
	followChanges(db, newPipeline(db, oceanBase), ordinaryChanges, 7)
}

func TestOceanBaseHoldsValuesOfAllTypes(t *testing.T) {
	tier.In(t, tier.Oracle)
	expectAllTypesVerified(t, oceanBase)
}
