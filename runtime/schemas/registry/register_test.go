package registry

import (
	"context"
	"sync"
	"testing"

	"github.com/penstockio/penstock/internal/test/kafkatest"
	"github.com/penstockio/penstock/runtime/schemas"
)

// watchedSchema calls a function whenever it is compared.
type watchedSchema struct {
	schemas.Parsed
	onCompare func()
}

func (s watchedSchema) CheckReads(writer schemas.Parsed) []schemas.Problem {
	s.onCompare()
	return s.Parsed.CheckReads(writer)
}

// watch makes a registry call a function whenever it checks whether a schema reads another one.
func watch(t *testing.T, r *Registry, s schemas.Schema, onCompare func()) {
	context := parseSubject("people").context
	parsed, err := r.parse(t.Context(), context, s)
	if err != nil {
		t.Fatal(err)
	}
	r.parsed.put(context, hashOf(s), watchedSchema{parsed, onCompare}, 0)
}

func TestOthersCanRegisterWhileSchemasAreCompared(t *testing.T) {
	_, clients := kafkatest.NewCluster(t)
	r := newRegistry(t, clients)
	mustRegister(t, r, "people", person(idField))
	comparisons := 0
	watch(t, r, person(idField, phoneField), func() {
		if comparisons++; comparisons > 1 {
			t.Fatal("the schemas are compared again")
		}
		mustRegister(t, r, "others", person(emailField))
	})

	if v := mustRegister(t, r, "people", person(idField, phoneField)); v.Version != 2 || v.ID != 3 {
		t.Errorf("got version %d with id %d", v.Version, v.ID)
	}
}

func TestASchemaIsExaminedAgainIfItsSubjectChangesMeanwhile(t *testing.T) {
	const phoneNumber = `{"name":"phone","type":"int","default":0}`
	for name, c := range map[string]struct {
		change func(*Registry) error
		want   schemas.Code
	}{
		"a version": {func(r *Registry) error {
			_, err := r.Register(t.Context(), "people", person(phoneNumber), schemas.RegisterOptions{})
			return err
		}, schemas.Incompatible},
		"the level": {func(r *Registry) error {
			_, err := r.SetLevel(t.Context(), "people", "BACKWARD_TRANSITIVE")
			return err
		}, schemas.Incompatible},
		"the mode": {func(r *Registry) error {
			_, err := r.SetMode(t.Context(), "people", "READONLY", false)
			return err
		}, schemas.NotPermitted},
	} {
		t.Run(name, func(t *testing.T) {
			_, clients := kafkatest.NewCluster(t)
			r := newRegistry(t, clients)
			mustRegister(t, r, "people", person(idField, phoneNumber))
			mustRegister(t, r, "people", person(idField))
			watch(t, r, person(phoneField), sync.OnceFunc(func() {
				if err := c.change(r); err != nil {
					t.Error(err)
				}
			}))

			_, err := r.Register(t.Context(), "people", person(phoneField), schemas.RegisterOptions{})

			wantCode(t, err, c.want)
		})
	}
}

func TestComparingWithManyVersionsEndsWithTheCall(t *testing.T) {
	_, clients := kafkatest.NewCluster(t)
	r := newRegistry(t, clients)
	mustRegister(t, r, "people", person(idField, emailField))
	mustRegister(t, r, "people", person(idField))
	if _, err := r.SetLevel(t.Context(), "people", "BACKWARD_TRANSITIVE"); err != nil {
		t.Fatal(err)
	}
	ctx, cancel := context.WithCancel(t.Context())
	defer cancel()
	watch(t, r, person(phoneField), cancel)

	_, err := r.CheckCompatibility(ctx, "people", nil, person(phoneField), false)

	wantCode(t, err, schemas.StoreTimedOut)
}
