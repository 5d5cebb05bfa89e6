package login

import "github.com/penstockio/penstock/internal/access"

// AccessKey logs in a user who has signed something with the secret of its access key. verify gets the sealed secret,
// and returns why the signature is not valid. That error and the mechanism are for the audit log.
func (a *Authenticator) AccessKey(
	from access.Origin, mechanism, name string, verify func(sealed string) error,
) (*access.Session, error) {
	user, _ := a.cfg.Store.User(name)
	identity := access.Identity{User: name, Mechanism: mechanism, AccessKey: user.AccessKey}
	if user.AccessKey == "" {
		return nil, a.failAs(from, identity, "the user has no access key")
	}
	if err := verify(user.AccessKey); err != nil {
		return nil, a.failAs(from, identity, err.Error())
	}
	return a.begin(from, identity)
}
