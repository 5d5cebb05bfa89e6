package login

import (
	"crypto/subtle"

	"github.com/penstockio/penstock/internal/access"
)

// tokenMechanism is that of a client which has shown the token of a server without users.
const tokenMechanism = "local-token"

// WithoutUsers returns the session of a client of a server that has no users. Where the system can't tell which user of the
// machine the client is, knows has to report whether the client knows a token. The error may be shown to the client.
func (a *Authenticator) WithoutUsers(from access.Origin, knows func(token string) bool) (*access.Session, error) {
	identity := access.Identity{User: access.Anonymous}
	switch refusal := a.cfg.Store.RefusalOf(from); {
	case refusal == nil:
	case refusal.Token != "" && knows(refusal.Token):
		from, identity.Mechanism = from.WithToken(), tokenMechanism
	default:
		a.Refuse(from, "", refusal.Error())
		return nil, refusal
	}
	return a.cfg.Store.NewSession(from, identity), nil
}

// ByPassword returns the check of WithoutUsers for a client that sends the token as its password.
func ByPassword(password string) (knows func(token string) bool) {
	return func(token string) bool { return subtle.ConstantTimeCompare([]byte(password), []byte(token)) == 1 }
}
