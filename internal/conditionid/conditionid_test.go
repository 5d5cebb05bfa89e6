package conditionid

import (
	"testing"

	connectapi "github.com/penstockio/penstock/connect-api"
)

func TestOnlyConditionsWithoutACodeAreToldApartByTheirTexts(t *testing.T) {
	isSame := func(code, a, b string) bool {
		return Of(connectapi.Condition{Code: code, Message: a}) == Of(connectapi.Condition{Code: code, Message: b})
	}

	if !isSame("target-lost", "a", "b") || isSame(Unclassified, "a", "b") || !isSame(Unclassified, "1 row", "25 row") {
		t.Error("the identities are wrong")
	}
}
