package registry

import (
	"context"
	"testing"
	"time"

	"github.com/penstockio/penstock/internal/test/kafkatest"
	"github.com/penstockio/penstock/runtime/schemas"
	"github.com/penstockio/penstock/runtime/schemas/trial"
)

// allRights allows everything. It says whether the size of the registry is limited.
type allRights bool

func (allRights) MayRead(string) bool       { return true }
func (allRights) RequireWrite(string) error { return nil }

func (r allRights) LimitedUser() string {
	if r {
		return "shop"
	}
	return ""
}

func TestAFullRegistryTakesNoNewSchemaFromAUsersConnector(t *testing.T) {
	_, clients := kafkatest.NewCluster(t)
	r := newRegistry(t, clients)
	mustRegister(t, r, "known", person(idField))
	defer func(before int) { MaxBytesForUsers = before }(MaxBytesForUsers)
	MaxBytesForUsers = 1
	register := func(isLimited allRights, subject string) error {
		_, err := r.WithRights(isLimited).Register(t.Context(), subject, person(idField), schemas.RegisterOptions{})
		return err
	}

	wantCode(t, register(true, "new"), schemas.AccessDenied)
	if known, ofSuperUser := register(true, "known"), register(false, "new"); known != nil || ofSuperUser != nil {
		t.Errorf("got %v and %v", known, ofSuperUser)
	}
}

func TestConnectorWaitsForThePlaceOfItsOwner(t *testing.T) {
	_, clients := kafkatest.NewCluster(t)
	r := newRegistry(t, clients)
	release, _ := trial.TakePlace(trial.ForUser(t.Context(), "shop"))
	defer release()
	mustRegister(t, r, "people", person(idField))
	brief, cancel := context.WithTimeout(t.Context(), 50*time.Millisecond)
	defer cancel()

	_, err := r.WithRights(allRights(true)).Register(brief, "new", person(emailField), schemas.RegisterOptions{})

	wantCode(t, err, schemas.StoreTimedOut)
}
