package kafka

import (
	"testing"

	"github.com/penstockio/penstock/internal/access"
	"github.com/penstockio/penstock/internal/access/accesstest"
)

func TestOnlyASuperUserWorksForAnotherUser(t *testing.T) {
	store, _ := accesstest.NewStore(access.Config{SuperUsers: []string{"worker"}})
	accesstest.Allow(t, store, "User:mallory", access.Group, "*", access.Read)
	loggedIn := func(user string) *access.Session {
		return store.NewSession(access.Origin{}, access.Identity{User: user})
	}

	for _, c := range []struct {
		client      *access.Session
		owner, want string
	}{
		{store.LocalSession("worker"), "", ""},
		{store.LocalSession("worker"), "shop", "shop"},
		{loggedIn("worker"), "", ""},
		{loggedIn("worker"), "CN=a/b c%", "CN=a/b c%"},
		{loggedIn("mallory"), "", "mallory"},
		{loggedIn("mallory"), "shop", "mallory"},
	} {
		s := &session{Session: c.client, clientID: access.ClientIDFor(c.owner, "connector-owner=bank/")}

		if got := s.limitedUser(); got != c.want {
			t.Errorf("client %s of %s counts for %q, want %q", s.clientID, s.User, got, c.want)
		}
	}
}
